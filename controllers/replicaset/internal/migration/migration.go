package migration

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/types"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/gate"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/disruption"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/moves"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/volumes"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/placement/rebalance"
)

// Input is what a migration depends on.
type Input struct {
	moves.Pool
	// Pending is the result of the function of that name.
	Pending []int32
	// Restarting lists the nodes that a rolling update is about to restart.
	Restarting []int32
	Window     disruption.Window
	// Defaults apply to the pod that tests the storage class.
	Defaults specs.Defaults
}

// Result is valid even if Advance returns an error.
type Result struct {
	// Vacate lists the nodes that the rolling update must stop.
	Vacate []int32
	// KeepStopped lists the nodes whose pods must not be recreated in this reconciliation.
	KeepStopped []int32
	// Active means that a broker is being prepared, so that nothing may move replicas to it.
	Active bool
}

// Memory is what Advance keeps between reconciliations. The caller must reset it when the spec changes.
type Memory struct {
	// stoppedAt is when the node whose volume is to be deleted was first seen without a pod.
	stoppedAt     time.Time
	snapshotBytes int64
	// discarded has the unused PVCs that were found obsolete, by node.
	discarded map[int32]types.UID
	retired   map[int32]bool
	// replaced has the used PVCs that were deleted, by node.
	replaced map[int32]types.UID
}

// Retired returns the nodes whose PVCs Advance has deleted, and forgets those that have a pod again.
func (m *Memory) Retired(snap observed.Snapshot) map[int32]bool {
	maps.DeleteFunc(m.retired, func(id int32, _ bool) bool { return snap.Pods[id] != nil })
	return maps.Clone(m.retired)
}

// Pending returns the nodes whose volumes the spec replaces, in order: dedicated voters, brokers, and the quorum leader last.
func Pending(snap observed.Snapshot, removable []int32) (ids []int32) {
	for _, node := range snap.Nodes {
		if volumes.ToReplace(snap, node) && !slices.Contains(removable, node.ID) {
			ids = append(ids, node.ID)
		}
	}
	rank := func(id int32) int {
		switch {
		case ident.NodeID(id) == snap.State.Leader:
			return 2
		case id < specs.FirstVoterID:
			return 1
		}
		return 0
	}
	slices.SortStableFunc(ids, func(a, b int32) int { return cmp.Compare(rank(a), rank(b)) })
	return ids
}

// Advance performs the next step. Failed admin requests are reported and retried; only errors from the API server are
// returned.
func Advance(ctx context.Context, api *kube.API, memory *Memory, sizes *moves.Sizes, in Input) (Result, error) {
	o := operation{Input: in, api: api, memory: memory, sizes: sizes}
	err := o.advance(ctx)
	if len(o.result.KeepStopped) == 0 {
		memory.stoppedAt = time.Time{}
	}
	if err == nil && !o.keepProbe {
		err = o.removeProbe(ctx)
	}
	return o.result, err
}

type operation struct {
	Input
	api    *kube.API
	memory *Memory
	sizes  *moves.Sizes
	result Result
	// keepProbe is true while a test of the storage class is running, or is only interrupted.
	keepProbe bool
}

func (o *operation) advance(ctx context.Context) error {
	snap := o.Snapshot
	if snap.RS.Spec.Paused {
		if o.keepProbe = len(o.Pending) > 0; o.keepProbe {
			o.api.Notes.ReportPaused(o.subject())
		}
		return nil
	}
	if err := o.discardUnused(ctx); err != nil || len(o.Pending) == 0 {
		return err
	}
	if node, found := o.stoppedNode(); found {
		return o.release(ctx, node)
	}
	usage, awaited := o.survey(ctx, ident.NoNode)
	if awaited != "" {
		o.keepProbe = true
		o.report("waiting for " + awaited)
		return nil
	}
	if obstacle := cmp.Or(o.replacedInVain(), usage.overflow(o.Pending)); obstacle != "" {
		o.block(obstacle)
		return nil
	}
	// A node that must keep its volume does not hold up the others, which its partitions may have to move to.
	var first string
	for _, id := range o.Pending {
		node, _ := snap.Node(id)
		planned, obstacle := o.assess(node, usage)
		if obstacle == "" {
			return o.prepare(ctx, node, planned)
		}
		first = cmp.Or(first, obstacle)
	}
	o.block(first)
	return nil
}

// replacedInVain describes a new PVC that differs from the spec like its predecessor, or returns "". The probe does not
// reveal an admission policy that selects only the nodes' PVCs.
func (o *operation) replacedInVain() string {
	for _, id := range o.Pending {
		if old, replaced := o.memory.replaced[id]; replaced && old != o.Snapshot.Claims[id].UID {
			return fmt.Sprintf("admission has changed the new PVC %s: put its class and size in the spec, or exempt the PVCs and restart the operator", o.Snapshot.Claims[id].Name)
		}
	}
	return ""
}

// assess returns the moves that must precede the replacement of a node's volume, or what prevents it.
func (o *operation) assess(node specs.Node, usage usage) ([]rebalance.Move, string) {
	if node.Role.Votes() && o.Snapshot.RS.Spec.Quorum.Voters == 1 {
		return nil, fmt.Sprintf("node %d is the only voter, so the metadata quorum cannot do without its volume: set quorum.voters to 3 until it is replaced", node.ID)
	}
	for _, r := range o.View.Hosted(ident.NodeID(node.ID)) {
		if r.Leader == ident.NoNode || r.Corrupt(r.Leader) {
			return nil, fmt.Sprintf("partition %s has no intact leader: follow the conditions of its Partition, or delete the topic", r)
		}
	}
	return planEvacuation(o.Pool, usage, ident.NodeID(node.ID))
}

// prepare has the node stopped once its volume is no longer needed.
func (o *operation) prepare(ctx context.Context, node specs.Node, planned []rebalance.Move) error {
	if !verified(o.Snapshot, node) {
		return o.probe(ctx, node)
	}
	if o.Window.Closed {
		o.Window.ReportWaiting(o.api.Notes, o.subject())
		return nil
	}
	o.result.Active = true
	snap, id := o.Snapshot, ident.NodeID(node.ID)
	if awaited := o.AwaitedThrottle(); awaited != "" {
		o.report(awaited)
		return nil
	}
	slots := max(0, moves.FreeSlots(snap, moves.AnyReplica))
	if err := moves.Start(ctx, snap.Admin, planned[:min(slots, len(planned))]); err != nil {
		o.report("a reassignment failed: " + findings.ErrorText(err))
		return nil
	}
	if why := o.stillNeeded(id); why != "" {
		o.report(why)
		return nil
	}
	o.result.Vacate = []int32{node.ID}
	o.report(fmt.Sprintf("stopping node %d", id))
	return nil
}

// stillNeeded returns why a node must keep its volume for now, or "". The same check precedes the stop and the deletion,
// so a node restarts on its old volume only if something has changed in between.
func (o *operation) stillNeeded(id ident.NodeID) string {
	moving := o.View.Indispensable(id)
	if len(moving) == 0 {
		moving = slices.DeleteFunc(slices.Clone(o.View.Hosted(id)), func(r gate.Replica) bool { return !r.Reassigning() })
	}
	if len(moving) > 0 {
		return fmt.Sprintf("broker %d waits for the reassignment of %s", id, gate.Names(moving))
	}
	if obstacle := o.View.Retire(id); obstacle != "" {
		return fmt.Sprintf("node %d must keep its volume for now: %s", id, obstacle)
	}
	if slices.ContainsFunc(o.Snapshot.Reports[int32(id)].OIDC, func(p nodeapi.OIDCProblem) bool { return p.HasKeys }) {
		return fmt.Sprintf("broker %d keeps its volume, which has the keys of an OIDC provider that it cannot reach", id)
	}
	return ""
}

// survey measures the data if all nodes but the stopped one are fully available. Otherwise awaited completes the
// sentence "waiting for ...".
func (o *operation) survey(ctx context.Context, stopped ident.NodeID) (_ usage, awaited string) {
	snap := o.Snapshot
	switch {
	case !snap.Confirmed():
		return usage{}, "a quorum leader"
	case len(o.Removable) > 0:
		return usage{}, "the scale-down"
	case len(o.Restarting) > 0:
		return usage{}, "the rolling update"
	}
	for _, node := range snap.Nodes {
		switch awaited := o.Disruptions.Awaited(o.View, node.ID); {
		case ident.NodeID(node.ID) == stopped:
		case awaited != "":
			return usage{}, awaited
		case snap.VolumeDeleted(node.ID):
			return usage{}, fmt.Sprintf("the deleted PVC of node %d to be replaced", node.ID)
		case node.Role.Votes() && !slices.Contains(snap.State.Voters, observed.VoterOf(snap.Claims[node.ID].Identity)):
			return usage{}, fmt.Sprintf("the change of voter %d in the quorum", node.ID)
		}
	}
	sizes, err := o.sizes.Get(ctx, snap)
	if err != nil {
		return usage{}, "the partitions' sizes: " + findings.ErrorText(err)
	}
	if o.memory.snapshotBytes == 0 {
		o.memory.snapshotBytes = snapshotBytes(snap.State.Image)
	}
	return measure(snap, o.View, sizes, o.memory.snapshotBytes), ""
}

func (o *operation) subject() string {
	return "the replacement of the volumes of nodes " + findings.ListIDs(o.Pending)
}

func (o *operation) report(activity string) {
	o.api.Notes.Report(hwv1alpha1.ReasonReplacingVolumes, fmt.Sprintf("Replacing volumes (%d left)", len(o.Pending)),
		"nodes %s have volumes of an earlier spec; %s", findings.ListIDs(o.Pending), activity)
	o.api.Notes.RecheckAfter(findings.ActivePoll)
}

func (o *operation) block(obstacle string) {
	o.api.Notes.Report(hwv1alpha1.ReasonVolumeReplacementBlocked, "", "nodes %s keep their volumes: %s", findings.ListIDs(o.Pending), obstacle)
	o.api.Notes.RecheckAfter(findings.BlockedPoll)
}
