package metadata

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
)

// ISRExit is a replica that a record took out of the ISR, but not out of the assignment.
type ISRExit struct {
	Partition ident.TopicPartition
	Replica   ident.NodeID
	// PartitionEpoch and ISR are those after the record. ISR must not be modified.
	PartitionEpoch int32
	ISR            []ident.NodeID
	// Fenced and InControlledShutdown are the state of the replica's broker when it left. Both are false for a broker that
	// continued to serve. An unregistered broker counts as fenced.
	Fenced, InControlledShutdown bool
	// Corrupt means that the replica was in ident.LostDirectory.
	Corrupt bool
}

// ISRExits returns the exits among the replayed records in log order, including those that a later record undid. A
// snapshot has none.
func (d *Delta) ISRExits() []ISRExit { return d.exits }

func (d *Delta) noteExits(id ident.TopicPartition, old, next *Partition) {
	for _, replica := range old.ISR {
		if d.filling || slices.Contains(next.ISR, replica) || !slices.Contains(next.Replicas, replica) {
			continue
		}
		directory, _ := next.Directory(replica)
		exit := ISRExit{Partition: id, Replica: replica, PartitionEpoch: next.PartitionEpoch, ISR: next.ISR, Corrupt: directory == ident.LostDirectory}
		b, registered := d.next.brokers.get(replica)
		exit.Fenced, exit.InControlledShutdown = !registered || b.Fenced, registered && b.InControlledShutdown
		d.exits = append(d.exits, exit)
	}
}

// explainExits applies a broker's new state to the exits that lead up to it. The controller takes a broker out of its
// ISRs first and fences it afterwards, in the same batch. Exits in earlier batches had other causes.
func (d *Delta) explainExits(b *Broker) {
	for i := len(d.exits) - 1; i >= d.batchExits; i-- {
		exit := &d.exits[i]
		if exit.Replica != b.ID || exit.Fenced || exit.InControlledShutdown {
			return
		}
		exit.Fenced, exit.InControlledShutdown = b.Fenced, b.InControlledShutdown
	}
}
