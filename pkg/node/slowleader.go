package node

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodefact"
	"github.com/highwater-io/highwater/pkg/replication"
)

// slowLeader watches how long this node's disk takes for what it leads, and has the node ask to lead nothing that others
// can lead while it takes much longer than its followers' disks (docs/adr/0021).
type slowLeader struct {
	broker   *broker
	settings *liveConfig
	metrics  slowLeaderMetrics

	mu   sync.Mutex // never held while anything else is locked
	core *replication.SlowLeader
	slow bool // was found
	asks bool // heartbeats say so
}

// slowLeaderInterval is how often it looks.
const slowLeaderInterval = time.Second

func newSlowLeader(b *broker, settings *liveConfig) *slowLeader {
	return &slowLeader{broker: b, settings: settings, metrics: newSlowLeaderMetrics(), core: replication.NewSlowLeader()}
}

// on says whether anything is watched at all.
func (s *slowLeader) on() bool {
	return s.settings.now.Load().SlowLeaderDetection != SlowLeaderDetectionDisabled
}

func (s *slowLeader) begin(kind replication.DiskWork, role replication.Role) replication.DiskTicket {
	if !s.on() {
		return 0
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.core.Begin(s.broker.clock.now(), kind, role == replication.Leader)
}

func (s *slowLeader) end(t replication.DiskTicket, counts bool) {
	if t == 0 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.core.End(s.broker.clock.now(), t, counts)
}

// inSync says whether a follower is in the ISR of a partition that this node leads. Others can't take the leadership, and
// are slow for reasons of their own: throttled, catching up, or dead.
func (s *slowLeader) inSync(id ident.TopicPartition, follower ident.NodeID) bool {
	p, ok := s.broker.image().Partition(id)
	return ok && p.Leader == s.broker.cfg.NodeID && slices.Contains(p.ISR, follower)
}

// sent notes which records a follower is about to be sent.
func (s *slowLeader) sent(follower ident.NodeID, answers []*lookedAt) {
	if !s.on() {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.broker.clock.now()
	for _, l := range answers {
		if l.bytes > 0 && s.inSync(l.id, follower) {
			s.core.Sent(now, follower, l.id, l.ask.Offset)
		}
	}
}

// asked notes what a follower asks for, as soon as its request comes: later it may have to wait for this node's disk.
func (s *slowLeader) asked(body *kmsg.FetchRequest, follower ident.NodeID) {
	if !s.on() {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.broker.clock.now()
	for i := range body.Topics {
		t := &body.Topics[i]
		for j := range t.Partitions {
			p := &t.Partitions[j]
			s.core.Asked(now, follower, ident.TopicPartition{Topic: t.TopicID, Index: p.Partition}, ident.Offset(p.FetchOffset))
		}
	}
}

// asking says whether the node asks to lead nothing.
func (s *slowLeader) asking() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.asks
}

func (s *slowLeader) run(ctx context.Context) { every(ctx, slowLeaderInterval, s.look) }

// look asks the controller, by the next heartbeat, a second after it has told why: whoever sees that leadership moves
// shall know by then.
func (s *slowLeader) look() {
	b := s.broker
	on := s.on()
	s.mu.Lock()
	var v replication.SlowLeaderVerdict
	if on {
		v = s.core.Look(b.clock.now(), s.inSync)
	} else {
		v.Changed = s.slow
		s.core = replication.NewSlowLeader() // what it knows is of no use by the time that it is on again
	}
	s.slow, s.asks = v.Slow, v.Slow && !v.Changed
	s.mu.Unlock()
	if !v.Changed {
		return
	}
	fact := nodefact.Fact{Kind: nodefact.LeaderSlow, Time: b.clock.calendar().UTC(), Index: -1, Replica: b.cfg.NodeID,
		OwnAppendMillis: v.Own.Milliseconds(), FollowersAppendMillis: v.Followers.Milliseconds(), DurationMillis: replication.SlowLeaderAfter.Milliseconds()}
	if v.Slow {
		s.metrics.slow.Set(1)
		b.logger.Warn("this node's disk is much slower than its followers': it asks to lead nothing that they can lead", "append", v.Own, "followers", v.Followers, "for", replication.SlowLeaderAfter)
	} else {
		s.metrics.slow.Set(0)
		fact.Kind = nodefact.LeaderSlowOver
		b.logger.Info("this node's disk no longer counts as slow", "append", v.Own)
	}
	b.facts.add(fact)
}

// metadataChanged counts what the node gave up: what it led and is still in sync for.
func (s *slowLeader) metadataChanged(delta *metadata.Delta, image *metadata.Image) {
	if !s.asking() {
		return
	}
	self := s.broker.cfg.NodeID
	for _, id := range delta.ChangedPartitions() {
		before, was := delta.Base().Partition(id)
		now, is := image.Partition(id)
		if was && is && before.Leader == self && now.Leader != self && now.Leader != ident.NoNode && slices.Contains(now.ISR, self) {
			s.metrics.moved.Inc()
		}
	}
}
