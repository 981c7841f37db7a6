package httpapi

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/internal/node/recovery"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// slowLog blocks each snapshot until the test releases it.
type slowLog struct{ entered, release chan struct{} }

func (slowLog) Position() recovery.Position { return recovery.Position{} }

func (l slowLog) ImageAtLogEnd() (*metadata.Image, error) {
	l.entered <- struct{}{}
	<-l.release
	return metadata.Empty(), nil
}

func TestOneSnapshotIsServedAtATime(t *testing.T) {
	log := slowLog{entered: make(chan struct{}, 2), release: make(chan struct{})}
	handler := New(nil, nil, nil, prometheus.NewRegistry()).WithMetadataLog(log).Handler()
	get := func() int {
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, httptest.NewRequest(http.MethodGet, recovery.SnapshotPath, nil))
		return w.Code
	}
	first := make(chan int)
	go func() { first <- get() }()
	<-log.entered
	concurrent := get()
	close(log.release)
	if got := [3]int{<-first, concurrent, get()}; got != [3]int{http.StatusOK, http.StatusTooManyRequests, http.StatusOK} {
		t.Errorf("the first, a concurrent and a later request got %v", got)
	}
}
