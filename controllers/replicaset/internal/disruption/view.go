//go:build ignore

package replicaset

import (
	"context"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/gate"
	"github.com/highwater-io/highwater/pkg/ident"
)

// confirmTimeout bounds how long an unresponsive quorum leader can delay a reconciliation.
const confirmTimeout = time.Second

// confirmState returns a state that includes everything committed before the call, and the leader's view of the
// quorum. If the leader does not confirm that, it returns the latest known state and a nil quorum.
func confirmState(ctx context.Context, connection cluster.Connection) (cluster.State, *cluster.QuorumState) {
	state := connection.State()
	if state.Reach != cluster.Following || state.Image == nil {
		return state, nil
	}
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	quorum, err := connection.Admin().Quorum(ctx)
	if err == nil {
		err = wait.PollUntilContextCancel(ctx, 2*time.Millisecond, true, func(context.Context) (bool, error) {
			if state = connection.State(); state.Reach != cluster.Following || state.Image == nil {
				return false, cluster.ErrNoQuorumLeader
			}
			offset, _ := state.Image.Position()
			return int64(offset)+1 >= quorum.HighWatermark, nil
		})
	}
	if err != nil {
		log.FromContext(ctx).V(1).Info("failed to confirm that the metadata is current", "error", err.Error())
		return connection.State(), nil
	}
	return state, &quorum
}

// confirmed reports whether f.state is known to be current.
func (f *facts) confirmed() bool { return f.quorum != nil }

// view is the cluster as the operations of one reconciliation see it.
type view struct {
	*gate.Gate
	health map[int32]gate.Health
}

func newView(f *facts) view {
	c := gate.Cluster{
		DefaultMinISR: specs.MinInSyncReplicas(f.rs), WantedVoters: int(f.rs.Spec.Quorum.Voters),
		Nodes: map[ident.NodeID]gate.Node{},
	}
	health := map[int32]gate.Health{}
	for _, node := range nodeStatuses(*f) {
		health[node.ID] = healthOf(f.found.pods[node.ID], node, f.problems.now)
		if isLive(f.found.pods[node.ID]) && f.found.claims[node.ID].recovers() {
			health[node.ID] = gate.Broken // It does nothing but wait for other nodes.
		}
	}
	for id, pod := range f.found.pods {
		c.Nodes[ident.NodeID(id)] = gate.Node{Pod: pod.UID, Health: health[id], VolumeDeleted: f.volumeDeleted(id), LossAccepted: f.lossAccepted(id)}
	}
	for _, node := range f.nodes {
		if f.found.pods[node.ID] == nil {
			c.Nodes[ident.NodeID(node.ID)] = gate.Node{Health: gate.Down}
		}
	}
	if f.confirmed() {
		c.Image = f.state.Image
		for _, v := range f.state.Voters {
			c.Voters = append(c.Voters, gate.Voter{ID: v.ID, CaughtUp: f.quorum.CaughtUp(v)})
		}
		c.ChangingVoters = changingVoters(f)
	}
	return view{gate.New(c), health}
}

// changingVoters returns the committed, appended and requested voters if those sets may differ.
func changingVoters(f *facts) (ids []ident.NodeID) {
	all := slices.Clone(f.state.Voters)
	for _, v := range f.quorum.Voters {
		if !slices.Contains(all, v.Voter) {
			all = append(all, v.Voter)
		}
	}
	if f.voters.add != nil {
		all = append(all, *f.voters.add)
	}
	if len(all) == len(f.state.Voters) && len(all) == len(f.quorum.Voters) && f.voters.remove == nil {
		return nil
	}
	for _, v := range all {
		ids = append(ids, v.ID)
	}
	return ids
}

// available reports whether a node is up and has been ready for minReadySeconds.
func (v view) available(f *facts, id int32) bool {
	return v.health[id] == gate.Up && f.warmingFor(id) == 0
}
