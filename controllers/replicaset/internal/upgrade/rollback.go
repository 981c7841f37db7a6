package upgrade

import (
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/specs"
)

// erasedStatus has the fields that a rollback from 0.5.0 to 0.4.0 has removed from the status. Without them, a cluster that relies on
// the secure defaults is indistinguishable from an open one of 0.4.0.
type erasedStatus struct {
	clientAccess hwv1alpha1.ClientAccess
	guarded      string // status.guarded.settings
}

// findErased returns the fields as the PVCs recorded them before a rollback, or the zero value. Only a PVC with
// specs.LabelSecureDefaults counts: 0.4.0 could not replace its pod, so the settings are still in force.
func findErased(ctx context.Context, api *kube.API) (erasedStatus, error) {
	rs := api.Owner
	var claims corev1.PersistentVolumeClaimList
	protected := client.MatchingLabels{specs.LabelReplicaSetUID: string(rs.UID), specs.LabelSecureDefaults: string(rs.UID)}
	if err := api.Live.List(ctx, &claims, client.InNamespace(rs.Namespace), protected); err != nil {
		return erasedStatus{}, kube.Describe(err, "list the PVCs of", rs.Object())
	}
	slices.SortFunc(claims.Items, func(a, b corev1.PersistentVolumeClaim) int { return strings.Compare(a.Name, b.Name) })
	for i := range claims.Items {
		settings := claims.Items[i].Annotations[observed.AnnotationGuarded]
		if access := omission.RecordedClientAccess(settings); access != "" {
			return erasedStatus{clientAccess: access, guarded: settings}, nil
		}
	}
	return erasedStatus{}, nil
}

// restore writes the fields to the status. It always returns an error, kube.ErrStale on success, because no step may act
// on a ReplicaSet that lacks them.
func (s erasedStatus) restore(ctx context.Context, api *kube.API) error {
	rs := api.Owner.DeepCopy()
	rs.Status.ClientAccess, rs.Status.Guarded = s.clientAccess, &hwv1alpha1.GuardedStatus{Settings: s.guarded}
	if err := report.NewStatuses(hwv1alpha1.KindReplicaSet, api.Client).Apply(ctx, rs.Object(), &rs.Status); err != nil {
		return err
	}
	var stored hwv1alpha1.ReplicaSet
	if err := api.Live.Get(ctx, rs.Key(), &stored); err != nil {
		return kube.Describe(err, "read", rs.Object())
	}
	if stored.PredatesClientAccess() {
		return fmt.Errorf("the API server dropped status.clientAccess of ReplicaSet %s/%s: apply the CRDs of this release", rs.Namespace, rs.Name)
	}
	return kube.ErrStale
}
