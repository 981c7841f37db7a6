package caches

import (
	"context"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// pageSize bounds the memory that a list from the API server takes.
const pageSize = 250

// LivePartitionsOfTopic reads the Partitions of a ReplicaSet that name a Kafka topic from the API server. It takes two
// requests, so the results are not from one instant.
func LivePartitionsOfTopic(ctx context.Context, live client.Reader, replicaSet types.NamespacedName, topic string) ([]hwv1alpha1.Partition, error) {
	found, err := ScanPartitionsOfTopic(ctx, live, replicaSet, topic, client.MatchingFields{topicField: topic})
	if apierrors.IsBadRequest(err) { // The installed CRD predates the selectable field.
		return ScanPartitionsOfTopic(ctx, live, replicaSet, topic)
	}
	if err != nil {
		return nil, err
	}
	// Without spec.topic, the topic is the object's name.
	var named hwv1alpha1.Partition
	switch err := live.Get(ctx, client.ObjectKey{Namespace: replicaSet.Namespace, Name: topic}, &named); {
	case client.IgnoreNotFound(err) != nil:
		return nil, fmt.Errorf("read Partition %s: %w", topic, err)
	case err == nil && names(&named, replicaSet, topic):
		found = append(slices.DeleteFunc(found, func(p hwv1alpha1.Partition) bool { return p.Name == topic }), named)
	}
	return found, nil
}

// LiveTopicsOf is LivePartitionsOfTopic for Topics.
func LiveTopicsOf(ctx context.Context, live client.Reader, replicaSet types.NamespacedName,
	topic string) ([]*hwv1alpha1.Topic, error) {
	found, err := listTopics(ctx, live, replicaSet, topic, client.MatchingFields{topicField: topic})
	if apierrors.IsBadRequest(err) { // The installed CRD predates the selectable field.
		return TopicsOf(ctx, live, replicaSet, topic)
	}
	if err != nil {
		return nil, err
	}
	named := &hwv1alpha1.Topic{}
	switch err := live.Get(ctx, client.ObjectKey{Namespace: replicaSet.Namespace, Name: topic}, named); {
	case client.IgnoreNotFound(err) != nil:
		return nil, fmt.Errorf("read Topic %s: %w", topic, err)
	case err == nil && named.ReplicaSetKey() == replicaSet && named.EffectiveTopic() == topic:
		found = append(slices.DeleteFunc(found, func(t *hwv1alpha1.Topic) bool { return t.Name == topic }), named)
	}
	return found, nil
}

// ScanPartitionsOfTopic returns one snapshot of the Partitions of a ReplicaSet that name a Kafka topic. It pages through
// all Partitions of the namespace on the API server that match the options.
func ScanPartitionsOfTopic(ctx context.Context, live client.Reader, replicaSet types.NamespacedName, topic string, options ...client.ListOption) (found []hwv1alpha1.Partition, _ error) {
	for next := ""; ; {
		var page hwv1alpha1.PartitionList
		err := live.List(ctx, &page, append([]client.ListOption{client.InNamespace(replicaSet.Namespace), client.Limit(pageSize), client.Continue(next)}, options...)...)
		if err != nil {
			return nil, fmt.Errorf("list the Partitions of topic %s: %w", topic, err)
		}
		for i := range page.Items {
			if names(&page.Items[i], replicaSet, topic) {
				found = append(found, page.Items[i])
			}
		}
		if next = page.Continue; next == "" {
			return found, nil
		}
	}
}

func names(p *hwv1alpha1.Partition, replicaSet types.NamespacedName, topic string) bool {
	return p.ReplicaSetKey() == replicaSet && p.EffectiveTopic() == topic
}
