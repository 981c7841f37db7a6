package user

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

func TestAUserAdoptsOnlyTheSecretOfItsPrincipal(t *testing.T) {
	type (
		user   = *hwv1alpha1.User
		secret = *corev1.Secret
	)
	earlierRelease := func(s secret) { delete(s.Annotations, annotationIssuedFor) }
	for name, c := range map[string]struct {
		edit    func(user, secret)
		adopted bool
	}{
		"restored":                  {func(user, secret) {}, true},
		"the User is renamed":       {func(u user, _ secret) { u.Spec.Username, u.Name = u.Name, "next" }, true},
		"of 0.5.0":                  {func(_ user, s secret) { earlierRelease(s) }, true},
		"of 0.5.0, another user":    {func(u user, s secret) { earlierRelease(s); u.Name = "other" }, false},
		"another principal":         {func(u user, _ secret) { u.Name = "other" }, false},
		"another ReplicaSet":        {func(u user, _ secret) { u.Spec.ReplicaSetRef.Name = "other" }, false},
		"a copy under another name": {func(_ user, s secret) { s.Name = "copy" }, false},
		"a copy in another namespace": {func(u user, s secret) {
			u.Spec.ReplicaSetRef.Namespace, u.Namespace, s.Namespace = u.Namespace, "shop", "shop"
		}, false},
		"with an owner":   {func(_ user, s secret) { setOwners(s, newUser(hwv1alpha1.UserPassword, "1"), nil) }, false},
		"of another tool": {func(_ user, s secret) { s.Labels["app.kubernetes.io/managed-by"] = "Helm" }, false},
		"of a ReplicaSet": {func(_ user, s secret) { earlierRelease(s); delete(s.Labels, hwv1alpha1.UserTypeLabel) }, false},
	} {
		u := newUser(hwv1alpha1.UserPassword, "2")
		s := wantedSecret(u, u.Name, &corev1.Secret{}, secretData(u, credentials{password: "secret"}, endpoint{}))
		c.edit(u, s)
		if got := isOrphanOf(u, s); got != c.adopted {
			t.Errorf("%s: adopted is %t", name, got)
		}
	}
}
