package forecast

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/apiview"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/quorum/inmemory"
)

// EndpointChanged is the warning for another endpoint of a verified bucket.
const EndpointChanged = "EndpointChanged"

func (k *kafka) TailBytes(context.Context) map[cluster.PartitionRef]int64 { return k.tails }

// copiedBytes returns what a new replica copies: the tail while the topic is tiered, and otherwise the whole local log.
func (k *kafka) copiedBytes(ref cluster.PartitionRef) (bytes int64, known bool) {
	if tail, known := k.tails[ref]; known && apiview.Tiered(k.controller.Image(), ref.Topic) {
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
	if s.topicsOnly {
		hasBucket = s.current.Spec.TieredStorage != nil
	}
	if c == nil || pod == nil && !s.topicsOnly || hasBucket == c.Config().TieredStorage {
		return nil
	}
	config := c.Config()
	config.TieredStorage = hasBucket
	next, err := inmemory.Activate(c.Image(), config)
	if err == nil {
		*c = *next
	}
	return err
}

// askReplacedLocations lets the operator leave a location that is not pinned. It first waits for the pods that have it, which
// a plan assumes not to have verified it.
func (s *simulation) askReplacedLocations() {
	wanted := specs.Bucket(s.inForce())
	for _, node := range s.current.Status.Nodes {
		pod := get[*corev1.Pod](s.api.store, specs.PodName(s.current, node.ID))
		if given, has := specs.TieringOf(pod); has && (wanted == nil || wanted.Location() != given.Bucket.Location()) {
			s.kafka.book.SetTiering(ident.NodeID(node.ID), cluster.NewNodeTiering(pod.UID, nil))
		}
	}
}

// reportBucket adds what follows from giving the nodes a bucket, or another way to reach it.
func (s *simulation) reportBucket() {
	rs := s.inForce()
	before, after := specs.Bucket(s.current), specs.Bucket(rs)
	if after == nil || s.current.Status.Bucket != nil && equality.Semantic.DeepEqual(before, after) {
		return
	}
	s.rec.assume("%s exists, belongs to no other cluster and accepts the credentials: a plan does not connect to it", after.Location())
	if owned := s.current.Status.Bucket; owned != nil && owned.Endpoint != after.Endpoint {
		s.rec.plan.Warnings = append(s.rec.plan.Warnings, Notice{
			Object: idOf(rs.Object(), rs.Name), Reason: EndpointChanged,
			Message: "the new endpoint must lead to the same objects: the brokers would claim an empty " + after.Location() +
				" in another store without an error, and could not read the uploaded records",
		})
	}
	if before == nil && s.current.Status.Quorum != nil {
		s.rec.plan.Warnings = append(s.rec.plan.Warnings, Notice{
			Object: idOf(rs.Object(), rs.Name), Reason: RollbackPrevented,
			Message: "once a broker has verified the bucket, its location cannot change and spec.tieredStorage cannot be removed",
		})
	}
}

// reportRelay warns of a change after which a topic that requests the relay cannot use it.
func (s *simulation) reportRelay() {
	rs := s.inForce()
	before := meta.FindStatusCondition(s.current.Status.Conditions, hwv1alpha1.ReplicaSetRelaying)
	after := meta.FindStatusCondition(rs.Status.Conditions, hwv1alpha1.ReplicaSetRelaying)
	if after != nil && after.Reason == hwv1alpha1.ReasonNotEligible && (before == nil || before.Message != after.Message) {
		s.rec.plan.Warnings = append(s.rec.plan.Warnings, noticeOf(rs.Object(), after))
	}
}

// reportRestore adds a step for a restore that is not complete. The nodes carry it out, from a backup that a plan cannot read.
func (s *simulation) reportRestore() {
	rs := s.inForce()
	source := specs.RestoreSource(rs)
	if source == nil {
		return
	}
	restored := meta.FindStatusCondition(s.current.Status.Conditions, hwv1alpha1.ReplicaSetRestored)
	if restored != nil && restored.Status == metav1.ConditionFalse && !apiview.RestoreAdvances(restored.Reason) {
		notice := noticeOf(rs.Object(), restored)
		notice.Message = "the restore stays blocked unless this change removes the cause: " + notice.Message
		s.rec.plan.Warnings = append(s.rec.plan.Warnings, notice)
	}
	s.warnOfUnprotectedRestore(rs)
	s.rec.stageOpen = false
	if !apiview.AwaitsImport(rs, s.kafka.State().Image) {
		s.rec.step(Restore, source.Location(), "the remaining records; the metadata is imported")
		return
	}
	detail, needed := "the metadata, and then the records and group offsets", "a usable backup"
	if spec := rs.Spec.TieredStorage; spec.Source() != nil && spec.Restore.At != nil {
		point := "restore point at or before " + timeText(*spec.Restore.At)
		detail, needed = detail+" of the last "+point, "a "+point
	}
	s.rec.step(Restore, source.Location(), detail)
	s.rec.assume("%s has %s: a plan does not read it", source.Location(), needed)
	if len(s.changed) > 0 {
		s.rec.assume("the Topics and Partitions suit the restored topics, which they adopt after the import; their changes and losses are not planned")
	}
}
