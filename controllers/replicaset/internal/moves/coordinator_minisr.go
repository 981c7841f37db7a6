package moves

import (
	"context"
	"fmt"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/clusterconfig"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// legacyMinISR is the min ISR that releases up to 0.4.0 set on the topics, when the cluster's default was 1.
const legacyMinISR = "2"

// SettleCoordinatorMinISR removes legacyMinISR from the topics if the spec has another default, and reports whether to try again. It
// waits until the cluster's default has that value, so that a topic never passes through a lower one.
func SettleCoordinatorMinISR(ctx context.Context, notes *findings.Log, snap observed.Snapshot) (again bool) {
	if snap.State.Reach != cluster.Following || snap.State.Image == nil || !clusterconfig.Valid(snap.RS) {
		return false
	}
	want := fmt.Sprint(specs.MinInSyncReplicas(snap.RS))
	committed, set := snap.State.Image.Config(metadata.ResourceBroker, metadata.ClusterDefault).Get(topicconfig.MinInsyncReplicas)
	if want == legacyMinISR || set && committed != want {
		return false
	}
	for _, topic := range topics {
		if own, _ := snap.State.Image.Config(metadata.ResourceTopic, topic).Get(topicconfig.MinInsyncReplicas); own != legacyMinISR {
			continue
		}
		if err := snap.Admin.AlterTopicConfig(ctx, topic, nil, []string{topicconfig.MinInsyncReplicas}); err != nil {
			notes.Skip("spec.defaults.minInSyncReplicas is %s, but %s still has %s: %s", want, topic, legacyMinISR, findings.ErrorText(err))
			again = true
			continue
		}
		message := "reset the min ISR of " + topic + " to the cluster's default"
		notes.Emit(report.Event{
			Reason: hwv1alpha1.EventOffsetsMinISRChanged, Key: fmt.Sprintf("%d/%s", snap.RS.Generation, message), Message: message,
		})
	}
	return again
}
