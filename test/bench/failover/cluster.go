package failover

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/localkube/fault"
	"github.com/highwater-io/highwater/internal/testkit/kafkacluster"
	"github.com/highwater-io/highwater/test/nodes"
	"github.com/highwater-io/highwater/test/workload"
)

// cluster is three data nodes and a quorum of three, with a topic for each data node whose preferred leader it is.
type cluster struct {
	*nodes.Cluster
	data   []*nodes.Node
	links  *fault.Table // of proxied
	client *kgo.Client
	admin  *kadm.Client
	seeds  []string
}

func topicOf(id int32) string { return fmt.Sprintf("led-by-%d", id) }

func dedicated(ctx context.Context, b *bench, dir string) (*cluster, error) {
	c, err := votersAndData(b, dir)
	if err != nil {
		return nil, err
	}
	return start(ctx, &cluster{Cluster: c})
}

func votersAndData(b *bench, dir string) (*nodes.Cluster, error) {
	return nodes.Prepare(nodes.Options{Bin: b.bin, Dir: dir, Voters: []int32{100, 101, 102}, Brokers: []int32{0, 1, 2}})
}

func combined(ctx context.Context, b *bench, dir string) (*cluster, error) {
	c, err := nodes.NewCombined(b.bin, dir, 0, 1, 2)
	if err != nil {
		return nil, err
	}
	return start(ctx, &cluster{Cluster: c})
}

// proxied is dedicated with a proxy before each voter and before the replication of each data node.
func proxied(ctx context.Context, b *bench, dir string) (*cluster, error) {
	base, err := votersAndData(b, dir)
	if err != nil {
		return nil, err
	}
	links := fault.NewTable(base.Host)
	for _, n := range base.All() {
		address, bind, listener := &n.Internal, &n.BindInternal, "INTERNAL"
		if n.Voter {
			address, bind, listener = &n.Controller, &n.BindController, "CONTROLLER"
		}
		name := fmt.Sprintf("node-%d", n.ID)
		*bind = *address
		links.SetTargets(name, map[string]string{listener: *bind})
		if *address, err = links.Address("all", name, listener); err != nil {
			return nil, err
		}
	}
	return start(ctx, &cluster{Cluster: base, links: links})
}

func start(ctx context.Context, c *cluster) (*cluster, error) {
	if err := errors.Join(c.Configure(nodes.PageCache), c.Start()); err != nil {
		c.close()
		return nil, err
	}
	c.data, c.seeds = c.Brokers(), c.Seeds()
	client, err := kgo.NewClient(kgo.SeedBrokers(c.seeds...))
	if err != nil {
		c.close()
		return nil, err
	}
	c.client, c.admin = client, kadm.NewClient(client)
	err = nodes.WaitFor(ctx, 30*time.Second, func(ctx context.Context) error {
		return kafkacluster.Healthy(ctx, client, len(c.data))
	})
	for _, n := range c.data {
		if err == nil {
			replicas := []int32{n.ID, (n.ID + 1) % 3, (n.ID + 2) % 3}
			err = workload.CreateTopic(ctx, client, topicOf(n.ID), map[string]string{"min.insync.replicas": "2"}, replicas)
		}
	}
	if err != nil {
		c.close()
		return nil, err
	}
	return c, nil
}

func (c *cluster) close() {
	if c.admin != nil {
		c.admin.Close()
	}
	c.Crash()
	if c.links != nil {
		c.links.Close()
	}
}

// healthy waits until every replica is in sync and every topic led by whom it should be.
func (c *cluster) healthy(ctx context.Context) error {
	return nodes.WaitFor(ctx, 60*time.Second, func(ctx context.Context) error {
		ask, done := context.WithTimeout(ctx, 5*time.Second)
		defer done()
		return c.check(ask)
	})
}

// check asks every node: each must have heard of what was done last.
func (c *cluster) check(ctx context.Context) error {
	for _, asked := range c.data {
		partitions, err := c.partitions(ctx, asked.ID)
		if err != nil {
			return err
		}
		for _, n := range c.data {
			p, ok := partitions[topicOf(n.ID)]
			if !ok || len(p.ISR) != len(c.data) {
				return fmt.Errorf("node %d says that %s has ISR %v", asked.ID, topicOf(n.ID), p.ISR)
			}
			if p.Leader != n.ID {
				set := kadm.TopicsSet{}
				set.Add(topicOf(n.ID), 0)
				if _, err := c.admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, set); err != nil {
					return err
				}
				return fmt.Errorf("node %d says that %s is led by %d", asked.ID, topicOf(n.ID), p.Leader)
			}
		}
	}
	return nil
}

// partitions is what a node says now of the topics' partitions. kadm would answer from the client's cache, which is
// up to five seconds old.
func (c *cluster) partitions(ctx context.Context, asked int32) (map[string]kmsg.MetadataResponseTopicPartition, error) {
	req := kmsg.NewPtrMetadataRequest()
	for _, n := range c.data {
		topic := kmsg.NewMetadataRequestTopic()
		topic.Topic = kmsg.StringPtr(topicOf(n.ID))
		req.Topics = append(req.Topics, topic)
	}
	resp, err := req.RequestWith(ctx, c.client.Broker(int(asked)))
	if err != nil {
		return nil, err
	}
	partitions := map[string]kmsg.MetadataResponseTopicPartition{}
	for _, t := range resp.Topics {
		if t.Topic != nil && len(t.Partitions) == 1 {
			partitions[*t.Topic] = t.Partitions[0]
		}
	}
	return partitions, nil
}

// epochs are the topics' leader epochs: every node leads one, and none that was fenced keeps its epoch.
func (c *cluster) epochs(ctx context.Context) ([]int32, error) {
	partitions, err := c.partitions(ctx, c.data[0].ID)
	if err != nil {
		return nil, err
	}
	var epochs []int32
	for _, n := range c.data {
		p, ok := partitions[topicOf(n.ID)]
		if !ok {
			return nil, fmt.Errorf("%s is not known", topicOf(n.ID))
		}
		epochs = append(epochs, p.LeaderEpoch)
	}
	return epochs, nil
}
