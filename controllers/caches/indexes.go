package caches

import (
	"context"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

const (
	replicaSetField = "spec.replicaSetRef"
	// shardField is the ReplicaSet and a hash of the object's name.
	shardField = "shard"
	// pinnedField is the ReplicaSet of a Partition with an explicit assignment.
	pinnedField = "pinned"
	// topicField is the effective topic in the cache. The API server selects by the field as it is written.
	topicField = "spec.topic"
	// blockField is the effective topic and the index divided by blockSize.
	blockField = "block"
)

const (
	// shards splits a ReplicaSet's Partitions, because a list from the cache copies about 700 bytes for each.
	shards = 32
	// blockSize trades a few more copies for memory: each key of an index takes several hundred bytes.
	blockSize = 8
)

// AddPartitionIndexes registers the indexes. It is called once, before the cache starts.
func AddPartitionIndexes(ctx context.Context, indexer client.FieldIndexer) error {
	for field, value := range map[string]func(*hwv1alpha1.Partition) string{
		shardField: func(p *hwv1alpha1.Partition) string {
			return key(p.ReplicaSetKey().String(), int(crc32.ChecksumIEEE([]byte(p.Name))%shards))
		},
		topicField: (*hwv1alpha1.Partition).EffectiveTopic,
		blockField: func(p *hwv1alpha1.Partition) string { return key(p.EffectiveTopic(), int(p.Spec.Index/blockSize)) },
	} {
		err := indexer.IndexField(ctx, &hwv1alpha1.Partition{}, field, func(object client.Object) []string {
			return []string{value(object.(*hwv1alpha1.Partition))}
		})
		if err != nil {
			return fmt.Errorf("index Partitions by %s: %w", field, err)
		}
	}
	err := indexer.IndexField(ctx, &hwv1alpha1.Partition{}, pinnedField, func(object client.Object) []string {
		if p := object.(*hwv1alpha1.Partition); len(p.Spec.Assignment) > 0 {
			return []string{p.Spec.ReplicaSetRef.Name}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("index Partitions by %s: %w", pinnedField, err)
	}
	return nil
}

func key(name string, part int) string { return name + "/" + strconv.Itoa(part) }

// PartitionsOf lists the Partitions that name a ReplicaSet. They are the cache's own: change none of them.
func PartitionsOf(ctx context.Context, reader client.Reader, replicaSet types.NamespacedName) ([]hwv1alpha1.Partition, error) {
	var all []hwv1alpha1.Partition
	err := EachPartitionOf(ctx, reader, replicaSet, func(p *hwv1alpha1.Partition) { all = append(all, *p) })
	return all, err
}

// EachPartitionOf visits the cached Partitions of a ReplicaSet without holding all of them in memory. The cache may change
// meanwhile. Do not modify the objects.
func EachPartitionOf(ctx context.Context, reader client.Reader, replicaSet types.NamespacedName, visit func(*hwv1alpha1.Partition)) error {
	for shard := range shards {
		partitions, err := cachedPartitions(ctx, reader, replicaSet, shardField, key(replicaSet.String(), shard))
		if err != nil {
			return err
		}
		for i := range partitions {
			visit(&partitions[i])
		}
	}
	return nil
}

// PinnedPartitionsOf lists the cached Partitions of a ReplicaSet that have an explicit assignment. Do not modify the results.
func PinnedPartitionsOf(ctx context.Context, reader client.Reader, replicaSet types.NamespacedName) ([]hwv1alpha1.Partition, error) {
	return cachedPartitions(ctx, reader, replicaSet, pinnedField, replicaSet.Name)
}

// PartitionsOfTopic lists the cached Partitions of a ReplicaSet that name a Kafka topic. Do not modify the results.
func PartitionsOfTopic(ctx context.Context, reader client.Reader, replicaSet types.NamespacedName, topic string) ([]hwv1alpha1.Partition, error) {
	return cachedPartitions(ctx, reader, replicaSet, topicField, topic)
}

// PartitionsAt lists the cached Partitions of a ReplicaSet that name one partition. Do not modify the results.
func PartitionsAt(ctx context.Context, reader client.Reader, replicaSet types.NamespacedName, topic string, index int32) ([]hwv1alpha1.Partition, error) {
	block, err := cachedPartitions(ctx, reader, replicaSet, blockField, key(topic, int(index/blockSize)))
	return slices.DeleteFunc(block, func(p hwv1alpha1.Partition) bool { return p.Spec.Index != index }), err
}

func cachedPartitions(ctx context.Context, reader client.Reader, replicaSet types.NamespacedName, field, value string) ([]hwv1alpha1.Partition, error) {
	var list hwv1alpha1.PartitionList
	err := reader.List(ctx, &list, client.InNamespace(replicaSet.Namespace), client.MatchingFields{field: value}, client.UnsafeDisableDeepCopy)
	if err != nil {
		return nil, fmt.Errorf("list Partitions of ReplicaSet %s: %w", replicaSet, err)
	}
	return slices.DeleteFunc(list.Items, func(p hwv1alpha1.Partition) bool { return p.ReplicaSetKey() != replicaSet }), nil
}
