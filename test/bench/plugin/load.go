package plugin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/test/devcluster"
)

const (
	admin              = "logs-admin"
	group              = "billing"
	partitionsPerTopic = 10
)

type size struct{ partitions, connections int }

func (s size) String() string {
	return fmt.Sprintf("%d partitions, %d connections", s.partitions, s.connections)
}

// load has topics with 1 replica, a group that is behind in all their partitions, and idle connections.
type load struct {
	cluster *devcluster.Cluster
	options []kgo.Opt
	writer  *kgo.Client
	idle    []*kgo.Client
	topics  []string
}

func startLoad(ctx context.Context, c *devcluster.Cluster) (*load, error) {
	if _, err := c.Kubectl(ctx, "apply", "-f", "test/bench/plugin/cluster.yaml"); err != nil {
		return nil, err
	}
	l := &load{cluster: c}
	err := c.Eventually(ctx, 3*time.Minute, func(ctx context.Context) error {
		if _, err := c.Highwater(ctx, "status"); err != nil {
			return err
		}
		rs, err := c.ReplicaSet(ctx, devcluster.SampleReplicaSet)
		if err != nil {
			return err
		}
		login, loginErr := c.Login(ctx, rs, admin)
		seeds, err := c.Bootstrap(ctx, rs.Name)
		l.options = slices.Concat(login, []kgo.Opt{kgo.SeedBrokers(seeds...), kgo.ConnIdleTimeout(10 * time.Minute)})
		return errors.Join(loginErr, err)
	})
	if err == nil {
		l.writer, err = l.connect(kgo.ClientID("writer"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	}
	return l, err
}

func (l *load) connect(options ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(slices.Concat(l.options, options)...)
}

func (l *load) growTo(ctx context.Context, s size) error {
	for len(l.topics)*partitionsPerTopic < s.partitions {
		topic := fmt.Sprint("topic-", len(l.topics))
		err := l.cluster.Eventually(ctx, time.Minute, func(ctx context.Context) error {
			_, err := kadm.NewClient(l.writer).CreateTopic(ctx, partitionsPerTopic, 1, nil, topic)
			return err
		})
		if err != nil {
			return err
		}
		l.topics = append(l.topics, topic)
	}
	for len(l.idle) < s.connections {
		client, err := l.connect(kgo.ClientID(fmt.Sprint("idle-", len(l.idle))), kgo.DisableClientMetrics())
		if err != nil {
			return err
		}
		l.idle = append(l.idle, client)
		seeds := client.SeedBrokers()
		if _, err := seeds[len(l.idle)%len(seeds)].Request(ctx, kmsg.NewPtrDescribeClusterRequest()); err != nil {
			return err
		}
	}
	return nil
}

// touch writes a record to each partition and commits offset 0, so that every topic and the group have recent load.
func (l *load) touch(ctx context.Context) error {
	var records []*kgo.Record
	var offsets kadm.Offsets
	for _, topic := range l.topics {
		for partition := range int32(partitionsPerTopic) {
			records = append(records, &kgo.Record{Topic: topic, Partition: partition, Value: []byte("record")})
			offsets.AddOffset(topic, partition, 0, -1)
		}
	}
	if err := l.writer.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return err
	}
	return l.cluster.Eventually(ctx, time.Minute, func(ctx context.Context) error {
		return kadm.NewClient(l.writer).CommitAllOffsets(ctx, group, offsets)
	})
}

func (l *load) close() {
	for _, client := range append(l.idle, l.writer) {
		client.Close()
	}
}
