package simulator

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/txn"
)

// txnScript is a cluster at level TV2 with one application, in which only the test causes faults.
type txnScript struct {
	*txnSim
	t       *testing.T
	subject *txnApp
	held    []txnMessage
}

// eachProtocol runs a script with a client of each protocol. All invariants must hold to the end of the schedule.
func eachProtocol(t *testing.T, script func(s *txnScript, version txn.Version)) {
	for _, version := range []txn.Version{txn.TV0, txn.TV2} {
		t.Run(fmt.Sprint("TV", version), func(t *testing.T) {
			s := newTxnScript(t, version)
			script(s, version)
			s.finish()
			s.holds()
		})
	}
}

func newTxnScript(t *testing.T, version txn.Version) *txnScript {
	s := &txnScript{txnSim: newTxnSim(TransactionOptions{Seed: 1, Skip: Skip{}.with(allTraits)}), t: t}
	s.level, s.apps, s.subject = txn.TV2, s.apps[:1], s.apps[0]
	s.subject.inherited, s.subject.timeout = txn.NoProducer, 15*time.Second
	if version == txn.TV2 {
		s.subject.tv2Share = 1000
	}
	s.prepare()
	s.holds()
	s.startProcess(s.subject)
	s.wait("a first commit", func() bool { return s.subject.lastAcked != nil })
	return s
}

func (s *txnScript) holds() {
	s.t.Helper()
	if s.violation() != "" {
		s.t.Fatal(s.violation())
	}
}

func (s *txnScript) wait(what string, done func() bool) {
	s.t.Helper()
	s.until(clientHealTime, what, done)
	s.holds()
}

// hold keeps all requests or responses of a kind from now on. It returns the client's attempt at the first of them.
func (s *txnScript) hold(name string, response bool) *txnAttempt {
	s.t.Helper()
	s.intercept = func(m txnMessage) bool {
		keep := m.name == name && m.response == response
		if keep {
			s.held = append(s.held, m)
		}
		return keep
	}
	s.wait("a message to hold", func() bool { return len(s.held) > 0 })
	return s.subject.current.attempt
}

// release delivers the held messages, and holds no more.
func (s *txnScript) release() {
	for _, m := range s.held {
		m.send()
	}
	s.intercept, s.held = nil, nil
}

// failOver kills a partition's leader, and waits until it is back as a follower.
func (s *txnScript) failOver(p *isrPartition) {
	s.t.Helper()
	n := s.leaderOf(p)
	n.kill()
	s.wait("another leader", func() bool { return s.leaderOf(p) != nil })
	n.start()
	s.wait("complete ISRs", s.allWell)
}

// lead makes a replica the leader, and returns its shard as soon as it has one.
func (s *txnScript) lead(p *isrPartition, id ident.NodeID) *shard {
	s.t.Helper()
	n, order := s.nodes[id-1], []int32{int32(id)}
	for _, other := range s.partition(p).Replicas {
		if other != id {
			order = append(order, int32(other))
		}
	}
	for range 1000 {
		if s.partition(p).Replicas[0] != id {
			s.alterAssignment(s.dice, p, order)
		}
		s.elect(s.dice, p, 0)
		if s.w.RunUntil(s.w.Now().Add(5*time.Millisecond), func() bool { return n.shard(p) != nil }) {
			return n.shard(p)
		}
		s.w.Run(s.w.Now().Add(5 * time.Millisecond))
	}
	s.t.Fatalf("node %d was not elected: %s", id, s.violation())
	return nil
}

// commits requires that the client learns of an attempt's commit, and never has to abort.
func (s *txnScript) commits(a *txnAttempt) {
	s.t.Helper()
	s.wait("the response to the commit", func() bool { return s.subject.lastAcked.number >= a.number })
	if s.subject.lastAcked != a || s.tally.Aborts+s.tally.Recoveries > 0 {
		s.t.Fatalf("the client was not told that transaction %d is committed: %+v", a.number, s.tally)
	}
}

// Redpanda 3616
func TestACommitIsRepeatedAfterItsCoordinatorDiedBeforeResponding(t *testing.T) {
	for _, state := range []kmsg.TransactionState{kmsg.TransactionStatePrepareCommit, kmsg.TransactionStateCompleteCommit} {
		t.Run(state.String(), func(t *testing.T) {
			eachProtocol(t, func(s *txnScript, _ txn.Version) {
				a := s.hold("EndTxn", true)
				s.wait("the state", func() bool { return s.subject.state == state })
				s.intercept, s.held = nil, nil
				s.failOver(s.subject.log)
				s.commits(a)
			})
		})
	}
}

// Redpanda 6018
func TestRecordsAndOffsetsCommitTogetherAfterFailoversBetweenThem(t *testing.T) {
	eachProtocol(t, func(s *txnScript, version txn.Version) {
		first := "AddOffsetsToTxn"
		if version == txn.TV2 {
			first = "TxnOffsetCommit"
		}
		a := s.hold(first, false)
		s.failOver(s.subject.log)
		s.failOver(s.outputs[slices.IndexFunc(s.outputs, func(p *isrPartition) bool { return len(s.ledgers[p.index].open) > 0 })])
		s.release()
		s.commits(a)
	})
}

// KAFKA-16352, KAFKA-18137
func TestNothingStaysPreparedWhenTheCoordinatorMovesAwayAndBack(t *testing.T) {
	for _, loaded := range []bool{false, true} {
		t.Run(fmt.Sprint("loaded=", loaded), func(t *testing.T) {
			eachProtocol(t, func(s *txnScript, _ txn.Version) {
				p := s.subject.log
				s.wait("a log that takes time to load", func() bool { return loaded || len(p.check.truth) > 400 })
				s.hold("WriteTxnMarkers", false)
				state := s.partition(p)
				away := s.lead(p, state.Replicas[slices.IndexFunc(state.Replicas, func(id ident.NodeID) bool { return id != state.Leader })])
				s.wait("the new coordinator's markers", func() bool { return !loaded || s.held[len(s.held)-1].from == away.n.id })
				back := s.lead(p, state.Leader)
				s.wait("the first coordinator's return", func() bool { return back.active && away.closed })
				if away.active != loaded || s.subject.state != kmsg.TransactionStatePrepareCommit {
					s.t.Fatalf("the script missed its moment: loaded %v in the state %v", away.active, s.subject.state)
				}
				s.intercept = nil
				s.wait("the commit's completion", func() bool { return s.subject.state == kmsg.TransactionStateCompleteCommit })
				s.release()
				s.commits(s.subject.current.attempt)
			})
		})
	}
}

// KAFKA-17754. This is the fault that schedules withhold from the old protocol.
func TestADelayedCommitTearsTheNextTransactionOnlyInTheOldProtocol(t *testing.T) {
	for version, want := range map[txn.Version]struct {
		code      *kerr.Error
		violation string
	}{txn.TV0: {nil, "AbortedWrite"}, txn.TV2: {kerr.ProducerFenced, ""}} {
		s := newTxnScript(t, version)
		delayed := s.subject.lastAcked
		s.hold("TxnOffsetCommit", false)
		c, got := s.activeShard(s.subject.log), kerr.RequestTimedOut
		c.do(func(at group.Time) {
			now := txn.Time(at)
			c.txns().End(now, delayed.request, true, func(_ *txn.Producer, code *kerr.Error) { got = code })
		})
		s.w.Run(s.w.Now().Add(time.Second))
		if got != want.code || InvariantOf(s.violation()) != want.violation {
			t.Errorf("TV%d: got %v and the violation %q, want %+v", version, got, s.violation(), want)
		}
	}
}
