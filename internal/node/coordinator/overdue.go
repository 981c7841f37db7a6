package coordinator

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const (
	// overdueGrace is how long a transaction may exceed its timeout. Younger transactions cause no requests.
	overdueGrace = 15 * time.Second
	// maxSearches is how many searches must miss a producer's id. Unlike a query by id, a search does not reveal that a broker has
	// yet to learn that it is the coordinator. These span a minute, after which such a broker would have been fenced.
	maxSearches = 3
	// maxSightings limits the memory of a partition whose transaction stays open.
	maxSightings = 64
)

// sighting is a log end offset and when it was first seen. Every transaction that begins below is at least that old.
type sighting struct {
	end ident.Offset
	at  ident.Instant
}

// watchedReplica follows the transaction that holds back a replica's last stable offset, and decides whether it is overdue. It is pure. Ages come from
// this broker's monotonic clock, because clients choose the timestamps of their records.
type watchedReplica struct {
	view      nodeapi.Replica
	sightings []sighting
	knowledge
}

// knowledge is what the coordinators have reported about one transaction.
type knowledge struct {
	id      string        // "" if unknown
	timeout time.Duration // 0 if unknown
	// state is that of the id while its coordinator has the partition in a transaction, and otherwise "".
	state string
	// denials counts the responses in a row in which no coordinator had the transaction. One proves nothing: the transaction may
	// have ended since the replica was read, or its coordinator may have been moving.
	denials int
	// failed is set if the latest query got no response.
	failed bool
	// leaderLacks is set on a follower if the leader last reported no open transaction of the producer.
	leaderLacks bool
}

// observe records a view that has a transaction.
func (w *watchedReplica) observe(now ident.Instant, view nodeapi.Replica) {
	open := view.Transaction
	if before := w.view.Transaction; before == nil || before.ProducerID != open.ProducerID || before.FirstOffset != open.FirstOffset {
		w.knowledge = knowledge{}
	}
	w.view = view
	w.sightings = slices.DeleteFunc(w.sightings, func(s sighting) bool { return s.end <= open.FirstOffset || s.end > view.LogEndOffset })
	if len(w.sightings) == maxSightings { // Dropping every other one only makes later transactions seem younger.
		for i := range maxSightings / 2 {
			w.sightings[i] = w.sightings[2*i]
		}
		w.sightings = w.sightings[:maxSightings/2]
	}
	if n := len(w.sightings); n == 0 || w.sightings[n-1].end < view.LogEndOffset {
		w.sightings = append(w.sightings, sighting{view.LogEndOffset, now})
	}
}

// mayHangAlone reports whether the replica is an in-sync follower whose leader may not know the transaction. That happens once
// its first record is deleted, because a replica that starts later never sees it.
//
// A coordinator has a transaction until all in-sync replicas have its marker. So if it lacks one that such a follower still has
// open afterwards, the follower is not merely behind.
func (w *watchedReplica) mayHangAlone(self ident.NodeID) bool {
	v := &w.view
	return v.Role == nodeapi.RoleFollower && slices.Contains(v.ISR, self) && !v.Transaction.Marked && v.Transaction.FirstOffset < v.LogStartOffset
}

// age is a lower bound.
func (w *watchedReplica) age(now ident.Instant) time.Duration { return now.Sub(w.sightings[0].at) }

// described records a coordinator's description of the transactional id.
func (w *watchedReplica) described(d *kmsg.DescribeTransactionsResponseTransactionState) {
	if d.ProducerID != w.view.Transaction.ProducerID || !slices.ContainsFunc(d.Topics, func(t kmsg.DescribeTransactionsResponseTransactionStateTopic) bool {
		return t.Topic == w.view.Topic && slices.Contains(t.Partitions, w.view.Index)
	}) {
		w.denied()
		return
	}
	w.knowledge = knowledge{id: w.id, leaderLacks: w.leaderLacks, timeout: time.Duration(d.TimeoutMillis) * time.Millisecond, state: d.State}
}

// denied records that no coordinator has the transaction.
func (w *watchedReplica) denied() { w.state, w.denials, w.failed = "", w.denials+1, false }

// unanswered records that a coordinator did not respond.
func (w *watchedReplica) unanswered() { w.state, w.failed = "", true }

// verdict returns nil unless the transaction is overdue.
func (w *watchedReplica) verdict(now ident.Instant, maxTimeout time.Duration) *nodeapi.Overdue {
	follows := w.view.Role != nodeapi.RoleLeader
	if follows && !w.leaderLacks {
		return nil // The leader reports it.
	}
	late := w.age(now) > cmp.Or(w.timeout, maxTimeout)+overdueGrace
	var reason, cause string
	switch marked := w.view.Transaction.Marked; {
	case w.denials > 1 && w.id != "" && !marked:
		reason, cause = nodeapi.TransactionHanging, "its coordinator has no open transaction for this partition, so it must be aborted"
	case w.denials >= maxSearches && !marked:
		reason, cause = nodeapi.TransactionHanging, "no coordinator knows the producer, so its transaction must be aborted"
	case !late:
		return nil
	case marked: // Its coordinator may have completed it with the previous leader.
		reason, cause = nodeapi.CoordinatorDelayed, "its transaction is past its timeout, and too few replicas have confirmed its marker"
	case w.state != "":
		reason, cause = nodeapi.CoordinatorDelayed, fmt.Sprintf("its transaction is past its timeout of %s, in the state %s", w.timeout, w.state)
	case w.failed:
		reason, cause = nodeapi.CoordinatorUnavailable, "its transaction is past its timeout, and its coordinator is unavailable"
	default:
		return nil
	}
	if follows {
		cause += "; only followers have it open"
	}
	return &nodeapi.Overdue{Reason: reason, TransactionalID: w.id, Message: nodeapi.OverdueMessage(w.view.Transaction, w.id, cause)}
}
