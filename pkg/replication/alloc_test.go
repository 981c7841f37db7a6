package replication

import (
	"testing"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

// The test calls the handlers directly, because converting a value to an Event can allocate in the caller.
func TestLeaderAppendsAndServesFetchesWithoutAllocating(t *testing.T) {
	b := newBench(Config{})
	b.lead(2, 1, 2)
	var out Effects
	allocs := testing.AllocsPerRun(100, func() {
		out.Reset()
		base := b.log.end
		fetch := Fetch{Token: 2, Replica: 2, BrokerEpoch: 102, LeaderEpoch: 5, Offset: base, LastFetchedEpoch: 5}
		consume := Fetch{Token: 3, Replica: -1, LeaderEpoch: 5, Offset: base, LastFetchedEpoch: -1}
		for _, f := range []Fetch{fetch, consume} {
			b.r.fetch(b.now, f, &out)
			b.r.delayFetch(DelayFetch{Fetch: f, Seen: base}, &out)
		}
		b.r.produce(b.now, Produce{Token: 1, Acks: acksAll, Timeout: time.Second}, &out)
		b.log.end++
		b.r.appendDone(b.now, AppendDone{Token: 1, Base: base, End: b.log.end}, &out)
		fetch.Offset = b.log.end
		b.r.fetch(b.now, fetch, &out)
		b.r.Step(b.now, Tick{}, &out)
	})
	if len(out.Completed) != 1 || out.Completed[0].Code != None || len(out.Wake) != 2 {
		t.Fatalf("a round completed %+v and woke %v, want 1 produce and 2 fetches", out.Completed, out.Wake)
	}
	if allocs != 0 {
		t.Errorf("%v allocations per round, want 0", allocs)
	}
}

func TestFollowerAppendsWithoutAllocating(t *testing.T) {
	const rounds = 100
	b := newBench(Config{})
	b.log.append(5, 1)
	b.follow(5, 20)
	var responses []Event
	for offset := ident.Offset(1); offset <= rounds+1; offset++ { // AllocsPerRun adds a warm-up round
		responses = append(responses, FetchResponse{
			LeaderEpoch: 5, Offset: offset, LastFetchedEpoch: 5, HighWatermark: offset, Diverging: NoEpochEnd,
			Batches: []Batch{{Base: offset, End: offset + 1, Epoch: 5}},
		})
	}
	var out Effects
	allocs := testing.AllocsPerRun(rounds, func() {
		out.Reset()
		position, _ := b.r.NextFetch()
		b.r.Step(b.now, responses[position.Offset-1], &out)
		b.log.end += ident.Offset(out.AppendFetched)
		b.r.Step(b.now, FetchedAppended{}, &out)
	})
	b.wantHW(t, rounds+1)
	if allocs != 0 {
		t.Errorf("%v allocations per round, want 0", allocs)
	}
}
