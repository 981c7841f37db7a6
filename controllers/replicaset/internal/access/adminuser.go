package access

import (
	"cmp"
	"context"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/kafka/access"
)

// With the admission plugin OwnerReferencesPermissionEnforcement, removing an owner reference requires delete.
// +kubebuilder:rbac:groups=replication.highwater.dev,resources=hwusers,verbs=create;delete

// EnsureAdminUser creates the admin User if it is missing. It never changes the spec of an existing one, which may have been narrowed.
func EnsureAdminUser(ctx context.Context, api *kube.API, snap observed.Snapshot) error {
	if api.Notes.NamespaceTerminating {
		return nil
	}
	existing := &hwv1alpha1.User{ObjectMeta: metav1.ObjectMeta{Namespace: snap.RS.Namespace, Name: snap.RS.AdminUserName()}}
	wanted := AdminUser(snap.RS)
	switch err := api.Client.Get(ctx, client.ObjectKeyFromObject(existing), existing); {
	case err == nil && wanted != nil && existing.Generation == 1 && specs.IsOrphanOf(snap.RS, existing) && equality.Semantic.DeepEqual(existing.Spec, wanted.Spec):
		// A restore resets the generation, so only the spec shows whether the User was edited.
		if !existing.DeletionTimestamp.IsZero() {
			return nil
		}
		adopted := existing.DeepCopy()
		adopted.OwnerReferences = append(adopted.OwnerReferences, wanted.OwnerReferences...)
		return patchOwners(ctx, api, existing, adopted)
	case err == nil:
		return releaseIfEdited(ctx, api, existing)
	case wanted == nil: // An open cluster works without the CRD of Users.
		return nil
	case !apierrors.IsNotFound(err):
		return kube.Describe(err, "read", wanted)
	}
	if !mayClaim(snap, wanted.Principal()) {
		api.Notes.RecheckAfter(findings.BlockedPoll) // A change of ACLs triggers no reconciliation.
		return nil
	}
	if restored, err := hasRestoredSecret(ctx, api.Live, wanted); err != nil {
		return err
	} else if restored {
		api.Notes.Skip("the admin User %s is not created, because it would give all permissions to the credentials in the restored Secret %s: "+
			"restore that User too, or delete the Secret", wanted.Name, wanted.SecretName())
		api.Notes.RecheckAfter(findings.BlockedPoll)
		return nil
	}
	_, err := api.Create(ctx, wanted)
	return client.IgnoreAlreadyExists(err)
}

// hasRestoredSecret reports whether a User's Secret exists without an owner. A restore creates it before the User, which may
// have been narrowed, and skips a User that exists.
func hasRestoredSecret(ctx context.Context, live client.Reader, u *hwv1alpha1.User) (bool, error) {
	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: u.Namespace, Name: u.SecretName()}}
	switch err := live.Get(ctx, client.ObjectKeyFromObject(secret), secret); {
	case apierrors.IsNotFound(err):
		return false, nil
	case err != nil:
		return false, kube.Describe(err, "read", secret)
	}
	return specs.IsOrphan(secret), nil
}

// releaseIfEdited lets an edited admin User outlive the ReplicaSet. A ReplicaSet that is recreated on the same volumes
// would otherwise get one with all permissions again.
func releaseIfEdited(ctx context.Context, api *kube.API, u *hwv1alpha1.User) error {
	if u.Generation == 1 || !u.DeletionTimestamp.IsZero() || !specs.IsOwner(api.Owner, u) {
		return nil
	}
	released := u.DeepCopy()
	released.OwnerReferences = slices.DeleteFunc(released.OwnerReferences, func(o metav1.OwnerReference) bool { return o.UID == api.Owner.UID })
	return patchOwners(ctx, api, u, released)
}

func patchOwners(ctx context.Context, api *kube.API, u, changed *hwv1alpha1.User) error {
	_, err := api.Attempt(findings.Update, u, func() error {
		return api.Client.Patch(ctx, changed, client.MergeFromWithOptions(u, client.MergeFromWithOptimisticLock{}))
	})
	return err
}

// mayClaim reports whether the admin User would replace no ACLs that were set with Kafka's tools. In a cluster that was
// upgraded or closed later, such ACLs restrict a client that already has the name, and that would gain all permissions.
func mayClaim(snap observed.Snapshot, principal string) bool {
	if snap.RS.Status.ClusterID == "" {
		return true
	}
	if !snap.Confirmed() {
		return false
	}
	for range snap.State.Image.ACLsOfPrincipal(principal) {
		return access.HasLoginGrant(snap.State.Image, principal)
	}
	return true
}

// AdminUser returns the admin User, or nil if the cluster is open, accepts no credentials that the operator can issue, or
// would let an OIDC token name that User.
// ACLs give it its permissions, because a change of the super users would restart the nodes.
func AdminUser(rs *resolved.ReplicaSet) *hwv1alpha1.User {
	listeners := rs.EffectiveListeners()
	kind := credentialsFor(listeners)
	if kind == "" || rs.IsOpen() || tokenCanName(listeners, rs.AdminUserName()) {
		return nil
	}
	u := &hwv1alpha1.User{ObjectMeta: specs.ChildMeta(rs, rs.AdminUserName()), Spec: hwv1alpha1.UserSpec{
		ReplicaSetRef:  hwv1alpha1.ReplicaSetReference{Name: rs.Name},
		Authentication: hwv1alpha1.UserAuthentication{Type: kind},
	}}
	// The Secret describes the first listener by default, but an external one can wait for its address indefinitely.
	if specs.Served(listeners[0]).External {
		usable := func(l hwv1alpha1.Listener) bool {
			return !specs.Served(l).External && credentialsFor([]hwv1alpha1.Listener{l}) == kind
		}
		if i := slices.IndexFunc(listeners, usable); i >= 0 {
			u.Spec.Secret = &hwv1alpha1.UserSecret{Listener: listeners[i].Name}
		}
	}
	for _, resource := range []hwv1alpha1.ACLResource{
		{Type: hwv1alpha1.ResourceCluster},
		{Type: hwv1alpha1.ResourceTopic, Name: "*"},
		{Type: hwv1alpha1.ResourceGroup, Name: "*"},
		{Type: hwv1alpha1.ResourceTransactionalID, Name: "*"},
	} {
		u.Spec.ACLs = append(u.Spec.ACLs, hwv1alpha1.ACLRule{Resource: resource, Operations: []hwv1alpha1.ACLOperation{hwv1alpha1.OperationAll}})
	}
	return u
}

func tokenCanName(listeners []hwv1alpha1.Listener, username string) bool {
	return slices.ContainsFunc(listeners, func(l hwv1alpha1.Listener) bool {
		if l.OIDC == nil {
			return false
		}
		principal, fallback := cmp.Or(l.OIDC.Principal, &hwv1alpha1.OIDCPrincipal{}), l.OIDC.FallbackPrincipal
		return strings.HasPrefix(username, principal.Prefix) || fallback != nil && strings.HasPrefix(username, fallback.Prefix)
	})
}

func credentialsFor(listeners []hwv1alpha1.Listener) hwv1alpha1.UserAuthenticationType {
	offers := func(methods ...hwv1alpha1.AuthenticationMethod) bool {
		return slices.ContainsFunc(listeners, func(l hwv1alpha1.Listener) bool {
			return slices.ContainsFunc(methods, func(m hwv1alpha1.AuthenticationMethod) bool { return slices.Contains(l.Authentication, m) })
		})
	}
	switch {
	case offers(hwv1alpha1.AuthenticationScramSHA512, hwv1alpha1.AuthenticationScramSHA256, hwv1alpha1.AuthenticationPlain):
		return hwv1alpha1.UserPassword
	case offers(hwv1alpha1.AuthenticationCertificate):
		return hwv1alpha1.UserCertificate
	}
	return ""
}
