package plan

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/internal/cli/forecast"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// checkTenantUsers compares the tenants' Users of a change with their grants, and adds the blockers to the report.
// A User whose ACLs are rejected gains no access, but it still loses the ACLs and credentials that its spec no longer has.
func checkTenantUsers(ctx context.Context, kube client.Reader, views tenantViews, images clusterImages, outcomes []outcome, report *ChangeReport) error {
	users, applied := map[tenantKey][]forecast.UserChange{}, map[client.ObjectKey]*resolved.ReplicaSet{}
	for _, o := range outcomes {
		switch object := o.after.(type) {
		case *hwv1alpha1.ReplicaSet:
			applied[client.ObjectKeyFromObject(object)] = omission.InForce(object)
		case *hwv1alpha1.User:
			if tenancy.IsTenant(object) {
				before, _ := o.before.(*hwv1alpha1.User)
				key := tenantKey{object.ReplicaSetKey(), object.Namespace}
				users[key] = append(users[key], forecast.UserChange{Before: before, After: object})
			}
		}
	}
	for _, key := range slices.SortedFunc(maps.Keys(users), func(a, b tenantKey) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) }) {
		plan, err := planTenantUsers(ctx, kube, views, key, applied[key.replicaSet], images[key.replicaSet], outcomes, users[key])
		if err != nil {
			return err
		}
		report.Blocked = report.Blocked || len(plan.Blockers) > 0
		for _, blocker := range plan.Blockers {
			if blocker.OnlyGroups || blocker.Reason == forecast.NotChecked {
				continue
			}
			report.Losses = slices.DeleteFunc(report.Losses, func(loss forecast.Notice) bool {
				return loss.Object == blocker.Object && loss.Reason == forecast.AccessOpened
			})
		}
		report.merge(plan)
	}
	return nil
}

// planTenantUsers reads the ReplicaSet if set is nil.
func planTenantUsers(
	ctx context.Context, kube client.Reader, views tenantViews, key tenantKey, set *resolved.ReplicaSet, image *metadata.Image,
	outcomes []outcome, users []forecast.UserChange,
) (*forecast.Plan, error) {
	asTenant, groups := false, image
	if set == nil {
		var stored hwv1alpha1.ReplicaSet
		switch err := kube.Get(ctx, key.replicaSet, &stored); {
		case err == nil:
			set = omission.InForce(&stored)
		case apierrors.IsForbidden(err):
			view := views.get(ctx, key)
			if set = view.set; view.err != nil {
				return forecast.Unchecked(key.replicaSet, view.err), nil
			}
			asTenant, groups = true, view.groups.Image
		case apierrors.IsNotFound(err):
			return forecast.OfTenantUsers(key.replicaSet, nil, image, groups, users), nil
		default:
			return nil, fmt.Errorf("read ReplicaSet %s: %w", key.replicaSet, err)
		}
	}
	if err := findShared(ctx, kube, set, outcomes, users); err != nil {
		return nil, err
	}
	plan := forecast.OfTenantUsers(key.replicaSet, set, image, groups, users)
	if asTenant {
		plan.Assumptions = append(plan.Assumptions,
			"the principals have only the ACLs of their stored Users, and the cluster's administrator has reserved none: a tenant cannot see that")
	}
	plan.Blockers = append(plan.Blockers, forecast.UncheckedSharing(users)...)
	if slices.ContainsFunc(users, func(u forecast.UserChange) bool { return u.Before == nil || u.Before.Status.SecretName == "" }) {
		stored, err := session.Users(ctx, kube, key.replicaSet, key.namespace)
		if err != nil {
			return nil, err
		}
		plan.Blockers = append(plan.Blockers, forecast.BeyondUserLimit(set, stored, users, plan.Blockers)...)
	}
	return plan, nil
}

// listTenantObjects returns the Topics and Partitions of the tenants that the ReplicaSet has before or after the change.
func listTenantObjects(ctx context.Context, kube client.Reader, in forecast.Input) (objects []client.Object, err error) {
	namespaces := map[string]bool{}
	for _, object := range append([]client.Object{in.ReplicaSet}, in.Applied...) {
		if set, is := object.(*hwv1alpha1.ReplicaSet); is {
			for _, tenant := range tenancy.Tenants(omission.InForce(set)) {
				namespaces[tenant.Namespace] = true
			}
		}
	}
	for namespace := range namespaces {
		for _, list := range []client.ObjectList{&hwv1alpha1.TopicList{}, &hwv1alpha1.PartitionList{}} {
			found, err := listObjects(ctx, kube, list, client.InNamespace(namespace))
			if err != nil && !apierrors.IsForbidden(err) { // Their topics then count as unmanaged.
				return nil, fmt.Errorf("list the Topics and Partitions of namespace %s: %w", namespace, err)
			}
			objects = append(objects, found...)
		}
	}
	return objects, nil
}
