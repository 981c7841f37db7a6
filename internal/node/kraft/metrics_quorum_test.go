package kraft

import (
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/quorum/raft"
)

// observed is what a histogram has.
func observed(t *testing.T, registry *prometheus.Registry, name string) (count uint64, sum float64) {
	t.Helper()
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, family := range families {
		if family.GetName() == name {
			histogram := family.GetMetric()[0].GetHistogram()
			return histogram.GetSampleCount(), histogram.GetSampleSum()
		}
	}
	t.Fatalf("there is no %s", name)
	return 0, 0
}

func TestCommitsAreTimedFromAppendToHighWatermark(t *testing.T) {
	registry := prometheus.NewRegistry()
	l := newQuorumLatency(NewMetrics(registry), 0)
	at := func(ms int64) ident.Instant { return ident.Instant(ms * int64(time.Millisecond)) }
	l.leadership(at(5), raft.Leadership{Leader: 1, Epoch: 1}, 1)
	l.appended(at(10), 5)
	l.appended(at(20), 7)
	l.committed(at(25), 4)
	if n, _ := observed(t, registry, "highwater_quorum_commit_seconds"); n != 0 {
		t.Fatalf("%d commits below their end", n)
	}
	l.committed(at(30), 6)
	l.committed(at(40), 9)
	if n, sum := observed(t, registry, "highwater_quorum_commit_seconds"); n != 2 || sum < 0.0399 || sum > 0.0401 {
		t.Fatalf("%d commits took %v, want 20 ms and 20 ms", n, sum)
	}
	// What a leader appended that lost the epoch is not committed by it.
	l.appended(at(50), 12)
	l.leadership(at(60), raft.Leadership{Leader: ident.NoNode, Epoch: 1}, 1)
	l.leadership(at(70), raft.Leadership{Leader: ident.NoNode, Epoch: 2}, 1)
	l.leadership(at(160), raft.Leadership{Leader: 2, Epoch: 2}, 1)
	l.committed(at(170), 20)
	if n, _ := observed(t, registry, "highwater_quorum_commit_seconds"); n != 2 {
		t.Fatalf("%d commits, one of another leader's", n)
	}
	if n, sum := observed(t, registry, "highwater_quorum_election_seconds"); n != 2 || sum < 0.1049 || sum > 0.1051 {
		t.Fatalf("%d elections took %v, want 5 ms and 100 ms", n, sum)
	}
	for range 2 * maxPendingCommits {
		l.appended(at(200), 30)
	}
	if len(l.pending) != maxPendingCommits {
		t.Fatalf("%d appends are kept", len(l.pending))
	}
}
