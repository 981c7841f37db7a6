package replicas

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/quorum/controller"
	"github.com/highwater-io/highwater/pkg/replication"
)

// slowSecond passes a second of the broker's clock in which it appends slowly and its follower does not.
func (m *measured) slowSecond(n int) {
	id := ident.TopicPartition{Topic: m.topic}
	work := m.slowLeader.begin(replication.WriteWork, replication.Leader)
	m.later(time.Second)
	m.slowLeader.end(work, true)
	m.slowLeader.mu.Lock()
	now := m.env.Clock.Now()
	m.slowLeader.core.Sent(now, 1, id, ident.Offset(n))
	m.slowLeader.core.Fetched(now.Add(time.Millisecond), 1, id, ident.Offset(n+1))
	m.slowLeader.mu.Unlock()
	m.slowLeader.check()
}

// requestsHandover reports whether the next heartbeat requests that leaderships move.
func (m *measured) requestsHandover() bool {
	return controller.SaysSlow(m.lifecycle.HeartbeatRequest())
}

// slowFacts returns the LeaderSlow and LeaderSlowOver events.
func (m *measured) slowFacts() (facts []nodeapi.Fact) {
	ctx, cancel := context.WithCancel(m.T.Context())
	cancel()
	for _, f := range m.env.Facts.After(ctx, 0).Facts {
		if strings.HasPrefix(f.Kind, "LeaderSlow") {
			facts = append(facts, f)
		}
	}
	return facts
}

func TestSlowNodeReportsTheCauseBeforeItRequestsAHandover(t *testing.T) {
	m := newMeasured(t, []ident.NodeID{0, 1}, []ident.NodeID{0, 1}, "1")
	began := time.Now()
	for n := 0; len(m.slowFacts()) == 0; n++ {
		if m.requestsHandover() {
			t.Fatal("it asks before it has told why")
		}
		if n == 60 {
			t.Fatal("never slow")
		}
		m.slowSecond(n)
	}
	facts := m.slowFacts()
	if m.requestsHandover() || len(facts) != 1 || facts[0].Kind != nodeapi.LeaderSlow || facts[0].FollowersAppendMillis != 1 {
		t.Fatalf("asks %v, tells %v", m.requestsHandover(), facts)
	}
	// The broker's clock also advances with real time.
	if own, most := facts[0].OwnAppendMillis, 1000+time.Since(began).Milliseconds(); own < 1000 || own > most {
		t.Fatalf("an append takes %d ms, want 1000 to %d", own, most)
	}
	m.want("slow_leader", 1)
	m.slowSecond(100)
	if !m.requestsHandover() {
		t.Fatal("it does not ask")
	}
	m.want("slow_leader_moves_total", 0)
	m.change(func(r *metadata.PartitionChangeRecord) { r.Leader = 1 })
	m.want("slow_leader_moves_total", 1)

	// Disabling the detection withdraws the request.
	m.settings.Set(config.Settings{SlowLeaderDetectionDisabled: true})
	m.slowLeader.check()
	if facts := m.slowFacts(); m.requestsHandover() || len(facts) != 1 || facts[0].Kind != nodeapi.LeaderSlowOver {
		t.Fatalf("disabled: asks %v, tells %v", m.requestsHandover(), facts)
	}
	m.want("slow_leader", 0)
	m.change(func(r *metadata.PartitionChangeRecord) { r.Leader = 0 })
	for n := range 60 {
		if m.slowSecond(200 + n); m.requestsHandover() {
			t.Fatal("disabled, it asks")
		}
	}
}

// While the detection is off, nothing would read or drop the measurements.
func TestNothingIsNotedWhileSlowLeaderDetectionIsOff(t *testing.T) {
	m := newMeasured(t, []ident.NodeID{0, 1}, []ident.NodeID{0, 1}, "1")
	m.settings.Set(config.Settings{SlowLeaderDetectionDisabled: true})
	m.slowLeader.core = nil // any measurement now panics
	m.MustWrite("t", 0, m.topic, "v")
	m.follow(1, 0)
	m.follow(1, 1)
	work := m.slowLeader.begin(replication.WriteWork, replication.Leader)
	m.slowLeader.end(work, true)
	if m.slowLeader.check(); m.slowLeader.core == nil {
		t.Fatal("it can't be switched on again")
	}
}

// A slow disk can delay a response until the follower has replaced its session. It then never acknowledges the records.
func TestResponseToAnAbandonedRequestDoesNotHideASlowLeader(t *testing.T) {
	for _, abandoned := range []bool{true, false} {
		m := newMeasured(t, []ident.NodeID{0, 1, 2}, []ident.NodeID{0, 1, 2}, "1")
		arrived := m.env.Clock.Now()
		m.later(time.Second)
		next := &kmsg.FetchRequest{SessionEpoch: 7, Topics: []kmsg.FetchRequestTopic{
			{TopicID: m.topic, Partitions: []kmsg.FetchRequestTopicPartition{{}}},
		}}
		if abandoned {
			next.SessionEpoch = replication.InitialSessionEpoch
		}
		m.FollowerRequested(2, m.env.Clock.Now(), next)
		m.FollowerServed(2, arrived, ident.TopicPartition{Topic: m.topic}, 0, false)
		for n := range 15 {
			m.slowSecond(n)
		}
		if got := m.SlowDisk(); got != abandoned {
			t.Errorf("request abandoned: %v, but the leader counts as slow: %v", abandoned, got)
		}
	}
}
