package mirrors

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/mirrors/source"
	"github.com/highwater-io/highwater/pkg/buffer"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/mirror"
)

const (
	mib     = 1 << 20
	distant = 70 * time.Millisecond
)

func TestWindowFollowsTheRoundTripAndTheRateLimit(t *testing.T) {
	for name, c := range map[string]struct {
		roundTrip   time.Duration
		limit       int64
		connections int
		alone, all  sizes // with 1 connection in use, and with all
	}{
		"unknown":      {0, 0, 1, sizes{4 * mib, 4 * mib}, sizes{4 * mib, 4 * mib}},
		"near":         {2 * time.Millisecond, 0, 1, sizes{4 * mib, 4 * mib}, sizes{4 * mib, 4 * mib}},
		"regional":     {10 * time.Millisecond, 0, 2, sizes{4 * mib, 8 * mib}, sizes{2 * mib, 4 * mib}},
		"distant":      {distant, 0, 8, sizes{4 * mib, 15 * mib}, sizes{mib / 2, 4 * mib}},
		"a low limit":  {distant, 20 * mib, 1, sizes{4 * mib, 4 * mib}, sizes{4 * mib, 4 * mib}},
		"a high limit": {distant, 100 * mib, 4, sizes{4 * mib, 15 * mib}, sizes{mib, 4 * mib}},
	} {
		w := newWindow(c.roundTrip, c.limit, 4*mib, 15*mib, 64*mib)
		alone, all := w.split(1), w.split(w.connections)
		if w.connections != c.connections || alone != c.alone || all != c.all {
			t.Errorf("%s: got %d connections with %v and %v, want %+v", name, w.connections, alone, all, c)
		}
	}
}

func TestBuffersForOneBrokerLeaveHalfOfThePool(t *testing.T) {
	for pool := int64(mib); pool < 200*mib; pool += mib {
		w := newWindow(distant, 0, int32(min(7*mib/2, pool/4)), int32(min(15*mib, pool/4)), pool/2)
		for used := 1; used <= w.connections; used++ {
			if held := used * buffer.Capacity(int(w.split(used).most)); int64(held) > pool/2 {
				t.Fatalf("%d connections hold %d of %d bytes", used, held, pool)
			}
		}
	}
}

func TestFetchSizeFollowsTheRateOfFullResponses(t *testing.T) {
	for name, c := range map[string]struct {
		received int
		took     time.Duration
		want     int32
	}{
		"short":   {1000, 10 * time.Second, 4 * mib},
		"instant": {4 * mib, 0, 8 * mib},
		"slow":    {4 * mib, 2 * time.Second, 2 * mib},
		"slowest": {4 * mib, 20 * time.Second, mib},
	} {
		if got := (sizes{mib, 8 * mib}).next(4*mib, c.received, c.took); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

func TestSpreadBalancesNewPartitionsAndMovesNone(t *testing.T) {
	partitions := []*partition{{}, {connection: 1}, {}, {connection: 1}, {connection: 5}, {}}
	for _, connections := range []int{3, 1} {
		groups := window{connections: connections}.spread(partitions)
		var got []int
		for _, p := range partitions {
			if got = append(got, p.connection); !slices.Contains(groups[p.connection], p) {
				t.Errorf("connection %d lacks a partition", p.connection)
			}
		}
		if want := []int{2, 1, 3, 1, 5, 2}; !slices.Equal(got, want) || len(groups) != 4 {
			t.Errorf("got the connections %v in %d groups, want %v", got, len(groups), want)
		}
	}
}

func TestPartitionsOfADistantBrokerAreFetchedConcurrently(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	var mu sync.Mutex
	requested := map[int32]int{}
	w, address := workerOf(t, func(r *kmsg.FetchRequest) *kmsg.FetchResponse {
		mu.Lock()
		for _, p := range r.Topics[0].Partitions {
			requested[p.Partition] += len(r.Topics[0].Partitions)
		}
		if len(requested) == 2 {
			cancel()
		}
		mu.Unlock()
		<-ctx.Done() // No fetch completes until both have arrived.
		return new(kmsg.FetchResponse)
	})
	var partitions []*partition
	for index := range int32(2) {
		partitions = append(partitions, &partition{
			id: ident.TopicPartition{Index: index}, topic: "orders",
			route:  &route{Leader: source.Leader{Address: address}},
			copier: mirror.New(mirrorlink.Link{State: mirrorlink.Seeding}, emptyLog{}, nil),
		})
	}
	w.assign(ctx, map[fetcherKey]*fetcher{}, map[string][]*partition{address: partitions}, distant)
	w.running.Wait()
	mu.Lock()
	defer mu.Unlock()
	if requested[0] != 1 || requested[1] != 1 {
		t.Errorf("the fetches had so many partitions: %v, want each alone in 1", requested)
	}
}
