package user

import (
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/pki"
	"github.com/highwater-io/highwater/controllers/specs"
)

func refersToUser(owner metav1.OwnerReference) bool {
	return owner.Kind == hwv1alpha1.KindUser && strings.HasPrefix(owner.APIVersion, hwv1alpha1.GroupVersion.Group+"/")
}

// owningUser returns the reference to the User that controls a Secret, or nil.
func owningUser(secret metav1.Object) *metav1.OwnerReference {
	if owner := metav1.GetControllerOfNoCopy(secret); owner != nil && refersToUser(*owner) {
		return owner
	}
	return nil
}

// inherits reports whether u may take over the Secret of a deleted User with the same principal. An owner reference to u
// is not enough: other tools add them to their own Secrets, and u may have moved to another ReplicaSet since.
func (r *Reconciler) inherits(ctx context.Context, o *observed, u *hwv1alpha1.User, secret *corev1.Secret) (bool, error) {
	if slices.ContainsFunc(o.deleted, func(old *hwv1alpha1.User) bool { return metav1.IsControlledBy(secret, old) }) {
		return true, nil
	}
	successor := slices.ContainsFunc(secret.OwnerReferences, func(owner metav1.OwnerReference) bool { return owner.UID == u.UID })
	if !successor || secret.Labels[hwv1alpha1.UserTypeLabel] == "" {
		return false, nil
	}
	owner := owningUser(secret)
	if owner == nil { // The garbage collector has removed the reference.
		return true, nil
	}
	var previous hwv1alpha1.User
	if err := r.client.Get(ctx, client.ObjectKey{Namespace: u.Namespace, Name: owner.Name}, &previous); client.IgnoreNotFound(err) != nil {
		return false, fmt.Errorf("read User %s: %w", owner.Name, err)
	}
	return previous.UID != owner.UID, nil
}

// annotationIssuedFor records on a Secret what issuedFor returned when it was written.
const annotationIssuedFor = "replication.highwater.dev/issued-for"

// issuedFor identifies a User's Secret without a UID, so that it survives a restore. A copy of the Secret does not match.
func issuedFor(u *hwv1alpha1.User, secret string) string {
	return fmt.Sprintf("%s of ReplicaSet %s, in Secret %s/%s", u.Principal(), u.ReplicaSetKey(), u.Namespace, secret)
}

// isOrphanOf reports whether the operator wrote a Secret for u's principal, and the Secret has lost its owner.
func isOrphanOf(u *hwv1alpha1.User, secret *corev1.Secret) bool {
	if !specs.IsOrphan(secret) || secret.Labels[hwv1alpha1.UserTypeLabel] != string(u.Spec.Authentication.Type) {
		return false
	}
	if recorded, found := secret.Annotations[annotationIssuedFor]; found {
		return recorded == issuedFor(u, secret.Name)
	}
	// In a backup of release 0.5.0 or earlier, only the credentials name the principal.
	switch u.Spec.Authentication.Type {
	case hwv1alpha1.UserPassword:
		return string(secret.Data[hwv1alpha1.UserKeyUsername]) == u.EffectiveUsername()
	case hwv1alpha1.UserCertificate:
		pair, err := pki.ParseKeyPair(secret.Data)
		return err == nil && pair.Certificate().Subject.CommonName == u.EffectiveUsername()
	default: // The Secret of a ServiceAccount has none.
		return true
	}
}

// setOwners makes u the controller of its Secret. The successors that name the same Secret become owners too, because the
// garbage collector could otherwise delete it, and a generated password with it, before one of them takes over.
func setOwners(secret *corev1.Secret, u *hwv1alpha1.User, successors []*hwv1alpha1.User) {
	kind := hwv1alpha1.GroupVersion.WithKind(hwv1alpha1.KindUser)
	owners := []metav1.OwnerReference{*metav1.NewControllerRef(u, kind)}
	for _, s := range successors {
		if s.SecretName() == secret.Name {
			owners = append(owners, metav1.OwnerReference{APIVersion: kind.GroupVersion().String(), Kind: kind.Kind, Name: s.Name, UID: s.UID})
		}
	}
	secret.OwnerReferences = append(owners, slices.DeleteFunc(secret.OwnerReferences, refersToUser)...)
}
