//go:build ignore

package replicaset

import (
	"context"
	"errors"
	"net"
	"strconv"

	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
)

// reconcileResources creates and repairs the children and advances the operations in progress. It records what it
// observes and decides in f.
func (r *Reconciler) reconcileResources(ctx context.Context, f *facts, past *history) (err error) {
	rs, p := f.rs, &f.problems
	if err := r.setFinalizer(ctx, rs, deletesVolumes(rs), p); err != nil {
		return err
	}
	if err := r.discover(ctx, f); err != nil || f.clusterID.IsZero() {
		return err
	}
	restoreStatus, err := r.chooseStage(ctx, f)
	if err != nil {
		return err
	}
	defer restoreStatus()
	if err := errors.Join(r.ensureServices(ctx, f), r.reconcileListeners(ctx, f), r.releaseStuckPods(ctx, f), r.hibernate(ctx, f)); err != nil {
		return err
	}
	if err := r.reconcileCertificates(ctx, f); err != nil {
		return err
	}
	if f.ops.hibernating {
		if f.hibernated() {
			r.Clusters.Close(client.ObjectKeyFromObject(rs))
		}
		return r.ensureBudget(ctx, f, newView(f))
	}
	if err := r.ensureClaims(ctx, f); err != nil {
		return err
	}
	if err := errors.Join(r.recordVoters(ctx, f), r.finishRecovery(ctx, f)); err != nil {
		return err
	}
	if f.growth, err = r.growClaims(ctx, rs, f.found, f.nodes, p); err != nil {
		return err
	}
	configured, err := r.configure(ctx, f)
	if err != nil {
		return err
	}
	if connection, connected := r.connect(f, configured); connected {
		if err := r.settleCluster(ctx, f, past, connection); err != nil {
			return err
		}
	}
	f.outdated = outdatedNodes(f)
	o := &operator{Reconciler: r, f: f, view: newView(f), past: past}
	if err := o.run(ctx); err != nil {
		return err
	}
	// The budget must close before a missing pod is recreated.
	if err := r.ensureBudget(ctx, f, o.view); err != nil {
		return err
	}
	if configured {
		if err := r.ensurePods(ctx, f, o.needsPod); err != nil {
			return err
		}
	}
	return errors.Join(r.assignRacks(ctx, f), r.advertiseAddresses(ctx, f), o.removeRetired(ctx))
}

// configure updates the nodes' configuration if all voters are known, and reports whether one exists.
func (r *Reconciler) configure(ctx context.Context, f *facts) (configured bool, err error) {
	voters, complete := voterIdentities(f.nodes, f.found.claims)
	if !complete {
		return r.hasConfigMap(ctx, f.rs)
	}
	rejected := len(f.problems.rejected)
	configured, err = r.ensureConfigMap(ctx, f, voters)
	f.configCurrent = configured && len(f.problems.rejected) == rejected
	return configured, err
}

// settleCluster brings format permits, the voter set and cluster-wide defaults in line with the spec.
func (r *Reconciler) settleCluster(ctx context.Context, f *facts, past *history, connection cluster.Connection) error {
	if f.book == nil { // The connection was opened in this reconciliation.
		f.observe(ctx, connection)
		f.readNodeFacts()
	}
	waiting, err := r.settlePermits(ctx, f)
	if err != nil {
		return err
	}
	f.voters = r.settleVoters(ctx, f)
	unconfirmed := f.state.Reach == cluster.Following && !f.confirmed()
	if settleDefaults(ctx, f, past, f.admin) || settleOffsetsMinISR(ctx, f) || waiting || unconfirmed || f.voters.reason != "" {
		f.ops.recheckAfter(activePoll)
	}
	return nil
}

// connect opens the connection to the cluster once its nodes can be configured.
func (r *Reconciler) connect(f *facts, configured bool) (cluster.Connection, bool) {
	key := client.ObjectKeyFromObject(f.rs)
	voters, _ := voterIdentities(f.nodes, f.found.claims)
	if !configured || len(voters) == 0 {
		return r.Clusters.Get(key)
	}
	target := cluster.Target{
		ReplicaSet: key, UID: f.rs.UID, ClusterID: f.clusterID, TLS: f.tls.dialStore(),
		Voters: map[ident.NodeID]string{}, Facts: map[ident.NodeID]string{},
	}
	for _, voter := range voters {
		target.Voters[ident.NodeID(voter.NodeID)] = address(f.rs, voter.NodeID, specs.PortController)
	}
	for _, node := range f.nodes {
		target.Facts[ident.NodeID(node.ID)] = address(f.rs, node.ID, specs.PortHTTP)
	}
	r.Clusters.Ensure(target)
	return r.Clusters.Get(key)
}

func address(rs *hwv1alpha1.ReplicaSet, id, port int32) string {
	return net.JoinHostPort(specs.Host(rs, id), strconv.Itoa(int(port)))
}
