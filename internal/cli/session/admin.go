package session

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
)

// userWait is how long a User can take to become ready after its ReplicaSet has.
const userWait = 10 * time.Second

// needsLogin reports whether a command without credentials must act as the admin User to use a listener, or any if name
// is empty. An open cluster has no such User.
func needsLogin(rs *resolved.ReplicaSet, name string) bool {
	anonymous := func(l listener) bool { return len(l.Authentication) == 0 && (name == "" || l.name == name) }
	return !rs.IsOpen() && !slices.ContainsFunc(listenersOf(rs), anonymous)
}

// adminCredentials reads the credentials of the admin User, which the caller's RBAC permissions must allow.
func adminCredentials(ctx context.Context, kube client.Client, rs *resolved.ReplicaSet) (*credentials, error) {
	const remedy = "pass --user with a name from kubectl get hwu -n %s, or --command-config"
	var c *credentials
	_, err := AwaitUser(ctx, kube, rs, rs.AdminUserName())
	if err == nil {
		c, err = userCredentials(ctx, kube, rs, rs.AdminUserName())
	}
	switch {
	case apierrors.IsNotFound(err):
		return nil, Usagef("ReplicaSet %s requires a login and has no User %s; "+remedy, rs.Name, rs.AdminUserName(), rs.Namespace)
	case apierrors.IsForbidden(err), errors.As(err, new(*forbiddenError)):
		return nil, Usagef("ReplicaSet %s requires a login, and you may not read the credentials of User %s; "+remedy, rs.Name, rs.AdminUserName(), rs.Namespace)
	}
	return c, err
}

// UserKey resolves the NAME or NAMESPACE/NAME of a User. The namespace defaults to the ReplicaSet's, or to the tenant's.
func UserKey(rs *resolved.ReplicaSet, name string) client.ObjectKey {
	if namespace, rest, qualified := strings.Cut(name, "/"); qualified {
		return client.ObjectKey{Namespace: namespace, Name: rest}
	}
	return client.ObjectKey{Namespace: cmp.Or(TenantOf(rs), rs.Namespace), Name: name}
}

// AwaitUser reads the User with a NAME or NAMESPACE/NAME. If the ReplicaSet is ready, it briefly waits for the User to
// exist and be ready too. It returns one that does not become ready, because its credentials can still work.
func AwaitUser(ctx context.Context, kube client.Client, rs *resolved.ReplicaSet, name string) (*hwv1alpha1.User, error) {
	u := &hwv1alpha1.User{}
	var readErr error
	serving := meta.IsStatusConditionTrue(rs.Status.Conditions, hwv1alpha1.ReplicaSetReady)
	limit := userWait
	if deadline, bounded := ctx.Deadline(); bounded { // The command needs time of its own afterwards.
		limit = min(limit, time.Until(deadline)/2)
	}
	// The only error is the end of the wait. The requests use the caller's context, so that none fails because of that.
	_ = wait.PollUntilContextTimeout(ctx, 200*time.Millisecond, limit, true, func(context.Context) (bool, error) {
		readErr = kube.Get(ctx, UserKey(rs, name), u)
		settled := meta.IsStatusConditionTrue(u.Status.Conditions, hwv1alpha1.UserReady) || meta.IsStatusConditionTrue(u.Status.Conditions, hwv1alpha1.ConditionStalled)
		return settled || !serving || client.IgnoreNotFound(readErr) != nil, nil
	})
	if readErr != nil {
		return nil, fmt.Errorf("read User %s: %w", name, readErr)
	}
	return u, nil
}
