package replication_test

import (
	"fmt"
	"slices"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

// A reassignment removes broker 3 while it is still fetching. The package comment explains each step (KAFKA-1097).
func Example_reassignment() {
	store, _, err := log.Open(vfs.NewMem(), "/orders-0", log.Config{})
	check(err)
	defer store.Close()
	leader := replication.New(replication.Config{Self: 1}, store, liveBrokers{})
	step := func(event replication.Event) (effects replication.Effects) {
		leader.Step(0, event, &effects)
		if effects.AssignEpoch != nil {
			check(store.AssignEpoch(*effects.AssignEpoch))
		}
		return effects
	}
	fetchFromBroker3 := func(leaderEpoch ident.Epoch) replication.Effects {
		return step(replication.Fetch{
			Replica: 3, LeaderEpoch: leaderEpoch, Offset: store.EndOffset(), LastFetchedEpoch: ident.UnknownEpoch,
		})
	}
	errorNames := map[replication.Code]string{
		replication.FencedLeaderEpoch:  "FENCED_LEADER_EPOCH",
		replication.UnknownLeaderEpoch: "UNKNOWN_LEADER_EPOCH",
	}

	controller := modelController{state: replication.MetadataChanged{
		Leader: 1, LeaderEpoch: 5, PartitionEpoch: 20, Replicas: []ident.NodeID{1, 2, 3}, ISR: []ident.NodeID{1, 2}, MinISR: 2,
	}}
	step(controller.state)

	controller.removeReplica(3)
	fmt.Println("1. the controller commits replicas", controller.state.Replicas, "in leader epoch", controller.state.LeaderEpoch)

	proposal := fetchFromBroker3(5).Proposal
	fmt.Println("2. the leader proposes", leader.MaximalISR(), "in leader epoch", proposal.LeaderEpoch)

	code := controller.check(proposal)
	fmt.Println("3. the controller responds with", errorNames[code])

	step(replication.AlterPartitionDone{LeaderEpoch: proposal.LeaderEpoch, PartitionEpoch: proposal.PartitionEpoch, Code: code})
	fmt.Println("4. the leader's maximal ISR is still", leader.MaximalISR())

	step(controller.state)
	fmt.Println("5. the leader reads the record, and its maximal ISR is", leader.MaximalISR())

	for _, leaderEpoch := range []ident.Epoch{5, 6} {
		effects := fetchFromBroker3(leaderEpoch)
		fmt.Printf("6. a fetch in leader epoch %d fails with %s; proposal: %v\n",
			leaderEpoch, errorNames[effects.ReadResults[0].Code], effects.Proposal)
	}
	// Output:
	// 1. the controller commits replicas [1 2] in leader epoch 6
	// 2. the leader proposes [1 2 3] in leader epoch 5
	// 3. the controller responds with FENCED_LEADER_EPOCH
	// 4. the leader's maximal ISR is still [1 2 3]
	// 5. the leader reads the record, and its maximal ISR is [1 2]
	// 6. a fetch in leader epoch 5 fails with FENCED_LEADER_EPOCH; proposal: <nil>
	// 6. a fetch in leader epoch 6 fails with UNKNOWN_LEADER_EPOCH; proposal: <nil>
}

// modelController has the 2 rules of pkg/quorum/controller on which the example depends.
type modelController struct{ state replication.MetadataChanged }

// removeReplica changes the assignment, the ISR and both epochs in one record.
func (c *modelController) removeReplica(removed ident.NodeID) {
	without := func(ids []ident.NodeID) []ident.NodeID {
		return slices.DeleteFunc(slices.Clone(ids), func(id ident.NodeID) bool { return id == removed })
	}
	c.state.Replicas = without(c.state.Replicas)
	c.state.ISR = without(c.state.ISR)
	c.state.LeaderEpoch++
	c.state.PartitionEpoch++
}

// check is the comparison in the compare-and-set.
func (c *modelController) check(proposal *replication.Proposal) replication.Code {
	switch {
	case proposal.LeaderEpoch < c.state.LeaderEpoch:
		return replication.FencedLeaderEpoch
	case proposal.PartitionEpoch < c.state.PartitionEpoch:
		return replication.InvalidUpdateVersion
	}
	return replication.None
}
