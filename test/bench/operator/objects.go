package operator

import (
	"context"
	"fmt"

	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// The ReplicaSets. Each has a namespace of the same name.
const (
	large    = "large"
	neighbor = "neighbor"
	frozen   = "frozen"
)

var replicaSetSpecs = map[string]string{
	large: `{replicas: 3, quorum: {voters: 3, resources: {limits: {memory: 4Gi}}}, storage: {size: 10Gi}, ` +
		`defaults: {minInSyncReplicas: 2}, resources: {limits: {memory: 4Gi}}}`,
	neighbor: `{replicas: 2, quorum: {voters: 1, mode: Combined}, storage: {size: 1Gi}}`,
	frozen:   `{replicas: 1, quorum: {voters: 1, mode: Combined}, storage: {size: 1Gi}}`,
}

const (
	// concurrency is the number of requests in flight of the benchmark's clients. It equals the operator's per ReplicaSet.
	concurrency = 8
	topicSize   = 50
	// strictEvery is the share of topics whose min ISR is 3, so that they fall below it when one broker fails.
	strictEvery = 10
	// sharedBroker has a replica of every partition, except those of the one topic that is only on soleBroker.
	sharedBroker, soleBroker = 2, 3
	// timedBroker has the same partitions as sharedBroker. Its failure is timed against the bare client.
	timedBroker = 1
)

func podName(set string, broker int) string { return fmt.Sprintf("%s-%d", set, broker) }

func newReplicaSet(name string) (*hwv1alpha1.ReplicaSet, error) {
	set := &hwv1alpha1.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: name, Name: name}}
	set.Spec.ClientAccess = hwv1alpha1.ClientAccessOpen
	return set, yaml.UnmarshalStrict([]byte(replicaSetSpecs[name]), &set.Spec)
}

func newPartition(set, topic string, index int, replicationFactor int32) *hwv1alpha1.Partition {
	return &hwv1alpha1.Partition{
		ObjectMeta: metav1.ObjectMeta{Namespace: set, Name: fmt.Sprintf("%s-%d", topic, index)},
		Spec: hwv1alpha1.PartitionSpec{
			ReplicaSetRef: hwv1alpha1.ReplicaSetReference{Name: set}, Topic: topic, Index: int32(index), ReplicationFactor: &replicationFactor,
		},
	}
}

func minISR(topic int) *int32 {
	if topic%strictEvery == strictEvery-2 {
		return new(int32(3))
	}
	return nil
}

func standalonePartitions(count int) (all []client.Object) {
	for i := range count {
		p := newPartition(large, fmt.Sprintf("standalone%d", i/topicSize), i%topicSize, 3)
		p.Spec.MinInSyncReplicas = minISR(i / topicSize)
		all = append(all, p)
	}
	return all
}

func soleBrokerPartitions() (all []client.Object) {
	for i := range topicSize {
		p := newPartition(large, "unreplicated", i, 1)
		p.Spec.ReplicationFactor, p.Spec.Assignment = nil, []int32{soleBroker}
		all = append(all, p)
	}
	return all
}

func topics(partitions int) (all []client.Object) {
	for i := range partitions / topicSize {
		all = append(all, newTopic(i, topicSize))
	}
	return all
}

func newTopic(i int, partitions int32) *hwv1alpha1.Topic {
	return &hwv1alpha1.Topic{
		ObjectMeta: metav1.ObjectMeta{Namespace: large, Name: fmt.Sprintf("owned%d", i)},
		Spec: hwv1alpha1.TopicSpec{
			ReplicaSetRef: hwv1alpha1.ReplicaSetReference{Name: large}, Partitions: partitions,
			ReplicationFactor: new(int32(3)),
			MinInSyncReplicas: minISR(i),
		},
	}
}

func (b *bench) create(ctx context.Context, objects ...client.Object) error {
	return concurrently(ctx, objects, func(ctx context.Context, object client.Object) error { return b.client.Create(ctx, object) })
}

func concurrently[T any](ctx context.Context, items []T, do func(context.Context, T) error) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(concurrency)
	for _, item := range items {
		group.Go(func() error { return do(ctx, item) })
	}
	return group.Wait()
}
