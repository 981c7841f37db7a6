package nodes

import (
	"context"
	"errors"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/testkit/checkout"
	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/test/workload"
)

const topic = "numbers"

// cluster is one voter and three data nodes, and a topic on all of these.
type cluster struct {
	*Cluster
	admin *kadm.Client
	seeds []string
}

func startCluster(t *testing.T) *cluster {
	t.Helper()
	bin, err := checkout.NodeDir(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	base, err := Start(Options{
		Bin: bin, Dir: t.TempDir(), Voters: []int32{100}, Brokers: []int32{0, 1, 2},
		Config: "defaults: {replicaLagTimeMax: 5s, minInSyncReplicas: 2}\n",
	})
	if err != nil {
		t.Fatal(err)
	}
	c := &cluster{Cluster: base, seeds: base.Seeds()}
	t.Cleanup(func() {
		c.Crash()
		if t.Failed() {
			for _, n := range c.All() {
				if out, err := os.ReadFile(n.Log()); err == nil {
					t.Logf("node %d:\n%s", n.ID, out)
				}
			}
		}
	})
	client, err := kgo.NewClient(kgo.SeedBrokers(c.seeds...), kgo.MetadataMinAge(50*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	c.admin = kadm.NewClient(client)
	c.eventually(t, "the topic is there", func(ctx context.Context) error {
		resp, err := c.admin.CreateTopic(ctx, 1, 3, nil, topic)
		if err == nil {
			err = resp.Err
		}
		return err
	})
	c.whole(t)
	return c
}

func (c *cluster) eventually(t *testing.T, what string, check func(context.Context) error) {
	t.Helper()
	if err := WaitFor(t.Context(), 60*time.Second, check); err != nil {
		t.Fatalf("%s: %v", what, err)
	}
}

func (c *cluster) partition(ctx context.Context) (kadm.PartitionDetail, error) {
	details, err := c.admin.ListTopics(ctx, topic)
	if err != nil {
		return kadm.PartitionDetail{}, err
	}
	p := details[topic].Partitions[0]
	return p, errors.Join(details[topic].Err, p.Err)
}

// whole waits until all replicas are in sync under a leader.
func (c *cluster) whole(t *testing.T) (p kadm.PartitionDetail) {
	t.Helper()
	c.eventually(t, "three replicas are in sync", func(ctx context.Context) (err error) {
		if p, err = c.partition(ctx); err == nil && len(p.ISR) != 3 {
			err = fmt.Errorf("ISR %v", p.ISR)
		}
		return err
	})
	return p
}

// led waits until another epoch than the given one has a leader.
func (c *cluster) led(t *testing.T, after int32) {
	t.Helper()
	c.eventually(t, "another leader", func(ctx context.Context) error {
		p, err := c.partition(ctx)
		if err == nil && (p.Leader < 0 || p.LeaderEpoch <= after) {
			err = fmt.Errorf("leader %d in epoch %d", p.Leader, p.LeaderEpoch)
		}
		return err
	})
}

// A producer that does not hear whether its batches were written sends them again, to whoever leads by then. That one has
// them from the old leader, and its memory of the producer from the log: in memory, or read again at its start.
func TestEachValueIsThereOnceAndInOrderOverKillsOfLeaders(t *testing.T) {
	c := startCluster(t)
	var producers []*producer
	for id := range 3 {
		p, err := startNode(id, topic, c.seeds)
		if err != nil {
			t.Fatal(err)
		}
		producers = append(producers, p)
	}
	acked := func(what string) {
		t.Helper()
		var before []int
		for _, p := range producers {
			before = append(before, p.count())
		}
		c.eventually(t, what, func(context.Context) error {
			for i, p := range producers {
				if n := p.count(); n < before[i]+300 {
					return fmt.Errorf("producer %d was acknowledged %d since", i, n-before[i])
				}
			}
			return nil
		})
	}
	acked("records at first")
	epochs := map[int32]bool{}
	round := func(what string, away func(leader *Node)) {
		t.Helper()
		p := c.whole(t)
		epochs[p.LeaderEpoch] = true
		away(c.Node(p.Leader))
		for _, n := range c.Data {
			if n.Process == nil {
				if err := n.Start(); err != nil {
					t.Fatal(err)
				}
			}
		}
		acked("records after " + what)
		t.Logf("%s: led by %d in epoch %d before", what, p.Leader, p.LeaderEpoch)
	}
	for n := range 4 {
		round(fmt.Sprintf("kill %d of the leader", n+1), func(leader *Node) {
			p, _ := c.partition(t.Context())
			leader.Crash()
			c.led(t, p.LeaderEpoch)
		})
	}
	round("a stop of the leader in order", func(leader *Node) { leader.End() })
	round("a kill of all data nodes at once", func(*Node) {
		for _, n := range c.Data {
			n.Crash()
		}
	})
	round("a stop of all data nodes in order", func(*Node) {
		for _, n := range c.Data {
			n.End()
		}
	})
	last := c.whole(t)
	if epochs[last.LeaderEpoch] = true; len(epochs) < 7 {
		t.Errorf("only %d leader epochs", len(epochs))
	}
	ctx, cancel := context.WithTimeout(t.Context(), wait.Scaled(60*time.Second))
	defer cancel()
	total := 0
	for _, p := range producers {
		if err := p.end(ctx); err != nil {
			t.Errorf("the client gave up: %v", err)
		}
		total += p.acked
	}
	records, err := workload.ReadAll(ctx, c.seeds, topic)
	if err != nil {
		t.Fatal(err)
	}
	if err := judge(producers, records); err != nil {
		t.Error(err)
	}
	t.Logf("%d values acknowledged over %d leader epochs, %d read", total, len(epochs), len(records))
}
