package fetcher

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/internal/node/replicas/host"
	"github.com/highwater-io/highwater/pkg/ident"
)

// A response may name a replica that has been closed, or has moved to another loop, since the request.
func TestOnlyFailuresOfTheReplicasOwnLoopCount(t *testing.T) {
	f := New(Options{Env: new(host.Env), Metrics: NewMetrics(prometheus.NewRegistry())})
	r, route := &struct{ Replica }{}, Route{Leader: 1, Lane: LaneInSync}
	want := func(when string, n int) {
		t.Helper()
		if len(f.failing) != n {
			t.Fatalf("%s: %d partitions are failing, want %d", when, len(f.failing), n)
		}
	}
	f.Follow(r, route)
	f.failed(newFetchLoop(f, route), r, kerr.UnknownLeaderEpoch.Code)
	want("in another loop", 0)
	f.failed(f.loops[route], r, kerr.UnknownLeaderEpoch.Code)
	want("in its own loop", 1)
	f.Follow(r, Route{Leader: ident.NoNode})
	want("after leaving", 0)
	f.failed(f.loops[route], r, kerr.UnknownLeaderEpoch.Code)
	want("after a late response", 0)
}
