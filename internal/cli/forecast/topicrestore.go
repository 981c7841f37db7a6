package forecast

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/apiview"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// reportTopicRestores adds a step for each accepted Topic of the change whose restore has yet to begin. The nodes carry it
// out, from a backup that a plan does not read.
func (s *simulation) reportTopicRestores() {
	objects := s.topicObjects()
	s.rec.stageOpen = false
	for _, name := range slices.Sorted(maps.Keys(s.changed)) {
		for _, object := range objects[name] {
			t, isTopic := object.(*hwv1alpha1.Topic)
			if !isTopic || t.Spec.Restore == nil || t.Status.TopicID != "" || meta.IsStatusConditionFalse(t.Status.Conditions, hwv1alpha1.TopicAccepted) {
				continue
			}
			s.rec.step(Restore, name, describeRestore(t))
			s.rec.assume("the backup has the source of topic %s, with at most %s, no more retention, the same cleanup policy and no denial that it lacks: a plan does not read it",
				name, Count(int(t.Spec.Partitions), "partition"))
			if c := meta.FindStatusCondition(t.Status.Conditions, hwv1alpha1.TopicRestored); c != nil && c.Status == metav1.ConditionFalse && !apiview.RestoreAdvances(c.Reason) {
				s.rec.plan.Warnings = append(s.rec.plan.Warnings, noticeOf(t, c))
			}
		}
	}
}

func describeRestore(t *hwv1alpha1.Topic) string {
	restore, backup, point := t.Spec.Restore, "this cluster's backup", "at the last restore point that has it"
	if from := restore.From; from != nil {
		backup = "the backup with the prefix " + string(from.Prefix)
		if from.Bucket != "" {
			backup += " in bucket " + string(from.Bucket)
		}
	}
	if restore.At != nil {
		point = "at the last restore point up to " + restore.At.UTC().Format(time.RFC3339)
	}
	text := fmt.Sprintf("a new topic with the records of %s in %s, %s", cmp.Or(restore.Topic, t.EffectiveTopic()), backup, point)
	if restore.Groups {
		text += ", and its group offsets"
	}
	if restore.At == nil && restore.From == nil {
		text += "; if the brokers still keep that topic as deleted, they restore it instead"
	}
	return text
}

// errNoBackup keeps the restore of a topic's group offsets pending.
var errNoBackup = errors.New("a plan cannot read the backup")

func (*kafka) RestoredOffsets(context.Context, ident.NodeID, ident.UUID, int32) (nodeapi.RestoredOffsets, error) {
	return nodeapi.RestoredOffsets{}, errNoBackup
}

func (*kafka) CommitRestored(context.Context, ident.NodeID, ident.UUID, []nodeapi.RestoredOffset) (nodeapi.RestoredCommit, error) {
	return nodeapi.RestoredCommit{}, errNoBackup
}
