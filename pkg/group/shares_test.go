package group

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/group/internal/record"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/membudget"
)

var wide = Topic{ID: ident.UUID{3}, Name: "wide", Partitions: 100}

// leaveFree lets other shards take all memory but the given bytes.
func (h *harness) leaveFree(bytes int64) {
	taken := h.memory.Capacity() - h.memory.Used() - bytes
	h.otherShards += taken
	h.memory.Overdraw(taken)
}

// commitTo commits the first partitions of wide as a client without membership.
func (h *harness) commitTo(group string, partitions int) *call[kmsg.OffsetCommitResponse] {
	req := commitRequest("", -1, wide.Name, 1)
	req.Group = group
	for index := 1; index < partitions; index++ {
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, kmsg.OffsetCommitRequestTopicPartition{Partition: int32(index)})
	}
	return h.sendCommit(req)
}

// abandonGroups creates groups with offsets until one is rejected.
func (h *harness) abandonGroups(prefix string, partitions int) (created int) {
	for h.commitTo(fmt.Sprint(prefix, created), partitions).code == 0 {
		created++
	}
	return created
}

func (h *harness) consumerOf(group, id string, topics ...string) *consumerClient {
	c := h.consumer(id)
	c.request.Group, c.request.SubscribedTopicNames = group, topics
	return c
}

func TestAbandonedOffsetsLeaveRoomForOtherGroups(t *testing.T) {
	h := newHarness(t)
	h.setTopics(orders, payments, wide)
	h.leaveFree(1 << 20)
	a := h.consumer("a")
	a.heartbeat("epoch 1: orders[0 1 2 3]")
	h.commit("a", 1, 1).ok()

	abandoned := h.abandonGroups("bulk-", 100)
	h.consumerOf("new", "m", orders.Name).send(nil).ok()
	h.commitTo("small", 1).ok()

	h.abandonGroups("small-", 1)
	h.consumerOf("newer", "m", orders.Name).send(nil).expect(kerr.GroupMaxSizeReached)
	h.consumer("b").heartbeat("epoch 2:")
	h.sendCommit(commitRequest("a", 1, payments.Name, 1)).ok()
	longer := commitRequest("", -1, wide.Name, 2)
	longer.Group, longer.Topics[0].Partitions[0].Metadata = "bulk-0", new("more metadata")
	h.sendCommit(longer).ok()

	kept := slices.DeleteFunc(h.shard.Summaries(), func(g Summary) bool { return len(g.Positions) != 100 })
	expectEqual(t, "abandoned groups with all offsets", len(kept), abandoned)
}

// Release 0.2.0 admitted these offsets to a pool of the same size.
func TestOffsetsThatFilledThePoolInAnEarlierReleaseStillFit(t *testing.T) {
	const groups, capacity = 100, 100 * (1024 + 512 + 100*128 + 16)
	h := newHarness(t)
	h.setTopics(wide)
	for i := range groups {
		h.commitTo(fmt.Sprint(i), 100).ok()
	}
	h.failover()
	if used := h.memory.Used(); used > capacity {
		t.Errorf("the offsets take %d bytes of %d", used, capacity)
	}
}

func TestPrincipalLeavesRoomForOthers(t *testing.T) {
	const capacity = 2 << 20
	h := newHarness(t)
	h.setTopics(orders, wide)
	h.leaveFree(capacity)
	free := func() int64 { return h.memory.Capacity() - h.memory.Used() }
	for i := 0; h.consumerOf(fmt.Sprint("a-", i), "m", wide.Name).send(nil).code == 0; {
		i++
	}
	for i := 0; h.consumerOf("a-0", fmt.Sprint(i), wide.Name).send(nil).code == 0; {
		i++
	}
	if free() < capacity/16-1024 {
		t.Fatalf("one principal left only %d of %d bytes", free(), capacity)
	}
	h.client.Principal = "User:b"
	h.consumerOf("b-0", "m", wide.Name).send(nil).ok()
	h.commitTo("b-1", 100).ok()
}

// yieldingMemory lets other goroutines run while its caller has acquired memory.
type yieldingMemory struct{ Memory }

func (m yieldingMemory) TryAcquire(bytes int64) bool {
	defer runtime.Gosched()
	return m.Memory.TryAcquire(bytes)
}

func TestShardsDoNotSeeEachOthersReserves(t *testing.T) {
	cfg := Config{Memory: yieldingMemory{membudget.NewQuota(100)}, Tenants: &Tenants{Mutex: &sync.Mutex{}}}
	var shards sync.WaitGroup
	for range 8 {
		shards.Go(func() {
			s := NewShard(cfg)
			for range 100 {
				if !s.env.budget.Available(80) {
					t.Error("a change was rejected although all memory is free")
					return
				}
			}
		})
	}
	shards.Wait()
}

func TestFailoversDoNotRenewAShare(t *testing.T) {
	for _, principal := range []string{"User:a", "User:CN=" + strings.Repeat("a", 200)} {
		h := newHarness(t)
		h.client.Principal = principal
		h.setTopics(orders, wide)
		h.leaveFree(512 << 10)
		h.abandonGroups("bulk-", 100)
		h.abandonGroups("small-", 1)
		h.failover()
		expectEqual(t, "groups created after a failover", h.abandonGroups("more-", 1), 0)
		h.client.Principal += "b"
		h.commitTo("other", 100).ok()
	}
}

func TestAnAuthenticatedClientTakesOverAnAnonymousGroup(t *testing.T) {
	h := newHarness(t)
	for _, principal := range []string{anonymousOwner, "User:a", anonymousOwner, "User:b"} {
		h.client.Principal = principal
		h.commit("", -1, 1).ok()
		h.failover()
	}
	expectEqual(t, "memory of the first authenticated principal", h.tenants.memory.Of("User:a").Bytes, h.memory.Used())
}

func TestGroupsWithoutAStoredOwnerLeaveRoomForRunningGroups(t *testing.T) {
	h := newHarness(t)
	h.setTopics(orders, wide)
	h.leaveFree(512 << 10)
	h.consumer("a").heartbeat("epoch 1: orders[0 1 2 3]")
	for round := range 5 {
		h.abandonGroups(fmt.Sprint("bulk-", round, "-"), 100)
		h.abandonGroups(fmt.Sprint("small-", round, "-"), 1)
		for i, r := range h.log {
			var v kmsg.OffsetCommitValue
			if key, _ := record.DecodeKey(r.Key); key.Type == record.Offset && v.ReadFrom(r.Value) == nil {
				v.UnknownTags = kmsg.Tags{} // as release 0.2.0 wrote it
				h.log[i].Value = v.AppendTo(nil)
			}
		}
		h.failover()
	}
	h.consumer("b").heartbeat("epoch 2:")
	expectEqual(t, "bytes of the principal that uses a loaded group", h.tenants.memory.Of("User:a").Bytes, h.shard.groups.byID[testGroup].account.Bytes())
}

func TestRebalancesExceedAShareOnlySlightly(t *testing.T) {
	h := newHarness(t)
	join := func(c *classicClient, group string, metadataBytes int) int16 {
		req := c.joinRequest()
		req.Version, req.Group, req.Protocols[0].Metadata = 3, group, make([]byte, metadataBytes)
		joining := c.send(req)
		if !joining.done {
			h.advance(3 * time.Second) // the initial delay
		}
		return joining.code
	}
	members := []*classicClient{h.classic(), h.classic(), h.classic()}
	for i, c := range members {
		expectEqual(t, "first join", join(c, fmt.Sprint(i), 250<<10), 0)
	}
	h.leaveFree(0)
	for i, want := range []*kerr.Error{nil, nil, kerr.GroupMaxSizeReached} {
		expectEqual(t, "doubling", join(members[i], fmt.Sprint(i), 500<<10), errorCode(want))
	}
}

func TestListOfAllGroupsIsAThirdOfTheirMemory(t *testing.T) {
	h := newHarness(t)
	h.setTopics(wide)
	h.commitTo(strings.Repeat("g", MaxIDBytes), 1).ok()
	req := h.classic().joinRequest()
	req.Version, req.ProtocolType = 3, strings.Repeat("p", 30_000)
	h.classic().send(req).waits()
	if listed, used := h.shard.ListBytes(), h.memory.Used(); listed < 31_000 || listed > used/3 {
		t.Errorf("listing takes %d bytes, and the groups %d", listed, used)
	}
}

func TestPartitionsThatDoNotFitStayUnassigned(t *testing.T) {
	h := newHarness(t)
	a, b := h.stableConsumers()
	h.leaveFree(100)
	used := h.memory.Used()
	grown := orders
	grown.Partitions = 60
	h.setTopics(grown, wide)
	a.heartbeat("epoch 2: orders[0 1]")
	h.expectState("consumer Assigning")
	expectEqual(t, "event", h.events[len(h.events)-1].Kind, LimitReached)
	expectEqual(t, "memory", h.memory.Used(), used)

	h.failover()
	a.heartbeat("epoch 2: orders[0 1]")
	b.send(withEpoch(leaveEpoch)).ok()
	h.leaveFree(100)
	a.heartbeat("epoch 3: orders[0 1 2 3]")

	h.leaveFree(12_000)
	all := make([]int32, grown.Partitions)
	for i := range all {
		all[i] = int32(i)
	}
	a.heartbeat(fmt.Sprint("epoch 4: orders", all))
	h.expectState("consumer Stable")
	h.consumerOf(testGroup, "c", wide.Name).send(nil).expect(kerr.GroupMaxSizeReached)
}

func liveHeap() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

func TestGroupsAreChargedWhatTheyRetain(t *testing.T) {
	const groups = 200
	large := Topic{ID: ident.UUID{4}, Name: "large", Partitions: 900} // just after a map has grown
	for name, fill := range map[string]func(h *harness, group string){
		"1 offset":    func(h *harness, group string) { h.commitTo(group, 1).ok() },
		"57 offsets":  func(h *harness, group string) { h.commitTo(group, 57).ok() },
		"1 member":    func(h *harness, group string) { h.consumerOf(group, "m", orders.Name).send(nil).ok() },
		"large topic": func(h *harness, group string) { h.consumerOf(group, "m", large.Name).send(nil).ok() },
		"after leaving": func(h *harness, group string) {
			c := h.consumerOf(group, "m", large.Name)
			c.send(nil).ok()
			c.send(withEpoch(leaveEpoch)).ok()
		},
		"repeated names": func(h *harness, group string) { h.consumerOf(group, "m", make([]string, 1000)...).send(nil).ok() },
		"regex": func(h *harness, group string) {
			c := h.regexConsumer("m", "ord.*")
			c.request.Group = group
			c.send(nil).ok()
		},
		"classic protocols": func(h *harness, group string) {
			c := h.classic()
			for i := range 57 {
				c.protocols = append(c.protocols, fmt.Sprint("protocol-", i))
			}
			req := c.joinRequest()
			req.Version, req.Group = 3, group
			c.send(req).waits()
		},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHarness(t)
			h.setTopics(orders, wide, large)
			before := liveHeap()
			for i := range groups {
				fill(h, fmt.Sprint("group-", i))
			}
			h.log, h.batches, h.events = nil, nil, nil
			retained, charged := (liveHeap()-before)/groups, h.memory.Used()/groups
			t.Logf("a group retains %d bytes and is charged %d", retained, charged)
			if retained > charged+charged/20 {
				t.Fail()
			}
		})
	}
}
