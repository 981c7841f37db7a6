package plan

import (
	"context"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/caches"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/internal/cli/forecast"
)

// findShared completes the changes of tenants' Users with the topics that others share with them, once the outcomes are
// applied.
func findShared(ctx context.Context, kube client.Reader, set *resolved.ReplicaSet, outcomes []outcome, users []forecast.UserChange) error {
	for i := range users {
		change := &users[i]
		grant, found := tenancy.For(set, change.After.Namespace)
		if !found {
			continue
		}
		for _, name := range grant.ForeignTopics(change.After) {
			switch shared, err := sharedAfter(ctx, kube, set, outcomes, name, change.After.Namespace); {
			case apierrors.IsForbidden(err):
				change.Unverified = append(change.Unverified, name)
			case err != nil:
				return err
			case shared:
				change.Shared = append(change.Shared, name)
			}
		}
	}
	return nil
}

// sharedAfter reports whether a Kafka topic is shared with a namespace once the outcomes are applied.
func sharedAfter(ctx context.Context, kube client.Reader, set *resolved.ReplicaSet, outcomes []outcome, name, reader string) (bool, error) {
	key := set.Key()
	var topics []*hwv1alpha1.Topic
	for _, namespace := range append(tenancy.NamespacesOf(set, name), set.Namespace) {
		stored, err := caches.TopicsOf(ctx, caches.In(kube, namespace), key, name)
		if err != nil {
			return false, err
		}
		topics = append(topics, stored...)
	}
	partitions, err := caches.LivePartitionsOfTopic(ctx, kube, key, name)
	if err != nil {
		return false, err
	}
	for _, o := range outcomes {
		switch applied := o.after.(type) {
		case *hwv1alpha1.Topic:
			topics = slices.DeleteFunc(topics, func(t *hwv1alpha1.Topic) bool { return t.Namespace == applied.Namespace && t.Name == applied.Name })
			if applied.ReplicaSetKey() == key && applied.EffectiveTopic() == name {
				topics = append(topics, applied)
			}
		case *hwv1alpha1.Partition:
			if applied.ReplicaSetKey() == key && applied.EffectiveTopic() == name && !tenancy.IsTenant(applied) {
				partitions = append(slices.DeleteFunc(partitions, func(p hwv1alpha1.Partition) bool { return p.Name == applied.Name }), *applied)
			}
		}
	}
	return tenancy.Shares(set, topics, partitions, reader), nil
}
