package partition

import (
	"cmp"
	"slices"

	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/topicplan"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/replication/autoflush"
)

// runningFlush returns the flush policy that holds on all replicas of a partition. Brokers read Always only at
// startup, so that comes from what they report and not from the ReplicaSet's spec. While that leaves the result open, the
// status keeps its value.
func runningFlush(f facts, partition *metadata.Partition) hwv1alpha1.FlushPolicy {
	byDefault, certain := hwv1alpha1.FlushAlways, true
	for _, id := range partition.Replicas {
		var reported hwv1alpha1.FlushPolicy
		if i := slices.IndexFunc(f.nodes, func(n hwv1alpha1.NodeStatus) bool { return n.ID == int32(id) }); i >= 0 {
			reported = f.nodes[i].Flush
		}
		if cmp.Or(reported, f.defaultFlush) != hwv1alpha1.FlushAlways {
			byDefault = hwv1alpha1.FlushPageCache
		}
		certain = certain && reported != ""
	}
	if autoFlushes(f, partition) {
		return hwv1alpha1.FlushAlways
	}
	flush := effectiveFlush(f.state.Image, f.family.topic, byDefault)
	if !certain && flush != effectiveFlush(f.state.Image, f.family.topic, hwv1alpha1.FlushPageCache) {
		return f.p.Status.Flush
	}
	return flush
}

// autoFlushes reports whether flush: Auto makes all replicas of a partition flush.
func autoFlushes(f facts, partition *metadata.Partition) bool {
	image := f.state.Image
	if f.defaultFlush != hwv1alpha1.FlushAuto {
		return false
	}
	minISR := int(topicplan.MinISR(image, f.family.topic, f.defaultMinISR, partition))
	return !slices.ContainsFunc(partition.Replicas, func(id ident.NodeID) bool {
		_, supported := autoflush.HostOf(image, id)
		return !supported || !autoflush.Needed(image, partition, minISR, id)
	})
}

// runningFlushChanged reports whether two versions of a ReplicaSet differ in a broker's flush policy.
func runningFlushChanged(before, after client.Object) bool {
	return !slices.EqualFunc(before.(*hwv1alpha1.ReplicaSet).Status.Nodes, after.(*hwv1alpha1.ReplicaSet).Status.Nodes,
		func(a, b hwv1alpha1.NodeStatus) bool { return a.Flush == b.Flush })
}
