package volumes

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
)

// Find lists the PVCs through reader, chooses the cluster, and adopts that cluster's PVCs. If no cluster can be chosen,
// it reports a problem and returns a zero ClusterID.
func Find(ctx context.Context, api *kube.API, reader client.Reader, pods map[int32]*corev1.Pod) (observed.Volumes, error) {
	found, err := adoptClaims(ctx, api, reader)
	if err != nil {
		return found, err
	}
	return found, findUnidentifiedClaims(ctx, api, observed.Snapshot{RS: api.Owner, Pods: pods, Volumes: found})
}

func adoptClaims(ctx context.Context, api *kube.API, reader client.Reader) (found observed.Volumes, err error) {
	rs := api.Owner
	found = observed.Volumes{Claims: map[int32]observed.Claim{}, Foreign: map[int32]observed.Claim{}, Unidentified: map[int32]bool{}}
	if _, started := startedClusterID(rs); !started {
		reader = api.Live // A cache that lacks just-restored PVCs would lead to a new, empty cluster.
	}
	claims, err := List(ctx, reader, rs)
	if err != nil {
		return found, err
	}
	if found.ClusterID, err = chooseClusterID(rs, claims); err != nil {
		api.Notes.AddProblem(hwv1alpha1.ReasonVolumeIdentityMismatch, "%v", err)
		return found, nil
	}
	if adopt := rs.Spec.Adopt; adopt != nil && adopt.ClusterID != found.ClusterID.String() {
		api.Notes.Skip("spec.adopt.clusterId %s is ignored because this ReplicaSet already runs cluster %s: remove the field", adopt.ClusterID, found.ClusterID)
	}
	for _, c := range claims {
		if c.ClusterID == found.ClusterID && (c.BoundTo(rs) || !c.AwaitsDeletion()) {
			found.Formatted = found.Formatted || c.Formatted
			if c, err = Bind(ctx, api, c); err != nil {
				return found, err
			}
		}
		if c.ClusterID == found.ClusterID && c.BoundTo(rs) {
			found.Claims[c.NodeID] = c
		} else {
			found.Foreign[c.NodeID] = c
		}
	}
	return found, nil
}

// Bind applies specs.BindClaim and returns the PVC as it is stored afterwards.
func Bind(ctx context.Context, api *kube.API, c observed.Claim) (observed.Claim, error) {
	rs := api.Owner
	changed := c.DeepCopy()
	specs.BindClaim(rs, changed)
	if equality.Semantic.DeepEqual(c.ObjectMeta, changed.ObjectMeta) {
		return c, nil
	}
	if c.BoundTo(rs) {
		_, err := patchClaim(ctx, api, findings.Update, &c, changed)
		return c, err
	}
	if err := api.CheckCurrent(ctx); err != nil {
		return c, err
	}
	if done, err := patchClaim(ctx, api, findings.Adopt, &c, changed); !done {
		return c, err
	}
	return c, api.Record(ctx, report.Event{
		Reason: hwv1alpha1.EventVolumeAdopted, Key: string(c.UID),
		Message: fmt.Sprintf("adopted PVC %s of cluster %s", c.Name, c.ClusterID),
	})
}

// List returns the PVCs of rs and of earlier ReplicaSets with its name, ordered by node id.
func List(ctx context.Context, reader client.Reader, rs *resolved.ReplicaSet) ([]observed.Claim, error) {
	var list corev1.PersistentVolumeClaimList
	if err := reader.List(ctx, &list, client.InNamespace(rs.Namespace), client.MatchingLabels{specs.LabelReplicaSet: rs.Name}); err != nil {
		return nil, fmt.Errorf("list PVCs of ReplicaSet %s: %w", rs.Key(), err)
	}
	var claims []observed.Claim
	for i := range list.Items {
		if identity, ok := specs.RetainedClaimIdentity(rs, &list.Items[i]); ok {
			claims = append(claims, observed.Claim{PersistentVolumeClaim: &list.Items[i], Identity: identity})
		}
	}
	slices.SortFunc(claims, func(a, b observed.Claim) int { return cmp.Compare(a.NodeID, b.NodeID) })
	return claims, nil
}

// findUnidentifiedClaims distinguishes a PVC whose metadata was edited from one that was deleted. Neither is listed.
// It adds what it finds to the maps of snap.Volumes.
func findUnidentifiedClaims(ctx context.Context, api *kube.API, snap observed.Snapshot) error {
	for id := range snap.Pods {
		if _, listed := snap.Claims[id]; listed || snap.ClusterID.IsZero() || !snap.VolumeDeleted(id) {
			continue
		}
		pvc := &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Namespace: snap.RS.Namespace, Name: specs.ClaimName(snap.RS, id)}}
		err := api.Live.Get(ctx, client.ObjectKeyFromObject(pvc), pvc)
		if client.IgnoreNotFound(err) != nil {
			return kube.Describe(err, "read", pvc)
		}
		if err != nil || !pvc.DeletionTimestamp.IsZero() {
			continue
		}
		identity, ok := specs.ClaimIdentity(snap.RS, pvc)
		if !ok {
			snap.Unidentified[id] = true
			continue
		}
		// The cache is behind, or the label that it selects is missing.
		if snap.Claims[id], err = Bind(ctx, api, observed.Claim{PersistentVolumeClaim: pvc, Identity: identity}); err != nil {
			return err
		}
	}
	return nil
}
