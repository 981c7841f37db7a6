package group

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/kafka/journal"
)

// txnClient is a transactional producer that commits partition 0 of orders.
type txnClient struct {
	h       *harness
	request kmsg.TxnOffsetCommitRequest
}

func (h *harness) producer(id int64) *txnClient {
	return &txnClient{h, kmsg.TxnOffsetCommitRequest{Group: testGroup, ProducerID: id, Generation: -1}}
}

// verify does what a broker does if the transaction coordinator confirms the partition.
func (c *txnClient) verify() Verification {
	if v, needed := c.h.shard.BeginVerification(c.request.ProducerID, c.request.ProducerEpoch); needed {
		return v
	}
	return Verification{}
}

func (c *txnClient) commit(offset int64) *call[kmsg.OffsetCommitResponse] {
	return c.commitVerified(offset, c.verify())
}

func (c *txnClient) commitVerified(offset int64, v Verification) *call[kmsg.OffsetCommitResponse] {
	req := c.request
	req.Topics = []kmsg.TxnOffsetCommitRequestTopic{{Topic: orders.Name, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: offset}}}}
	return send(c.h, func(r *kmsg.OffsetCommitResponse) int16 { return r.Topics[0].Partitions[0].ErrorCode },
		func(reply Reply[kmsg.OffsetCommitResponse]) {
			c.h.shard.TxnOffsetCommit(c.h.now, c.h.client, &req, v, reply)
		})
}

func (c *txnClient) end(commit bool) *call[struct{}] {
	return c.h.mark(batch.Marker{ProducerID: c.request.ProducerID, ProducerEpoch: c.request.ProducerEpoch, Commit: commit})
}

func (h *harness) mark(m batch.Marker) *call[struct{}] {
	return send(h, func(*struct{}) int16 { return 0 }, func(reply Reply[struct{}]) { h.shard.EndTransaction(h.now, m, reply) })
}

func (h *harness) fetchStable() *call[kmsg.OffsetFetchResponseGroup] {
	req := &kmsg.OffsetFetchRequestGroup{Group: testGroup, MemberEpoch: -1, Topics: []kmsg.OffsetFetchRequestGroupTopic{{Topic: orders.Name, Partitions: []int32{0}}}}
	return send(h, func(r *kmsg.OffsetFetchResponseGroup) int16 { return r.Topics[0].Partitions[0].ErrorCode },
		func(reply Reply[kmsg.OffsetFetchResponseGroup]) { h.shard.StableOffsetFetch(h.now, req, reply) })
}

// expectStable checks the offset before and after a failover.
func (h *harness) expectStable(want int64) {
	h.t.Helper()
	for range 2 {
		expectEqual(h.t, "stable offset", h.fetchStable().ok().Topics[0].Partitions[0].Offset, want)
		h.replay()
	}
}

func TestPendingOffsetTakesEffectOnlyWithItsCommitMarker(t *testing.T) {
	h := newHarness(t)
	p := h.producer(1)
	h.commit("", -1, 5).ok()
	for _, c := range []struct {
		commit bool
		want   int64
	}{{false, 5}, {true, 7}} {
		p.commit(7).ok()
		h.replay()
		h.expectOffset(orders.Name, 5)
		h.fetchStable().expect(kerr.UnstableOffsetCommit)
		p.end(c.commit).ok()
		h.expectStable(c.want)
	}
}

func TestLatestRecordWinsWhateverTheOrderOfTheMarkers(t *testing.T) {
	h := newHarness(t)
	first, second := h.producer(1), h.producer(2)
	first.commit(1).ok()
	second.commit(2).ok()
	second.end(true).ok()
	first.end(true).ok()
	h.expectStable(2)

	first.commit(3).ok()
	h.commit("", -1, 4).ok()
	first.end(true).ok()
	h.expectStable(4)

	first.commit(5).ok()
	second.commit(6).ok()
	second.end(false).ok()
	first.end(true).ok()
	h.expectStable(5)
}

// KAFKA-17507
func TestStableFetchWaitsForTheMarkerToBeCommitted(t *testing.T) {
	h := newHarness(t)
	p := h.producer(1)
	p.commit(7).ok()
	h.stalled = true
	marker, fetch := p.end(true).waits(), h.fetchStable().waits()
	h.stalled = false
	h.drain()
	marker.ok()
	expectEqual(t, "offset", fetch.ok().Topics[0].Partitions[0].Offset, 7)
}

// A deposed shard commits nothing, and its successor may have later offsets.
func TestStableFetchWaitsForAWriteOfItsOwn(t *testing.T) {
	h := newHarness(t)
	h.commit("", -1, 5).ok()
	h.stalled = true
	fetch := h.fetchStable().waits()
	h.expectOffset(orders.Name, 5)
	h.stalled = false
	h.drain()
	expectEqual(t, "offset", fetch.ok().Topics[0].Partitions[0].Offset, 5)
	h.replay()
	expectEqual(t, "groups", len(h.shard.groups.byID), 1)
}

// KAFKA-17267
func TestStableFetchTimesOutWithAnErrorThatAllClientsRetry(t *testing.T) {
	h := newHarness(t)
	h.stalled = true
	fetch := h.fetchStable().waits()
	h.advance(journal.CommitTimeout)
	fetch.expect(kerr.CoordinatorLoadInProgress)
}

// KAFKA-15449, KAFKA-14884
func TestCommitAfterItsMarkerIsRejected(t *testing.T) {
	h := newHarness(t)
	p := h.producer(1)
	verified := p.verify()
	p.end(false).ok()
	p.commitVerified(7, verified).expect(kerr.CoordinatorNotAvailable)
	p.commitVerified(7, Verification{}).expect(kerr.CoordinatorNotAvailable)

	verified = p.verify()
	h.replay() // another coordinator may have written the marker meanwhile
	p.commitVerified(7, verified).expect(kerr.CoordinatorNotAvailable)

	h.mark(batch.Marker{ProducerID: 1, ProducerEpoch: 1}).ok()
	p.commit(7).expect(kerr.InvalidProducerEpoch)
	h.expectStable(-1)
}

func TestCommitAfterThePreviousTV2MarkerNeedsNoSecondVerification(t *testing.T) {
	h := newHarness(t)
	p := h.producer(1)
	p.commit(5).ok()
	p.request.ProducerEpoch = 1
	verified := p.verify()
	h.mark(batch.Marker{ProducerID: 1, ProducerEpoch: 1, Commit: true, RaisesEpoch: true}).ok()
	p.commitVerified(7, verified).ok()
}

func TestStaleMarkersCannotEndATransaction(t *testing.T) {
	h := newHarness(t)
	p, previous := h.producer(1), batch.Marker{ProducerID: 1, ProducerEpoch: 1, CoordinatorEpoch: 5, Commit: true, RaisesEpoch: true}
	h.mark(previous).ok()
	h.mark(previous).ok()
	p.request.ProducerEpoch = 1
	p.commit(7).ok()
	h.replay()
	h.mark(previous).expect(kerr.InvalidProducerEpoch)
	h.mark(batch.Marker{ProducerID: 1, ProducerEpoch: 2, CoordinatorEpoch: 4, Commit: true}).expect(kerr.TransactionCoordinatorFenced)
	h.fetchStable().expect(kerr.UnstableOffsetCommit)
}

// Redpanda 5543
func TestMarkerResolvesOffsetsWhileTheGroupRebalances(t *testing.T) {
	h := newHarness(t)
	a, _ := h.stableClassic()
	p := h.producer(1)
	p.request.MemberID, p.request.Generation = a.id, a.generation
	p.commit(7).ok()
	h.classic().join().waits()
	p.end(true).ok()
	h.expectStable(7)
}

func TestTransactionalCommitFencesOnlyTheMemberThatItNames(t *testing.T) {
	for protocol, join := range map[string]func(*harness) (string, int32){
		"classic": func(h *harness) (string, int32) {
			a, _ := h.stableClassic()
			return a.id, a.generation
		},
		"consumer": func(h *harness) (string, int32) {
			a, _ := h.stableConsumers()
			return a.request.MemberID, a.request.MemberEpoch
		},
	} {
		t.Run(protocol, func(t *testing.T) {
			h := newHarness(t)
			member, generation := join(h)
			p := h.producer(1)
			p.commit(1).ok()
			p.request.MemberID, p.request.Generation = "stranger", generation
			p.commit(2).expect(kerr.UnknownMemberID)
			p.request.MemberID, p.request.Generation = member, generation+1
			p.commit(3).expect(kerr.IllegalGeneration)
			p.request.Generation = generation
			p.commit(4).ok()
			p.end(true).ok()
			h.expectStable(4)
		})
	}
}

func TestVersion6OfTransactionalCommitGetsSpecificErrors(t *testing.T) {
	h := newHarness(t)
	p := h.producer(1)
	expect := func(specific *kerr.Error) {
		t.Helper()
		p.request.Version = 5
		p.commit(1).expect(kerr.IllegalGeneration)
		p.request.Version = 6
		p.commit(1).expect(specific)
	}
	p.request.MemberID, p.request.Generation = "stranger", 1
	expect(kerr.GroupIDNotFound)
	a, _ := h.stableConsumers()
	p.request.MemberID, p.request.Generation = a.request.MemberID, a.request.MemberEpoch+1
	expect(kerr.StaleMemberEpoch)
}

func TestDeletedOffsetsDoNotReturnWithAMarker(t *testing.T) {
	for name, remove := range map[string]func(*harness){
		"group": func(h *harness) {
			send(h, func(r *kmsg.DeleteGroupsResponseGroup) int16 { return r.ErrorCode },
				func(reply Reply[kmsg.DeleteGroupsResponseGroup]) { h.shard.DeleteGroup(h.now, testGroup, reply) }).ok()
		},
		"topic": func(h *harness) {
			h.setTopics(payments)
			h.setTopics(orders, payments)
		},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHarness(t)
			p := h.producer(1)
			p.commit(7).ok()
			remove(h)
			p.end(true).ok()
			h.expectStable(-1)
		})
	}
}

func TestOpenTransactionOutlivesRetentionAndThenFreesItsMemory(t *testing.T) {
	h := newHarness(t)
	p, retention := h.producer(1), DefaultTiming().OffsetRetention+time.Hour
	h.commit("", -1, 5).ok()
	p.commit(7).ok()
	h.advance(retention)
	h.expectOffset(orders.Name, 5)
	p.end(false).ok()
	h.advance(retention)
	h.expectState("absent")
	expectEqual(t, "memory", h.memory.Used(), producerOverhead)
}

func TestIdleProducersAreBoundedWithoutForgettingTheirMarkers(t *testing.T) {
	h := newHarness(t)
	open, late := h.producer(1), h.producer(2)
	open.commit(7).ok()
	verified := late.verify()
	late.end(false).ok()
	for id := range int64(10 * keptProducers) {
		h.producer(100 + id).end(true).ok()
	}
	late.commitVerified(8, verified).expect(kerr.CoordinatorNotAvailable)
	open.end(true).ok()
	h.expectStable(7)
	if kept := len(h.shard.producers.byID); kept > 2*keptProducers+1 {
		t.Errorf("the shard has loaded %d producers", kept)
	}
}

func TestWithoutMemoryPendingOffsetsCanOnlyReplaceOthers(t *testing.T) {
	h := newHarness(t)
	h.leaveFree(0)
	h.producer(1).commit(7).expect(kerr.CoordinatorNotAvailable)

	h = newHarness(t)
	h.commit("", -1, 5).ok()
	h.leaveFree(0)
	fitting := pendingAllowance / pendingBytes(committedOffset{})
	for id := range fitting {
		h.producer(id).commit(7).ok()
	}
	h.producer(fitting).commit(7).expect(kerr.CoordinatorNotAvailable)
	h.producer(0).end(true).ok()
	h.producer(fitting).commit(8).ok()
}
