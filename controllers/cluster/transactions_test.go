package cluster

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestOnlyTheLeaderIsAskedAboutAnUnreportedTransaction(t *testing.T) {
	key, delta := ident.TopicPartition{Topic: ident.UUID{1}}, metadata.NewDelta(metadata.Empty())
	for _, r := range []metadata.Record{&metadata.TopicRecord{Name: "t", TopicID: key.Topic}, &metadata.PartitionRecord{TopicID: key.Topic, Leader: 1}} {
		if err := delta.Replay(r); err != nil {
			t.Fatal(err)
		}
	}
	oldest := make(chan ident.Offset, 1) // A request that the test does not expect gets no response.
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if len(oldest) == 0 || r.RequestURI != nodeapi.ReplicasPath+"?index=0&topic=t" {
			t.Errorf("unexpected request %s", r.RequestURI)
			return
		}
		replica := nodeapi.Replica{TopicID: key.Topic, Role: nodeapi.RoleLeader, Transaction: &nodeapi.Transaction{FirstOffset: <-oldest}}
		if err := json.NewEncoder(w).Encode(nodeapi.Broker{Replicas: []nodeapi.Replica{replica}}); err != nil {
			t.Error(err)
		}
	}))
	defer node.Close()
	var notified []PartitionRef
	l := &live{
		facts: NewFactBook(), state: State{Image: delta.Image(1, 1)},
		notify: func(c Change) { notified = append(notified, c.Single...) },
	}
	poll := func(id ident.NodeID) {
		l.settleTransactions(t.Context(), watched(id, node))
	}

	poll(1)
	for _, first := range []ident.Offset{39, 40, 41} {
		if l.facts.TransactionEnded(key, 40) {
			t.Errorf("it has ended before the leader's oldest transaction begins at %d", first)
		}
		poll(0)
		oldest <- first
		poll(1)
	}
	if poll(1); !l.facts.TransactionEnded(key, 40) || !slices.Equal(notified, []PartitionRef{{Topic: "t"}}) {
		t.Errorf("ended: %t, notified about %v", l.facts.TransactionEnded(key, 40), notified)
	}
}
