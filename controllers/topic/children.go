package topic

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/salvage"
	"github.com/highwater-io/highwater/controllers/tenancy"
)

// writesPerReconcile bounds the writes to Partitions in one reconciliation, so that a large Topic neither times out nor
// delays the others. The watch events of those writes trigger the next batch.
const writesPerReconcile = 128

// wantedChildren is the number of indexes for which t can have a Partition. It follows the stored status, so a
// Partition exists only after its partition and after the status that it takes its origin from.
func wantedChildren(t *hwv1alpha1.Topic) int32 {
	if t.Status.TopicID == "" {
		return 0
	}
	return min(t.Spec.Partitions, t.Status.Partitions)
}

// newChild returns a Partition of t. It gets none of t's labels and annotations: Argo CD and Flux track objects by them,
// and would prune a Partition that is not in Git.
func newChild(t *hwv1alpha1.Topic, index int32, name string) *hwv1alpha1.Partition {
	return &hwv1alpha1.Partition{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: t.Namespace, Name: name, Labels: map[string]string{hwv1alpha1.TopicLabel: labelValue(t)},
			OwnerReferences: []metav1.OwnerReference{controllerRef(t)},
		},
		Spec: t.PartitionSpec(index),
	}
}

func controllerRef(t *hwv1alpha1.Topic) metav1.OwnerReference {
	return *metav1.NewControllerRef(t, hwv1alpha1.GroupVersion.WithKind(hwv1alpha1.KindTopic))
}

// childSpec returns the spec that t requires of its Partition p. Only an assignment is p's own; it replaces the
// replication factor. A tenant's Partition has none, because it could block a scale-down.
func childSpec(t *hwv1alpha1.Topic, p *hwv1alpha1.Partition) hwv1alpha1.PartitionSpec {
	spec := t.PartitionSpec(p.Spec.Index)
	if len(p.Spec.Assignment) > 0 && !tenancy.IsTenant(t) {
		spec.ReplicationFactor, spec.Assignment = nil, slices.Clone(p.Spec.Assignment)
	}
	return spec
}

func inStep(t *hwv1alpha1.Topic, p *hwv1alpha1.Partition) bool {
	desired := childSpec(t, p)
	// The strict comparison is several times faster, and usually suffices.
	return salvage.Problem(p) == nil && p.Labels[hwv1alpha1.TopicLabel] == labelValue(t) &&
		(reflect.DeepEqual(p.Spec, desired) || equality.Semantic.DeepEqual(p.Spec, desired))
}

// syncChildren creates missing Partitions, updates the others and deletes duplicate and surplus ones. It returns the
// first obstacle. An invalid spec is not passed on, so the Partitions keep serving with the previous one.
func (r *Reconciler) syncChildren(ctx context.Context, o observed) (obstacle rejection, err error) {
	if obstacle, err = r.syncWitness(ctx, o); err != nil || o.outsideGrant() != nil {
		return obstacle, err
	}
	for _, p := range o.duplicates {
		if obstacle.reason != "" {
			break
		}
		if obstacle, err = classify(r.deleteChild(ctx, p), "delete", p.Name); err != nil {
			return rejection{}, err
		}
	}
	invalid := o.validate()
	writes, mayCreate := 0, salvage.Problem(o.t) == nil // A new Partition would store an incomplete spec.
	for index := int32(0); index < wantedChildren(o.t) && writes < writesPerReconcile; index++ {
		var failed rejection
		switch p := o.children[index]; {
		case p != nil && p.DeletionTimestamp.IsZero() && o.surplus(p) && !o.awaitsWitness() && !o.importsManagedKeys():
			// The version guards against a pin or an orphaning that the cache does not show yet.
			unchanged := client.Preconditions{UID: &p.UID, ResourceVersion: &p.ResourceVersion}
			failed, err = classify(client.IgnoreNotFound(r.Client.Delete(ctx, p.DeepCopy(), unchanged)), "delete",
				p.Name)
		case p == nil && mayCreate && o.wantsChild(index):
			failed, err = r.createChild(ctx, o, index)
			mayCreate = failed.reason != hwv1alpha1.ReasonResourceRejected // A quota would reject the rest too.
		case p != nil && invalid == nil && p.DeletionTimestamp.IsZero() && !inStep(o.t, p):
			failed, err = r.updateChild(ctx, o.t, p)
		default:
			continue
		}
		if err != nil {
			return rejection{}, err
		}
		obstacle = cmp.Or(obstacle, failed)
		if report.IsServerError(failed.response) {
			break // Each further write could wait for the same webhook to time out.
		}
		writes++
	}
	return obstacle, nil
}

func (r *Reconciler) createChild(ctx context.Context, o observed, index int32) (rejection, error) {
	t := o.t
	names := childNames(t, index)
	for _, name := range names {
		var holder hwv1alpha1.Partition
		switch err := r.Client.Get(ctx, client.ObjectKey{Namespace: t.Namespace, Name: name}, &holder, client.UnsafeDisableDeepCopy); {
		case apierrors.IsNotFound(err):
			child := newChild(t, index, name)
			if index == o.witness() {
				child.Finalizers = []string{finalizer}
			}
			return classify(r.Client.Create(ctx, child), "create", name)
		case err != nil:
			return rejection{}, fmt.Errorf("read Partition %s: %w", name, err)
		case metav1.IsControlledBy(&holder, t) && holder.ReplicaSetKey() != t.ReplicaSetKey():
			// An operator or a CRD of release 0.2.0 has dropped the namespace from its reference.
			return classify(r.deleteChild(ctx, &holder), "delete", name)
		case metav1.IsControlledBy(&holder, t):
			return rejection{}, nil // It reached the cache during this reconciliation.
		}
	}
	return reject(hwv1alpha1.ReasonNameTaken, "the names for index %d (%s) belong to unrelated Partitions: rename this Topic and set spec.topic", index, abbreviate(names)), nil
}

func (r *Reconciler) updateChild(ctx context.Context, t *hwv1alpha1.Topic, p *hwv1alpha1.Partition) (rejection, error) {
	changed := p.DeepCopy()
	changed.Spec = childSpec(t, p)
	metav1.SetMetaDataLabel(&changed.ObjectMeta, hwv1alpha1.TopicLabel, labelValue(t))
	patch := client.MergeFromWithOptions(p.DeepCopy(), client.MergeFromWithOptimisticLock{})
	if salvage.Problem(p) != nil { // A merge patch would not remove the value that p lost in decoding.
		spec, err := json.Marshal(changed.Spec)
		if err != nil {
			return rejection{}, fmt.Errorf("encode Partition %s: %w", p.Name, err)
		}
		const replace = `[{"op":"replace","path":"/metadata/resourceVersion","value":%q},{"op":"replace","path":"/spec","value":%s}]`
		patch = client.RawPatch(types.JSONPatchType, fmt.Appendf(nil, replace, p.ResourceVersion, spec))
	}
	return classify(client.IgnoreNotFound(r.Client.Patch(ctx, changed, patch)), "update", p.Name)
}

// classify turns a write that the API server did not admit into a rejection. A lost race is no error: the watch
// delivers the newer object.
func classify(err error, verb, name string) (rejection, error) {
	switch {
	case err == nil, apierrors.IsAlreadyExists(err), apierrors.IsConflict(err), apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause):
		return rejection{}, nil
	case report.IsRejection(err):
		return rejection{hwv1alpha1.ReasonResourceRejected, fmt.Sprintf("cannot %s Partition %s: %v", verb, name, err), err}, nil
	}
	return rejection{}, fmt.Errorf("%s Partition %s: %w", verb, name, err)
}
