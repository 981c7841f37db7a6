//go:build ignore

package replicaset

import (
	"context"
	"errors"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
)

// discover finds the ReplicaSet's pods, PVCs, cluster, nodes and Partitions. It reads the metadata after the pods, so
// the metadata includes the registration of every pod that it finds ready.
func (r *Reconciler) discover(ctx context.Context, f *facts) error {
	key := client.ObjectKeyFromObject(f.rs)
	if err := r.findChildren(ctx, f); err != nil {
		return err
	}
	if err := r.findUnidentifiedClaims(ctx, f); err != nil {
		return err
	}
	if connection, clusterID, found := r.Clusters.Lookup(key, f.rs.UID); found && clusterID == f.clusterID.String() {
		f.observe(ctx, connection)
	} else {
		r.Clusters.Close(key) // Any connection under this name is left over from another ReplicaSet or cluster.
	}
	f.nodes, f.surplus = f.found.nodes(f.rs, f.state)
	f.readNodeFacts()
	var err error
	if f.pinned, err = pinnedPartitions(ctx, r.Client, key); err != nil {
		return err
	}
	f.managed, err = r.managed.get(ctx, r.Client, key)
	return err
}

// findChildren lists the pods and PVCs. It bypasses the cache if this reconciliation may delete a running pod.
func (r *Reconciler) findChildren(ctx context.Context, f *facts) error {
	pods, err := listPods(ctx, r.Client, f.rs)
	if err != nil {
		return err
	}
	f.found = owned{pods: pods, claims: map[int32]claim{}, foreign: map[int32]claim{}}
	pending := slices.ContainsFunc(f.rs.Status.Disruptions, func(d hwv1alpha1.Disruption) bool { return isPending(d, pods) })
	if !pending && (!f.rs.Spec.Hibernate || len(pods) == 0) {
		return r.adoptClaims(ctx, f, r.Client)
	}
	if f.evictionsExcluded, err = r.evictionsExcluded(ctx, f); err != nil {
		return err
	}
	if f.found.pods, err = listPods(ctx, r.Live, f.rs); err != nil {
		return err
	}
	return r.adoptClaims(ctx, f, r.Live)
}

// findUnidentifiedClaims distinguishes a PVC whose metadata was edited from one that was deleted. Neither is listed.
func (r *Reconciler) findUnidentifiedClaims(ctx context.Context, f *facts) error {
	f.found.unidentified = map[int32]bool{}
	for id := range f.found.pods {
		if _, listed := f.found.claims[id]; listed || f.clusterID.IsZero() || !f.volumeDeleted(id) {
			continue
		}
		pvc := &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Namespace: f.rs.Namespace, Name: specs.ClaimName(f.rs, id)}}
		err := r.Live.Get(ctx, client.ObjectKeyFromObject(pvc), pvc)
		if client.IgnoreNotFound(err) != nil {
			return describe(err, "read", pvc)
		}
		if err != nil || !pvc.DeletionTimestamp.IsZero() {
			continue
		}
		identity, ok := specs.ClaimIdentity(f.rs, pvc)
		if !ok {
			f.found.unidentified[id] = true
			continue
		}
		// The cache is behind, or the label that it selects is missing.
		if f.found.claims[id], err = r.bindClaim(ctx, f.rs, claim{pvc, identity}, &f.problems); err != nil {
			return err
		}
	}
	return nil
}

func (f *facts) observe(ctx context.Context, connection cluster.Connection) {
	f.admin, f.book = connection.Admin(), connection.Facts()
	f.state, f.quorum = confirmState(ctx, connection)
	f.certificateReports, _ = connection.(cluster.CertificateReports)
	var supported bool
	if f.maintenance, supported = cluster.MaintenanceOf(connection); !supported {
		f.maintenance = noMaintenance{}
	}
}

func (f *facts) readNodeFacts() {
	if f.book != nil {
		f.offline, f.metadata, f.running = offlineDirs(*f, f.book), nodesMetadata(*f, f.book), f.book.Defaults()
	}
}

// noMaintenance is used with a custom cluster.Connection that does not implement cluster.Maintenance. Preferred leaders
// then return with the controller's periodic balancing.
type noMaintenance struct{}

func (noMaintenance) ElectPreferred(context.Context, []cluster.PartitionRef) error { return nil }
func (noMaintenance) ElectUnclean(_ context.Context, partitions []cluster.PartitionRef) error {
	if len(partitions) == 0 {
		return nil
	}
	return errors.ErrUnsupported
}
func (noMaintenance) Unregister(context.Context, ident.NodeID) error { return errors.ErrUnsupported }
func (noMaintenance) PartitionBytes(context.Context) (map[cluster.PartitionRef]int64, error) {
	return nil, cluster.ErrSizesUnsupported
}
