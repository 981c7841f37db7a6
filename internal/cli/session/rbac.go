package session

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// permission is an RBAC verb on one object. The plugin needs credentials by name, so a remedy never grants more.
type permission struct {
	verb, resource string
	object         client.ObjectKey
}

// forbiddenError means that the API server denied a permission to a user.
type forbiddenError struct {
	permission
	purpose, user string
}

func (e *forbiddenError) Error() string {
	return fmt.Sprintf("%s is forbidden; it needs the RBAC verb %s on %s named %s", e.purpose, e.verb, e.resource, e.object.Name)
}

// explain describes the failure of a request that needs p.
func (p permission) explain(ctx context.Context, kube client.Client, purpose string, err error) error {
	if !apierrors.IsForbidden(err) {
		return fmt.Errorf("%s: %w", purpose, err)
	}
	var self authenticationv1.SelfSubjectReview
	_ = kube.Create(ctx, &self) // The remedy has a placeholder if this fails.
	return &forbiddenError{p, purpose, cmp.Or(self.Status.UserInfo.Username, "NAME")}
}

// Remedy returns the lines that explain how to grant the access to credentials that err reports as missing. It returns
// "" for any other error. The lines are escaped, and must not be wrapped.
func Remedy(err error) string {
	e, is := errors.AsType[*forbiddenError](err)
	if !is {
		return ""
	}
	kind, _, _ := strings.Cut(e.resource, "/")
	role := e.object.Name + "-" + strings.TrimSuffix(kind, "s")
	create := []string{"kubectl", "-n", e.object.Namespace, "create"}
	return fmt.Sprintf("An administrator can grant the missing permission with:\n  %s\n  %s\n",
		Text(shellLine(append(create, "role", role, "--verb="+e.verb, "--resource="+e.resource, "--resource-name="+e.object.Name))),
		Text(shellLine(append(create, "rolebinding", role, "--role="+role, "--user="+e.user))))
}

func readSecret(ctx context.Context, kube client.Client, key client.ObjectKey, purpose string) (*corev1.Secret, error) {
	secret := &corev1.Secret{}
	if err := kube.Get(ctx, key, secret); err != nil {
		return nil, permission{"get", "secrets", key}.explain(ctx, kube, purpose, err)
	}
	return secret, nil
}
