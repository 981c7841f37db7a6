package forecast

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/operator/apiview"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

var _ cluster.Tails = (*kafka)(nil)

func (k *kafka) TailBytes(context.Context) map[cluster.PartitionRef]int64 { return k.tails }

// copiedBytes returns what a new replica copies: the tail while the topic is tiered, and otherwise the whole local log.
func (k *kafka) copiedBytes(ref cluster.PartitionRef) (bytes int64, known bool) {
	if tail, known := k.tails[ref]; known && (topicconfig.Defaults{}).Tiered(topicconfig.In(k.controller.image, ref.Topic)) {
		return tail, true
	}
	bytes, known = k.sizes[ref]
	return bytes, known
}

// followLeadersBucket gives the controller a bucket if the quorum leader's pod has one. A topic that becomes tiered in the
// same change as its cluster thus waits for the rolling update.
func (s *simulation) followLeadersBucket() error {
	c, pod := s.kafka.controller, get[*corev1.Pod](s.api.store, specs.PodName(s.current, int32(s.kafka.quorum.Leader)))
	_, hasBucket := specs.TieringOf(pod)
	if c == nil || pod == nil || hasBucket == c.config.TieredStorage {
		return nil
	}
	config := c.config
	config.TieredStorage = hasBucket
	next, err := activate(c.image, config)
	if err == nil {
		*c = *next
	}
	return err
}

// reportBucket adds what follows from giving the nodes a bucket, or another way to reach it.
func (s *simulation) reportBucket() {
	rs := s.replicaSet()
	before, after := specs.Bucket(s.current), specs.Bucket(rs)
	if after == nil || s.current.Status.Bucket != nil && equality.Semantic.DeepEqual(before, after) {
		return
	}
	s.rec.assume("%s exists, belongs to no other cluster and accepts the credentials: a plan does not connect to it", after.Location())
	if before == nil && s.current.Status.Quorum != nil {
		s.rec.plan.Warnings = append(s.rec.plan.Warnings, Notice{
			Object: idOf(rs, rs.Name), Reason: RollbackPrevented,
			Message: "once a broker has verified the bucket, its location cannot change and spec.tieredStorage cannot be removed, " +
				"so the nodes cannot return to a release without tiered storage",
		})
	}
}

// restoreAdvances has the reasons of Restored=False that need no administrator.
var restoreAdvances = []string{hwv1alpha1.ReasonPending, hwv1alpha1.ReasonWaitingForBrokers, hwv1alpha1.ReasonRecovering, hwv1alpha1.ReasonCopying}

// reportRestore adds a step for a restore that is not complete. The nodes carry it out, from a backup that a plan cannot read.
func (s *simulation) reportRestore() {
	rs := s.replicaSet()
	source := specs.RestoreSource(rs)
	if source == nil {
		return
	}
	restored := meta.FindStatusCondition(s.current.Status.Conditions, hwv1alpha1.ReplicaSetRestored)
	if restored != nil && restored.Status == metav1.ConditionFalse && !slices.Contains(restoreAdvances, restored.Reason) {
		notice := noticeOf(rs, restored)
		notice.Message = "the restore stays blocked unless this change removes the cause: " + notice.Message
		s.rec.plan.Warnings = append(s.rec.plan.Warnings, notice)
	}
	s.rec.stageOpen = false
	if !apiview.AwaitsImport(rs, s.kafka.State().Image) {
		s.rec.step(Restore, source.Location(), "the remaining records; the metadata is imported")
		return
	}
	s.rec.step(Restore, source.Location(), "the metadata, and then the records and group offsets")
	s.rec.assume("%s has a usable backup: a plan does not read it", source.Location())
	if len(s.changed) > 0 {
		s.rec.assume("the Topics and Partitions suit the restored topics, which they adopt after the import; their changes and losses are not planned")
	}
}
