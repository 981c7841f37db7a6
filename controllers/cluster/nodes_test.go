package cluster

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"k8s.io/apimachinery/pkg/types"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// watched returns a node that a test server plays, without starting its readers.
func watched(id ident.NodeID, server *httptest.Server) *watchedNode {
	return &watchedNode{id: id, nodeClient: nodeClient{address: server.Listener.Addr().String(), http: server.Client()}}
}

func TestANewPodIsAskedForItsTieringReportWhileTheEventsContinue(t *testing.T) {
	var streams atomic.Int32
	routes := http.NewServeMux()
	routes.HandleFunc(nodeapi.TieringPath, func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(nodeapi.TieringReport{Checked: true})
	})
	routes.HandleFunc(factsRoute.path, func(_ http.ResponseWriter, r *http.Request) {
		streams.Add(1)
		<-r.Context().Done()
	})
	server := httptest.NewServer(routes)
	defer server.Close()
	ctx, cancel := context.WithCancel(t.Context())
	changes := make(chan Change, 8)
	l := &live{ctx: ctx, facts: NewFactBook(), http: server.Client(), nodes: map[ident.NodeID]*watchedNode{}, notify: func(c Change) { changes <- c }}
	defer l.running.Wait()
	defer cancel()

	addresses := map[ident.NodeID]string{0: server.Listener.Addr().String(), 1: server.Listener.Addr().String()}
	for _, pod := range []types.UID{"first", "second", "third"} {
		l.Retarget(Target{Facts: addresses, Tiering: map[ident.NodeID]types.UID{1: pod}})
		<-changes
		if got := l.facts.Tiering(1); got.Pod != pod || got.Report == nil || !got.Report.Checked {
			t.Errorf("got %+v, want the report of the %s pod", got, pod)
		}
	}
	l.Retarget(Target{})
	l.running.Wait() // No reader is left.
	if got := l.facts.Tiering(0); got.Pod != "" || got.Report != nil {
		t.Errorf("the node without a bucket reported %+v", got)
	}
	if got := streams.Load(); got > 2 {
		t.Errorf("2 nodes got %d requests for their events", got)
	}
}
