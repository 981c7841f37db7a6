package partition

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/internal/ownership"
)

// views reports whether p is a view of a partition that the owner manages.
func (f family) views(p *hwv1alpha1.Partition) bool {
	return p.IsView() && f.owner != nil && f.owner.Status.TopicID != "" && p.Spec.Index < f.owner.Spec.Partitions
}

// outbids orders the Partitions of one index. A Topic deletes its own in favor of a view, unless it is pinned.
func outbids(a, b *hwv1alpha1.Partition) bool {
	if a.IsView() != b.IsView() {
		return b.IsView()
	}
	return ownership.Precedes(a, b)
}

// judgeView rejects a view with configs or without a Topic, and a tenant's pin.
func (f family) judgeView(p *hwv1alpha1.Partition) verdict {
	switch {
	case len(p.Spec.Config) > 0: // CEL does not see this field.
		return deny(hwv1alpha1.ReasonInvalidSpec,
			"with managedBy, the only setting is assignment: move spec.config to the Topic")
	case f.owner == nil || f.owner.Status.TopicID == "":
		return deny(hwv1alpha1.ReasonTopicNotFound,
			"no Topic in this namespace manages topic %s of ReplicaSet %s: create one", f.topic, p.Spec.ReplicaSetRef.Name)
	case !f.views(p):
		return deny(hwv1alpha1.ReasonTopicNotFound,
			"Topic %s has no index %d: raise its partitions, or delete this Partition",
			f.owner.Name, p.Spec.Index)
	case len(p.Spec.Assignment) > 0 && !ownership.Pins(p):
		return deny(hwv1alpha1.ReasonOutsideGrant, "a tenant cannot pin a partition: remove spec.assignment")
	}
	return verdict{}
}

// forgetOtherTopic clears, in memory, the status of a Kafka topic that p's Topic does not manage: a view outlasts its Topic,
// and a Topic takes back the Partitions of its predecessor.
func (f *facts) forgetOtherTopic() {
	managed, id := "", f.p.Status.TopicID
	if f.owner != nil {
		managed = f.owner.Status.TopicID
	}
	if id != "" && id != managed && (f.p.IsView() || managed != "" && metav1.IsControlledBy(f.p, f.owner)) {
		f.p.Status = hwv1alpha1.PartitionStatus{ObservedGeneration: f.p.Status.ObservedGeneration}
	}
}
