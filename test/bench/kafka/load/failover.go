package load

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/test/bench/kafka/cluster"
	"github.com/highwater-io/highwater/test/bench/kafka/report"
)

// failover measures the time from the fault of a partition's leader until a new leader acknowledges a record. The
// victim is not the active controller. The client polls the survivors, so its own timeouts add nothing.
type failover struct {
	// freeze uses SIGSTOP instead of SIGKILL, which leaves the connections open.
	freeze bool

	target Target
}

func (f failover) open(_ context.Context, target Target) (Session, error) {
	f.target = target
	return f, nil
}

func (f failover) Round(ctx context.Context, _ *Meter) (sample report.Sample, err error) {
	c := f.target.Cluster
	victim, survivors, err := chooseVictim(ctx, c)
	if err != nil {
		return sample, err
	}
	topic, err := c.CreateTopic(ctx, 1, victim.ID, survivors[0].ID, survivors[1].ID)
	if err != nil {
		return sample, err
	}
	if err := produceOne(ctx, c, topic); err != nil {
		return sample, err
	}

	began := time.Now()
	if f.freeze {
		victim.Signal(syscall.SIGSTOP)
	} else {
		victim.Signal(syscall.SIGKILL)
	}
	err = c.AwaitMetadata(ctx, survivors, []string{topic}, func(metadata *kmsg.MetadataResponse) error {
		if leader := metadata.Topics[0].Partitions[0].Leader; leader < 0 || leader == victim.ID {
			return fmt.Errorf("the leader is %d", leader)
		}
		return nil
	})
	if err != nil {
		return sample, err
	}
	if err := produceOne(ctx, c, topic, kgo.SeedBrokers(survivors[0].Address, survivors[1].Address)); err != nil {
		return sample, err
	}
	sample.Elapsed = time.Since(began)

	if err := f.revive(victim); err != nil {
		return sample, err
	}
	if err := c.AwaitHealthy(ctx, topic); err != nil {
		return sample, err
	}
	return sample, errors.Join(c.VerifyRecords(ctx, topic, 2), c.DeleteTopic(ctx, topic))
}

func (f failover) revive(victim cluster.Node) error {
	if f.freeze {
		victim.Signal(syscall.SIGCONT)
		return nil
	}
	victim.Crash()
	return victim.Start()
}

func (failover) Close(context.Context) error { return nil }

// chooseVictim returns a node that is not the active controller, and the other nodes.
func chooseVictim(ctx context.Context, c *cluster.Cluster) (victim cluster.Node, survivors []cluster.Node, _ error) {
	controller, err := c.QuorumLeader(ctx)
	if err != nil {
		return victim, nil, err
	}
	at := slices.IndexFunc(c.Nodes, func(n cluster.Node) bool { return n.ID != controller })
	return c.Nodes[at], slices.Delete(slices.Clone(c.Nodes), at, at+1), nil
}

// produceOne writes a record to partition 0 with a new client.
func produceOne(ctx context.Context, c *cluster.Cluster, topic string, options ...kgo.Opt) error {
	client, err := c.Client(append(cluster.Impatient(), options...)...)
	if err != nil {
		return err
	}
	defer client.Close()
	defer context.AfterFunc(ctx, client.Close)()
	return client.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: randomValues()[0]}).FirstErr()
}
