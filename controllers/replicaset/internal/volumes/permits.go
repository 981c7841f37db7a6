package volumes

import (
	"context"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
)

// MarkFormatted marks the PVCs of nodes that have formatted their volumes, after which no pod gets a permit to format
// them. It returns all PVCs, which later steps must use in place of snap.Claims.
//
// A broker counts once it has registered with its directory. A voter reports that itself, because it does not
// participate until its permit is withdrawn; one of an older version counts once it follows the leader. waiting means
// that a voter is still unmarked, which only polling the quorum may resolve.
func MarkFormatted(ctx context.Context, api *kube.API, snap observed.Snapshot) (claims map[int32]observed.Claim, waiting bool, err error) {
	claims = maps.Clone(snap.Claims)
	for _, node := range snap.Nodes {
		c, has := snap.Claims[node.ID]
		if !has || c.Formatted || recoverySuperseded(snap, c) { // The mark would let that voter start a second quorum.
			continue
		}
		seen := observed.Registered(snap.State, c.Identity)
		if !seen && node.Role.Votes() {
			seen = snap.Book.HasOpened(ident.NodeID(node.ID), c.DirectoryID) || snap.Confirmed() && follows(*snap.Quorum, c.Identity)
			waiting = waiting || !seen
		}
		if !seen {
			continue
		}
		if claims[node.ID], err = markFormatted(ctx, api, c); err != nil {
			return nil, false, err
		}
	}
	return claims, waiting, nil
}

// follows reports whether the quorum leader has seen the voter with this directory replicate the log. Membership alone
// proves nothing, because the initial voter set names all voters.
func follows(quorum cluster.QuorumState, identity specs.Identity) bool {
	return slices.ContainsFunc(slices.Concat(quorum.Voters, quorum.Observers), func(r cluster.ReplicaState) bool {
		return r.Voter == observed.VoterOf(identity) && r.LogEndOffset > 0
	})
}

// MayFormat confirms with the API server that the PVC is unchanged. Call it before giving a pod a format permit: the
// cache may lack the mark, and a voter that formats twice may vote twice. If the PVC has changed, the watch delivers
// the newer one.
func MayFormat(ctx context.Context, api *kube.API, c observed.Claim) (bool, error) {
	var now corev1.PersistentVolumeClaim
	if err := api.Live.Get(ctx, client.ObjectKeyFromObject(c.PersistentVolumeClaim), &now); err != nil {
		return false, kube.Describe(client.IgnoreNotFound(err), "read", c.PersistentVolumeClaim)
	}
	identity, ok := specs.ClaimIdentity(api.Owner, &now)
	return ok && identity == c.Identity && now.DeletionTimestamp.IsZero(), nil
}
