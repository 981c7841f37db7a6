package forecast

import (
	"fmt"
	"slices"
	"testing"
)

func (f *fixture) expectLoss(nodes []int32, safe, quorum bool, want ...string) {
	f.Helper()
	loss, err := Lose(f.observed(), 2, nodes)
	if err != nil {
		f.Fatal(err)
	}
	var got []string
	for _, p := range loss.Partitions {
		got = append(got, fmt.Sprintf("%s %s leader %d ISR %v already %t", p.Topic, p.Effect, p.Leader, p.ISR, p.Already))
	}
	f.equal(want, got)
	f.equal([]bool{safe, quorum}, []bool{loss.Safe, loss.Quorum.Survives})
}

func TestLosingBrokers(t *testing.T) {
	f := newFixture(t, newReplicaSet(4), pinned("three", 0, 1, 2), pinned("two", 1, 2), pinned("one", 3))
	f.expectLoss(nil, true, true)
	f.expectLoss([]int32{0, 1000}, true, true, "three UnderReplicated leader 2 ISR [1 2] already false")
	f.expectLoss([]int32{1}, false, true, "two UnderMinISR leader 2 ISR [2] already false", "three UnderReplicated leader 0 ISR [0 2] already false")
	f.expectLoss([]int32{3}, false, true, "one Offline leader -1 ISR [] already false")
}

func TestWithoutAQuorumNothingFailsOver(t *testing.T) {
	f := newFixture(t, newReplicaSet(3), pinned("led", 0, 1, 2), pinned("followed", 1, 0, 2), pinned("spared", 1, 2))
	f.expectLoss([]int32{0, 1000, 1001}, false, false, "led Offline leader -1 ISR [1 2] already false", "followed WritesStall leader 1 ISR [1 2] already false")

	f.last.kafka.stop(1002)
	f.expectLoss([]int32{1000}, false, false)
}

func TestOnlyEligibleReplicasLeadUnlessUncleanElectionIsEnabled(t *testing.T) {
	clean, unclean := pinned("clean", 0, 1), pinned("unclean", 0, 1)
	clean.Spec.MinInSyncReplicas, unclean.Spec.MinInSyncReplicas, unclean.Spec.UncleanLeaderElection = new(int32(1)), new(int32(1)), new(true)
	// Broker 1 leaves this ISR while it has only min ISR members, and so stays an eligible leader.
	eligible := pinned("eligible", 0, 1)
	f := newFixture(t, newReplicaSet(2), clean, unclean, eligible)
	f.lag(1)
	f.expectLoss([]int32{0}, false, true,
		"clean Offline leader -1 ISR [] already false",
		"unclean UncleanElection leader 1 ISR [1] already false",
		"eligible UnderMinISR leader 1 ISR [1] already true")
}

func TestUncleanElectionAmongSeveralReplicasIsNotAnOutage(t *testing.T) {
	unclean := pinned("unclean", 0, 1, 2)
	unclean.Spec.MinInSyncReplicas, unclean.Spec.UncleanLeaderElection = new(int32(1)), new(true)
	f := newFixture(t, newReplicaSet(3), unclean)
	f.lag(1)
	f.lag(2)
	f.expectLoss([]int32{0}, false, true, "unclean UncleanElection leader 1 ISR [1] already false")
}

func TestInternalTopicsAreListedLast(t *testing.T) {
	f := &fixture{TB: t}
	topics := []string{"orders", "__consumer_offsets", "_schemas", "Audit"}
	f.equal([]string{"Audit", "_schemas", "orders", "__consumer_offsets"}, slices.SortedFunc(slices.Values(topics), compareTopics))
}
