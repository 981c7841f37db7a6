package metadata

import (
	"slices"
	"testing"

	"github.com/highwater-io/highwater/pkg/ident"
)

// KAFKA-18940, KAFKA-19212: what an election is called follows from what may be lost by it.
func TestElectionsAreToldApart(t *testing.T) {
	id := ident.UUID{1}
	delta := NewDelta(Empty())
	replay := func(records ...Record) {
		t.Helper()
		for _, r := range records {
			if err := delta.Replay(r); err != nil {
				t.Fatal(err)
			}
		}
	}
	change := func(leader ident.NodeID, recovery int8, isr, elr, last []ident.NodeID) Record {
		r := NewPartitionChange(2)
		r.TopicID, r.Leader, r.LeaderRecoveryState = id, leader, recovery
		r.ISR, r.EligibleLeaderReplicas, r.LastKnownELR = isr, elr, last
		return r
	}
	nodes := func(ids ...ident.NodeID) []ident.NodeID { return append([]ident.NodeID{}, ids...) }
	same := NoLeaderRecoveryChanged
	replay(&TopicRecord{Name: "a", TopicID: id}, &PartitionRecord{Version: 2, TopicID: id, Replicas: nodes(1, 2, 3), ISR: nodes(1, 2), Leader: 1, Directories: make([]ident.UUID, 3)})
	replay(
		change(2, same, nodes(2), nodes(1), nil),                   // in sync
		change(ident.NoNode, same, nodes(), nodes(1, 2), nodes(2)), // nobody
		change(1, same, nodes(1), nodes(2), nodes()),               // eligible
		change(1, same, nodes(1), nodes(2), nil),                   // the same again
		change(ident.NoNode, same, nodes(), nodes(), nodes(1)),
		change(1, Recovering, nodes(1), nil, nodes()), // last known
		change(3, same, nodes(3), nil, nil),           // out of sync, and not yet recovered from before
		change(ident.NoNode, Recovered, nodes(), nodes(), nodes(3)),
		change(2, Recovering, nodes(2), nil, nodes()), // out of sync
		change(1, Recovered, nodes(2, 1), nil, nil),   // joins and leads: a reassignment that ends
		change(ident.NoNode, same, nodes(1), nil, nil),
		change(1, Recovering, nodes(1), nil, nil), // the last member of the ISR, with an empty volume
	)
	var got []string
	for _, e := range delta.Elections() {
		got = append(got, e.Kind.String())
		if e.Partition.Topic != id || e.LeaderEpoch == 0 {
			t.Errorf("got %+v", e)
		}
	}
	if want := []string{"isr", "elr", "last_known", "unclean", "unclean", "isr", "unclean"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
