package migration

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/gate"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/disruption"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/retention"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/volumes"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
)

// releasePatience is how long a node stays stopped while the operator cannot tell whether its volume may be deleted, as
// during an election or after a restart of the operator.
const releasePatience = time.Minute

// stoppedNode returns the node that was stopped for the replacement of a volume that it still has.
func (o *operation) stoppedNode() (specs.Node, bool) {
	for _, id := range o.Pending {
		d := o.Disruptions.Of(id)
		if d != nil && d.Reason == hwv1alpha1.DisruptionVolumeReplacement && o.Snapshot.Pods[id] == nil && o.Snapshot.Claims[id].Formatted {
			return o.Snapshot.Node(id)
		}
	}
	return specs.Node{}, false
}

// release deletes the PVC of a stopped node, or lets the node start on it again.
func (o *operation) release(ctx context.Context, node specs.Node) error {
	snap, id := o.Snapshot, ident.NodeID(node.ID)
	if o.memory.stoppedAt.IsZero() {
		o.memory.stoppedAt = snap.Now
	}
	usage, awaited := o.survey(ctx, id)
	if awaited == "" {
		// Until then, the controller can place a new partition on it alone.
		if broker, registered := snap.State.Image.Broker(id); registered && !broker.Fenced {
			awaited = fmt.Sprintf("broker %d to be fenced", id)
		}
	}
	otherDown := slices.ContainsFunc(snap.Nodes, func(n specs.Node) bool { return n.ID != node.ID && !observed.IsReady(snap.Pods[n.ID]) })
	switch {
	case awaited != "" && !otherDown && snap.Now.Sub(o.memory.stoppedAt) < releasePatience:
		o.result.KeepStopped = append(o.result.KeepStopped, node.ID)
		o.report("waiting for " + awaited)
	case awaited != "" || o.stillNeeded(id) != "" || usage.overflow(o.Pending) != "" || !verified(snap, node):
		o.report(fmt.Sprintf("node %d restarts on its old volume, because the cluster or the spec has changed", id))
	default:
		o.report(fmt.Sprintf("deleting the PVC of node %d", id))
		return o.deleteClaim(ctx, node)
	}
	return nil
}

// discardUnused recreates the PVCs that a corrected spec has made obsolete before their nodes could start. The pod goes
// first: Kubernetes does not keep a PVC for a pod that is not scheduled, and that pod would have the wrong directory ID.
func (o *operation) discardUnused(ctx context.Context) error {
	snap := o.Snapshot
	for _, node := range snap.Nodes {
		if !volumes.Discardable(snap, node) {
			continue
		}
		// A second one was created from the current spec, so admission has changed it and would change a third too.
		uid := snap.Claims[node.ID].UID
		if first, again := o.memory.discarded[node.ID]; again && first != uid {
			continue
		}
		if o.memory.discarded == nil {
			o.memory.discarded = map[int32]types.UID{}
		}
		o.memory.discarded[node.ID] = uid
		var err error
		switch pod, verdict := snap.Pods[node.ID], o.View.Stop(ident.NodeID(node.ID)); {
		case pod == nil:
			err = o.deleteClaim(ctx, node)
		case o.View.Health[node.ID] == gate.Broken && verdict.Allowed():
			err = disruption.DeleteLivingPod(ctx, o.api, verdict, pod, hwv1alpha1.EventNodeRetired, "its unused PVC "+snap.Claims[node.ID].Name+" is being replaced")
		}
		if err != nil {
			return err
		}
		o.api.Notes.RecheckAfter(findings.ActivePoll)
	}
	return nil
}

// deleteClaim deletes the PVC of a node without a pod.
func (o *operation) deleteClaim(ctx context.Context, node specs.Node) error {
	rs, c := o.Snapshot.RS, o.Snapshot.Claims[node.ID]
	o.result.KeepStopped = append(o.result.KeepStopped, node.ID)
	// The cache may lack a pod that an earlier reconciliation has created on this volume.
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: rs.Namespace, Name: specs.PodName(rs, node.ID)}}
	if err := o.api.Live.Get(ctx, client.ObjectKeyFromObject(pod), pod); !apierrors.IsNotFound(err) {
		return kube.Describe(err, "read", pod)
	}
	if err := o.api.CheckCurrent(ctx); err != nil {
		return err
	}
	// The event comes first, because a restarted operator would not know that it is missing.
	if err := o.api.Record(ctx, report.Event{
		Reason: hwv1alpha1.EventVolumeRetired, Key: string(c.UID),
		Message: fmt.Sprintf("deleting PVC %s to replace it with %s", c.Name, specs.DescribeVolume(rs, node)),
	}); err != nil {
		return err
	}
	if o.memory.retired == nil {
		o.memory.retired, o.memory.replaced = map[int32]bool{}, map[int32]types.UID{}
	}
	if o.memory.retired[node.ID] = true; c.Formatted {
		o.memory.replaced[node.ID] = c.UID
	}
	return retention.DeleteClaim(ctx, o.api, c)
}
