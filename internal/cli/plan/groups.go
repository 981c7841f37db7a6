package plan

import (
	"context"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/internal/cli/forecast"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// checkGroups adds what the Users of a change do to the configs of their groups.
func checkGroups(ctx context.Context, kube client.Reader, views tenantViews, images clusterImages, outcomes []outcome, report *ChangeReport) error {
	for _, o := range outcomes {
		u, isUser := o.after.(*hwv1alpha1.User)
		if !isUser || len(u.ManagedGroups()) == 0 {
			continue
		}
		peers, err := peersOf(ctx, kube, u, outcomes)
		if err != nil {
			return err
		}
		before, _ := o.before.(*hwv1alpha1.User)
		plan := planGroups(ctx, kube, views, images[u.ReplicaSetKey()], before, u, peers)
		report.Losses, report.Blocked = append(report.Losses, plan.Losses...), report.Blocked || len(plan.Blockers) > 0
		report.merge(plan)
	}
	return nil
}

// planGroups uses a tenant's view if the caller may not read the ReplicaSet. image is nil if the metadata is unknown.
func planGroups(ctx context.Context, kube client.Reader, views tenantViews, image *metadata.Image, before, u *hwv1alpha1.User, peers []hwv1alpha1.User) *forecast.Plan {
	key, known := u.ReplicaSetKey(), forecast.KnownGroups{Image: image}
	var assumptions []string
	if image == nil {
		switch err := kube.Get(ctx, key, &hwv1alpha1.ReplicaSet{}); {
		case apierrors.IsNotFound(err): // There is no metadata to read yet.
			return forecast.OfGroups(nil, before, u, peers)
		case apierrors.IsForbidden(err) && tenancy.IsTenant(u):
			known = views.get(ctx, tenantKey{key, u.Namespace}).groups
			assumptions = []string{fmt.Sprintf("no User in namespace %s and no Mirror configures the groups of User %s: a tenant cannot see that", key.Namespace, u.Name)}
		}
	}
	plan := forecast.OfGroups(known.Image, before, u, peers)
	plan.Blockers, plan.Assumptions = append(plan.Blockers, known.Unchecked(before, u)...), append(plan.Assumptions, assumptions...)
	return plan
}

// peersOf returns the Users of u's ReplicaSet in its namespace, once the outcomes are applied.
func peersOf(ctx context.Context, kube client.Reader, u *hwv1alpha1.User, outcomes []outcome) ([]hwv1alpha1.User, error) {
	var list hwv1alpha1.UserList
	if err := kube.List(ctx, &list, client.InNamespace(u.Namespace)); err != nil {
		return nil, fmt.Errorf("list the Users that may have the groups of User %s: %w", u.Name, err)
	}
	peers := list.Items
	for _, o := range outcomes {
		if applied, isUser := o.after.(*hwv1alpha1.User); isUser && applied.Namespace == u.Namespace {
			peers = append(slices.DeleteFunc(peers, func(p hwv1alpha1.User) bool { return p.Name == applied.Name }), *applied)
		}
	}
	return slices.DeleteFunc(peers, func(p hwv1alpha1.User) bool { return p.ReplicaSetKey() != u.ReplicaSetKey() }), nil
}
