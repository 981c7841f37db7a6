package group

import (
	"fmt"
	"iter"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/journal"
	"github.com/highwater-io/highwater/pkg/membudget"
	"github.com/highwater-io/highwater/pkg/metadata"
)

const (
	testGroup        = "g"
	sessionTimeout   = 10 * time.Second
	rebalanceTimeout = time.Minute
)

var (
	orders   = Topic{ID: ident.UUID{1}, Name: "orders", Partitions: 4}
	payments = Topic{ID: ident.UUID{2}, Name: "payments", Partitions: 2}
)

type topicList []Topic

func (l topicList) find(match func(Topic) bool) (Topic, bool) {
	if i := slices.IndexFunc(l, match); i >= 0 {
		return l[i], true
	}
	return Topic{}, false
}

func (l topicList) ByName(name string) (Topic, bool) {
	return l.find(func(t Topic) bool { return t.Name == name })
}

func (topicList) Restorable(ident.UUID) bool { return false }

func (topicList) PausedMillis(string, int64, int64) int64 { return 0 }

func (l topicList) ByID(id ident.UUID) (Topic, bool) {
	return l.find(func(t Topic) bool { return t.ID == id })
}

func (l topicList) All() iter.Seq[Topic] { return slices.Values(l) }

// harness owns a shard, its clock and its partition. Writes commit immediately unless stalled is set.
type harness struct {
	image  *metadata.Image
	t      *testing.T
	shard  *Shard
	now    Time
	topics topicList
	memory *membudget.Quota
	// client sends the requests.
	client  Client
	tenants Tenants
	// otherShards is the part of memory that the test has filled.
	otherShards int64
	// log has the records outside of transactions, and batches everything that was written.
	log     []batch.Record
	batches []byte
	stalled bool
	ids     byte
	events  []Event
}

func newHarness(t *testing.T) *harness {
	h := &harness{t: t, now: Time{WallMillis: 1_700_000_000_000}, topics: topicList{orders, payments}, memory: membudget.NewQuota(64 << 20)}
	h.image = metadata.Empty()
	h.client = Client{ID: "client", Host: "/host", Principal: "User:a"}
	h.load()
	t.Cleanup(h.close)
	return h
}

func (h *harness) load() {
	h.t.Helper()
	h.batches = nil
	for _, r := range h.log {
		h.batches = batch.NewBuilder(0, 0, r.Timestamp).Append(r.Key, r.Value).AppendTo(h.batches)
	}
	h.loadBatches()
}

// replay is a failover without compaction, which keeps the transactions.
func (h *harness) replay() {
	h.t.Helper()
	h.close()
	h.loadBatches()
}

func (h *harness) loadBatches() {
	h.t.Helper()
	h.shard = NewShard(Config{
		Timing: DefaultTiming(), Memory: h.memory, Tenants: &h.tenants,
		NewID:   func() ident.UUID { h.ids++; return ident.UUID{h.ids} },
		Observe: func(e Event) { h.events = append(h.events, e) },
	})
	h.shard.env.image = func() *metadata.Image { return h.image }
	if err := h.shard.Load(h.batches); err != nil {
		h.t.Fatal(err)
	}
	h.shard.Activate(h.now, h.topics)
	h.drain()
}

func (h *harness) close() {
	h.shard.Close()
	h.deliver()
	if used := h.memory.Used() - h.otherShards; used != 0 || h.tenants.memory.Len() > 0 {
		h.t.Errorf("a closed shard holds %d bytes, and its tenants %v", used, h.tenants.memory)
	}
}

// failover loses the uncommitted writes, compacts the log and loads it into a new shard.
func (h *harness) failover() {
	h.t.Helper()
	h.close()
	h.stalled, h.log = false, h.compacted()
	h.load()
}

func (h *harness) compacted() (kept []batch.Record) {
	latest := map[string]int{}
	for i, r := range h.log {
		latest[string(r.Key)] = i
	}
	for i, r := range h.log {
		if latest[string(r.Key)] == i && r.Value != nil {
			kept = append(kept, r)
		}
	}
	return kept
}

func (h *harness) deliver() {
	for _, reply := range h.shard.TakeReplies() {
		reply()
	}
}

func (h *harness) drain() {
	for !h.stalled && h.shard.HasWrites() {
		write := h.shard.NextWrite(h.now)
		h.batches = append(h.batches, write...)
		if err := (journal.Loader{Record: func(header batch.Header, r batch.Record) {
			if !header.IsTransactional() {
				h.log = append(h.log, r)
			}
		}}).Read(write); err != nil {
			h.t.Fatal(err)
		}
		h.shard.Committed()
	}
	h.deliver()
}

// advance moves both clocks, and ticks only at the shard's deadlines.
func (h *harness) advance(d time.Duration) {
	for end := h.now.Monotonic.Add(d); h.now.Monotonic < end || h.shard.NextDeadline() <= end; {
		next := max(min(h.shard.NextDeadline(), end), h.now.Monotonic)
		h.now = Time{next, h.now.WallMillis + next.Sub(h.now.Monotonic).Milliseconds(), h.now.UncertainMillis}
		if h.shard.NextDeadline() <= next {
			h.shard.Tick(h.now)
			h.drain()
		}
	}
}

func (h *harness) setTopics(topics ...Topic) {
	h.topics = topics
	h.shard.TopicsChanged(h.now, h.topics, true)
	h.drain()
}

func (h *harness) expectState(want string) {
	h.t.Helper()
	got := "absent"
	for _, g := range h.shard.ListGroups() {
		if g.Group == testGroup {
			got = g.GroupType + " " + g.GroupState
		}
	}
	if got != want {
		h.t.Fatalf("the group is %s, want %s", got, want)
	}
}

// call is a request whose reply may still be outstanding.
type call[T any] struct {
	h    *harness
	done bool
	resp *T
	code int16
}

// send makes a request. codeOf reads the error code from a response.
func send[T any](h *harness, codeOf func(*T) int16, request func(Reply[T])) *call[T] {
	c := &call[T]{h: h}
	request(func(resp *T, err *kerr.Error) {
		if c.done {
			h.t.Error("a request got 2 replies")
		}
		if c.done, c.resp, c.code = true, resp, errorCode(err); err == nil {
			c.code = codeOf(resp)
		}
	})
	h.drain()
	return c
}

func (c *call[T]) expect(want *kerr.Error) *T {
	c.h.t.Helper()
	if !c.done {
		c.h.t.Fatalf("no reply yet, want %v", want)
	}
	if c.code != errorCode(want) {
		c.h.t.Fatalf("got %v, want %v", kerr.ErrorForCode(c.code), want)
	}
	return c.resp
}

func (c *call[T]) ok() *T {
	c.h.t.Helper()
	return c.expect(nil)
}

func (c *call[T]) waits() *call[T] {
	c.h.t.Helper()
	if c.done {
		c.h.t.Fatalf("replied too early: %+v, %v", c.resp, kerr.ErrorForCode(c.code))
	}
	return c
}

func expectEqual[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("%s: got %v, want %v", what, got, want)
	}
}

// classicClient is a member that uses the classic protocol and subscribes to orders.
type classicClient struct {
	h          *harness
	id         string
	instance   *string
	generation int32
	protocols  []string
	owned      []int32 // reported by a cooperative member
}

func (h *harness) classic() *classicClient { return &classicClient{h: h, protocols: []string{"range"}} }

func (c *classicClient) joinRequest() *kmsg.JoinGroupRequest {
	req := &kmsg.JoinGroupRequest{
		Version: 9, Group: testGroup, MemberID: c.id, InstanceID: c.instance, ProtocolType: consumerProtocolType,
		SessionTimeoutMillis: int32(sessionTimeout.Milliseconds()), RebalanceTimeoutMillis: int32(rebalanceTimeout.Milliseconds()),
	}
	subscription := kmsg.ConsumerMemberMetadata{
		Version: 1, Topics: []string{orders.Name}, OwnedPartitions: []kmsg.ConsumerMemberMetadataOwnedPartition{{Topic: orders.Name, Partitions: c.owned}},
	}
	for _, name := range c.protocols {
		req.Protocols = append(req.Protocols, kmsg.JoinGroupRequestProtocol{Name: name, Metadata: subscription.AppendTo(nil)})
	}
	return req
}

func (c *classicClient) send(req *kmsg.JoinGroupRequest) *call[kmsg.JoinGroupResponse] {
	return send(c.h, func(r *kmsg.JoinGroupResponse) int16 {
		if r.ErrorCode == 0 || r.ErrorCode == kerr.MemberIDRequired.Code {
			c.id, c.generation = r.MemberID, r.Generation
		}
		return r.ErrorCode
	}, func(reply Reply[kmsg.JoinGroupResponse]) {
		c.h.shard.JoinGroup(c.h.now, c.h.client, req, reply)
	})
}

// join obtains a member id first if the coordinator requires it.
func (c *classicClient) join() *call[kmsg.JoinGroupResponse] {
	if first := c.send(c.joinRequest()); first.code != kerr.MemberIDRequired.Code {
		return first
	}
	return c.send(c.joinRequest())
}

func classicAssignment(indexes ...int32) []byte {
	return (&kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: orders.Name, Partitions: indexes}}}).AppendTo(nil)
}

func (c *classicClient) sync(assignments map[*classicClient][]byte) *call[kmsg.SyncGroupResponse] {
	req := &kmsg.SyncGroupRequest{Version: 3, Group: testGroup, MemberID: c.id, InstanceID: c.instance, Generation: c.generation}
	for member, assignment := range assignments {
		req.GroupAssignment = append(req.GroupAssignment, kmsg.SyncGroupRequestGroupAssignment{MemberID: member.id, MemberAssignment: assignment})
	}
	return send(c.h, func(r *kmsg.SyncGroupResponse) int16 { return r.ErrorCode }, func(reply Reply[kmsg.SyncGroupResponse]) { c.h.shard.SyncGroup(c.h.now, req, reply) })
}

// expectAssignment syncs as a follower.
func (c *classicClient) expectAssignment(want ...int32) {
	c.h.t.Helper()
	var assignment kmsg.ConsumerMemberAssignment
	if err := assignment.ReadFrom(c.sync(nil).ok().MemberAssignment); err != nil {
		c.h.t.Fatal(err)
	}
	var got []int32
	for _, t := range assignment.Topics {
		got = append(got, t.Partitions...)
	}
	if !slices.Equal(got, want) {
		c.h.t.Fatalf("%s was assigned %v, want %v", c.id, got, want)
	}
}

func (c *classicClient) heartbeat(want *kerr.Error) {
	c.h.t.Helper()
	got := c.h.shard.Heartbeat(c.h.now, Client{}, &kmsg.HeartbeatRequest{Group: testGroup, MemberID: c.id, InstanceID: c.instance, Generation: c.generation})
	c.h.drain()
	expectEqual(c.h.t, "heartbeat", got, want)
}

func (h *harness) leave(id string, instance *string) *call[kmsg.LeaveGroupResponse] {
	req := &kmsg.LeaveGroupRequest{Version: 5, Group: testGroup, Members: []kmsg.LeaveGroupRequestMember{{MemberID: id, InstanceID: instance}}}
	return send(h, func(r *kmsg.LeaveGroupResponse) int16 { return r.Members[0].ErrorCode }, func(reply Reply[kmsg.LeaveGroupResponse]) { h.shard.LeaveGroup(h.now, req, reply) })
}

// stableClassic returns a group in generation 1 whose leader a has partitions 0 and 1 of orders, and b has 2 and 3.
func (h *harness) stableClassic(instances ...string) (a, b *classicClient) {
	h.t.Helper()
	a, b = h.classic(), h.classic()
	if len(instances) > 0 {
		a.instance, b.instance = &instances[0], &instances[1]
	}
	joins := []*call[kmsg.JoinGroupResponse]{a.join(), b.join()}
	h.advance(6 * time.Second)
	joins[0].ok()
	joins[1].ok()
	a.sync(map[*classicClient][]byte{a: classicAssignment(0, 1), b: classicAssignment(2, 3)}).ok()
	b.expectAssignment(2, 3)
	return a, b
}

// consumerClient is a member that uses the consumer protocol. It reports as owned whatever it was last assigned.
type consumerClient struct {
	h       *harness
	request kmsg.ConsumerGroupHeartbeatRequest
}

func (h *harness) consumer(id string) *consumerClient {
	return &consumerClient{h, kmsg.ConsumerGroupHeartbeatRequest{
		Version: 1, Group: testGroup, MemberID: id, RebalanceTimeoutMillis: int32(rebalanceTimeout.Milliseconds()),
		SubscribedTopicNames: []string{orders.Name}, Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
	}}
}

func (h *harness) regexConsumer(id, expression string) *consumerClient {
	c := h.consumer(id)
	c.request.SubscribedTopicNames, c.request.SubscribedTopicRegex = nil, &expression
	return c
}

// send sends a heartbeat and ignores the response, as if it was lost.
func (c *consumerClient) send(change func(*kmsg.ConsumerGroupHeartbeatRequest)) *call[kmsg.ConsumerGroupHeartbeatResponse] {
	req := c.request
	if change != nil {
		change(&req)
	}
	return send(c.h, func(r *kmsg.ConsumerGroupHeartbeatResponse) int16 { return r.ErrorCode }, func(reply Reply[kmsg.ConsumerGroupHeartbeatResponse]) {
		c.h.shard.ConsumerGroupHeartbeat(c.h.now, c.h.client, &req, reply)
	})
}

func withEpoch(epoch int32) func(*kmsg.ConsumerGroupHeartbeatRequest) {
	return func(req *kmsg.ConsumerGroupHeartbeatRequest) { req.MemberEpoch = epoch }
}

// heartbeat applies the response and compares the member's state with one such as "epoch 2: orders[0 1]".
func (c *consumerClient) heartbeat(want string) {
	c.h.t.Helper()
	resp := c.send(nil).ok()
	c.request.MemberEpoch, c.request.Topics = resp.MemberEpoch, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	got := []string{fmt.Sprintf("epoch %d:", resp.MemberEpoch)}
	for _, t := range resp.Assignment.Topics {
		c.request.Topics = append(c.request.Topics, kmsg.ConsumerGroupHeartbeatRequestTopic(t))
		topic, _ := c.h.topics.ByID(t.TopicID)
		got = append(got, fmt.Sprint(topic.Name, t.Partitions))
	}
	expectEqual(c.h.t, c.request.MemberID, strings.Join(got, " "), want)
}

// stableConsumers returns a group in epoch 2 in which a has partitions 0 and 1 of orders, and b has 2 and 3.
func (h *harness) stableConsumers(instances ...string) (a, b *consumerClient) {
	h.t.Helper()
	a, b = h.consumer("a"), h.consumer("b")
	if len(instances) > 0 {
		a.request.InstanceID, b.request.InstanceID = &instances[0], &instances[1]
	}
	a.heartbeat("epoch 1: orders[0 1 2 3]")
	b.heartbeat("epoch 2:")
	a.heartbeat("epoch 1: orders[0 1]")
	a.heartbeat("epoch 2: orders[0 1]")
	b.heartbeat("epoch 2: orders[2 3]")
	return a, b
}

func commitRequest(member string, generation int32, topic string, offset int64) *kmsg.OffsetCommitRequest {
	return &kmsg.OffsetCommitRequest{
		Version: 9, Group: testGroup, MemberID: member, Generation: generation, RetentionTimeMillis: -1,
		Topics: []kmsg.OffsetCommitRequestTopic{{Topic: topic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: offset, LeaderEpoch: -1}}}},
	}
}

func (h *harness) sendCommit(req *kmsg.OffsetCommitRequest) *call[kmsg.OffsetCommitResponse] {
	return send(h, func(r *kmsg.OffsetCommitResponse) int16 { return r.Topics[0].Partitions[0].ErrorCode },
		func(reply Reply[kmsg.OffsetCommitResponse]) { h.shard.OffsetCommitFrom(h.now, h.client, req, reply) })
}

// commit stores an offset for partition 0 of orders.
func (h *harness) commit(member string, generation int32, offset int64) *call[kmsg.OffsetCommitResponse] {
	return h.sendCommit(commitRequest(member, generation, orders.Name, offset))
}

func (h *harness) fetch(topic string) *call[kmsg.OffsetFetchResponseGroup] {
	req := &kmsg.OffsetFetchRequestGroup{Group: testGroup, MemberEpoch: -1, Topics: []kmsg.OffsetFetchRequestGroupTopic{{Topic: topic, Partitions: []int32{0}}}}
	return send(h, func(r *kmsg.OffsetFetchResponseGroup) int16 { return r.ErrorCode }, func(reply Reply[kmsg.OffsetFetchResponseGroup]) { h.shard.OffsetFetch(h.now, req, reply) })
}

func (h *harness) expectOffset(topic string, want int64) {
	h.t.Helper()
	expectEqual(h.t, "offset of "+topic, h.fetch(topic).ok().Topics[0].Partitions[0].Offset, want)
}
