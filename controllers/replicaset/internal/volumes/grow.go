//go:build ignore

package replicaset

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
)

// growth is what becomes of volumes that are smaller than the spec wants them.
type growth struct {
	// underway are the claims that grow, each with what it waits for when that is known.
	underway []string
	// refused are the claims that the API server did not let grow, and why is what it said of the first.
	refused []string
	why     string
}

// growClaims asks for more where the spec wants larger volumes than the claims ask for. It never asks for less: a
// claim that somebody made larger than the spec says stays so, since a volume can't shrink.
func (r *Reconciler) growClaims(ctx context.Context, rs *hwv1alpha1.ReplicaSet, found owned, nodes []specs.Node, p *problems) (growth, error) {
	var g growth
	for _, node := range nodes {
		c, has := found.claims[node.ID]
		if !has || !c.DeletionTimestamp.IsZero() {
			continue
		}
		wanted := specs.ClaimSize(rs, node)
		if requested := c.Spec.Resources.Requests[corev1.ResourceStorage]; wanted.Cmp(requested) <= 0 {
			if capacity, known := c.Status.Capacity[corev1.ResourceStorage]; known && capacity.Cmp(requested) < 0 {
				g.underway = append(g.underway, growing(c, requested, resizeState(c.PersistentVolumeClaim)))
			}
			continue
		}
		if c.Status.Phase != corev1.ClaimBound {
			// Kubernetes lets only a bound claim grow. The watch tells when it is.
			g.underway = append(g.underway, growing(c, wanted, "not bound to a volume yet"))
			continue
		}
		changed := c.DeepCopy()
		changed.Spec.Resources.Requests[corev1.ResourceStorage] = wanted
		before := len(p.rejected)
		if _, err := r.patchClaim(ctx, verbExpand, &c, changed, p); err != nil {
			return growth{}, err
		}
		if len(p.rejected) > before {
			g.refused, g.why = append(g.refused, c.Name), cmp.Or(g.why, p.rejected[before].cause)
			continue
		}
		found.claims[node.ID] = c
		g.underway = append(g.underway, growing(c, wanted, resizeState(c.PersistentVolumeClaim)))
	}
	return g, nil
}

func growing(c claim, size resource.Quantity, state string) string {
	text := fmt.Sprintf("%s to %s", c.Name, size.String())
	if state != "" {
		text += " (" + state + ")"
	}
	return text
}

// resizeState is what Kubernetes says of a claim that grows: a condition's type, such as FileSystemResizePending.
func resizeState(claim *corev1.PersistentVolumeClaim) string {
	for _, condition := range claim.Status.Conditions {
		if condition.Status == corev1.ConditionTrue && condition.Type != corev1.PersistentVolumeClaimVolumeModifyingVolume {
			return strings.TrimSuffix(string(condition.Type)+": "+condition.Message, ": ")
		}
	}
	return ""
}
