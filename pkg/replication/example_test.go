package replication_test

import (
	"fmt"
	"time"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

// The leader acknowledges a write with acks=all once every in-sync replica has it. The caller owns the clock, the log and
// the network: it applies each effect, reports the result as an event, and sends a Tick at each deadline.
func Example() {
	store, _, err := log.Open(vfs.NewMem(), "/orders-0", log.Config{})
	check(err)
	defer store.Close()
	leader := replication.New(replication.Config{Self: 0, LagTimeMax: 10 * time.Second}, store, liveBrokers{})

	var now ident.Instant
	var proposal *replication.Proposal
	// step applies the effects that occur in this example. internal/storage/exec applies all of them.
	step := func(event replication.Event) {
		for queue := []replication.Event{event}; len(queue) > 0; queue = queue[1:] {
			var effects replication.Effects
			leader.Step(now, queue[0], &effects)
			if effects.AssignEpoch != nil { // This precedes every other effect.
				check(store.AssignEpoch(*effects.AssignEpoch))
			}
			for _, token := range effects.Append { // The caller keeps the records; the replica knows only their token.
				info, err := store.AppendAsLeader(batch.NewBuilder(0, 0, 0).Append(nil, []byte("paid")).Build(), leader.LeaderEpoch())
				check(err)
				fmt.Println("append produce", token)
				queue = append(queue, replication.AppendDone{Token: token, Base: info.First, End: info.End()})
			}
			for _, answer := range effects.ReadResults {
				fmt.Printf("respond to fetch %d with offsets [%d, %d)\n", answer.Token, answer.From, answer.Below)
			}
			for _, done := range effects.Completed {
				fmt.Printf("respond to produce %d with offset %d, error code %d\n", done.Token, done.Base, done.Code)
			}
			if effects.Proposal != nil {
				proposal = effects.Proposal
			}
		}
	}
	partition := replication.MetadataChanged{Leader: 0, Replicas: []ident.NodeID{0, 1}, ISR: []ident.NodeID{0, 1}, MinISR: 1}
	step(partition)

	// The follower's second fetch acknowledges what the first returned.
	step(replication.Produce{Token: 1, Acks: -1, Timeout: time.Minute})
	step(replication.Fetch{Token: 2, Replica: 1, Offset: 0, LastFetchedEpoch: ident.UnknownEpoch})
	step(replication.Fetch{Token: 3, Replica: 1, Offset: 1, LastFetchedEpoch: 0})

	// The follower stops fetching, so the leader proposes an ISR without it.
	step(replication.Produce{Token: 4, Acks: -1, Timeout: time.Minute})
	for proposal == nil {
		now = leader.NextDeadline()
		step(replication.Tick{})
	}
	fmt.Println("send AlterPartition with", len(proposal.ISR), "replica at", now.Sub(0))

	// Every proposal needs this event, even if sending it failed.
	step(replication.AlterPartitionDone{
		LeaderEpoch: proposal.LeaderEpoch, PartitionEpoch: proposal.PartitionEpoch,
		NowLeader: 0, NowPartitionEpoch: proposal.PartitionEpoch + 1, NowISR: []ident.NodeID{0},
	})

	// A smaller ISR takes effect only through the metadata log, which orders it with changes of min ISR.
	fmt.Println("apply the metadata record")
	partition.ISR, partition.PartitionEpoch = []ident.NodeID{0}, proposal.PartitionEpoch+1
	step(partition)
	// Output:
	// append produce 1
	// respond to fetch 2 with offsets [0, 1)
	// respond to fetch 3 with offsets [1, 1)
	// respond to produce 1 with offset 0, error code 0
	// append produce 4
	// send AlterPartition with 1 replica at 15s
	// apply the metadata record
	// respond to produce 4 with offset 1, error code 0
}

// liveBrokers is cluster metadata in which every broker is registered and unfenced.
type liveBrokers struct{}

func (liveBrokers) Broker(ident.NodeID) (replication.Broker, bool) { return replication.Broker{}, true }

func check(err error) {
	if err != nil {
		panic(err)
	}
}
