package tiered

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore/cloud"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/test/nodes"
)

const (
	memoryLimit = 512 << 20
	recordBytes = 10_000
	// segmentBytes divides a GB, so that histories of any number of them leave the same tail.
	segmentBytes = gigabyte / 8
	patience     = 10 * time.Minute
)

// cluster has a voter and its brokers. Broker 0 leads every topic.
type cluster struct {
	*nodes.Cluster
	store  objstore.Store
	client *kgo.Client
}

// topic has a single partition.
type topic struct {
	name string
	id   ident.UUID
	// remoteEnd ends the offsets that only the bucket has.
	remoteEnd int64
	records   int64
	bytes     int64
	configs   map[string]string
}

func startCluster(ctx context.Context, bin, dir string, tiering nodeapi.Tiering, brokers ...int32) (c *cluster, err error) {
	c = &cluster{}
	encoded, _ := json.Marshal(tiering)
	c.Cluster, err = nodes.Prepare(nodes.Options{
		Bin: bin, Dir: dir, Voters: []int32{100}, Brokers: brokers, Config: nodes.PageCache,
		Flags: []string{"--tiered-storage=" + string(encoded), fmt.Sprint("--memory-limit-bytes=", memoryLimit)},
	})
	if err != nil {
		return nil, err
	}
	if c.store, err = cloud.Open(ctx, cloud.Config(tiering.Bucket)); err != nil {
		return nil, err
	}
	if c.client, err = c.connect(); err != nil {
		return nil, err
	}
	if err := c.Start(); err != nil {
		c.close()
		return nil, err
	}
	return c, nil
}

func (c *cluster) connect() (*kgo.Client, error) {
	return kgo.NewClient(kgo.SeedBrokers(c.Data[0].External), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MetadataMinAge(10*time.Millisecond),
		kgo.MaxBufferedBytes(16<<20), kgo.ProducerBatchMaxBytes(256<<10))
}

func (c *cluster) close() {
	c.client.Close()
	c.Stop()
}

// fill creates a tiered topic with a history of some bytes and a tail of half a segment, and waits until the history is evicted.
func (c *cluster) fill(ctx context.Context, name string, bytes, segment int64) (t topic, err error) {
	t = topic{name: name, bytes: bytes, records: (bytes + segment/2) / recordBytes}
	t.configs = map[string]string{"remote.storage.enable": "true", "local.retention.bytes": "1", "segment.bytes": fmt.Sprint(segment)}
	create := kmsg.NewCreateTopicsRequestTopic()
	create.Topic, create.NumPartitions, create.ReplicationFactor = name, -1, -1
	create.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{0}}}
	for key, value := range t.configs {
		create.Configs = append(create.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
	}
	if err := nodes.WaitFor(ctx, time.Minute, func(ctx context.Context) error {
		response, err := (&kmsg.CreateTopicsRequest{TimeoutMillis: 10_000, Topics: []kmsg.CreateTopicsRequestTopic{create}}).RequestWith(ctx, c.client)
		if err != nil {
			return err
		}
		t.id = response.Topics[0].TopicID
		return kerr.ErrorForCode(response.Topics[0].ErrorCode)
	}); err != nil {
		return t, fmt.Errorf("create %s: %w", name, err)
	}
	value := make([]byte, recordBytes)
	_, _ = rand.NewChaCha8([32]byte{}).Read(value) // The store must not be able to compress the records. Read never fails.
	records, failure := t.records, kgo.AbortingFirstErrPromise(c.client)
	for range records {
		c.client.Produce(ctx, &kgo.Record{Topic: name, Value: value}, failure.Promise())
	}
	if err := errors.Join(c.client.Flush(ctx), failure.Err()); err != nil {
		return t, fmt.Errorf("produce to %s: %w", name, err)
	}
	return t, nodes.WaitFor(ctx, patience, func(ctx context.Context) error {
		offsets, err := kadm.NewClient(c.client).ListLocalLogStartOffsets(ctx, name)
		if t.remoteEnd = offsets[name][0].Offset; err == nil && (records-t.remoteEnd)*recordBytes > segment {
			err = fmt.Errorf("%s is local from offset %d of %d", name, t.remoteEnd, records)
		}
		return err
	})
}

// reassign returns once exactly these replicas are in sync.
func (c *cluster) reassign(ctx context.Context, t topic, replicas ...int32) error {
	var assignment kadm.AlterPartitionAssignmentsReq
	assignment.Assign(t.name, 0, replicas)
	results, err := kadm.NewClient(c.client).AlterPartitionAssignments(ctx, assignment)
	if err := errors.Join(err, results.Error()); err != nil {
		return err
	}
	return nodes.Eventually(ctx, "the reassignment", patience, func(ctx context.Context) error {
		response, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &t.name}}}).RequestWith(ctx, c.client.Broker(0))
		if err != nil {
			return err
		} else if p := response.Topics[0].Partitions[0]; len(p.ISR) != len(replicas) || len(p.Replicas) != len(replicas) {
			return fmt.Errorf("the replicas are %v, and the ISR is %v", p.Replicas, p.ISR)
		}
		return nil
	})
}
