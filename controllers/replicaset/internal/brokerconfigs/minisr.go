package brokerconfigs

import (
	"context"
	"fmt"
	"strconv"

	"sigs.k8s.io/controller-runtime/pkg/log"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/clusterconfig"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// MinISRMemory is what Settle keeps between reconciliations of one spec. The zero value is ready for use.
type MinISRMemory struct {
	// settledAt is the latest metadata offset at which the default min ISR matched the spec, or 0.
	settledAt ident.Offset
}

// SettleMinISR sets the cluster's default min ISR to the value in the spec, and reports whether to try again. With eligible
// leader replicas (KIP-966) the default is in the metadata, where a change is ordered with the ISR changes that depend
// on it, and the nodes' configuration no longer counts. At an older metadata level only that configuration exists, and
// Settle does nothing. Nor does it while spec.config is invalid.
func SettleMinISR(ctx context.Context, notes *findings.Log, memory *MinISRMemory, snap observed.Snapshot) (again bool) {
	if snap.State.Reach != cluster.Following || snap.State.Image == nil || !clusterconfig.Valid(snap.RS) {
		return false
	}
	want := strconv.Itoa(int(specs.MinInSyncReplicas(snap.RS)))
	committed, set := snap.State.Image.Config(metadata.ResourceBroker, metadata.ClusterDefault).Get(topicconfig.MinInsyncReplicas)
	if !set {
		return false
	}
	if committed == want {
		memory.settledAt, _ = snap.State.Image.Position()
		return false
	}
	if n, err := strconv.ParseInt(committed, 10, 32); err == nil {
		if held := omission.DefaultMinISR(snap.RS, int32(n)); len(held) > 0 {
			notes.Report(hwv1alpha1.ReasonOmissionHeld, "", "%s", omission.Message(held))
			return false
		}
	}
	field := "spec.defaults.minInSyncReplicas"
	if _, inConfig := snap.RS.Spec.DeclaredConfig()[topicconfig.MinInsyncReplicas]; inConfig {
		field = topicconfig.MinInsyncReplicas + " in spec.config"
	}
	if memory.settledAt > 0 { // it matched this spec before, so another client changed it
		notes.Emit(report.Event{
			Reason: hwv1alpha1.EventDriftReverted, Warning: true, Key: fmt.Sprintf("min-isr/%d", memory.settledAt),
			Message: fmt.Sprintf("reverting the cluster's %s from %s to %s; change %s instead", topicconfig.MinInsyncReplicas, committed, want, field),
		})
	}
	if err := snap.Admin.AlterClusterConfig(ctx, map[string]string{topicconfig.MinInsyncReplicas: want}); err != nil {
		notes.Skip("%s is %s, but %s is still in force: %s", field, want, committed, findings.ErrorText(err))
		return true
	}
	log.FromContext(ctx).Info("changed the default minInSyncReplicas", "from", committed, "to", want)
	return false
}
