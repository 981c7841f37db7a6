package plan

import (
	"context"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/caches"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/internal/cli/forecast"
)

// findShared completes the changes of tenants' Users with the topics that others share with them, once the outcomes are
// applied.
func findShared(ctx context.Context, kube client.Reader, set *hwv1alpha1.ReplicaSet, outcomes []outcome, users []forecast.UserChange) error {
	for i := range users {
		change := &users[i]
		grant, found := tenancy.For(set, change.After.Namespace)
		if !found {
			continue
		}
		for _, name := range grant.ForeignTopics(change.After) {
			switch topics, err := topicsNaming(ctx, kube, set, outcomes, name); {
			case apierrors.IsForbidden(err):
				change.Unverified = append(change.Unverified, name)
			case err != nil:
				return err
			case tenancy.Shares(set, topics, change.After.Namespace):
				change.Shared = append(change.Shared, name)
			}
		}
	}
	return nil
}

// topicsNaming returns the Topics that may manage a Kafka topic once the outcomes are applied.
func topicsNaming(ctx context.Context, kube client.Reader, set *hwv1alpha1.ReplicaSet, outcomes []outcome, name string) (topics []*hwv1alpha1.Topic, _ error) {
	key := client.ObjectKeyFromObject(set)
	for _, namespace := range append(tenancy.NamespacesOf(set, name), set.Namespace) {
		stored, err := caches.TopicsOf(ctx, caches.In(kube, namespace), key, name)
		if err != nil {
			return nil, err
		}
		topics = append(topics, stored...)
	}
	for _, o := range outcomes {
		applied, isTopic := o.after.(*hwv1alpha1.Topic)
		if !isTopic {
			continue
		}
		topics = slices.DeleteFunc(topics, func(t *hwv1alpha1.Topic) bool { return t.Namespace == applied.Namespace && t.Name == applied.Name })
		if applied.ReplicaSetKey() == key && applied.EffectiveTopic() == name {
			topics = append(topics, applied)
		}
	}
	return topics, nil
}
