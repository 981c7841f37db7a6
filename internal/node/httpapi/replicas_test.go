package httpapi

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/pkg/nodeapi"
)

type viewFunc func(selected func(string, int32) bool) nodeapi.Broker

func (f viewFunc) View(selected func(string, int32) bool) nodeapi.Broker { return f(selected) }

func replicasRoute(view viewFunc) func(query string) *httptest.ResponseRecorder {
	handler := New(nil, nil, nil, prometheus.NewRegistry()).WithReplicas(view).Handler()
	return func(query string) *httptest.ResponseRecorder {
		response := httptest.NewRecorder()
		handler.ServeHTTP(response, httptest.NewRequest(http.MethodGet, nodeapi.ReplicasPath+query, nil))
		return response
	}
}

func TestReplicasAreSelectedByTopicAndIndex(t *testing.T) {
	open, overdue := &nodeapi.Transaction{}, &nodeapi.Transaction{Overdue: &nodeapi.Overdue{}}
	get := replicasRoute(func(selected func(string, int32) bool) (view nodeapi.Broker) {
		for _, r := range []nodeapi.Replica{
			{Topic: "a"}, {Topic: "a", Index: 1, Transaction: overdue}, {Topic: "b", Leader: -1, Transaction: open},
			{Topic: "d", Role: nodeapi.RoleFollower, Transaction: open, LogStartOffset: 1},
		} {
			if selected(r.Topic, r.Index) {
				view.Replicas = append(view.Replicas, r)
			}
		}
		return view
	})
	for query, want := range map[string]string{"": "a0a1b0d0", "?topic=a": "a0a1", "?topic=a&index=0": "a0", "?topic=c": "", "?leaderless=true": "b0", "?overdue=true": "a1"} {
		var view nodeapi.Broker
		if err := json.Unmarshal(get(query).Body.Bytes(), &view); err != nil {
			t.Fatal(err)
		}
		got := ""
		for _, r := range view.Replicas {
			got += fmt.Sprint(r.Topic, r.Index)
		}
		if got != want {
			t.Errorf("%q selects %q, want %q", query, got, want)
		}
	}
	for _, query := range []string{"?index=-1", "?index=x", "?index=2147483648"} {
		if code := get(query).Code; code != http.StatusBadRequest {
			t.Errorf("%q: status %d, want 400", query, code)
		}
	}
}

func TestHungReplicaHoldsALimitedNumberOfRequests(t *testing.T) {
	entered, release := make(chan struct{}, maxReplicaViews+1), make(chan struct{})
	get := replicasRoute(func(func(string, int32) bool) nodeapi.Broker {
		entered <- struct{}{}
		<-release
		return nodeapi.Broker{}
	})
	var requests sync.WaitGroup
	for range maxReplicaViews {
		requests.Go(func() { get("") })
		<-entered
	}
	if code := get("").Code; code != http.StatusTooManyRequests {
		t.Errorf("status %d, want 429", code)
	}
	close(release)
	requests.Wait()
	if code := get("").Code; code != http.StatusOK {
		t.Errorf("status %d after the others finished, want 200", code)
	}
}
