//go:build ignore

package replicaset

import (
	"context"
	"fmt"
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/internal/rebalance"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// offsetsMinISR is the topic config that the offsets topic gets with its third replica, unless the spec sets a min ISR. With
// the default of 1, one disk fault could lose acknowledged commits. A broker sets it when it creates the topic, and the
// operator when it raises the factor. The operator leaves any other value alone.
const offsetsMinISR = "2"

func specifiesMinISR(rs *hwv1alpha1.ReplicaSet) bool {
	return rs.Spec.Defaults != nil && rs.Spec.Defaults.MinInSyncReplicas != nil
}

func ownOffsetsMinISR(f *facts) (value string, set bool) {
	return f.state.Image.Config(metadata.ResourceTopic, offsetsTopic).Get(topicconfig.MinInsyncReplicas)
}

// raiseOffsetsMinISR precedes the moves that add replicas, so that a crash of the operator cannot skip it. Replicas that are
// being added do not count towards the effective min ISR, so commits continue meanwhile.
func raiseOffsetsMinISR(ctx context.Context, f *facts, moves []rebalance.Move) error {
	_, set := ownOffsetsMinISR(f)
	if set || specifiesMinISR(f.rs) || !slices.ContainsFunc(moves, func(m rebalance.Move) bool { return len(m.Replicas) >= offsetsFactor }) {
		return nil
	}
	if err := f.admin.AlterTopicConfig(ctx, offsetsTopic, map[string]string{topicconfig.MinInsyncReplicas: offsetsMinISR}, nil); err != nil {
		return fmt.Errorf("set the min ISR of %s: %w", offsetsTopic, err)
	}
	announceOffsetsMinISR(f, "set the min ISR of "+offsetsTopic+" to "+offsetsMinISR)
	return nil
}

// resetOffsetsMinISR makes the offsets topic follow the cluster's default again.
func resetOffsetsMinISR(ctx context.Context, f *facts) error {
	if value, _ := ownOffsetsMinISR(f); value != offsetsMinISR {
		return nil
	}
	if err := f.admin.AlterTopicConfig(ctx, offsetsTopic, nil, []string{topicconfig.MinInsyncReplicas}); err != nil {
		return fmt.Errorf("reset the min ISR of %s: %w", offsetsTopic, err)
	}
	announceOffsetsMinISR(f, "reset the min ISR of "+offsetsTopic+" to the cluster's default")
	return nil
}

// settleOffsetsMinISR lets a min ISR in the spec take precedence, and reports whether to try again. It waits until the
// cluster's default has that value, so that the topic never passes through a lower one.
func settleOffsetsMinISR(ctx context.Context, f *facts) (again bool) {
	if f.state.Reach != cluster.Following || f.state.Image == nil || !specifiesMinISR(f.rs) {
		return false
	}
	want := fmt.Sprint(*f.rs.Spec.Defaults.MinInSyncReplicas)
	committed, set := f.state.Image.Config(metadata.ResourceBroker, metadata.ClusterDefault).Get(topicconfig.MinInsyncReplicas)
	if want == offsetsMinISR || set && committed != want {
		return false
	}
	err := resetOffsetsMinISR(ctx, f)
	if err != nil {
		f.problems.skip("spec.defaults.minInSyncReplicas is %s, but %s still has %s: %s", want, offsetsTopic, offsetsMinISR, lasting(err))
	}
	return err != nil
}

func announceOffsetsMinISR(f *facts, message string) {
	f.ops.events = append(f.ops.events, report.Event{
		Reason: hwv1alpha1.EventOffsetsMinISRChanged, Key: fmt.Sprintf("%d/%s", f.rs.Generation, message), Message: message,
	})
}
