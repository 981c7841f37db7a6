package workload

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Codecs is the number of Kafka's compression types, including none.
const Codecs = 5

// WriteWithEachCodec writes the records in order, an equal share with each compression type. Their number must be a
// multiple of Codecs. The options must include the seed brokers.
func WriteWithEachCodec(ctx context.Context, records []*kgo.Record, options ...kgo.Opt) error {
	share := len(records) / Codecs
	if share == 0 || len(records)%Codecs != 0 {
		return fmt.Errorf("got %d records; pass a positive multiple of %d", len(records), Codecs)
	}
	for i, codec := range [Codecs]kgo.CompressionCodec{
		kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression(),
	} {
		client, err := kgo.NewClient(append(slices.Clip(options), kgo.ProducerBatchCompression(codec))...)
		if err != nil {
			return err
		}
		err = client.ProduceSync(ctx, records[i*share:][:share]...).FirstErr()
		client.Close()
		if err != nil {
			return fmt.Errorf("produce to %s with compression type %d: %w", records[0].Topic, i, err)
		}
	}
	return nil
}

// Transact writes the records in a transaction of their own, and commits or aborts it.
func Transact(ctx context.Context, client *kgo.Client, end kgo.TransactionEndTry, records ...*kgo.Record) error {
	if err := client.BeginTransaction(); err != nil {
		return err
	}
	if err := client.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return err
	}
	return client.EndTransaction(ctx, end)
}

// CreateTopic creates a topic with the given replicas of each partition, which kadm cannot do.
func CreateTopic(ctx context.Context, client *kgo.Client, name string, configs map[string]string, replicas ...[]int32) error {
	topic := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: -1, ReplicationFactor: -1}
	for i, ids := range replicas {
		topic.ReplicaAssignment = append(topic.ReplicaAssignment,
			kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(i), Replicas: ids})
	}
	for key, value := range configs {
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
	}
	request := kmsg.CreateTopicsRequest{TimeoutMillis: 20_000, Topics: []kmsg.CreateTopicsRequestTopic{topic}}
	response, err := request.RequestWith(ctx, client)
	if err == nil {
		err = kerr.ErrorForCode(response.Topics[0].ErrorCode)
	}
	if err != nil {
		return fmt.Errorf("create topic %s: %w", name, err)
	}
	return nil
}
