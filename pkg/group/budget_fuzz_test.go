package group

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/group/internal/budget"
	"github.com/highwater-io/highwater/pkg/ident"
)

const (
	// fuzzedGroups all get the same requests, so that an error per group stands out from unchargedBytes.
	fuzzedGroups = 16
	fuzzedTopics = 64
	fuzzedSteps  = 12
	// unchargedBytes allows for the shard itself and the runtime's own allocations.
	unchargedBytes = 24 << 10
)

// A script is a sequence of pairs: one of these steps, and a size.
const (
	stepSubscribe byte = iota
	stepSubscribeByRegex
	stepHeartbeat
	stepLeave
	stepJoinClassic
	stepSyncClassic
	stepCommit
	stepDeleteOffsets
	stepDeleteGroup
	stepRead
	stepCreateTopics
	stepGrowTopics
	stepDeleteTopics
	stepWait
	stepFailover
	stepLeaveFree
	steps
)

// scriptedGroup holds the clients of one group.
type scriptedGroup struct {
	h         *harness
	id        string
	consumers []*consumerClient
	classics  []*classicClient
}

// decoded returns a request as a handler gets it. Its byte slices alias a large buffer, which shows if the shard keeps one.
func decoded[R kmsg.Request](req R) R {
	out := kmsg.RequestForKey(req.Key())
	out.SetVersion(req.GetVersion())
	if err := out.ReadFrom(req.AppendTo(make([]byte, 0, 32<<10))); err != nil {
		panic(err)
	}
	return out.(R)
}

func scriptedTopic(i int) string { return fmt.Sprint(strings.Repeat("t", 1+i%4*60), i) }

func scriptedTopics(n int) (names []string) {
	for i := range n {
		names = append(names, scriptedTopic(i))
	}
	return names
}

func (g *scriptedGroup) heartbeat(c *consumerClient) {
	resp := c.send(func(req *kmsg.ConsumerGroupHeartbeatRequest) { *req = *decoded(req) }).resp
	if resp == nil || resp.ErrorCode != 0 {
		return
	}
	if c.request.MemberEpoch = resp.MemberEpoch; resp.Assignment != nil {
		c.request.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		for _, t := range resp.Assignment.Topics {
			c.request.Topics = append(c.request.Topics, kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: t.TopicID, Partitions: slices.Clone(t.Partitions)})
		}
	}
}

func (g *scriptedGroup) addConsumer(names []string, regex *string) {
	c := g.h.consumerOf(g.id, fmt.Sprint("m", len(g.consumers)), names...)
	c.request.SubscribedTopicRegex = regex
	g.consumers = append(g.consumers, c)
	g.heartbeat(c)
}

func (g *scriptedGroup) joinClassic(size int) {
	c := g.h.classic()
	for i := range size % 4 * 19 {
		c.protocols = append(c.protocols, fmt.Sprint("protocol-", i))
	}
	req := c.joinRequest()
	req.Version, req.Group = 3, g.id
	req.Protocols[0].Metadata = (&kmsg.ConsumerMemberMetadata{Version: 1, Topics: scriptedTopics(size), UserData: make([]byte, size*size%5000)}).AppendTo(nil)
	g.classics = append(g.classics, c)
	c.send(decoded(req))
}

func (g *scriptedGroup) syncClassic(size int) {
	var assignment kmsg.ConsumerMemberAssignment
	req := &kmsg.SyncGroupRequest{Version: 3, Group: g.id}
	for i, c := range g.classics {
		assignment.Topics = nil
		for _, name := range scriptedTopics(size) {
			assignment.Topics = append(assignment.Topics, kmsg.ConsumerMemberAssignmentTopic{Topic: name, Partitions: []int32{int32(i)}})
		}
		req.GroupAssignment = append(req.GroupAssignment, kmsg.SyncGroupRequestGroupAssignment{MemberID: c.id, MemberAssignment: assignment.AppendTo(nil)})
	}
	for _, c := range g.classics {
		req.MemberID, req.Generation = c.id, c.generation
		g.h.shard.SyncGroup(g.h.now, decoded(req), ignore)
	}
}

func (g *scriptedGroup) commit(size int) {
	req := &kmsg.OffsetCommitRequest{Version: 9, Group: g.id, Generation: -1}
	if len(g.consumers) > 0 {
		req.MemberID, req.Generation = g.consumers[0].request.MemberID, g.consumers[0].request.MemberEpoch
	} else if len(g.classics) > 0 {
		req.MemberID, req.Generation = g.classics[0].id, g.classics[0].generation
	}
	metadata := strings.Repeat("m", size%4*65)
	for _, t := range g.h.topics[:min(size, len(g.h.topics))] {
		topic := kmsg.OffsetCommitRequestTopic{Topic: t.Name}
		for index := range t.Partitions {
			topic.Partitions = append(topic.Partitions, kmsg.OffsetCommitRequestTopicPartition{Partition: index, Metadata: &metadata})
		}
		req.Topics = append(req.Topics, topic)
	}
	g.h.shard.OffsetCommitFrom(g.h.now, g.h.client, decoded(req), ignore)
}

// deleteOffsets deletes all offsets but those of the first partitions.
func (g *scriptedGroup) deleteOffsets(kept int32) {
	req := &kmsg.OffsetDeleteRequest{Group: g.id}
	for _, t := range g.h.topics {
		topic := kmsg.OffsetDeleteRequestTopic{Topic: t.Name}
		for index := kept; index < t.Partitions; index++ {
			topic.Partitions = append(topic.Partitions, kmsg.OffsetDeleteRequestTopicPartition{Partition: index})
		}
		req.Topics = append(req.Topics, topic)
	}
	g.h.shard.OffsetDelete(g.h.now, decoded(req), ignore)
}

func (g *scriptedGroup) leave(size int) {
	if size%2 == 0 && len(g.consumers) > 0 {
		g.consumers[0].send(withEpoch(leaveEpoch))
		g.consumers = g.consumers[1:]
	} else if len(g.classics) > 0 {
		g.h.shard.LeaveGroup(g.h.now, decoded(&kmsg.LeaveGroupRequest{Version: 2, Group: g.id, MemberID: g.classics[0].id}), ignore)
		g.classics = g.classics[1:]
	}
}

func (g *scriptedGroup) request(step byte, size int) {
	h := g.h
	switch step {
	case stepSubscribe:
		g.addConsumer(scriptedTopics(size), nil)
	case stepSubscribeByRegex:
		g.addConsumer(nil, new(fmt.Sprintf("t{%d,}[0-9]+", size)))
	case stepHeartbeat:
		for _, c := range g.consumers {
			g.heartbeat(c)
		}
		for _, c := range g.classics {
			_ = h.shard.Heartbeat(h.now, h.client, &kmsg.HeartbeatRequest{Group: g.id, MemberID: c.id, Generation: c.generation})
		}
	case stepLeave:
		g.leave(size)
	case stepJoinClassic:
		g.joinClassic(size)
	case stepSyncClassic:
		g.syncClassic(size)
	case stepCommit:
		g.commit(size)
	case stepDeleteOffsets:
		g.deleteOffsets(int32(size))
	case stepDeleteGroup:
		h.shard.DeleteGroup(h.now, g.id, ignore)
	case stepRead:
		h.shard.ListGroups()
		h.shard.DescribeGroup(g.id, 5)
		h.shard.DescribeConsumerGroup(g.id)
		h.shard.OffsetFetch(h.now, &kmsg.OffsetFetchRequestGroup{Group: g.id, MemberEpoch: -1}, ignore)
	}
	h.drain()
}

func ignore[T any](*T, *kerr.Error) {}

// runScript applies each step to the shard or to all groups, and returns the groups' clients.
func (h *harness) runScript(script []byte) (groups []*scriptedGroup) {
	for i := range fuzzedGroups {
		groups = append(groups, &scriptedGroup{h: h, id: fmt.Sprint("group-", i)})
	}
	var created int
	h.setTopics()
	for pair := range slices.Chunk(script[:min(len(script)/2, fuzzedSteps)*2], 2) {
		step, size, topics := pair[0]%steps, int(pair[1]), slices.Clone(h.topics)
		limit, excess := max(h.memory.Used(), h.memory.Capacity()), h.tenants.memory.Of(h.client.Principal).Excess
		switch step {
		case stepCreateTopics:
			for i := len(topics); i < min(size, fuzzedTopics); i++ {
				created++
				topics = append(topics, Topic{ID: ident.UUID{byte(created), byte(created >> 8)}, Name: scriptedTopic(i), Partitions: 1})
			}
			h.setTopics(topics...)
		case stepGrowTopics:
			for i := range topics {
				topics[i].Partitions = max(topics[i].Partitions, int32(size%64))
			}
			h.setTopics(topics...)
		case stepDeleteTopics:
			h.setTopics(topics[:min(size, len(topics))]...)
		case stepWait:
			h.advance(time.Duration(size) * time.Second)
		case stepFailover:
			h.failover()
		case stepLeaveFree:
			h.leaveFree(min(int64(size)<<10, h.memory.Capacity()-h.memory.Used()))
		default:
			for _, g := range groups {
				g.request(step, size)
			}
		}
		// A failover and a rebalance may overdraw the pool. New metadata, which heartbeats pick up, may do so only by what is
		// left of half the principal's allowance.
		allowed := budget.Allowance(h.tenants.memory.Of(h.client.Principal).Bytes) / 2
		limit += max(allowed-excess, 0)
		if used := h.memory.Used(); used > limit && (step == stepHeartbeat || step == stepCreateTopics || step == stepGrowTopics) {
			h.t.Errorf("step %d overdraws the pool by %d bytes", step, used-limit)
		}
	}
	return groups
}

// FuzzGroupsRetainOnlyWhatIsCharged runs a script of requests, topic changes and failovers, and compares the heap that
// dropping the shard frees with what the shard was charged.
func FuzzGroupsRetainOnlyWhatIsCharged(f *testing.F) {
	for _, script := range [][]byte{
		{stepSubscribe, 16, stepCreateTopics, 16, stepGrowTopics, 57, stepHeartbeat, 0, stepRead, 0},
		{stepSubscribe, 16, stepLeaveFree, 8, stepCreateTopics, 16, stepGrowTopics, 57, stepHeartbeat, 0},
		{stepSubscribe, 48, stepLeaveFree, 48, stepCreateTopics, 57, stepHeartbeat, 0},
		{stepSubscribeByRegex, 1, stepCreateTopics, 64, stepWait, 11, stepHeartbeat, 0, stepFailover, 0},
		{stepCreateTopics, 64, stepSubscribe, 64, stepSubscribe, 1, stepLeave, 0, stepHeartbeat, 0},
		{stepJoinClassic, 67, stepJoinClassic, 200, stepWait, 7, stepSyncClassic, 57, stepFailover, 0},
		{stepCreateTopics, 8, stepJoinClassic, 100, stepWait, 4, stepSyncClassic, 8, stepSubscribe, 8, stepLeave, 0},
		{stepCreateTopics, 8, stepGrowTopics, 57, stepCommit, 9, stepDeleteOffsets, 1},
		{stepCreateTopics, 64, stepCommit, 64, stepDeleteTopics, 1, stepDeleteGroup, 0},
	} {
		f.Add(script)
	}
	f.Fuzz(func(t *testing.T, script []byte) {
		h := newHarness(t)
		clients := h.runScript(script)
		charged, withShard := h.memory.Used()-h.otherShards, liveHeap()
		h.close()
		h.shard = NewShard(Config{Memory: h.memory})
		retained := withShard - liveHeap()
		runtime.KeepAlive(clients)
		t.Logf("%d bytes are retained and %d are charged", retained, charged)
		if retained > charged+charged/20+unchargedBytes {
			t.Fail()
		}
	})
}
