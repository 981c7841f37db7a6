package failover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/highwater-io/highwater/test/nodes"
)

// What a fail-over may cost a client.
const (
	leaderBound = 3 * time.Second
	bothBound   = 5 * time.Second
	quorumBound = 1500 * time.Millisecond
	stopBound   = 200 * time.Millisecond
)

// The quantiles that the bounds apply to.
const median, maximum = 0.5, 1

// steadyFor is for how long acknowledgements must have come again for a gap to be over.
const steadyFor = 400 * time.Millisecond

// What comes before the measurement. A producer that has asked for metadata within its last five seconds (franz-go's
// MetadataMinAge) does not ask again when its leader dies: that would measure how the leader was put in its place.
const (
	settled = 5 * time.Second
	shortly = 500 * time.Millisecond
)

// round does something to a data node that leads a topic, measures the topic's gap, and brings the node back. The
// producer is a new one: another's connections to nodes that were restarted meanwhile are dead, which it finds out when
// it needs them, and waits for its own back-off of a quarter of a second.
func (b *bench) round(ctx context.Context, c *cluster, n *nodes.Node, before time.Duration, do func()) (gap time.Duration, err error) {
	if err := c.healthy(ctx); err != nil {
		return 0, err
	}
	p, err := startProducer(ctx, c.seeds, topicOf(n.ID))
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, p.stop()) }()
	b.moment(ctx, before)
	began := time.Now()
	do()
	if n.Process != nil {
		<-n.Done()
		n.Process = nil
	}
	ended := time.Now()
	// The work on the client's side is as the client has it; here it is only looked at.
	if err := nodes.WaitFor(ctx, 60*time.Second, func(context.Context) error {
		var over bool
		if gap, over = p.gap(began, steadyFor); !over || time.Since(ended) < time.Second {
			return fmt.Errorf("%s: nothing comes steadily yet", p.topic)
		}
		return nil
	}); err != nil {
		return 0, err
	}
	return gap, n.Start()
}

func (b *bench) killLeaders(ctx context.Context, c *cluster) error {
	var gaps []time.Duration
	for i := range b.kills {
		n := c.data[i%len(c.data)]
		gap, err := b.round(ctx, c, n, settled, n.Kill)
		if err != nil {
			return err
		}
		gaps = append(gaps, gap)
		say("%d of %d: leader %d killed: a gap of %s", i+1, b.kills, n.ID, ms(gap))
	}
	b.row("kill -9 of a partition leader: gap in acks", gaps, median, leaderBound)
	return nil
}

func (b *bench) killBoth(ctx context.Context, c *cluster) error {
	var gaps []time.Duration
	for i := range b.kills {
		q, err := c.AwaitQuorum(ctx, 30*time.Second)
		if err != nil {
			return err
		}
		gap, err := b.round(ctx, c, q.Leader, settled, q.Leader.Kill)
		if err != nil {
			return err
		}
		gaps = append(gaps, gap)
		say("%d of %d: node %d killed, which led the quorum too: a gap of %s", i+1, b.kills, q.Leader.ID, ms(gap))
	}
	b.row("kill -9 of a partition and quorum leader: gap in acks", gaps, median, bothBound)
	return nil
}

func (b *bench) stopLeaders(ctx context.Context, c *cluster) error {
	return b.stopEach(ctx, c, "SIGTERM to a partition leader", func(i int) (*nodes.Node, error) { return c.data[i%len(c.data)], nil })
}

func (b *bench) stopBoth(ctx context.Context, c *cluster) error {
	return b.stopEach(ctx, c, "SIGTERM to a partition and quorum leader", func(int) (*nodes.Node, error) {
		q, err := c.AwaitQuorum(ctx, 30*time.Second)
		return q.Leader, err
	})
}

func (b *bench) stopEach(ctx context.Context, c *cluster, what string, pick func(i int) (*nodes.Node, error)) error {
	var gaps []time.Duration
	for i := range b.kills {
		n, err := pick(i)
		if err != nil {
			return err
		}
		gap, err := b.round(ctx, c, n, shortly, func() { go n.Stop(30 * time.Second) })
		if err != nil {
			return err
		}
		gaps = append(gaps, gap)
		say("%d of %d: node %d stopped: a gap of %s", i+1, b.kills, n.ID, ms(gap))
	}
	b.row(what+": gap in acks", gaps, maximum, stopBound)
	return nil
}

// killQuorumLeaders measures from the kill to the first acknowledgement of a write that was asked for after it.
func (b *bench) killQuorumLeaders(ctx context.Context, c *cluster) error {
	var waits []time.Duration
	for i := range b.kills {
		q, err := c.AwaitQuorum(ctx, 30*time.Second)
		if err != nil {
			return err
		}
		if err := c.healthy(ctx); err != nil {
			return err
		}
		if err := c.alter(ctx, i); err != nil { // its connections stand
			return err
		}
		b.moment(ctx, shortly)
		began := time.Now()
		q.Leader.Crash()
		for {
			err := c.alter(ctx, b.kills+i)
			if err == nil {
				break
			}
			if ctx.Err() != nil || time.Since(began) > time.Minute {
				return fmt.Errorf("no metadata write is acknowledged: %w", err)
			}
		}
		took := time.Since(began)
		waits = append(waits, took)
		say("%d of %d: voter %d killed, which led the quorum: a metadata write is acknowledged after %s", i+1, b.kills, q.Leader.ID, ms(took))
		if err := q.Leader.Start(); err != nil {
			return err
		}
		if err := nodes.WaitFor(ctx, 30*time.Second, func(ctx context.Context) error {
			now, err := c.Quorum(ctx)
			if err == nil && now.Ends[q.Leader.ID] < now.HighWatermark {
				err = fmt.Errorf("voter %d is at %d of %d", q.Leader.ID, now.Ends[q.Leader.ID], now.HighWatermark)
			}
			return err
		}); err != nil {
			return err
		}
	}
	b.row("kill -9 of the quorum leader: time to a metadata write", waits, median, quorumBound)
	return nil
}

// alter is a metadata write, as an administrator's client does it.
func (c *cluster) alter(ctx context.Context, i int) error {
	value := fmt.Sprint(86_400_000 + i)
	resp, err := c.admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Op: kadm.SetConfig, Name: "retention.ms", Value: &value}}, topicOf(0))
	if err != nil {
		return err
	}
	return resp[0].Err
}

// resetConnections resets every connection between the nodes, again and again. A node that was fenced for it has lost
// its leadership, which the leader epoch tells for ever.
func (b *bench) resetConnections(ctx context.Context, c *cluster) (err error) {
	if err := c.healthy(ctx); err != nil {
		return err
	}
	var producers []*producer
	defer func() {
		for _, p := range producers {
			err = errors.Join(err, p.stop())
		}
	}()
	for _, n := range c.data {
		p, err := startProducer(ctx, c.seeds, topicOf(n.ID))
		if err != nil {
			return err
		}
		producers = append(producers, p)
	}
	before, err := c.epochs(ctx)
	if err != nil {
		return err
	}
	var gaps []time.Duration
	for range b.kills {
		b.moment(ctx, shortly)
		began := time.Now()
		c.links.Reset("*", "*", "*", false)
		if err := nodes.WaitFor(ctx, 30*time.Second, func(context.Context) error {
			longest := time.Duration(0)
			for _, p := range producers {
				gap, over := p.gap(began, steadyFor)
				if !over || time.Since(began) < time.Second {
					return fmt.Errorf("%s: nothing comes steadily yet", p.topic)
				}
				longest = max(longest, gap)
			}
			gaps = append(gaps, longest)
			return nil
		}); err != nil {
			return err
		}
	}
	after, err := c.epochs(ctx)
	if err != nil {
		return err
	}
	say("%d times all connections were reset; leader epochs %v, then %v", b.kills, before, after)
	b.add("Reset of all connections of healthy nodes: gap in acks", gaps)
	b.failures.Check(slices.Equal(before, after), "a reset fenced a broker: leader epochs %v, then %v", before, after)
	return nil
}
