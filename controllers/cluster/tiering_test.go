package cluster

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"k8s.io/apimachinery/pkg/types"

	"github.com/highwater-io/highwater/internal/nodeapi"
	"github.com/highwater-io/highwater/pkg/ident"
)

func TestOnlyNewReasonsInATieringReportCountAsChanges(t *testing.T) {
	book := NewFactBook()
	behind := func(reason, message string) *nodeapi.TieringProblem {
		return &nodeapi.TieringProblem{Reason: reason, Message: message}
	}
	of := func(partitions ...nodeapi.TieredPartition) *nodeapi.TieringReport {
		return &nodeapi.TieringReport{Checked: true, Partitions: partitions}
	}
	for _, step := range []struct {
		name            string
		report          *nodeapi.TieringReport
		node, partition bool
	}{
		{"the first report", of(nodeapi.TieredPartition{}), true, true},
		{"progress", of(nodeapi.TieredPartition{UploadedEnd: 7, CompleteAtMs: 9}), false, false},
		{"a problem", of(nodeapi.TieredPartition{Behind: behind(nodeapi.Backlog, "1 MiB")}), false, true},
		{"another message", of(nodeapi.TieredPartition{Behind: behind(nodeapi.Backlog, "2 MiB")}), false, false},
		{"another epoch", of(nodeapi.TieredPartition{LeaderEpoch: 1, Behind: behind(nodeapi.Backlog, "2 MiB")}), false, true},
		{"a problem that is no longer listed", of(), false, true},
		{"a problem of the bucket", &nodeapi.TieringReport{Checked: true, Bucket: behind(nodeapi.AccessDenied, "")}, true, false},
		{"no response", nil, true, false},
	} {
		if node, changed := book.SetTiering(1, NewNodeTiering("pod", step.report)); node != step.node || (changed != nil) != step.partition {
			t.Errorf("%s: the node changed: %t; the partitions: %v", step.name, node, changed)
		}
	}
}

func TestEachPodWithABucketIsAskedImmediately(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_ = json.NewEncoder(w).Encode(nodeapi.TieringReport{Checked: r.URL.Path == nodeapi.TieringPath})
	}))
	defer node.Close()
	ctx, cancel := context.WithCancel(t.Context())
	changes := make(chan Change, 8)
	l := &live{ctx: ctx, facts: NewFactBook(), factClient: node.Client(), tieringPollers: map[ident.NodeID]tieringPoller{}, notify: func(c Change) { changes <- c }}
	defer l.running.Wait()
	defer cancel()
	addresses := map[ident.NodeID]string{0: node.Listener.Addr().String(), 1: node.Listener.Addr().String()}
	for _, pod := range []types.UID{"first", "second"} {
		l.retargetTiering(Target{Facts: addresses, Tiering: map[ident.NodeID]types.UID{1: pod}})
		<-changes
		if got := l.facts.Tiering(1); got.Pod != pod || got.Report == nil || !got.Report.Checked {
			t.Errorf("got %+v, want the report of the %s pod", got, pod)
		}
	}
	l.retargetTiering(Target{Facts: addresses})
	l.running.Wait() // No poller is left.
	if got := []types.UID{l.facts.Tiering(0).Pod, l.facts.Tiering(1).Pod}; !slices.Equal(got, []types.UID{"", "second"}) {
		t.Errorf("the reports are from the pods %q", got)
	}
}
