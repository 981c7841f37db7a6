package group

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/batch"
)

// BeginVerification reports whether the transaction coordinator must confirm that the shard's partition is in a
// producer's open transaction (KIP-890). The caller passes the Verification to TxnOffsetCommit only after that
// confirmation.
func (s *Shard) BeginVerification(producerID int64, epoch int16) (v Verification, needed bool) {
	p := s.producers.byID[producerID]
	needed = p == nil || epoch > p.epoch || epoch == p.epoch && p.pending == nil
	return Verification{s.producers, s.producers.markers}, needed
}

// TxnOffsetCommit stores offsets that take effect when the producer's transaction commits. It validates the member only
// if the request names one (KIP-447). The response has the form of OffsetCommit's.
func (s *Shard) TxnOffsetCommit(
	now Time, client Client, req *kmsg.TxnOffsetCommitRequest, v Verification, reply Reply[kmsg.OffsetCommitResponse],
) {
	g := s.begin(now, client, req.Group)
	plain := withoutTransaction(req)
	resp, commits := parseCommits(s.env, plain)
	code := s.producers.checkTransaction(req.ProducerID, req.ProducerEpoch, v)
	if code == nil {
		code = g.authorizeTxnCommit(plain, req.Version, commits)
	}
	if code == nil && len(commits) > 0 {
		code = g.admitPending(commits, s.producers.pendingBytes)
	}
	failCommits(resp, code)
	if code != nil || len(commits) == 0 {
		respond(s.env, 0, reply, resp)
		return
	}
	g.exists = true
	p := s.producers.advance(req.ProducerID, req.ProducerEpoch)
	written := g.journalOffsets(commits)
	s.env.journal.SealTransactional(now.Monotonic, p.id, p.epoch)
	for _, c := range commits {
		g.offsets.addPending(p, partitionName{c.topic, c.partition}, c.value)
	}
	respond(s.env, written, reply, resp)
	s.groups.settle(g)
}

func withoutTransaction(req *kmsg.TxnOffsetCommitRequest) *kmsg.OffsetCommitRequest {
	// Members of both protocols may use any version of TxnOffsetCommit, like version 9 of OffsetCommit.
	plain := &kmsg.OffsetCommitRequest{
		Version: 9, Group: req.Group, Generation: req.Generation, MemberID: req.MemberID, InstanceID: req.InstanceID,
	}
	for _, t := range req.Topics {
		topic := kmsg.OffsetCommitRequestTopic{
			Topic: t.Topic, TopicID: t.TopicID,
			Partitions: make([]kmsg.OffsetCommitRequestTopicPartition, len(t.Partitions)),
		}
		for i, p := range t.Partitions {
			topic.Partitions[i] = kmsg.OffsetCommitRequestTopicPartition{
				Partition: p.Partition, Offset: p.Offset, LeaderEpoch: p.LeaderEpoch, Metadata: p.Metadata,
			}
		}
		plain.Topics = append(plain.Topics, topic)
	}
	return plain
}

// EndTransaction applies a transaction marker to the producer's pending offsets, and replies once the marker is
// committed.
func (s *Shard) EndTransaction(now Time, m batch.Marker, reply Reply[struct{}]) {
	s.env.now = now
	var err error
	if p := s.producers.byID[m.ProducerID]; p != nil {
		err = m.Check(p.epoch, p.coordinatorEpoch, p.pending != nil)
	}
	switch {
	case errors.Is(err, batch.ErrCoordinatorFenced):
		reject(s.env, reply, kerr.TransactionCoordinatorFenced)
	case err != nil:
		reject(s.env, reply, kerr.InvalidProducerEpoch)
	case s.env.busy():
		reject(s.env, reply, kerr.CoordinatorNotAvailable)
	default:
		written := s.env.journal.AddMarker(now.Monotonic, m)
		for _, id := range s.producers.applyMarker(m) {
			g := s.groups.byID[id]
			g.offsetsWritten = written
			g.settle()
		}
		s.env.budget.Charge()
		respond(s.env, written, reply, &struct{}{})
	}
}
