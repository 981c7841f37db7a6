//go:build ignore

package replicaset

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
)

// settlePermits marks the claims of nodes that have their directory, after which no pod may format it any more: a data
// node that the cluster has seen with it, a voter that tells so itself, since it takes no part before its permit is
// gone. (A voter of an older image tells nothing: the quorum is asked whether it follows.) waiting says that voters are
// left which only another question to the quorum can tell of.
func (r *Reconciler) settlePermits(ctx context.Context, f *facts) (waiting bool, err error) {
	for _, node := range f.nodes {
		c, has := f.found.claims[node.ID]
		if !has || c.Formatted {
			continue
		}
		seen := registered(f.state, c.Identity)
		if !seen && node.Role.Votes() {
			seen = f.book.HasOpened(ident.NodeID(node.ID), c.DirectoryID) || f.confirmed() && follows(*f.quorum, c.Identity)
			waiting = waiting || !seen
		}
		if !seen {
			continue
		}
		if f.found.claims[node.ID], err = r.markFormatted(ctx, c, &f.problems); err != nil {
			return false, err
		}
	}
	return waiting, nil
}

// registered says whether the committed metadata has a registration of the node with this directory.
func registered(state cluster.State, identity specs.Identity) bool {
	if state.Image == nil {
		return false
	}
	broker, found := state.Image.Broker(ident.NodeID(identity.NodeID))
	return found && slices.Contains(broker.LogDirs, identity.DirectoryID)
}

// follows says whether the quorum's leader has heard of the voter with this directory. The first voter set names all
// voters, so being in it proves nothing; having a log does.
func follows(quorum cluster.QuorumState, identity specs.Identity) bool {
	return slices.ContainsFunc(slices.Concat(quorum.Voters, quorum.Observers), func(r cluster.ReplicaState) bool {
		return r.Voter == voterOf(identity) && r.LogEndOffset > 0
	})
}

// mayFormat asks the API server itself whether the claim is still as the pass read it, before a pod gets a permit: the
// cache may be older than the mark, and a voter that formats a second time may vote a second time. When it is not, the
// watch brings the newer claim.
func (r *Reconciler) mayFormat(ctx context.Context, rs *hwv1alpha1.ReplicaSet, c claim) (bool, error) {
	var now corev1.PersistentVolumeClaim
	if err := r.Live.Get(ctx, client.ObjectKeyFromObject(c.PersistentVolumeClaim), &now); err != nil {
		return false, describe(client.IgnoreNotFound(err), "read", c.PersistentVolumeClaim)
	}
	identity, ok := specs.ClaimIdentity(rs, &now)
	return ok && identity == c.Identity && now.DeletionTimestamp.IsZero(), nil
}
