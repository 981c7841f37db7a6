package cluster

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestTheLastBytesBeforeAStallAreShown(t *testing.T) {
	book := NewFactBook()
	for i, kind := range []string{nodeapi.SnapshotInstallStarted, nodeapi.SnapshotInstallProgress, nodeapi.SnapshotInstallProgress} {
		n := int64(i)
		book.Add(1, ident.UUID{1}, nodeapi.Fact{Kind: kind, Seq: n + 1, Time: time.Unix(n, 0), Bytes: n, TotalBytes: 100})
	}
	if !book.showWithheld(1) || book.showWithheld(1) || book.showWithheld(2) {
		t.Error("withheld progress must be new exactly once")
	}
	if got := book.Metadata(1).Installs[0].Bytes; got != 2 {
		t.Errorf("shows %d bytes, want 2", got)
	}
}

func TestStartupIsReadFromTheNodeAndForgottenAtARestart(t *testing.T) {
	routes := http.NewServeMux()
	node := httptest.NewServer(routes)
	defer node.Close()
	l := &live{facts: NewFactBook(), notify: func(Change) {}}
	read := func() *Startup {
		l.readStartup(t.Context(), watched(1, node))
		return l.facts.Metadata(1).Startup
	}
	if sample := read(); sample != nil {
		t.Errorf("got %+v from a node without the route", sample)
	}
	routes.HandleFunc("GET /startup", func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `{"remainingLogs": 28, "remainingBytes": 12884901888, "newer": 1}`)
	})
	sample := read()
	if sample == nil || *sample != (Startup{RemainingLogs: 28, RemainingBytes: 12 << 30}) {
		t.Fatalf("got %+v", sample)
	}
	book := NewFactBook()
	if book.setStartup(1, &Startup{}) {
		t.Error("a node that has started must cause no reconciliation")
	}
	if !book.setStartup(1, sample) || book.setStartup(1, new(*sample)) || book.Metadata(1).Startup == nil {
		t.Error("a sample must be new exactly once")
	}
	if book.Began(1, ident.UUID{2}); book.Metadata(1).Startup != nil {
		t.Error("the sample has outlived its process")
	}
}
