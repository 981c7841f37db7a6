package simulator

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
)

// groupMember is one consumer process. It has one membership request in flight at a time, and commits concurrently. It keeps
// its partitions until a coordinator tells it otherwise, however long it is paused or isolated.
type groupMember struct {
	s       *groupSim
	app     *groupApp
	slot    *groupSlot
	name    string
	address ident.NodeID
	dice    Dice
	topics  []string
	// Exactly one of classic and consumer is set.
	classic  *classicClient
	consumer *consumerClient

	id         string
	generation int32 // or member epoch
	owned      []groupPartition
	grant      groupGrant // of owned

	coordinator ident.NodeID
	sent        int // the number of the latest membership request
	arrived     int // the highest such number that has reached a node

	leaving, exited bool
	pausedUntil     ident.Instant
	// stuckUntil delays revocations and rejoins while heartbeats continue, as a slow poll loop does.
	stuckUntil ident.Instant
	// committedAt is when a commit was last acknowledged.
	committedAt ident.Instant
}

// startMember starts a process for an instance that has none.
func (s *groupSim) startMember(app *groupApp, slot *groupSlot) {
	if slot.process != nil {
		return
	}
	s.processes++
	m := &groupMember{
		s: s, app: app, slot: slot, name: fmt.Sprintf("%s.p%d", app.id, s.processes), address: groupClients + ident.NodeID(s.processes),
		dice: NewDice(s.opts.Seed, groupStream+uint64(s.processes)), topics: slot.topics,
	}
	slot.process, app.members = m, append(app.members, m)
	m.coordinator = s.guessLeader(app.log, m.dice)
	if m.dice.Chance(app.consumerShare) {
		m.consumer = newConsumerClient(m)
	} else {
		m.classic = newClassicClient(m)
	}
	instance := "none"
	if slot.instance != nil {
		instance = *slot.instance
	}
	s.w.Trace("%s starts: classic %v, cooperative %v, instance id %s, topics %v", m.name, m.classic != nil, app.cooperative, instance, m.topics)
	m.step()
	m.commitPeriodically()
}

// exit ends the process. Its instance restarts later.
func (m *groupMember) exit(reason string) {
	s := m.s
	s.w.Trace("%s exits: %s", m.name, reason)
	m.exited = true
	m.app.members = slices.DeleteFunc(m.app.members, func(other *groupMember) bool { return other == m })
	if m.slot.process == m {
		s.tally.Restarts++
		m.slot.process = nil
		s.w.After(m.dice.Between(0, []time.Duration{groupHeartbeat, 2 * groupSession}[m.dice.IntN(2)]), func() { s.startMember(m.app, m.slot) })
	}
}

func (m *groupMember) pause(d time.Duration) {
	m.s.tally.Pauses++
	m.s.w.Trace("%s pauses for %v", m.name, d)
	m.pausedUntil = m.s.w.Now().Add(d)
}

// run calls f as soon as the process is not paused.
func (m *groupMember) run(f func()) {
	switch {
	case m.exited || m.s.violation() != "":
	case m.s.w.Now() < m.pausedUntil:
		m.s.w.At(m.pausedUntil, func() { m.run(f) })
	default:
		f()
	}
}

func (m *groupMember) after(d time.Duration, f func()) { m.s.w.After(d, func() { m.run(f) }) }

// step sends the next membership request.
func (m *groupMember) step() {
	if m.classic != nil {
		m.classic.step()
	} else {
		m.consumer.step()
	}
}

func (m *groupMember) stuck() bool { return m.s.w.Now() < m.stuckUntil }

func (m *groupMember) client() group.Client { return group.Client{ID: m.name, Host: "/sim"} }

// retry handles the errors that are not specific to a request. Any but those of an unavailable coordinator is a violation.
func (m *groupMember) retry(request string, code *kerr.Error) {
	switch {
	case code == kerr.FencedInstanceID:
		m.s.tally.FencedStatic++
		m.exit("another process has its instance id")
	case code == kerr.GroupMaxSizeReached:
		m.exit("the coordinator's memory is full")
	case m.coordinatorFailed(code):
		m.after(m.dice.Between(10*time.Millisecond, 100*time.Millisecond), m.step)
	default:
		m.s.fail("Client: %s received %s for %s", m.name, code.Message, request)
	}
}

// coordinatorFailed reports whether an error is the coordinator's, and then looks the coordinator up again.
func (m *groupMember) coordinatorFailed(code *kerr.Error) bool {
	switch code {
	case kerr.NotCoordinator, kerr.CoordinatorNotAvailable, kerr.RequestTimedOut:
		m.coordinator = m.s.guessLeader(m.app.log, m.dice)
		return true
	}
	return code == kerr.CoordinatorLoadInProgress
}

// groupCall is a request to the coordinator.
type groupCall[T any] struct {
	name    string
	timeout time.Duration
	// unordered lets the request arrive after a later one. Membership requests do not: neither protocol tolerates that.
	unordered bool
	// serve runs at the coordinator, and done at the client with the first of the response and the timeout.
	serve func(c *shard, now group.Time, reply group.Reply[T])
	done  func(resp *T, code *kerr.Error, grant groupGrant)
	// memberID returns the member to which a successful response can give partitions. It is optional.
	memberID func(resp *T) string
}

func (call groupCall[T]) send(m *groupMember) {
	s, n, finished := m.s, m.s.nodes[m.coordinator-1], false
	finish := func(resp *T, code *kerr.Error, grant groupGrant) {
		m.run(func() {
			if finished {
				return
			}
			finished = true
			if code == kerr.RequestTimedOut {
				s.tally.Timeouts++
			}
			if code != nil {
				s.w.Trace("%s: %s to node %d fails: %s", m.name, call.name, n.id, code.Message)
			}
			call.done(resp, code, grant)
		})
	}
	respond := func(resp *T, code *kerr.Error, grant groupGrant) {
		if n.up {
			s.clients.Send(n.id, m.address, func() { finish(resp, code, grant) })
		}
	}
	if !call.unordered {
		m.sent++
	}
	number := m.sent
	arrive := func() {
		if call.unordered || number > m.arrived {
			if !call.unordered {
				m.arrived = number
			}
			call.handle(m, n.shard(m.app.log), respond)
		}
	}
	s.clients.Send(m.address, n.id, func() {
		if !n.up {
			finish(nil, kerr.CoordinatorNotAvailable, groupGrant{}) // connection refused
		}
		n.deliver(n.life, arrive)
	})
	s.w.After(call.timeout, func() { finish(nil, kerr.RequestTimedOut, groupGrant{}) })
}

// handle passes the request to a shard, which may be nil.
func (call groupCall[T]) handle(m *groupMember, c *shard, respond func(*T, *kerr.Error, groupGrant)) {
	if code := c.unavailable(); code != nil {
		respond(nil, code, groupGrant{})
		return
	}
	m.s.tally.Requests++
	reply := replyOnce(c, call.name+" of "+m.name, func(resp *T, code *kerr.Error) {
		var grant groupGrant
		if code == nil {
			code = responseError(resp)
		}
		if code == nil && call.memberID != nil {
			grant = m.s.granted(c, m.app, call.memberID(resp))
		}
		respond(resp, code, grant)
	})
	c.do(func(now group.Time) { call.serve(c, now, reply) })
}

// responseError returns the error that a response carries, or nil.
func responseError(resp any) *kerr.Error {
	switch resp := resp.(type) {
	case *kmsg.JoinGroupResponse:
		return kerr.TypedErrorForCode(resp.ErrorCode)
	case *kmsg.ConsumerGroupHeartbeatResponse:
		return kerr.TypedErrorForCode(resp.ErrorCode)
	case *kmsg.OffsetCommitResponse:
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				if p.ErrorCode != kerr.UnknownTopicOrPartition.Code { // the coordinator's metadata can lag
					return kerr.TypedErrorForCode(p.ErrorCode)
				}
			}
		}
		return kerr.UnknownTopicOrPartition
	}
	return nil
}

// own replaces the partitions that the process consumes, and fetches the offsets of those that are new.
func (m *groupMember) own(partitions []groupPartition, grant groupGrant) {
	added := without(partitions, m.owned)
	if len(added) > 0 || len(partitions) != len(m.owned) {
		m.s.w.Trace("%s (%s) owns %v in generation %d", m.name, m.id, partitions, m.generation)
	}
	m.owned, m.grant = partitions, grant
	m.s.checkOwners(m)
	if len(added) > 0 {
		m.fetchOffsets()
	}
}

// confirm is called when a heartbeat has left the assignment unchanged. An assignment from a deposed coordinator has no
// grant, and the current coordinator need not send it again, so the grant of the heartbeat takes its place.
func (m *groupMember) confirm(grant groupGrant) {
	if m.grant == (groupGrant{}) {
		m.own(m.owned, grant)
	}
}

// without returns the partitions of a that are not in b.
func without(a, b []groupPartition) []groupPartition {
	return slices.DeleteFunc(slices.Clone(a), func(p groupPartition) bool { return slices.Contains(b, p) })
}

// byTopic returns the indexes of a topic's partitions in a list.
func byTopic(list []groupPartition, topic string) (indexes []int32) {
	for _, p := range list {
		if p.topic == topic {
			indexes = append(indexes, p.index)
		}
	}
	return indexes
}
