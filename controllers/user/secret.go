package user

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/caches"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/specs"
)

// These annotations list the keys that came from the spec, so that removing one there does not remove those of other tools.
const (
	annotationOwnLabels      = "replication.highwater.dev/user-labels"
	annotationOwnAnnotations = "replication.highwater.dev/user-annotations"
)

func secretSpec(u *hwv1alpha1.User) hwv1alpha1.UserSecret {
	return *cmp.Or(u.Spec.Secret, &hwv1alpha1.UserSecret{})
}

// reconcileSecret resolves the User's credentials and stores them. A password is in the outcome only once it is in the Secret.
func (r *Reconciler) reconcileSecret(ctx context.Context, o *observed, u *hwv1alpha1.User) (result outcome, err error) {
	owned, obstacle, err := r.findSecrets(ctx, o, u)
	if err != nil {
		return result, err
	}
	name, current := u.SecretName(), &corev1.Secret{}
	if len(owned) > 0 {
		current = &owned[0]
	}
	past := readServed(current.Annotations)
	requested := resolveRotation(u, past, o.now, o.knowsMetadata())
	result.overlapLength, result.endedOverlap = requested.length, past.ended
	if result.rejected = obstacle; obstacle.reason != "" {
		o.recheckAfter(afterRejection) // Other Secrets are not watched.
		if name = current.Name; name == "" {
			return result, nil
		}
	}
	c, err := r.resolveCredentials(ctx, o, u, current, requested)
	if err != nil {
		return result, err
	}
	if result.rejected = cmp.Or(obstacle, c.rejected); c.rejected.reason != "" && c.credentials == (credentials{}) {
		return result, nil
	}
	e, problem, err := r.endpoint(ctx, o, u, current.Data)
	if err != nil {
		return result, err
	}
	if c.password != "" && c.issued != "" {
		if err := r.withdrawDigest(ctx, u); err != nil {
			return result, err
		}
	}
	next := wantedSecret(u, name, current, secretData(u, c.credentials, e))
	setOwners(next, u, o.users[1:])
	c.served.ended = endedOverlap(o.stored, o.now, requested.length, past.ended)
	if c.replaced != "" { // The new overlap replaces the one in progress, which may be that of an interrupted attempt.
		result.overlapLength, c.served.ended = nil, past.ended
	}
	c.served.writeTo(next.Annotations)
	var overlap string
	if c.replaced != "" {
		// An outdated copy of the Secret, or a write that is not admitted, would rotate again and displace a password in use.
		if err = writeSecret(ctx, client.NewDryRunClient(r.client), current, next.DeepCopy()); err == nil {
			if overlap, err = r.beginOverlap(ctx, o, c, requested.overlap); err != nil {
				o.recheckAfter(afterFailure)
				return unchanged(u, reject(hwv1alpha1.ReasonPending, "the cluster has not confirmed the rotation: %v", err)), nil
			}
		}
	}
	if err == nil {
		err = writeSecret(ctx, r.client, current, next)
	}
	if err != nil {
		rejected, err := o.writeFailed(err, "write", name)
		failed := unchanged(u, rejected)
		failed.overlapLength, failed.endedOverlap = result.overlapLength, past.ended
		return failed, err
	}
	result.secretName, result.listener, result.noEndpoint, result.notAfter = name, e.listener, problem, c.notAfter
	result.password, result.newPassword = c.password, c.password != "" && c.issued != ""
	result.pending, result.endedOverlap = c.waiting, c.served.ended
	if command, found := u.RotationCommand(); found && c.waiting == "" {
		result.command = &command.RequestedAt
	}
	if c.issued != "" {
		result.events = append(result.events, report.Event{
			Reason: hwv1alpha1.EventCredentialsIssued, Key: next.ResourceVersion, Message: fmt.Sprintf("wrote %s to Secret %s%s", c.issued, name, overlap),
		})
	}
	for _, old := range owned {
		if old.Name != name {
			if err := r.client.Delete(ctx, &old, client.Preconditions{UID: &old.UID}); client.IgnoreNotFound(err) != nil {
				rejected, err := o.writeFailed(err, "delete", old.Name)
				result.rejected = cmp.Or(result.rejected, rejected)
				return result, err
			}
		}
	}
	return result, nil
}

func writeSecret(ctx context.Context, writer client.Writer, current, next *corev1.Secret) error {
	switch {
	case next.UID == "":
		return writer.Create(ctx, next)
	case !equality.Semantic.DeepEqual(current, next):
		return writer.Update(ctx, next)
	}
	return nil
}

// writeFailed turns a write that the API server did not admit into a rejection, and schedules the retry. A lost race
// remains an error.
func (o *observed) writeFailed(err error, verb, name string) (rejection, error) {
	if !report.IsRejection(err) || apierrors.IsNotFound(err) {
		return rejection{}, fmt.Errorf("%s Secret %s: %w", verb, name, err)
	}
	o.retrying = report.StallPatience(err) > 0
	o.recheckAfter(afterRejection)
	return rejection{hwv1alpha1.ReasonResourceRejected, fmt.Sprintf("cannot %s Secret %s: %v", verb, name, err), err}, nil
}

// findSecrets returns the Secrets that the User controls, starting with the one that has the wanted name, and what keeps
// it from having that name.
func (r *Reconciler) findSecrets(ctx context.Context, o *observed, u *hwv1alpha1.User) (owned []corev1.Secret, obstacle rejection, err error) {
	if owned, err = caches.SecretsOf(ctx, r.client, u); err != nil {
		return nil, obstacle, err
	}
	name := u.SecretName()
	if i := slices.IndexFunc(owned, func(s corev1.Secret) bool { return s.Name == name }); i >= 0 {
		owned[0], owned[i] = owned[i], owned[0]
		return owned, obstacle, nil
	}
	if u.Namespace == o.set.Namespace && specs.IsReservedSecretName(o.set, name) {
		return owned, reject(hwv1alpha1.ReasonInvalidSpec, "the Secret name %s is reserved for ReplicaSet %s; set spec.secret.name", name, o.set.Name), nil
	}
	// The cache lacks the Secrets of others, and one that was just created.
	var existing corev1.Secret
	if err := r.live.Get(ctx, client.ObjectKey{Namespace: u.Namespace, Name: name}, &existing); apierrors.IsNotFound(err) {
		return owned, obstacle, nil
	} else if err != nil {
		return nil, obstacle, fmt.Errorf("read Secret %s: %w", name, err)
	}
	inherited, err := r.inherits(ctx, o, u, &existing)
	if err != nil {
		return nil, obstacle, err
	}
	switch owner := owningUser(&existing); {
	case inherited || metav1.IsControlledBy(&existing, u):
		owned = slices.Insert(owned, 0, existing)
	case isOrphanOf(u, &existing) && len(owned) == 0:
		if !o.knowsMetadata() {
			return nil, reject(hwv1alpha1.ReasonPending, "waiting for the cluster's metadata, to check the restored Secret %s", name), nil
		}
		// The backup may have a password that was revoked since.
		if !o.stored.hasPassword(r.derivations.verifier(string(existing.Data[hwv1alpha1.UserKeyPassword]))) {
			delete(existing.Data, hwv1alpha1.UserKeyPassword)
		}
		owned = append(owned, existing)
	case owner != nil && owner.Name == u.Name:
		obstacle = reject(hwv1alpha1.ReasonPending, "waiting for Kubernetes to delete Secret %s of the previous User with this name", name)
	default:
		obstacle = reject(hwv1alpha1.ReasonNameTaken, "Secret %s exists and does not belong to this User; set spec.secret.name to another name, or delete the Secret", name)
	}
	return owned, obstacle, nil
}

// wantedSecret returns current with the User's data, labels and annotations, or a new Secret if current has another name.
func wantedSecret(u *hwv1alpha1.User, name string, current *corev1.Secret, data map[string][]byte) *corev1.Secret {
	next := current.DeepCopy()
	if current.Name != name {
		next = &corev1.Secret{Type: corev1.SecretTypeOpaque, ObjectMeta: metav1.ObjectMeta{Namespace: u.Namespace, Name: name}}
	}
	spec := secretSpec(u)
	next.Data = data
	labels, labelKeys := merge(next.Labels, next.Annotations[annotationOwnLabels], spec.Labels)
	annotations, annotationKeys := merge(next.Annotations, next.Annotations[annotationOwnAnnotations], spec.Annotations)
	labels["app.kubernetes.io/managed-by"], labels[hwv1alpha1.UserTypeLabel] = specs.ManagedBy, string(u.Spec.Authentication.Type)
	annotations[annotationIssuedFor] = issuedFor(u, name)
	for annotation, keys := range map[string]string{annotationOwnLabels: labelKeys, annotationOwnAnnotations: annotationKeys} {
		if annotations[annotation] = keys; keys == "" {
			delete(annotations, annotation)
		}
	}
	next.Labels, next.Annotations = labels, annotations
	return next
}

// merge replaces the entries with the previous keys by wanted, and returns the result and the keys of wanted.
func merge[T ~string](have map[string]string, previous string, wanted map[string]T) (merged map[string]string, keys string) {
	merged = map[string]string{}
	maps.Copy(merged, have)
	for key := range strings.SplitSeq(previous, ",") {
		delete(merged, key)
	}
	for key, value := range wanted {
		merged[key] = string(value)
	}
	return merged, strings.Join(slices.Sorted(maps.Keys(wanted)), ",")
}
