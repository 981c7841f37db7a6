package group

import (
	"errors"
	"fmt"
	"reflect"
	"runtime"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// joinWith joins with another subscription than the client's usual one.
func (c *classicClient) joinWith(subscription kmsg.ConsumerMemberMetadata) *call[kmsg.JoinGroupResponse] {
	req := c.joinRequest()
	req.Version, req.Protocols[0].Metadata = 3, subscription.AppendTo(nil)
	return c.send(req)
}

func TestStaticMemberThatRestartsWithOtherTopicsStartsARebalance(t *testing.T) {
	for name, c := range map[string]struct {
		subscription kmsg.ConsumerMemberMetadata
		want         *kerr.Error
	}{
		"added":     {kmsg.ConsumerMemberMetadata{Topics: []string{orders.Name, payments.Name}}, kerr.RebalanceInProgress},
		"removed":   {kmsg.ConsumerMemberMetadata{}, kerr.RebalanceInProgress},
		"unchanged": {kmsg.ConsumerMemberMetadata{Topics: []string{orders.Name, orders.Name}, UserData: []byte{1}}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHarness(t)
			a, b := h.stableClassic("a", "b")
			h.failover()
			b.id = ""
			b.joinWith(c.subscription)
			a.heartbeat(c.want)
		})
	}
}

func TestStaticMemberThatRestartsWhileRevokingStartsARebalance(t *testing.T) {
	otherTopic := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: payments.Name, Partitions: []int32{2, 3}}}}
	for name, c := range map[string]struct {
		assignment []byte
		want       *kerr.Error
	}{
		"loses one":     {classicAssignment(2), kerr.RebalanceInProgress},
		"loses all":     {nil, kerr.RebalanceInProgress},
		"changes topic": {otherTopic.AppendTo(nil), kerr.RebalanceInProgress},
		"keeps all":     {classicAssignment(3, 2), nil},
		"gains one":     {classicAssignment(1, 2, 3), nil},
		"unreadable":    {[]byte{1}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHarness(t)
			a, b := h.stableClassic("a", "b")
			b.owned = []int32{2, 3}
			b.join().waits()
			a.join().ok()
			a.sync(map[*classicClient][]byte{a: classicAssignment(0), b: c.assignment}).ok()
			// The second failover loses a rebalance that has only begun.
			for range 2 {
				h.failover()
				a.heartbeat(nil)
				b.id, b.owned = "", nil
				b.join()
				a.heartbeat(c.want)
			}
		})
	}
}

func TestEmbeddedDecodersAgreeWithKmsg(t *testing.T) {
	for version := range int16(latestEmbeddedVersion + 2) {
		encoded := (&kmsg.ConsumerMemberMetadata{
			Version: version, Topics: []string{"a", "b"}, UserData: []byte{1}, Rack: new("r"),
			OwnedPartitions: []kmsg.ConsumerMemberMetadataOwnedPartition{{Topic: "a", Partitions: []int32{1, 2}}},
		}).AppendTo(nil)
		for n := range len(encoded) + 1 {
			var want kmsg.ConsumerMemberMetadata
			wantErr := want.ReadFrom(encoded[:n])
			if wantErr != nil && n > 2 {
				want = kmsg.ConsumerMemberMetadata{}
				wantErr = want.ReadFrom(append([]byte{0, 0}, encoded[2:n]...))
			}
			got, err := parseSubscription(encoded[:n])
			if got.Version, got.Generation = want.Version, want.Generation; (err == nil) != (wantErr == nil) || err == nil && !reflect.DeepEqual(got, want) {
				t.Errorf("version %d, %d bytes: got %+v, %v; want %+v, %v", version, n, got, err, want, wantErr)
			}
		}
	}
}

func TestOversizedEmbeddedListsAreNotDecoded(t *testing.T) {
	const n = 10 * MaxEmbeddedEntries
	subscription := func(b []byte) error { _, err := parseSubscription(b); return err }
	assignment := func(b []byte) error { _, err := decodeAssignment(b); return err }
	for name, c := range map[string]struct {
		value  interface{ AppendTo([]byte) []byte }
		decode func([]byte) error
	}{
		"topics":              {&kmsg.ConsumerMemberMetadata{Topics: make([]string, n)}, subscription},
		"owned topics":        {&kmsg.ConsumerMemberMetadata{Version: 1, OwnedPartitions: make([]kmsg.ConsumerMemberMetadataOwnedPartition, n/5)}, subscription},
		"assigned partitions": {&kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Partitions: make([]int32, n)}}}, assignment},
	} {
		encoded := c.value.AppendTo(nil)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		err := c.decode(encoded)
		runtime.ReadMemStats(&after)
		if allocated := after.TotalAlloc - before.TotalAlloc; !errors.Is(err, errTooManyEntries) || allocated > 1<<20 {
			t.Errorf("%s: got %v after allocating %d bytes", name, err, allocated)
		}
	}
}

func TestOversizedSubscriptionsStayOutOfConsumerGroups(t *testing.T) {
	h := newHarness(t)
	h.stableConsumers()
	h.classic().joinWith(kmsg.ConsumerMemberMetadata{Topics: make([]string, MaxEmbeddedEntries+1)}).expect(kerr.GroupMaxSizeReached)

	// Each subscription is within the limit, but together they exceed that of a group once they are decoded.
	h = newHarness(t)
	for member := range 4 {
		names := make([]string, MaxEmbeddedEntries/2)
		for i := range names {
			names[i] = fmt.Sprint(member, i)
		}
		h.classic().joinWith(kmsg.ConsumerMemberMetadata{Topics: names}).waits()
	}
	h.advance(6 * time.Second)
	h.consumer("c").send(nil).expect(kerr.GroupMaxSizeReached)
	h.expectState("classic CompletingRebalance")
}
