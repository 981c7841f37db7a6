package group

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/group/internal/record"
	"github.com/highwater-io/highwater/pkg/ident"
)

const week = 7 * 24 * time.Hour

// The expected values are those of Kafka's Utils.abs(id.hashCode()) % 50.
func TestGroupsHashToKafkasPartitions(t *testing.T) {
	for id, want := range map[string]int32{"orders": 31, "polygenelubricants": 0, "größe😀": 14, "": 0} {
		expectEqual(t, id, PartitionFor(id, 50), want)
	}
}

func TestCommittedOffsetSurvivesFailover(t *testing.T) {
	h := newHarness(t)
	req, note := commitRequest("", -1, orders.Name, 42), strings.Repeat("é", MaxOffsetMetadataBytes)
	req.Topics[0].Partitions[0].LeaderEpoch, req.Topics[0].Partitions[0].Metadata = 3, new(note)
	h.sendCommit(req).ok()
	h.failover()
	got := h.fetch(orders.Name).ok().Topics[0].Partitions[0]
	expectEqual(t, "offset", fmt.Sprintf("%d %d %s", got.Offset, got.LeaderEpoch, *got.Metadata), "42 3 "+note)
}

func TestUncommittedOffsetIsNeverReported(t *testing.T) {
	h := newHarness(t)
	h.commit("", -1, 1).ok()
	h.stalled = true
	committing, fetching := h.commit("", -1, 2).waits(), h.fetch(orders.Name).waits()
	h.advance(5 * time.Second)
	committing.expect(kerr.CoordinatorNotAvailable)
	fetching.expect(kerr.CoordinatorLoadInProgress)
	h.commit("", -1, 3).expect(kerr.CoordinatorNotAvailable)
	h.stalled = false
	h.drain()
	h.expectOffset(orders.Name, 2)
}

func TestInvalidCommitsStoreNothing(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*kmsg.OffsetCommitRequest)
		want   *kerr.Error
	}{
		"unknown topic":     {func(r *kmsg.OffsetCommitRequest) { r.Topics[0].Topic = "x" }, kerr.UnknownTopicOrPartition},
		"unknown partition": {func(r *kmsg.OffsetCommitRequest) { r.Topics[0].Partitions[0].Partition = 4 }, kerr.UnknownTopicOrPartition},
		"unknown group":     {func(r *kmsg.OffsetCommitRequest) { r.Generation = 1 }, kerr.GroupIDNotFound},
		"the same before 9": {func(r *kmsg.OffsetCommitRequest) { r.Version, r.Generation = 8, 1 }, kerr.IllegalGeneration},
		"long group id":     {func(r *kmsg.OffsetCommitRequest) { r.Group = strings.Repeat("g", MaxIDBytes+1) }, kerr.InvalidGroupID},
		"long metadata": {func(r *kmsg.OffsetCommitRequest) {
			r.Topics[0].Partitions[0].Metadata = new(strings.Repeat("m", MaxOffsetMetadataBytes+1))
		}, kerr.OffsetMetadataTooLarge},
		"too large in total": {func(r *kmsg.OffsetCommitRequest) {
			r.Topics[0].Partitions[0].Metadata = new(strings.Repeat("m", MaxOffsetMetadataBytes))
			for range MaxChangeBytes / MaxOffsetMetadataBytes {
				r.Topics = append(r.Topics, r.Topics[0])
			}
		}, kerr.InvalidCommitOffsetSize},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHarness(t)
			req := commitRequest("", -1, orders.Name, 1)
			c.change(req)
			h.sendCommit(req).expect(c.want)
			expectEqual(t, "groups and records", len(h.shard.ListGroups())+len(h.log), 0)
		})
	}
}

func TestOnlyMembersCommitToAnActiveGroup(t *testing.T) {
	classic, consumer := newHarness(t), newHarness(t)
	classic.stableClassic()
	consumer.stableConsumers()
	classic.commit("", -1, 1).expect(kerr.UnknownMemberID)
	consumer.commit("", -1, 1).expect(kerr.UnknownMemberID)
}

func TestOffsetsEndWithTheirTopic(t *testing.T) {
	h := newHarness(t)
	h.commit("", -1, 1).ok()
	h.sendCommit(commitRequest("", -1, payments.Name, 2)).ok()
	h.setTopics(payments)
	h.setTopics(orders, payments)
	h.expectOffset(orders.Name, -1)
	h.expectOffset(payments.Name, 2)

	h.topics = topicList{{ID: ident.UUID{9}, Name: payments.Name, Partitions: 1}} // recreated during the failover
	h.failover()
	h.expectOffset(payments.Name, -1)
}

func TestOffsetWithoutTopicIDEndsWithItsTopic(t *testing.T) {
	h := newHarness(t)
	req := commitRequest("", -1, orders.Name, 1)
	req.Version, req.RetentionTimeMillis = 2, week.Milliseconds() // stored in a format without the id
	h.sendCommit(req).ok()
	h.failover()
	h.setTopics(orders)
	h.expectOffset(orders.Name, 1)
	h.setTopics(Topic{ID: ident.UUID{9}, Name: orders.Name, Partitions: 1})
	h.expectOffset(orders.Name, -1)
}

func TestTopicIDsKeepOffsetsApartFromARecreatedTopic(t *testing.T) {
	h := newHarness(t)
	commit := func(id ident.UUID, offset int64) *call[kmsg.OffsetCommitResponse] {
		req := commitRequest("", -1, orders.Name, offset)
		req.Version, req.Topics[0].TopicID = 10, id
		return h.sendCommit(req)
	}
	fetch := func(topics ...kmsg.OffsetFetchRequestGroupTopic) kmsg.OffsetFetchResponseGroupTopic {
		req := &kmsg.OffsetFetchRequestGroup{Group: testGroup, MemberEpoch: -1, Topics: topics}
		return send(h, func(r *kmsg.OffsetFetchResponseGroup) int16 { return r.ErrorCode },
			func(reply Reply[kmsg.OffsetFetchResponseGroup]) { h.shard.OffsetFetch(h.now, req, reply) }).ok().Topics[0]
	}
	offsetIn := func(id ident.UUID) int64 {
		topic := kmsg.OffsetFetchRequestGroupTopic{Topic: orders.Name, TopicID: id, Partitions: []int32{0}}
		return fetch(topic).Partitions[0].Offset
	}
	other := ident.UUID{9}
	expectEqual(t, "id in the response", commit(orders.ID, 1).ok().Topics[0].TopicID, orders.ID)
	commit(other, 2).expect(kerr.UnknownTopicID)
	expectEqual(t, "offset", offsetIn(orders.ID), 1)
	expectEqual(t, "offset in the other topic", offsetIn(other), -1)
	expectEqual(t, "id among all offsets", fetch().TopicID, orders.ID)

	// Kafka before 4.4 stores pending offsets without the id, and their marker can follow a failover.
	h.shard.groups.byID[testGroup].offsets.committed[orders.Name][0].topicID = ident.UUID{}
	expectEqual(t, "offset without an id", offsetIn(orders.ID), 1)
	expectEqual(t, "id of an offset without one", fetch().TopicID, orders.ID)
}

// jump moves the wall clock, and lets the retention check run without ending a session.
func (h *harness) jump(d time.Duration) {
	h.now.WallMillis += d.Milliseconds()
	h.shard.retentionCheck = h.now.Monotonic
	h.advance(0)
}

func TestOffsetsExpireAWeekAfterTheirLastUse(t *testing.T) {
	for name, start := range map[string]func(*harness) (member string, generation int32, leave func()){
		"classic": func(h *harness) (string, int32, func()) {
			a, b := h.stableClassic()
			return a.id, a.generation, func() { h.leave(a.id, nil).ok(); h.leave(b.id, nil).ok() }
		},
		"consumer": func(h *harness) (string, int32, func()) {
			h.stableConsumers()
			return "a", 2, func() { h.leave("a", nil).ok(); h.leave("b", nil).ok() }
		},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHarness(t)
			member, generation, leave := start(h)
			h.commit(member, generation, 1).ok()
			h.sendCommit(commitRequest(member, generation, payments.Name, 2)).ok()
			h.jump(2 * week)
			h.expectOffset(orders.Name, 1)
			h.expectOffset(payments.Name, -1) // no member subscribes to it
			leave()
			h.jump(week - time.Hour)
			h.failover()
			h.advance(50 * time.Minute)
			h.expectOffset(orders.Name, 1)
			h.advance(10 * time.Minute)
			h.expectState("absent")
			expectEqual(t, "stored keys", len(h.compacted()), 0)
			expectEqual(t, "memory", h.memory.Used(), 0)
		})
	}
}

func TestOffsetsExpireOnlyByTimeThatHasCertainlyPassed(t *testing.T) {
	h := newHarness(t)
	h.commit("", -1, 1).ok()
	h.now.UncertainMillis = week.Milliseconds()
	h.jump(2*week - time.Hour)
	h.expectOffset(orders.Name, 1)
	h.jump(time.Hour)
	h.expectState("absent")
}

func TestAbandonedClassicJoinDoesNotShortenRetention(t *testing.T) {
	h := newHarness(t)
	c := h.consumer("c")
	c.heartbeat("epoch 1: orders[0 1 2 3]")
	h.commit("c", 1, 1).ok()
	h.jump(2 * week)
	c.send(withEpoch(leaveEpoch)).ok()
	h.classic().join().waits()
	h.failover()
	h.advance(time.Hour)
	h.expectOffset(orders.Name, 1)
}

func TestOldClientsChooseTheirRetention(t *testing.T) {
	h := newHarness(t)
	for topic, retention := range map[string]int64{orders.Name: time.Hour.Milliseconds(), payments.Name: math.MaxInt64} {
		req := commitRequest("", -1, topic, 1)
		req.Version, req.RetentionTimeMillis = 2, retention
		h.sendCommit(req).ok()
	}
	h.failover()
	h.advance(time.Hour)
	h.expectOffset(orders.Name, -1)
	h.jump(2 * week)
	h.expectOffset(payments.Name, 1)
}

func TestDeletionSparesWhatIsInUse(t *testing.T) {
	h := newHarness(t)
	deleteGroup := func() *call[kmsg.DeleteGroupsResponseGroup] {
		return send(h, func(r *kmsg.DeleteGroupsResponseGroup) int16 { return r.ErrorCode },
			func(reply Reply[kmsg.DeleteGroupsResponseGroup]) { h.shard.DeleteGroup(h.now, testGroup, reply) })
	}
	deleteOffset := func(topic string) *call[kmsg.OffsetDeleteResponse] {
		req := &kmsg.OffsetDeleteRequest{Group: testGroup, Topics: []kmsg.OffsetDeleteRequestTopic{{Topic: topic, Partitions: make([]kmsg.OffsetDeleteRequestTopicPartition, 1)}}}
		return send(h, func(r *kmsg.OffsetDeleteResponse) int16 { return r.Topics[0].Partitions[0].ErrorCode },
			func(reply Reply[kmsg.OffsetDeleteResponse]) { h.shard.OffsetDelete(h.now, req, reply) })
	}
	deleteGroup().expect(kerr.GroupIDNotFound)
	a := h.consumer("a")
	a.request.SubscribedTopicNames, a.request.SubscribedTopicRegex = nil, new("ord.*")
	a.heartbeat("epoch 1: orders[0 1 2 3]")
	h.commit("a", 1, 1).ok()
	h.sendCommit(commitRequest("a", 1, payments.Name, 2)).ok()
	deleteGroup().expect(kerr.NonEmptyGroup)
	deleteOffset(orders.Name).expect(kerr.GroupSubscribedToTopic)
	deleteOffset(payments.Name).ok()
	h.failover()
	h.expectOffset(payments.Name, -1)
	h.expectOffset(orders.Name, 1)

	a.send(withEpoch(leaveEpoch)).ok()
	h.stalled = true
	deleting, fetching := deleteGroup().waits(), h.fetch(orders.Name).waits()
	h.stalled = false
	h.drain()
	deleting.ok()
	expectEqual(t, "offset", fetching.ok().Topics[0].Partitions[0].Offset, -1)
	expectEqual(t, "stored keys", len(h.compacted()), 0)
}

func TestFullMemoryStopsGrowthButNotExistingGroups(t *testing.T) {
	h := newHarness(t)
	a, b := h.stableClassic()
	h.commit(a.id, a.generation, 1).ok()
	h.otherShards = h.memory.Capacity() - h.memory.Used()
	h.memory.Overdraw(h.otherShards)

	h.classic().join().expect(kerr.GroupMaxSizeReached)
	h.consumer("c").send(nil).expect(kerr.GroupMaxSizeReached)
	h.sendCommit(commitRequest(a.id, a.generation, payments.Name, 1)).expect(kerr.InvalidCommitOffsetSize)
	expectEqual(t, "event", h.events[len(h.events)-1].Kind, LimitReached)
	h.commit(a.id, a.generation, 2).ok()

	h.failover()
	a.protocols, a.owned = []string{"range", "cooperative-sticky"}, []int32{0, 1}
	a.join()
	b.join().ok()
	a.sync(map[*classicClient][]byte{a: classicAssignment(0, 1, 2, 3), b: classicAssignment(0, 1, 2, 3)}).ok()
	a.owned = make([]int32, 200)
	a.join().waits()
	a.owned = make([]int32, 400)
	a.join().expect(kerr.GroupMaxSizeReached) // the allowance does not grow with the group
}

func TestGroupSizeIsLimited(t *testing.T) {
	h := newHarness(t)
	h.stableClassic()
	for i := 2; i < MaxMembers; i++ {
		h.shard.groups.byID[testGroup].protocol.(*classicGroup).pending[fmt.Sprint(i)] = ident.Never
	}
	h.classic().join().expect(kerr.GroupMaxSizeReached)
}

func TestLoadingSkipsForeignAndMalformedRecords(t *testing.T) {
	h := newHarness(t)
	h.stableConsumers()
	h.commit("a", 2, 7).ok()
	h.log = append(h.log,
		batch.Record{Key: []byte{0, 17, 0, 1, 's'}, Value: []byte{0, 0}}, // a streams group of Apache Kafka
		batch.Record{Key: offsetKey(testGroup, payments.Name, 0), Value: []byte{0, 4}},
		batch.Record{Key: record.Key{Type: record.Member, Group: testGroup, Name: "a"}.Encode(), Value: []byte{0, 0, 9}})
	h.events = nil
	h.failover()
	expectEqual(t, "reported records", len(h.events), 2)
	h.expectState("classic Empty")
	h.expectOffset(orders.Name, 7)
}
