package replicas

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/replicas/host"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/replication"
)

// slowLeader measures this node's append latency as a leader. While that is much higher than its followers', the node
// requests that its leaderships move to other replicas (docs/adr/0021).
type slowLeader struct {
	env      *host.Env
	settings *config.Live
	metrics  slowLeaderMetrics

	mu       sync.Mutex // never held while anything else is locked
	core     *replication.SlowLeader
	slow     bool // the disk was found to be slow
	handover bool // heartbeats carry the request
}

// slowLeaderInterval is the time between checks.
const slowLeaderInterval = time.Second

func newSlowLeader(env *host.Env, settings *config.Live) *slowLeader {
	return &slowLeader{env: env, settings: settings, metrics: newSlowLeaderMetrics(), core: replication.NewSlowLeader()}
}

// on reports whether the detection is enabled.
func (s *slowLeader) on() bool {
	return !s.settings.Current().SlowLeaderDetectionDisabled
}

func (s *slowLeader) begin(kind replication.DiskWork, role replication.Role) replication.DiskTicket {
	if !s.on() {
		return 0
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.core.Begin(s.env.Clock.Now(), kind, role == replication.Leader)
}

func (s *slowLeader) end(t replication.DiskTicket, counts bool) {
	if t == 0 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.core.End(s.env.Clock.Now(), t, counts)
}

// inSync reports whether a follower is in the ISR of a partition that this node leads. Other followers cannot take
// over, and have their own reasons to be slow: they are throttled, catching up or down.
func (s *slowLeader) inSync(id ident.TopicPartition, follower ident.NodeID) bool {
	p, ok := s.env.Image().Partition(id)
	return ok && p.Leader == s.env.Config.NodeID && slices.Contains(p.ISR, follower)
}

// served and requested together measure how long followers take to append.
func (s *slowLeader) served(follower ident.NodeID, arrived ident.Instant, id ident.TopicPartition, from ident.Offset, ahead bool) {
	if !s.on() || !s.inSync(id, follower) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.core.Superseded(follower, arrived):
	case ahead:
		s.core.SentAhead(s.env.Clock.Now(), follower, id, from)
	default:
		s.core.Sent(s.env.Clock.Now(), follower, id, from)
	}
}

// requested records a follower's fetch offsets.
func (s *slowLeader) requested(follower ident.NodeID, arrived ident.Instant, body *kmsg.FetchRequest) {
	if !s.on() {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	full := replication.FullFetch(body.SessionEpoch)
	for i := range body.Topics {
		t := &body.Topics[i]
		for j := range t.Partitions {
			p := &t.Partitions[j]
			id := ident.TopicPartition{Topic: t.TopicID, Index: p.Partition}
			if full {
				s.core.Restarted(arrived, follower, id, ident.Offset(p.FetchOffset))
			} else {
				s.core.Fetched(arrived, follower, id, ident.Offset(p.FetchOffset))
			}
		}
	}
}

// requestsHandover reports whether the node requests that its leaderships move.
func (s *slowLeader) requestsHandover() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.handover
}

func (s *slowLeader) run(ctx context.Context) { loop.Every(ctx, slowLeaderInterval, s.check) }

// check evaluates the latencies. It reports a slow disk 1 s before heartbeats request the move, so that the cause is
// visible by the time that leadership changes.
func (s *slowLeader) check() {
	on := s.on()
	s.mu.Lock()
	var v replication.SlowLeaderVerdict
	if on {
		v = s.core.Check(s.env.Clock.Now(), s.inSync)
	} else {
		v.Changed = s.slow
		s.core = replication.NewSlowLeader() // the measurements would be stale when it is enabled again
	}
	s.slow, s.handover = v.Slow, v.Slow && !v.Changed
	s.mu.Unlock()
	if !v.Changed {
		return
	}
	fact := nodeapi.Fact{
		Kind: nodeapi.LeaderSlow, Time: s.env.Clock.Wall().UTC(), Index: -1, Replica: s.env.Config.NodeID,
		OwnAppendMillis: v.Own.Milliseconds(), FollowersAppendMillis: v.Followers.Milliseconds(),
		DurationMillis: replication.SlowLeaderAfter.Milliseconds(),
	}
	if v.Slow {
		s.metrics.slow.Set(1)
		s.env.Logger.Warn("this node's disk is much slower than its followers'; "+
			"requesting that its leaderships move to other replicas",
			"append", v.Own, "followers", v.Followers, "for", replication.SlowLeaderAfter)
	} else {
		s.metrics.slow.Set(0)
		fact.Kind = nodeapi.LeaderSlowOver
		s.env.Logger.Info("this node's disk is no longer slow", "append", v.Own)
	}
	s.env.Facts.Add(fact)
}

// metadataChanged counts the leaderships that have moved away while this node's replica stayed in sync.
func (s *slowLeader) metadataChanged(delta *metadata.Delta, image *metadata.Image) {
	if !s.requestsHandover() {
		return
	}
	self := s.env.Config.NodeID
	for _, id := range delta.ChangedPartitions() {
		before, was := delta.Base().Partition(id)
		now, is := image.Partition(id)
		lostLeadership := was && is && before.Leader == self && now.Leader != self && now.Leader != ident.NoNode
		if lostLeadership && slices.Contains(now.ISR, self) {
			s.metrics.moved.Inc()
		}
	}
}

// FollowerServed records that a follower's request is about to receive the records from an offset on. ahead means that
// the offset is beyond its fetch offset.
func (m *Manager) FollowerServed(follower ident.NodeID, arrived ident.Instant, id ident.TopicPartition, from ident.Offset, ahead bool) {
	m.slowLeader.served(follower, arrived, id, from, ahead)
}

// FollowerRequested records a follower's fetch offsets. It must be called on arrival, before the request can be delayed
// by this node's disk.
func (m *Manager) FollowerRequested(follower ident.NodeID, arrived ident.Instant, body *kmsg.FetchRequest) {
	m.slowLeader.requested(follower, arrived, body)
}
