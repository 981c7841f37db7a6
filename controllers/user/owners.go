package user

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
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

// ownedBy reports whether u controls the Secret or is one of its successors.
func ownedBy(secret *corev1.Secret, u *hwv1alpha1.User) bool {
	return slices.ContainsFunc(secret.OwnerReferences, func(owner metav1.OwnerReference) bool { return owner.UID == u.UID })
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
