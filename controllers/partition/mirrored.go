package partition

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// setCaughtUp shows the verdict of the Mirror reconciler. partition is nil if none is committed, or the metadata has not been
// read yet.
func setCaughtUp(c *report.Conditions, f facts, partition *metadata.Partition) {
	const condition = hwv1alpha1.PartitionCaughtUp
	c.Omit(condition)
	if f.state.Image == nil && f.verdict.reason != hwv1alpha1.ReasonReplicaSetNotFound {
		c.Keep(condition)
	}
	if partition == nil || !mirrorlink.Of(f.state.Image, f.family.topic).ReadOnly() {
		return
	}
	switch verdict, known := f.told.Mirrored(cluster.PartitionRef{Topic: f.family.topic, Index: f.p.Spec.Index}); {
	case known && verdict.Reason == "":
		c.Set(condition, metav1.ConditionTrue, hwv1alpha1.ReasonCaughtUp, "the partition is read-only, and follows its source")
	case known:
		c.SetReported(condition, verdict.Reason, verdict.Message)
	case !c.Keep(condition):
		c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonPending, "the partition is read-only, and its leader has not reported its progress")
	}
}

// standalone reports whether p manages its partition together with the other Partitions of the Kafka topic.
func standalone(p *hwv1alpha1.Partition) bool {
	return p.OwningTopic() == nil && p.OwningMirror() == nil && !p.IsView()
}

// yields reports whether p is a Mirror's, and another object names its topic. The Mirror is then about to delete it.
func (f family) yields(p *hwv1alpha1.Partition) bool {
	return p.OwningMirror() != nil && slices.ContainsFunc(f.members, func(other *hwv1alpha1.Partition) bool { return other.OwningMirror() == nil })
}
