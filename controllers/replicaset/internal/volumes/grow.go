package volumes

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/specs"
)

// Growth describes the volumes that are smaller than the spec requests.
type Growth struct {
	// InProgress describes the PVCs that are being expanded, each with what it waits for if that is known.
	InProgress []string
	// Rejected names the PVCs whose expansion the API server or the storage rejected, and Cause is the response for the first.
	Rejected []string
	Cause    string
}

// growClaims expands the PVCs that request less than the spec. A larger PVC stays as it is, because a volume cannot
// shrink, unless its expansion has failed: Kubernetes then accepts a lower request that is above the capacity.
//
// A PVC that awaits its replacement grows too, because that can wait for days. It is no failure if it cannot.
func growClaims(ctx context.Context, api *kube.API, snap observed.Snapshot) (Growth, error) {
	var g Growth
	var awaiting []string
	for _, node := range snap.Nodes {
		c, has := snap.Claims[node.ID]
		// A full disk must grow before it can be replaced.
		_, offline := snap.Offline[node.ID]
		optional := ToReplace(snap, node) && !offline
		if !has || !c.DeletionTimestamp.IsZero() || optional && c.Status.Phase != corev1.ClaimBound {
			continue
		}
		reject := func(cause string) {
			if optional {
				awaiting = append(awaiting, c.Name)
			} else {
				g.Rejected, g.Cause = append(g.Rejected, c.Name), cmp.Or(g.Cause, cause)
			}
		}
		wanted, requested := specs.ClaimSize(snap.RS, node), c.Spec.Resources.Requests[corev1.ResourceStorage]
		capacity, known := c.Status.Capacity[corev1.ResourceStorage]
		short := known && capacity.Cmp(wanted) < 0
		corrected := short && wanted.Cmp(requested) < 0 && expansionFailed(c.PersistentVolumeClaim)
		if wanted.Cmp(requested) <= 0 && !corrected {
			if short && expansionInfeasible(c.PersistentVolumeClaim) {
				reject(fmt.Sprintf("the storage reports %s as infeasible (see the PVC's conditions)", requested.String()))
			} else if short {
				g.InProgress = append(g.InProgress, growing(c, requested, resizeState(c.PersistentVolumeClaim)))
			}
			continue
		}
		if c.Status.Phase != corev1.ClaimBound {
			// Kubernetes expands only a bound PVC. The watch reports the binding.
			g.InProgress = append(g.InProgress, growing(c, wanted, "not bound to a volume yet"))
			continue
		}
		changed := c.DeepCopy()
		changed.Spec.Resources.Requests[corev1.ResourceStorage] = wanted
		if _, err := patchClaim(ctx, api, findings.Expand, &c, changed); err != nil {
			return Growth{}, err
		}
		if cause, rejected := api.Rejected(findings.Expand, changed); rejected {
			reject(cause)
			continue
		}
		snap.Claims[node.ID] = c
		g.InProgress = append(g.InProgress, growing(c, wanted, resizeState(c.PersistentVolumeClaim)))
	}
	if len(awaiting) > 0 {
		api.Notes.Explain("PVCs " + strings.Join(awaiting, ", ") + " cannot be expanded, and keep their size until they are replaced")
	}
	return g, nil
}

// expansionInfeasible reports whether the storage has rejected the current request for good. After a correction, the
// status still describes the previous request until the resizer has seen the new one.
func expansionInfeasible(pvc *corev1.PersistentVolumeClaim) bool {
	return pvc.Status.AllocatedResourceStatuses[corev1.ResourceStorage] == corev1.PersistentVolumeClaimControllerResizeInfeasible &&
		pvc.Status.AllocatedResources.Storage().Equal(*pvc.Spec.Resources.Requests.Storage())
}

func expansionFailed(pvc *corev1.PersistentVolumeClaim) bool {
	return pvc.Status.AllocatedResourceStatuses[corev1.ResourceStorage] == corev1.PersistentVolumeClaimControllerResizeInfeasible ||
		slices.ContainsFunc(pvc.Status.Conditions, func(c corev1.PersistentVolumeClaimCondition) bool {
			return c.Type == corev1.PersistentVolumeClaimControllerResizeError && c.Status == corev1.ConditionTrue
		})
}

func growing(c observed.Claim, size resource.Quantity, state string) string {
	text := fmt.Sprintf("%s to %s", c.Name, size.String())
	if state != "" {
		text += " (" + state + ")"
	}
	return text
}

// resizeState describes the condition of a PVC that is being expanded, such as FileSystemResizePending.
func resizeState(pvc *corev1.PersistentVolumeClaim) string {
	for _, condition := range pvc.Status.Conditions {
		if condition.Status == corev1.ConditionTrue && condition.Type != corev1.PersistentVolumeClaimVolumeModifyingVolume {
			return strings.TrimSuffix(string(condition.Type)+": "+condition.Message, ": ")
		}
	}
	return ""
}
