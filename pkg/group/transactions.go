package group

import (
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/batch"
)

// The shard is the only writer of its partition, and changes its state before it writes. It therefore applies the checks itself
// with which a partition's leader fences transactional batches and markers.

// keptProducers is how many producers without an open transaction a shard remembers at least, to reject markers from a replaced
// coordinator. It remembers up to twice as many.
const keptProducers = 256

// txnProducers holds the producers of a shard.
type txnProducers struct {
	byID map[int64]*txnProducer
	// markers counts the transaction markers, and forgotten is the latest of a producer that has been dropped.
	markers, forgotten int64
	// pruned is the size of byID after the latest drop.
	pruned int
	// pendingBytes is the memory of all pending offsets.
	pendingBytes int64
}

// txnProducer is a producer that has committed offsets within a transaction, or has had a marker.
type txnProducer struct {
	all              *txnProducers
	id               int64
	epoch            int16
	coordinatorEpoch int32
	// pending is not nil while a transaction is open. It can be empty, because deleting an offset also deletes its pending values.
	pending map[pendingKey]struct{}
	// lastMarker is txnProducers.markers after its latest marker.
	lastMarker int64
	// marked is set if a marker may have ended a transaction of this epoch. A TV2 marker only begins its epoch.
	marked bool
}

func (s *Shard) txnProducer(id int64, epoch int16) *txnProducer {
	p := s.producers.byID[id]
	if p == nil {
		p = &txnProducer{all: &s.producers, id: id, coordinatorEpoch: -1}
		s.producers.byID[id] = p
	}
	p.epoch, p.marked = epoch, p.marked && p.epoch == epoch
	return p
}

// Verification lets a producer begin a transaction in a shard. The zero value verifies nothing.
type Verification struct {
	shard   *Shard
	markers int64
}

// BeginVerification reports whether the transaction coordinator must confirm that the shard's partition is in a producer's open
// transaction (KIP-890). The caller passes the Verification to TxnOffsetCommit only after that confirmation.
func (s *Shard) BeginVerification(producerID int64, epoch int16) (v Verification, needed bool) {
	p := s.producers.byID[producerID]
	return Verification{s, s.producers.markers}, p == nil || epoch > p.epoch || epoch == p.epoch && p.pending == nil
}

func (s *Shard) checkTransaction(producerID int64, epoch int16, v Verification) *kerr.Error {
	switch p := s.producers.byID[producerID]; {
	case p != nil && epoch < p.epoch:
		return kerr.InvalidProducerEpoch
	case p != nil && epoch == p.epoch && p.pending != nil:
		return nil
	case v.shard != s || s.producers.forgotten > v.markers || p != nil && p.lastMarker > v.markers && p.marked && p.epoch == epoch:
		return kerr.CoordinatorNotAvailable // the retry is verified again
	}
	return nil
}

// TxnOffsetCommit stores offsets that take effect when the producer's transaction commits. It validates the member only if the
// request names one (KIP-447). The response has the form of OffsetCommit's.
func (s *Shard) TxnOffsetCommit(now Time, client Client, req *kmsg.TxnOffsetCommitRequest, v Verification, reply Reply[kmsg.OffsetCommitResponse]) {
	s.begin(now, client, req.Group)
	plain := withoutTransaction(req)
	resp, commits := s.parseCommits(plain)
	code := s.checkTransaction(req.ProducerID, req.ProducerEpoch, v)
	if code == nil {
		code = s.authorizeTxnCommit(plain, commits)
	}
	if code == nil && len(commits) > 0 {
		code = s.admitPending(req.Group, commits)
	}
	if failCommits(resp, code); code != nil || len(commits) == 0 {
		respond(s, 0, reply, resp)
		return
	}
	g, p := s.getOrCreate(req.Group), s.txnProducer(req.ProducerID, req.ProducerEpoch)
	written := s.journalOffsets(g, commits)
	s.journal.SealTransactional(now.Monotonic, p.id, p.epoch)
	for _, c := range commits {
		g.addPending(p, partitionName{c.topic, c.partition}, c.value)
	}
	respond(s, written, reply, resp)
	s.settle(g)
}

func withoutTransaction(req *kmsg.TxnOffsetCommitRequest) *kmsg.OffsetCommitRequest {
	// Members of both protocols may use any version of TxnOffsetCommit, like version 9 of OffsetCommit.
	plain := &kmsg.OffsetCommitRequest{Version: 9, Group: req.Group, Generation: req.Generation, MemberID: req.MemberID, InstanceID: req.InstanceID}
	for _, t := range req.Topics {
		topic := kmsg.OffsetCommitRequestTopic{Topic: t.Topic, Partitions: make([]kmsg.OffsetCommitRequestTopicPartition, len(t.Partitions))}
		for i, p := range t.Partitions {
			topic.Partitions[i] = kmsg.OffsetCommitRequestTopicPartition{Partition: p.Partition, Offset: p.Offset, LeaderEpoch: p.LeaderEpoch, Metadata: p.Metadata}
		}
		plain.Topics = append(plain.Topics, topic)
	}
	return plain
}

// authorizeTxnCommit is authorizeCommit with the errors after which a producer aborts its transaction and continues.
func (s *Shard) authorizeTxnCommit(req *kmsg.OffsetCommitRequest, commits []commit) *kerr.Error {
	if req.Generation < 0 && req.MemberID == "" && req.InstanceID == nil && len(req.Group) <= MaxIDBytes {
		return nil
	}
	switch code := s.authorizeCommit(req, commits); {
	case code == kerr.RebalanceInProgress && s.groups[req.Group].classic != nil:
		return nil // a cooperative member keeps processing while it waits for its assignment
	case code == kerr.RebalanceInProgress, code == kerr.StaleMemberEpoch, code == kerr.GroupIDNotFound:
		return kerr.IllegalGeneration
	default:
		return code
	}
}

// EndTransaction applies a transaction marker to the producer's pending offsets, and replies once the marker is committed.
func (s *Shard) EndTransaction(now Time, m batch.Marker, reply Reply[struct{}]) {
	s.now = now
	var err error
	if p := s.producers.byID[m.ProducerID]; p != nil {
		err = m.Check(p.epoch, p.coordinatorEpoch, p.pending != nil)
	}
	switch {
	case errors.Is(err, batch.ErrCoordinatorFenced):
		reject(s, reply, kerr.TransactionCoordinatorFenced)
	case err != nil:
		reject(s, reply, kerr.InvalidProducerEpoch)
	case s.busy():
		reject(s, reply, kerr.CoordinatorNotAvailable)
	default:
		written := s.journal.AddMarker(now.Monotonic, m)
		for _, g := range s.applyMarker(m) {
			g.offsetsWritten = written
			s.settle(g)
		}
		s.charge()
		respond(s, written, reply, &struct{}{})
	}
}

// applyMarker returns the groups that had pending offsets, in a fixed order.
func (s *Shard) applyMarker(m batch.Marker) (groups []*group) {
	s.producers.markers++
	p := s.txnProducer(m.ProducerID, m.ProducerEpoch)
	p.coordinatorEpoch, p.lastMarker, p.marked = m.CoordinatorEpoch, s.producers.markers, p.marked || !m.RaisesEpoch
	byID := map[string]*group{}
	for key := range p.pending {
		key.group.resolvePending(p, key.name, m.Commit)
		byID[key.group.id] = key.group
	}
	p.pending = nil
	s.producers.prune()
	for _, id := range slices.Sorted(maps.Keys(byID)) {
		groups = append(groups, byID[id])
	}
	return groups
}

// prune drops the idle producers with the oldest markers. They are charged to no principal, so their number must be bounded.
func (t *txnProducers) prune() {
	if len(t.byID) <= max(t.pruned, keptProducers)+keptProducers {
		return
	}
	var markers []int64
	for _, p := range t.byID {
		if p.pending == nil {
			markers = append(markers, p.lastMarker)
		}
	}
	if slices.Sort(markers); len(markers) > keptProducers {
		t.forgotten = markers[len(markers)-keptProducers-1]
		maps.DeleteFunc(t.byID, func(_ int64, p *txnProducer) bool { return p.pending == nil && p.lastMarker <= t.forgotten })
	}
	t.byID, t.pruned = rebuilt(t.byID), len(t.byID)
}
