//go:build ignore

package replicaset

import (
	"context"
	"slices"

	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
)

// evictionAllowed reports whether any one pod may be evicted. A budget cannot say which, so the gate must allow each.
func evictionAllowed(f *facts, v view) bool {
	if !quiet(f) || f.voters.reason != "" {
		return false
	}
	return !slices.ContainsFunc(f.nodes, func(n specs.Node) bool {
		return !v.available(f, n.ID) || !v.Stop(ident.NodeID(n.ID)).Allowed()
	})
}

// quiet reports whether all pods are ready, and an evicted one would be recreated.
func quiet(f *facts) bool {
	irreplaceable := slices.ContainsFunc(f.problems.rejected, func(r rejection) bool { return r.write.verb == verbReplace })
	return !irreplaceable && len(f.found.unidentified) == 0 && !f.ops.hibernating && len(f.ops.disruptions) == 0 &&
		!slices.ContainsFunc(f.nodes, func(n specs.Node) bool { return !isReady(f.found.pods[n.ID]) })
}

// ensureBudget creates or updates the PodDisruptionBudget.
func (r *Reconciler) ensureBudget(ctx context.Context, f *facts, v view) error {
	wanted := specs.Budget(f.rs, max(len(f.nodes), len(f.found.pods)), evictionAllowed(f, v))
	protected := func(n specs.Node) bool {
		return f.volumeDeleted(n.ID) && !f.lossAccepted(n.ID) && v.Discard(ident.NodeID(n.ID)) != ""
	}
	if f.state.Reach != cluster.Following || slices.ContainsFunc(f.nodes, protected) {
		// An unready pod may be needed to form the quorum again, or keep the only copy on a deleted PVC.
		wanted.Spec.UnhealthyPodEvictionPolicy = new(policyv1.IfHealthyBudget)
	}
	for _, pod := range f.found.pods {
		if pod.Labels[specs.LabelReplicaSetUID] != string(f.rs.UID) {
			// An adopted pod, or one of an earlier operator version, must stay protected until it has the label.
			delete(wanted.Spec.Selector.MatchLabels, specs.LabelReplicaSetUID)
		}
	}
	for _, node := range f.nodes {
		f.ops.recheckAfter(f.warmingFor(node.ID))
	}
	loading := f.state.Reach == cluster.Starting || f.state.Reach == cluster.Following && f.state.Image == nil
	_, err := ensure(ctx, r, f.rs, wanted, &policyv1.PodDisruptionBudget{}, &f.problems, func(existing *policyv1.PodDisruptionBudget) bool {
		// An operator that has just started knows of no change yet.
		return (!loading || !quiet(f)) && change(&existing.Spec, wanted.Spec)
	})
	return err
}

// evictionsExcluded reports whether the API server can grant no eviction and has none outstanding. Granting one updates
// the budget, so pods that are read after this call show every eviction that preceded it.
func (r *Reconciler) evictionsExcluded(ctx context.Context, f *facts) (bool, error) {
	budget := &policyv1.PodDisruptionBudget{ObjectMeta: metav1.ObjectMeta{Namespace: f.rs.Namespace, Name: specs.BudgetName(f.rs)}}
	if err := r.Live.Get(ctx, client.ObjectKeyFromObject(budget), budget); client.IgnoreNotFound(err) != nil {
		return false, describe(err, "read", budget)
	}
	if !specs.IsOwner(f.rs, budget) {
		return true, nil // The budget could not be created, which is reported. Waiting would not make evictions safer.
	}
	closed := budget.Spec.MinAvailable != nil && budget.Spec.MinAvailable.IntValue() >= len(f.found.pods)
	return closed && len(budget.Status.DisruptedPods) == 0, nil
}
