package placement

import (
	"slices"

	"github.com/highwater-io/highwater/internal/assignment/placer"
	"github.com/highwater-io/highwater/pkg/ident"
)

// Node is a candidate with what is, or is about to be, on it. Nodes without a rack share one.
type Node struct {
	ID       ident.NodeID
	Rack     string
	Live     bool // unfenced and not shutting down
	Leads    int  // partitions of which it is the first replica
	Replicas int
	// OtherLeads and OtherReplicas are load that only breaks ties, such as that of other topics.
	OtherLeads, OtherReplicas int
}

// New chooses the replicas of a new partition and counts them in ring: on as many racks as there are, live nodes before
// others, each node with an even share of leaders and replicas, the first one always live. Ties go to the node with
// less other load, then by the order of the ring. The ring has at least factor nodes, one of them live.
func New(ring []Node, factor int) []ident.NodeID {
	replicas := placerOf(ring).Place(factor)
	for i := range ring {
		if ring[i].ID == replicas[0] {
			ring[i].Leads++
		}
	}
	countAdded(ring, nil, replicas)
	return replicas
}

// Change chooses the replicas of a partition that is to have factor of them, and keeps as many of those that it has, and
// their order, as it can. More come to where New would have put them. Of those that are too many go, in this order: who
// has no copy yet, who is not in the ring or not live, who is out of sync, who shares its rack with most of the others,
// who has most replicas; of these the first, whom clients prefer, only when no other is left, and the leader last. The
// answer is shorter than asked for when the ring has too few nodes; ring is counted in.
func Change(ring []Node, p Partition, factor int) []ident.NodeID {
	replicas := placerOf(ring).Change(placer.Partition(p), factor)
	countAdded(ring, p.Replicas, replicas)
	return replicas
}

// Partition is what Change starts from.
type Partition struct {
	Replicas []ident.NodeID // those that it has or is about to have, without those that are leaving
	Adding   []ident.NodeID
	ISR      []ident.NodeID
	Leader   ident.NodeID
}

func placerOf(ring []Node) *placer.Placer {
	brokers, own, all := make([]placer.Broker, len(ring)), placer.Load{}, placer.Load{}
	for i, n := range ring {
		brokers[i] = placer.Broker{ID: n.ID, Rack: n.Rack, Live: n.Live}
		own[n.ID] = placer.BrokerLoad{Replicas: n.Replicas, Leaders: n.Leads}
		all[n.ID] = placer.BrokerLoad{Replicas: n.Replicas + n.OtherReplicas, Leaders: n.Leads + n.OtherLeads}
	}
	return placer.New(brokers, own, all, 0)
}

func countAdded(ring []Node, before, after []ident.NodeID) {
	for i := range ring {
		if slices.Contains(after, ring[i].ID) && !slices.Contains(before, ring[i].ID) {
			ring[i].Replicas++
		}
	}
}
