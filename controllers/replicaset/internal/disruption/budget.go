package disruption

import (
	"context"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/voters"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
)

// BudgetInput is what the budget depends on. The fields after View come from earlier steps, and each can only close it.
type BudgetInput struct {
	Snapshot observed.Snapshot
	View     View
	Voters   voters.Step
	// Disruptions must include those recorded in this reconciliation.
	Disruptions Records
	// Irreplaceable means that the API server would reject the replacement of a pod.
	Irreplaceable bool
	Hibernating   bool
}

// evictionAllowed reports whether any one pod may be evicted. A budget cannot say which, so the gate must allow each.
func evictionAllowed(in BudgetInput) bool {
	snap, v := in.Snapshot, in.View
	if !quiet(in) || in.Voters.Reason != "" {
		return false
	}
	return !slices.ContainsFunc(snap.Nodes, func(n specs.Node) bool {
		return !v.Available(n.ID) || !v.Stop(ident.NodeID(n.ID)).Allowed()
	})
}

// quiet reports whether all pods are ready, and an evicted one would be recreated.
func quiet(in BudgetInput) bool {
	snap := in.Snapshot
	return !in.Irreplaceable && len(snap.Unidentified) == 0 && !in.Hibernating && len(in.Disruptions.All()) == 0 &&
		!slices.ContainsFunc(snap.Nodes, func(n specs.Node) bool { return !observed.IsReady(snap.Pods[n.ID]) })
}

// EnsureBudget creates or updates the PodDisruptionBudget. It allows one eviction only if the gate would allow stopping any
// node.
func EnsureBudget(ctx context.Context, api *kube.API, in BudgetInput) error {
	snap, v := in.Snapshot, in.View
	wanted := specs.Budget(snap.RS, max(len(snap.Nodes), len(snap.Pods)), evictionAllowed(in))
	protected := func(n specs.Node) bool {
		return snap.VolumeDeleted(n.ID) && !snap.LossAccepted(n.ID) && v.Discard(ident.NodeID(n.ID)) != ""
	}
	if snap.State.Reach != cluster.Following || slices.ContainsFunc(snap.Nodes, protected) {
		// An unready pod may be needed to form the quorum again, or keep the only copy on a deleted PVC.
		wanted.Spec.UnhealthyPodEvictionPolicy = new(policyv1.IfHealthyBudget)
	}
	for _, pod := range snap.Pods {
		if pod.Labels[specs.LabelReplicaSetUID] != string(snap.RS.UID) {
			// An adopted pod, or one of an earlier operator version, must stay protected until it has the label.
			delete(wanted.Spec.Selector.MatchLabels, specs.LabelReplicaSetUID)
		}
	}
	foreign, err := foreignPods(ctx, api, snap, wanted)
	if err != nil {
		return err
	}
	if len(foreign) > 0 {
		// Unready ones count too: they could become ready and permit an eviction before the budget follows.
		wanted.Spec.MinAvailable.IntVal += int32(len(foreign))
		api.Notes.Skip("pods %.200s are not nodes but have their labels, so Services may select them, and they block evictions "+
			"while they are not ready: delete them, or remove their label %s", strings.Join(foreign, ", "), specs.LabelReplicaSet)
	}
	for _, node := range snap.Nodes {
		api.Notes.RecheckAfter(snap.WarmingFor(node.ID))
	}
	loading := snap.State.Reach == cluster.Starting || snap.State.Reach == cluster.Following && snap.State.Image == nil
	_, err = kube.Ensure(ctx, api, wanted, &policyv1.PodDisruptionBudget{}, func(existing *policyv1.PodDisruptionBudget) bool {
		// An operator that has just started knows of no change yet.
		return (!loading || !quiet(in)) && kube.Change(&existing.Spec, wanted.Spec)
	})
	return err
}

// foreignPods returns the sorted names of the other pods that Kubernetes can count as healthy in the budget.
func foreignPods(ctx context.Context, api *kube.API, snap observed.Snapshot, pdb *policyv1.PodDisruptionBudget) ([]string, error) {
	selector, err := metav1.LabelSelectorAsSelector(pdb.Spec.Selector)
	var list corev1.PodList
	if err == nil {
		err = api.Client.List(ctx, &list, client.InNamespace(pdb.Namespace), client.MatchingLabelsSelector{Selector: selector})
	}
	if err != nil {
		return nil, kube.Describe(err, "list the pods of", pdb)
	}
	ours := map[string]bool{}
	for _, pod := range snap.Pods {
		ours[pod.Name] = true
	}
	for _, node := range snap.Nodes { // Its pod may still await adoption.
		ours[specs.PodName(snap.RS, node.ID)] = true
	}
	var names []string
	for i := range list.Items {
		pod := &list.Items[i]
		if !ours[pod.Name] && observed.IsLive(pod) && !observed.HasEnded(pod) {
			names = append(names, pod.Name)
		}
	}
	slices.Sort(names)
	return names, nil
}

// EvictionsExcluded reports whether the API server can grant no eviction of the pods in snap and has none
// outstanding. Granting one updates the budget, so pods that are read after this call show every eviction that preceded
// it.
func EvictionsExcluded(ctx context.Context, api *kube.API, snap observed.Snapshot) (bool, error) {
	rs := api.Owner
	pdb := &policyv1.PodDisruptionBudget{ObjectMeta: metav1.ObjectMeta{Namespace: rs.Namespace, Name: specs.BudgetName(rs)}}
	if err := api.Live.Get(ctx, client.ObjectKeyFromObject(pdb), pdb); client.IgnoreNotFound(err) != nil {
		return false, kube.Describe(err, "read", pdb)
	}
	if !specs.IsOwner(rs, pdb) {
		return true, nil // The budget could not be created, which is reported. Waiting would not make evictions safer.
	}
	foreign, err := foreignPods(ctx, api, snap, pdb)
	if err != nil {
		return false, err
	}
	closed := pdb.Spec.MinAvailable != nil && pdb.Spec.MinAvailable.IntValue() >= len(snap.Pods)+len(foreign)
	return closed && len(pdb.Status.DisruptedPods) == 0, nil
}
