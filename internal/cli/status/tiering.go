package status

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/apiview"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/cli/partitionstate"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/kafka/topicname"
)

func tieredStorage(o *observed) *TieredStorage {
	bucket := specs.Bucket(o.rs)
	if bucket == nil {
		return nil
	}
	return &TieredStorage{
		Bucket: bucket.Location(), BucketAvailable: condition(o.rs, hwv1alpha1.ReplicaSetBucketAvailable),
		Backup: o.rs.Status.Backup, BackupCurrent: condition(o.rs, hwv1alpha1.ReplicaSetBackupCurrent),
		Restore: o.rs.Status.Restore, Restored: condition(o.rs, hwv1alpha1.ReplicaSetRestored), UploadsBehind: uploadsBehind(o),
		RestorePoints: o.rs.Status.RestorePoints, RestorePointsValid: condition(o.rs, hwv1alpha1.ReplicaSetRestorePointsValid),
		Relaying: condition(o.rs, hwv1alpha1.ReplicaSetRelaying),
	}
}

// uploadsBehind prefers the leaders' reports, which also cover the partitions without an object.
func uploadsBehind(o *observed) (all []UploadProblem) {
	for ref, entry := range o.uploads {
		if entry.Behind != nil {
			all = append(all, UploadProblem{partitionstate.Key{Topic: ref.Topic, Index: ref.Index}, entry.Behind.Reason, entry.Behind.Message})
		}
	}
	for _, p := range reportedProblems(o, hwv1alpha1.PartitionUploadsCurrent, metav1.ConditionFalse) {
		if _, current := o.uploads[cluster.PartitionRef{Topic: p.Topic, Index: p.Index}]; !current {
			all = append(all, UploadProblem{p.Key, p.reason, p.message})
		}
	}
	slices.SortFunc(all, func(a, b UploadProblem) int {
		return cmp.Or(falseFirst(topicname.IsInternal(a.Topic), topicname.IsInternal(b.Topic)), strings.Compare(a.Topic, b.Topic), cmp.Compare(a.Index, b.Index))
	})
	return all
}

// outages are the problems of tiered storage that keep partitions from serving. t may be nil.
func (t *TieredStorage) outages(o *observed) (problems []string) {
	if t == nil {
		return nil
	}
	if t.Restore != nil && t.Restore.BackupTime == nil && t.Restored.Reason != hwv1alpha1.ReasonClusterNotEmpty {
		problems = append(problems, "The restore has not imported the metadata, so the cluster has no topics yet.")
	}
	if n := t.recovering(o); n > 0 {
		count := session.Count(n, "partition")
		if o.metadata == nil {
			count = "At least " + count
		}
		problems = append(problems, count+" waiting for the records in the bucket: reads and writes fail.")
	}
	return problems
}

// recovering counts the partitions whose leaders serve no clients. The reports are only a fallback, because they can be older
// than the metadata.
func (t *TieredStorage) recovering(o *observed) (n int) {
	if o.metadata == nil {
		return len(slices.DeleteFunc(slices.Clone(t.UploadsBehind), func(p UploadProblem) bool { return p.Reason != hwv1alpha1.ReasonRecovering }))
	}
	for topic := range o.metadata.Image.Topics() {
		for index := range topic.Partitions() {
			if partitionstate.AwaitsBucket(o.metadata.Image, partitionstate.Key{Topic: topic.Name, Index: index}) {
				n++
			}
		}
	}
	return n
}

// degradations are its other problems. t may be nil.
func (t *TieredStorage) degradations() (problems []string) {
	if t == nil {
		return nil
	}
	add := func(subject string, c metav1.Condition) {
		if c.Status == metav1.ConditionFalse {
			problems = append(problems, fmt.Sprintf("%s (%s): %s", subject, c.Reason, c.Message))
		}
	}
	add("The bucket is unavailable", t.BucketAvailable)
	if !apiview.RestoreAdvances(t.Restored.Reason) {
		add("The restore is blocked", t.Restored)
	}
	add("The backup is behind", t.BackupCurrent)
	add("The restore points need attention", t.RestorePointsValid)
	if t.Relaying.Reason != hwv1alpha1.ReasonNotEligible {
		add("The relay is bypassed", t.Relaying)
	}
	return problems
}

// relayNotes reports a topic that cannot use the relay. That is no fault of the cluster, and any tenant can cause it.
func relayNotes(o *observed) []string {
	if c := condition(o.rs, hwv1alpha1.ReplicaSetRelaying); c.Reason == hwv1alpha1.ReasonNotEligible {
		return []string{fmt.Sprintf("The relay is bypassed (%s): %s", c.Reason, c.Message)}
	}
	return nil
}

func (l layout) tieredStorage(w io.Writer, r *Report) {
	t := r.TieredStorage
	if t == nil {
		return
	}
	withReason := func(text string, c metav1.Condition) string {
		return fmt.Sprintf("%s (%s)", text, cmp.Or(c.Reason, hwv1alpha1.ReasonPending))
	}
	session.Field(w, "Bucket", withReason(t.Bucket, t.BucketAvailable))
	if t.Backup != nil {
		point := t.Backup.RecoveryPoint.UTC()
		session.Field(w, "Backup", withReason(fmt.Sprintf("recovery point %s ago, at %s", session.Age(point, r.ObservedAt), point.Format(time.RFC3339)), t.BackupCurrent))
	} else if t.BackupCurrent.Status != "" {
		session.Field(w, "Backup", withReason("no recovery point", t.BackupCurrent))
	}
	if points := t.RestorePoints; points != nil {
		text := fmt.Sprintf("%s from %s to %s", session.Count(int(points.Count), "restore point"), timeText(points.Oldest), timeText(points.Newest))
		if points.Requested != nil {
			text += "; the requested one is at " + timeText(*points.Requested)
		}
		session.Field(w, "History", withReason(text, t.RestorePointsValid))
	} else if t.RestorePointsValid.Status != "" {
		session.Field(w, "History", withReason("no restore point", t.RestorePointsValid))
	}
	switch restore := t.Restore; {
	case restore == nil:
	case restore.CompletedAt != nil:
		text := fmt.Sprintf("from %s; completed %s ago", restore.From.Location(), session.Age(restore.CompletedAt.Time, r.ObservedAt))
		if restore.RecoveryPoint != nil {
			text += "; recovery point " + timeText(*restore.RecoveryPoint)
		}
		session.Field(w, "Restore", text)
	case apiview.RestoreAdvances(t.Restored.Reason):
		session.Field(w, "Restore", l.shorten(withReason("from "+restore.From.Location(), t.Restored)+": "+t.Restored.Message))
	default: // The problems have the message.
		session.Field(w, "Restore", withReason("from "+restore.From.Location(), t.Restored))
	}
}

func timeText(t metav1.Time) string { return t.UTC().Format(time.RFC3339) }

// uploadTexts describes the partitions whose uploads are behind. t may be nil.
func (t *TieredStorage) uploadTexts() (items []string) {
	if t == nil {
		return nil
	}
	for _, p := range t.UploadsBehind {
		items = append(items, fmt.Sprintf("%s (%s): %s", p.Key, p.Reason, p.Message))
	}
	return items
}
