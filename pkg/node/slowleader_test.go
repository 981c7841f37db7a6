package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/testscale"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodefact"
	"github.com/highwater-io/highwater/pkg/quorum/controller"
	"github.com/highwater-io/highwater/pkg/replication"
	"github.com/highwater-io/highwater/pkg/vfs"
)

// slowSecond passes a second of the broker's clock in which it appends slowly and its follower does not.
func (m *measured) slowSecond(n int) {
	id := ident.TopicPartition{Topic: m.topic}
	work := m.slowLeader.begin(replication.WriteWork, replication.Leader)
	m.later(time.Second)
	m.slowLeader.end(work, true)
	m.slowLeader.mu.Lock()
	now := m.clock.now()
	m.slowLeader.core.Sent(now, 1, id, ident.Offset(n))
	m.slowLeader.core.Asked(now.Add(time.Millisecond), 1, id, ident.Offset(n+1))
	m.slowLeader.mu.Unlock()
	m.slowLeader.look()
}

// asks says what the next heartbeat says.
func (m *measured) asks() bool { return controller.SaysSlow(m.lifecycle.heartbeatRequest()) }

// kinds are those of the facts that tell of slowness.
func (m *measured) slowFacts() (kinds []string) {
	ctx, cancel := context.WithCancel(m.t.Context())
	cancel()
	for _, f := range m.facts.after(ctx, 0).Facts {
		if strings.HasPrefix(f.Kind, "LeaderSlow") {
			kinds = append(kinds, fmt.Sprintf("%s %d/%d", f.Kind, f.OwnAppendMillis, f.FollowersAppendMillis))
		}
	}
	return kinds
}

func TestSlowNodeTellsWhyAndThenAsksToLeadNothing(t *testing.T) {
	m := newMeasured(t, []ident.NodeID{0, 1}, []ident.NodeID{0, 1}, "1")
	for n := 0; len(m.slowFacts()) == 0; n++ {
		if m.asks() {
			t.Fatal("it asks before it has told why")
		}
		if n == 60 {
			t.Fatal("never slow")
		}
		m.slowSecond(n)
	}
	if facts := m.slowFacts(); m.asks() || !slices.Equal(facts, []string{nodefact.LeaderSlow + " 1000/1"}) {
		t.Fatalf("asks %v, tells %v", m.asks(), facts)
	}
	m.want("slow_leader", 1)
	m.slowSecond(100)
	if !m.asks() {
		t.Fatal("it does not ask")
	}
	m.want("slow_leader_moves_total", 0)
	m.change(func(r *metadata.PartitionChangeRecord) { r.Leader = 1 })
	m.want("slow_leader_moves_total", 1)

	// Who is told to leave it takes all back.
	m.slowLeader.settings.now.Store(&liveSettings{SlowLeaderDetection: SlowLeaderDetectionDisabled})
	m.slowLeader.look()
	if facts := m.slowFacts(); m.asks() || len(facts) != 1 || !strings.HasPrefix(facts[0], nodefact.LeaderSlowOver) {
		t.Fatalf("disabled: asks %v, tells %v", m.asks(), facts)
	}
	m.want("slow_leader", 0)
	m.change(func(r *metadata.PartitionChangeRecord) { r.Leader = 0 })
	for n := range 60 {
		if m.slowSecond(200 + n); m.asks() {
			t.Fatal("disabled, it asks")
		}
	}
}

// Nobody looks at what is noted, and nobody would ever drop it.
func TestNothingIsNotedWhileSlowLeaderDetectionIsOff(t *testing.T) {
	m := newMeasured(t, []ident.NodeID{0, 1}, []ident.NodeID{0, 1}, "1")
	m.slowLeader.settings.now.Store(&liveSettings{SlowLeaderDetection: SlowLeaderDetectionDisabled})
	m.slowLeader.core = nil // whoever notes something panics
	m.mustWrite("t", 0, m.topic, "v")
	m.follow(1, 0)
	m.follow(1, 1)
	work := m.slowLeader.begin(replication.WriteWork, replication.Leader)
	m.slowLeader.end(work, true)
	if m.slowLeader.look(); m.slowLeader.core == nil {
		t.Fatal("it can't be switched on again")
	}
}

func TestSlowLeaderDetectionIsTakenFromTheFile(t *testing.T) {
	for value, want := range map[SlowLeaderDetection]string{"": "", "Enabled": "", "Disabled": "", "off": `want Enabled or Disabled, have "off"`} {
		shared := SharedConfig{Defaults: Defaults{SlowLeaderDetection: value}}
		if err := shared.validateLive(); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", value, err)
		}
		l := newLiveConfig(&Config{Shared: shared}, slog.New(slog.DiscardHandler))
		if got := l.now.Load().SlowLeaderDetection; got != value {
			t.Errorf("%q became %q", value, got)
		}
	}
}

// slowDisk has one kind of operation on a partition's log take so long.
func slowDisk(slow string, took time.Duration) func(op, path string) error {
	return func(op, path string) error {
		if op == slow && strings.HasSuffix(path, ".log") {
			<-time.After(took)
		}
		return nil
	}
}

// A disk that is slow but alive costs its node the leadership while all are still in sync; one that is as slow as the
// others' does not.
func TestLeadershipLeavesASlowDiskBeforeTheISRShrinks(t *testing.T) {
	c := emptyCluster(t)
	c.shared.Defaults.ReplicaLagTimeMax = Duration(30 * time.Second)
	c.shared.LeaderBalance.Interval = Duration(time.Second) // nothing gives it back meanwhile
	disks := c.onMemory(false, 3)
	always := "1"
	c.createTopic("orders", 1, 3, map[string]*string{"flush.messages": &always})
	client := c.client(kgo.ProducerLinger(0))
	c.produce(client, "orders", 0, 20)
	before := c.inSync("orders", 3)
	old := ident.NodeID(before.Leader)

	ctx, cancel := context.WithCancel(t.Context())
	var producing sync.WaitGroup
	producing.Go(func() {
		for ctx.Err() == nil {
			_ = client.ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: []byte("more")}).FirstErr()
		}
	})
	defer producing.Wait()
	defer cancel()

	disks.breaks(old, slowDisk(vfs.OpSync, 800*time.Millisecond))
	began := time.Now()
	moved := before
	c.eventually("another leader", func() error {
		now, err := c.partition("orders")
		switch {
		case err != nil:
			return err
		case len(now.ISR) != 3:
			t.Fatalf("the ISR is %v, led by %d", now.ISR, now.Leader)
		case now.Leader == before.Leader:
			return errors.New("the same leader")
		}
		moved = now
		return nil
	})
	took := time.Since(began)
	t.Logf("leadership moved from %d to %d after %s, with ISR %v", old, moved.Leader, took.Round(time.Millisecond), moved.ISR)
	if limit := testscale.Duration(25 * time.Second); took < replication.SlowLeaderAfter || took > limit {
		t.Errorf("it took %s, want %s to %s", took, replication.SlowLeaderAfter, limit)
	}
	c.eventually("the metrics tell of it", func() error {
		for name, want := range map[string]float64{"highwater_slow_leader": 1, "highwater_slow_leader_moves_total": 1} {
			if got, err := c.metric(old, name); err != nil || got != want {
				return fmt.Errorf("%s is %v: %w", name, got, err)
			}
		}
		return nil
	})
	if code, facts := c.probe(old, "/facts"); !strings.Contains(facts, `"kind":"LeaderSlow"`) {
		t.Errorf("facts: %d %s", code, facts)
	}
	rounds := time.Now()
	c.eventually("three rounds of the balancer", func() error {
		now, err := c.partition("orders")
		if err == nil && now.LeaderEpoch != moved.LeaderEpoch {
			t.Fatalf("leader %d in epoch %d, was %d in %d", now.Leader, now.LeaderEpoch, moved.Leader, moved.LeaderEpoch)
		}
		if passed := time.Since(rounds); passed < 3*time.Second {
			return fmt.Errorf("%s passed", passed)
		}
		return err
	})
}

// A write holds its replica's mutex, which a flush does not: a fetch for many partitions meets one after the other.
func TestSlowWritesToManyPartitionsAreNoticed(t *testing.T) {
	const partitions = 24
	c := emptyCluster(t)
	c.shared.Defaults.ReplicaLagTimeMax = Duration(30 * time.Second)
	disks := c.onMemory(false, 2)
	ctx, cancel := context.WithCancel(t.Context())
	var producing sync.WaitGroup
	defer producing.Wait()
	defer cancel()
	var topics []string
	for i := range partitions {
		topics = append(topics, fmt.Sprint("orders-", i))
		c.createOn(topics[i], 0, 1)
	}
	for _, topic := range topics {
		c.moved(topic, 0, 1)
	}
	disks.breaks(0, func(op, path string) error { // not all in step
		return slowDisk(vfs.OpWrite, 600*time.Millisecond+rand.N(400*time.Millisecond))(op, path)
	})
	for _, topic := range topics {
		client := c.client(kgo.ProducerLinger(0), kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
		producing.Go(func() {
			for ctx.Err() == nil {
				_ = client.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte("more")}).FirstErr()
			}
		})
	}
	c.eventually("node 0 asks to lead nothing", func() error {
		if got, err := c.metric(0, "highwater_slow_leader"); err != nil || got != 1 {
			return fmt.Errorf("highwater_slow_leader is %v: %w", got, err)
		}
		return nil
	})
	cancel()
	for _, topic := range topics {
		c.eventually("node 1 leads "+topic, func() error {
			p, err := c.partition(topic)
			if err == nil && p.Leader != 1 {
				err = fmt.Errorf("leader %d, ISR %v", p.Leader, p.ISR)
			}
			return err
		})
	}
	disks.breaks(0, nil)
}
