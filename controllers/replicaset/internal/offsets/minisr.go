package offsets

import (
	"context"
	"fmt"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/assignment/rebalance"
	"github.com/highwater-io/highwater/internal/kafka/coordinatortopic"
	"github.com/highwater-io/highwater/internal/operator/clusterconfig"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

func specifiesMinISR(rs *hwv1alpha1.ReplicaSet) bool {
	return clusterconfig.Defaults(&rs.Spec).MinInSyncReplicas != nil
}

func ownMinISR(snap observed.Snapshot, topic string) (value string, set bool) {
	return snap.State.Image.Config(metadata.ResourceTopic, topic).Get(topicconfig.MinInsyncReplicas)
}

// raiseMinISR precedes the moves that add replicas, so that a crash of the operator cannot skip it. Replicas that are
// being added do not count towards the effective min ISR, so commits continue meanwhile.
func raiseMinISR(ctx context.Context, notes *findings.Log, snap observed.Snapshot, moves []rebalance.Move) error {
	for _, topic := range topicsOf(moves, func(replicas int) bool { return replicas >= coordinatortopic.ReplicationFactor }) {
		if _, set := ownMinISR(snap, topic); set || specifiesMinISR(snap.RS) {
			continue
		}
		if err := snap.Admin.AlterTopicConfig(ctx, topic, map[string]string{topicconfig.MinInsyncReplicas: coordinatortopic.MinISR}, nil); err != nil {
			return fmt.Errorf("set the min ISR of %s: %w", topic, err)
		}
		announceMinISR(notes, snap, "set the min ISR of "+topic+" to "+coordinatortopic.MinISR)
	}
	return nil
}

// resetMinISR makes a topic follow the cluster's default again.
func resetMinISR(ctx context.Context, notes *findings.Log, snap observed.Snapshot, topic string) error {
	if value, _ := ownMinISR(snap, topic); value != coordinatortopic.MinISR {
		return nil
	}
	if err := snap.Admin.AlterTopicConfig(ctx, topic, nil, []string{topicconfig.MinInsyncReplicas}); err != nil {
		return fmt.Errorf("reset the min ISR of %s: %w", topic, err)
	}
	announceMinISR(notes, snap, "reset the min ISR of "+topic+" to the cluster's default")
	return nil
}

// SettleMinISR lets a min ISR in the spec take precedence, and reports whether to try again. It waits until the
// cluster's default has that value, so that a topic never passes through a lower one.
func SettleMinISR(ctx context.Context, notes *findings.Log, snap observed.Snapshot) (again bool) {
	if snap.State.Reach != cluster.Following || snap.State.Image == nil || !specifiesMinISR(snap.RS) || !clusterconfig.Valid(&snap.RS.Spec) {
		return false
	}
	want := fmt.Sprint(specs.MinInSyncReplicas(snap.RS))
	committed, set := snap.State.Image.Config(metadata.ResourceBroker, metadata.ClusterDefault).Get(topicconfig.MinInsyncReplicas)
	if want == coordinatortopic.MinISR || set && committed != want {
		return false
	}
	for _, topic := range topics {
		if err := resetMinISR(ctx, notes, snap, topic); err != nil {
			notes.Skip("spec.defaults.minInSyncReplicas is %s, but %s still has %s: %s", want, topic, coordinatortopic.MinISR, findings.ErrorText(err))
			again = true
		}
	}
	return again
}

func announceMinISR(notes *findings.Log, snap observed.Snapshot, message string) {
	notes.Emit(report.Event{
		Reason: hwv1alpha1.EventOffsetsMinISRChanged, Key: fmt.Sprintf("%d/%s", snap.RS.Generation, message), Message: message,
	})
}
