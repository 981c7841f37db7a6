package plan

import (
	"context"
	"fmt"
	"slices"

	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/forecast"
)

// checkGroups adds what the Users of a change do to the configs of their groups.
func checkGroups(ctx context.Context, kube client.Reader, images clusterImages, outcomes []outcome, report *ChangeReport) error {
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
		plan := forecast.OfGroups(images[u.ReplicaSetKey()], before, u, peers)
		report.Losses, report.Blocked = append(report.Losses, plan.Losses...), report.Blocked || len(plan.Blockers) > 0
		report.merge(plan)
	}
	return nil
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
