package caches

import (
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// AddTopicIndexes registers the indexes of Topics. Call it once, when their CRD is served.
func AddTopicIndexes(ctx context.Context, indexer client.FieldIndexer) error {
	for field, value := range map[string]func(*hwv1alpha1.Topic) string{
		topicField:      (*hwv1alpha1.Topic).EffectiveTopic,
		replicaSetField: func(t *hwv1alpha1.Topic) string { return t.ReplicaSetKey().String() },
	} {
		err := indexer.IndexField(ctx, &hwv1alpha1.Topic{}, field, func(object client.Object) []string { return []string{value(object.(*hwv1alpha1.Topic))} })
		if err != nil {
			return fmt.Errorf("index Topics by %s: %w", field, err)
		}
	}
	return nil
}

// TopicsOf lists the Topics of a ReplicaSet that name a Kafka topic, or all of them if topic is empty. It uses no field
// index, so reader may be the cache or the API server. Do not modify the results.
func TopicsOf(ctx context.Context, reader client.Reader, replicaSet types.NamespacedName, topic string) ([]*hwv1alpha1.Topic, error) {
	return listTopics(ctx, reader, replicaSet, topic)
}

// CachedTopicsOf lists the cached Topics of a ReplicaSet that name a Kafka topic. Do not modify the results.
func CachedTopicsOf(ctx context.Context, cache client.Reader, replicaSet types.NamespacedName, topic string) ([]*hwv1alpha1.Topic, error) {
	if topics, err := listTopics(ctx, cache, replicaSet, topic, client.MatchingFields{topicField: topic}); err == nil {
		return topics, nil
	}
	// The Partitions of a Topic can be reconciled before AddTopics has run. Any other failure recurs here.
	return listTopics(ctx, cache, replicaSet, topic)
}

// AllCachedTopicsOf lists the cached Topics of a ReplicaSet. It requires AddTopics. Do not modify the results.
func AllCachedTopicsOf(ctx context.Context, cache client.Reader, replicaSet types.NamespacedName) ([]*hwv1alpha1.Topic, error) {
	return listTopics(ctx, cache, replicaSet, "", client.MatchingFields{replicaSetField: replicaSet.String()})
}

func listTopics(ctx context.Context, reader client.Reader, replicaSet types.NamespacedName, topic string, options ...client.ListOption) ([]*hwv1alpha1.Topic, error) {
	var list hwv1alpha1.TopicList
	if err := reader.List(ctx, &list, append(options, client.InNamespace(replicaSet.Namespace), client.UnsafeDisableDeepCopy)...); err != nil {
		return nil, fmt.Errorf("list Topics of ReplicaSet %s: %w", replicaSet, err)
	}
	var topics []*hwv1alpha1.Topic
	for i := range list.Items {
		if t := &list.Items[i]; t.ReplicaSetKey() == replicaSet && (topic == "" || t.EffectiveTopic() == topic) {
			topics = append(topics, t)
		}
	}
	return topics, nil
}
