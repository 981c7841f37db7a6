package access

import (
	"context"
	"fmt"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/kafka/access"
)

// principalOf resolves the name of a User object. It does not guess the principal of a missing one, because a mistyped name
// would appear to have no access.
func principalOf(ctx context.Context, c *session.Cluster, name string) (string, error) {
	if name == "" || strings.HasPrefix(name, "User:") || strings.HasPrefix(name, access.GroupPrefix) {
		return name, nil
	}
	var u hwv1alpha1.User
	key := session.UserKey(c.ReplicaSet, name)
	switch err := c.Kube.Get(ctx, key, &u); {
	case apierrors.IsNotFound(err):
		return "", fmt.Errorf("namespace %s has no User %q; list them with kubectl get hwu -n %[1]s, or pass a principal such as User:NAME", key.Namespace, key.Name)
	case err != nil:
		return "", fmt.Errorf("read User %q: %w; pass its principal instead, such as User:NAME", name, err)
	case u.ReplicaSetKey() != c.ReplicaSet.Key():
		return "", session.Usagef("User %s belongs to ReplicaSet %s, not to %s", name, u.ReplicaSetKey(), c.ReplicaSet.Name)
	}
	return u.Principal(), nil
}
