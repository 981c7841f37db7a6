package facts

import (
	"context"
	"testing"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestFactsAreNumberedAndTheOldestGo(t *testing.T) {
	s := NewStream(nodetest.UUID(1, 1), nodeapi.Defaults{})
	for i := range Capacity + 10 {
		s.Add(nodeapi.Fact{Kind: nodeapi.ISRChange, Index: int32(i)})
	}
	page := s.After(t.Context(), 0)
	if len(page.Facts) != Capacity || page.Facts[0].Seq != 11 || page.Facts[Capacity-1].Seq != Capacity+10 {
		t.Fatalf("%d facts from %d on", len(page.Facts), page.Facts[0].Seq)
	}
	for i, f := range page.Facts {
		if f.Seq != int64(i+11) || f.Index != int32(i+10) {
			t.Fatalf("fact %d is %+v", i, f)
		}
	}
	if page = s.After(t.Context(), Capacity+9); len(page.Facts) != 1 {
		t.Fatalf("%d facts after the last but one", len(page.Facts))
	}
	// A number of an earlier process, which counted further: from the oldest that is kept.
	if page = s.After(t.Context(), Capacity+11); len(page.Facts) != Capacity || page.Incarnation != nodetest.UUID(1, 1) {
		t.Fatalf("%d facts of %v", len(page.Facts), page.Incarnation)
	}
}

func TestFullStreamKeepsHeldFactsAndDropsSupersededOnes(t *testing.T) {
	s := NewStream(nodetest.UUID(1, 1), nodeapi.Defaults{})
	s.Add(nodeapi.Fact{Kind: nodeapi.MetadataBehind})
	s.Add(nodeapi.Fact{Kind: nodeapi.LeaderSlow})
	for range 2 * Capacity {
		s.Add(nodeapi.Fact{Kind: nodeapi.ISRChange})
	}
	oldest := s.After(t.Context(), 0).Facts[2].Seq
	last := s.Add(nodeapi.Fact{Kind: nodeapi.LeaderSlowOver})
	facts := s.After(t.Context(), 0).Facts
	if len(facts) != Capacity || facts[0].Kind != nodeapi.MetadataBehind || facts[1].Seq != oldest || facts[Capacity-1].Seq != last {
		t.Errorf("%d facts, starting with %+v", len(facts), facts[:2])
	}
}

func TestReaderOfFactsWaitsForTheNext(t *testing.T) {
	s := NewStream(nodetest.UUID(1, 1), nodeapi.Defaults{})
	s.Add(nodeapi.Fact{Kind: nodeapi.ISRChange})
	const readers = 3
	pages := make(chan nodeapi.FactPage, readers)
	for range readers {
		go func() { pages <- s.After(t.Context(), 1) }()
	}
	s.Add(nodeapi.Fact{Kind: nodeapi.ReplicaReset})
	for range readers {
		if page := <-pages; len(page.Facts) != 1 || page.Facts[0].Kind != nodeapi.ReplicaReset || page.Facts[0].Seq != 2 {
			t.Fatalf("%+v", page)
		}
	}
	over, cancel := context.WithCancel(t.Context())
	cancel()
	if page := s.After(over, 2); page.Facts == nil || len(page.Facts) != 0 {
		t.Fatalf("%+v, want an empty list", page)
	}
}
