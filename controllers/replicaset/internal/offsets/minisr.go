package offsets

import (
	"context"
	"fmt"
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/internal/assignment/rebalance"
	"github.com/highwater-io/highwater/internal/kafka/coordinatortopic"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

func specifiesMinISR(rs *hwv1alpha1.ReplicaSet) bool {
	return rs.Spec.Defaults != nil && rs.Spec.Defaults.MinInSyncReplicas != nil
}

func ownOffsetsMinISR(snap observed.Snapshot) (value string, set bool) {
	return snap.State.Image.Config(metadata.ResourceTopic, coordinatortopic.Offsets).Get(topicconfig.MinInsyncReplicas)
}

// raiseOffsetsMinISR precedes the moves that add replicas, so that a crash of the operator cannot skip it. Replicas that are
// being added do not count towards the effective min ISR, so commits continue meanwhile.
func raiseOffsetsMinISR(ctx context.Context, notes *findings.Log, snap observed.Snapshot, moves []rebalance.Move) error {
	_, set := ownOffsetsMinISR(snap)
	if set || specifiesMinISR(snap.RS) || !slices.ContainsFunc(moves, func(m rebalance.Move) bool { return len(m.Replicas) >= coordinatortopic.ReplicationFactor }) {
		return nil
	}
	if err := snap.Admin.AlterTopicConfig(ctx, coordinatortopic.Offsets, map[string]string{topicconfig.MinInsyncReplicas: coordinatortopic.MinISR}, nil); err != nil {
		return fmt.Errorf("set the min ISR of %s: %w", coordinatortopic.Offsets, err)
	}
	announceOffsetsMinISR(notes, snap, "set the min ISR of "+coordinatortopic.Offsets+" to "+coordinatortopic.MinISR)
	return nil
}

// resetOffsetsMinISR makes the offsets topic follow the cluster's default again.
func resetOffsetsMinISR(ctx context.Context, notes *findings.Log, snap observed.Snapshot) error {
	if value, _ := ownOffsetsMinISR(snap); value != coordinatortopic.MinISR {
		return nil
	}
	if err := snap.Admin.AlterTopicConfig(ctx, coordinatortopic.Offsets, nil, []string{topicconfig.MinInsyncReplicas}); err != nil {
		return fmt.Errorf("reset the min ISR of %s: %w", coordinatortopic.Offsets, err)
	}
	announceOffsetsMinISR(notes, snap, "reset the min ISR of "+coordinatortopic.Offsets+" to the cluster's default")
	return nil
}

// SettleMinISR lets a min ISR in the spec take precedence, and reports whether to try again. It waits until the
// cluster's default has that value, so that the topic never passes through a lower one.
func SettleMinISR(ctx context.Context, notes *findings.Log, snap observed.Snapshot) (again bool) {
	if snap.State.Reach != cluster.Following || snap.State.Image == nil || !specifiesMinISR(snap.RS) {
		return false
	}
	want := fmt.Sprint(*snap.RS.Spec.Defaults.MinInSyncReplicas)
	committed, set := snap.State.Image.Config(metadata.ResourceBroker, metadata.ClusterDefault).Get(topicconfig.MinInsyncReplicas)
	if want == coordinatortopic.MinISR || set && committed != want {
		return false
	}
	err := resetOffsetsMinISR(ctx, notes, snap)
	if err != nil {
		notes.Skip("spec.defaults.minInSyncReplicas is %s, but %s still has %s: %s", want, coordinatortopic.Offsets, coordinatortopic.MinISR, findings.ErrorText(err))
	}
	return err != nil
}

func announceOffsetsMinISR(notes *findings.Log, snap observed.Snapshot, message string) {
	notes.Emit(report.Event{
		Reason: hwv1alpha1.EventOffsetsMinISRChanged, Key: fmt.Sprintf("%d/%s", snap.RS.Generation, message), Message: message,
	})
}
