//go:build ignore

package replicaset

import (
	"context"
	"fmt"
	"strconv"

	"sigs.k8s.io/controller-runtime/pkg/log"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// settleDefaults brings the min ISR of topics that set none to what the spec says. With eligible leader replicas it
// stands in the metadata, where a change counts at once and in order with the ISRs that are decided by it; what the nodes
// were configured with does not count any more (KIP-966). Before that, as in a cluster of an older level, the nodes'
// configuration is all there is. It says whether to try again.
func settleDefaults(ctx context.Context, f *facts, past *history, admin cluster.Admin) (again bool) {
	if f.state.Reach != cluster.Following || f.state.Image == nil {
		return false
	}
	want := strconv.Itoa(int(specs.MinInSyncReplicas(f.rs)))
	committed, set := f.state.Image.Config(metadata.ResourceBroker, metadata.ClusterDefault).Get(topicconfig.MinInsyncReplicas)
	if !set {
		return false
	}
	if committed == want {
		past.minISRSettledAt, _ = f.state.Image.Position()
		return false
	}
	if past.minISRSettledAt > 0 { // it matched this spec before, so another client changed it
		f.ops.events = append(f.ops.events, report.Event{
			Reason: hwv1alpha1.EventDriftReverted, Warning: true, Key: fmt.Sprintf("min-isr/%d", past.minISRSettledAt),
			Message: fmt.Sprintf("reverting the cluster's %s from %s to %s; change spec.defaults.minInSyncReplicas instead", topicconfig.MinInsyncReplicas, committed, want),
		})
	}
	if err := admin.AlterClusterConfig(ctx, map[string]string{topicconfig.MinInsyncReplicas: want}); err != nil {
		f.problems.skip("spec.defaults.minInSyncReplicas is %s, but %s is still in force: %s", want, committed, lasting(err))
		return true
	}
	log.FromContext(ctx).Info("changed the default minInSyncReplicas", "from", committed, "to", want)
	return false
}
