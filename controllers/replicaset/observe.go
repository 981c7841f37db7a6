package replicaset

import (
	"context"
	"slices"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/disruption"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/scaledown"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/tiering"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/volumes"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/voters"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/wire/mtls"
	"github.com/highwater-io/highwater/pkg/ident"
)

// observe reads the ReplicaSet's pods, PVCs, cluster and Partitions. Its only writes are those that adopt PVCs. It reads
// the metadata after the pods, so the metadata includes the registration of every pod that it finds ready.
//
// Once the cluster is identified, guarded is the next status.guarded.
func (r *Reconciler) observe(ctx context.Context, api *kube.API, stored *hwv1alpha1.ReplicaSet) (snap observed.Snapshot, guarded *hwv1alpha1.GuardedStatus, err error) {
	rs, key := api.Owner, api.Owner.Key()
	snap = observed.Snapshot{RS: rs, Now: api.Now, MinReady: r.minReady(rs)}
	reader := client.Reader(r.Client)
	if snap.Pods, err = observed.ListPods(ctx, reader, rs); err != nil {
		return snap, guarded, err
	}
	if mayDeletePods(snap) { // That decision must not rest on the cache.
		reader = r.Live
		if snap.EvictionsExcluded, err = disruption.EvictionsExcluded(ctx, api, snap); err != nil {
			return snap, guarded, err
		}
		if snap.Pods, err = observed.ListPods(ctx, reader, rs); err != nil {
			return snap, guarded, err
		}
	}
	if snap.Volumes, err = volumes.Find(ctx, api, reader, snap.Pods); err != nil {
		return snap, guarded, err
	}
	if connection, clusterID, found := r.Clusters.Lookup(key, rs.UID); found && clusterID == snap.ClusterID.String() {
		snap.Cluster = observed.ReadCluster(ctx, connection)
	} else {
		r.Clusters.Close(key) // Any connection under this name is left over from another ReplicaSet or cluster.
	}
	if !snap.ClusterID.IsZero() {
		guarded = resolve(api.Notes, stored, &snap)
	}
	snap.Nodes, snap.Surplus = snap.Members()
	snap.Cluster = snap.WithNodeEvents(snap.Nodes)
	if snap.Pinned, err = pinnedPartitions(ctx, r.Client, key); err != nil {
		return snap, guarded, err
	}
	snap = snap.WithVoters(voters.Choose(snap, scaledown.PlanOf(snap).Staying))
	snap.Managed, err = r.managed.get(ctx, r.Client, key)
	return snap, guarded, err
}

// mayDeletePods reports whether a recorded disruption or hibernation is about to delete a running pod.
func mayDeletePods(snap observed.Snapshot) bool {
	pending := slices.ContainsFunc(snap.RS.Status.Disruptions, func(d hwv1alpha1.Disruption) bool { return disruption.IsPending(d, snap.Pods) })
	return pending || snap.RS.Spec.Hibernate && len(snap.Pods) > 0
}

func (r *Reconciler) minReady(rs *resolved.ReplicaSet) time.Duration {
	if s := rs.Spec.UpdateStrategy; s != nil && s.MinReadySeconds != nil {
		return time.Duration(*s.MinReadySeconds) * time.Second
	}
	return r.MinReady
}

// connect opens the connection to the cluster once its nodes can be configured. store is nil for plaintext.
func (r *Reconciler) connect(snap observed.Snapshot, configured bool, store *mtls.Store) (cluster.Connection, bool) {
	key := snap.RS.Key()
	identities, _ := volumes.VoterIdentities(snap.Nodes, snap.Claims)
	if !configured || len(identities) == 0 {
		return r.Clusters.Get(key)
	}
	target := cluster.Target{
		ReplicaSet: key, UID: snap.RS.UID, ClusterID: snap.ClusterID, TLS: store,
		Voters: map[ident.NodeID]string{}, Facts: map[ident.NodeID]string{}, Tiering: tiering.Pods(snap),
	}
	for _, voter := range identities {
		target.Voters[ident.NodeID(voter.NodeID)] = observed.Address(snap.RS, voter.NodeID, specs.PortController)
	}
	for _, node := range snap.Nodes {
		target.Facts[ident.NodeID(node.ID)] = observed.Address(snap.RS, node.ID, specs.PortHTTP)
	}
	r.Clusters.Ensure(target)
	return r.Clusters.Get(key)
}
