package plan

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/internal/cli/forecast"
	"github.com/highwater-io/highwater/internal/cli/session"
)

// tenantKey is a tenant of a ReplicaSet.
type tenantKey struct {
	replicaSet client.ObjectKey
	namespace  string
}

// tenantView is what the brokers show to a tenant's User. It replaces a ReplicaSet that the caller may not read.
type tenantView struct {
	*session.Visible
	// set has only the spec that the operator discloses to the tenant.
	set    *resolved.ReplicaSet
	groups forecast.KnownGroups
	// err is why the other fields are unset.
	err error
}

// tenantViews queries the brokers once for each tenant.
type tenantViews struct {
	session *session.Session
	known   map[tenantKey]tenantView
}

func (v tenantViews) get(ctx context.Context, key tenantKey) tenantView {
	if _, known := v.known[key]; !known {
		v.known[key] = v.read(ctx, key)
	}
	return v.known[key]
}

// checkFlagsUsed rejects the flags that select a tenant's User if the objects were planned with the caller's own
// permissions. The result would look like that User's. Call it after planning.
func (v tenantViews) checkFlagsUsed(outcomes []outcome) error {
	if len(v.known) > 0 || !v.session.HasTenantFlags() || !slices.ContainsFunc(outcomes, func(o outcome) bool { return o.after != nil }) {
		return nil
	}
	return session.Usagef("--user, --command-config and --listener apply to -f only for a tenant that may not read the ReplicaSet; omit them")
}

func (v tenantViews) read(ctx context.Context, key tenantKey) tenantView {
	ctx, cancel := v.session.WithTimeout(ctx)
	defer cancel()
	c, err := v.session.ConnectTo(ctx, session.StandIn(key.replicaSet, key.namespace))
	if err != nil {
		return tenantView{err: err}
	}
	defer c.Close()
	visible, err := c.Visible(ctx)
	if err != nil {
		return tenantView{err: err}
	}
	grant, _ := visible.Grant()
	if grant.Namespace != key.namespace {
		return tenantView{err: errors.New(visible.Principal + " has no grant for namespace " + key.namespace +
			" that is in force; pass one of its Users with --user, or contact the cluster's administrator")}
	}
	// With --command-config, Topics can be planned without this permission. The Users' groups then remain hidden.
	users, err := session.Users(ctx, c.Kube, key.replicaSet, key.namespace)
	if err != nil && !apierrors.IsForbidden(err) {
		return tenantView{err: err}
	}
	set := &resolved.ReplicaSet{Spec: visible.Spec}
	set.Namespace, set.Name = key.replicaSet.Namespace, key.replicaSet.Name
	return tenantView{Visible: visible, set: set, groups: forecast.GroupsOfTenant(visible.Image, visible.Metadata, grant.Prefix, users)}
}

// planAsTenants returns a plan for each namespace of the applied objects.
func planAsTenants(ctx context.Context, kube client.Client, views tenantViews, replicaSet client.ObjectKey, applied []client.Object) (plans []*forecast.Plan, _ error) {
	byNamespace := map[string][]client.Object{}
	for _, object := range applied {
		byNamespace[object.GetNamespace()] = append(byNamespace[object.GetNamespace()], object)
	}
	for _, namespace := range slices.Sorted(maps.Keys(byNamespace)) {
		key := tenantKey{replicaSet, namespace}
		plan, err := planAsTenant(ctx, kube, key, views.get(ctx, key), byNamespace[namespace])
		if err != nil {
			return nil, err
		}
		plans = append(plans, plan)
	}
	return plans, nil
}

// planAsTenant plans the changes to the Topics and Partitions of one tenant.
func planAsTenant(ctx context.Context, kube client.Client, key tenantKey, view tenantView, applied []client.Object) (*forecast.Plan, error) {
	if view.err != nil {
		return forecast.Unchecked(key.replicaSet, view.err), nil
	}
	in := forecast.Input{API: kube, ReplicaSet: (*hwv1alpha1.ReplicaSet)(view.set), Applied: applied, Observed: forecast.Observed{Image: view.Image}}
	for _, list := range []client.ObjectList{&hwv1alpha1.TopicList{}, &hwv1alpha1.PartitionList{}} {
		found, err := listObjects(ctx, kube, list, client.InNamespace(key.namespace))
		// A tenant's Partitions only repeat its Topics, and the simulation recreates them.
		if _, optional := list.(*hwv1alpha1.PartitionList); err != nil && (!optional || !apierrors.IsForbidden(err)) {
			return nil, fmt.Errorf("list the Topics and Partitions of namespace %s: %w", key.namespace, err)
		}
		for _, object := range found {
			if forecast.ReplicaSetOf(object) == key.replicaSet {
				in.Existing = append(in.Existing, object)
			}
		}
	}
	return forecast.TenantChange(ctx, in, view.Metadata)
}
