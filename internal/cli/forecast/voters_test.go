package forecast

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

func combined(voters int32) hwv1alpha1.QuorumSpec {
	return hwv1alpha1.QuorumSpec{Voters: voters, Mode: hwv1alpha1.QuorumCombined}
}

// expectVotes compares the voters that a plan adds and removes, and the pods that it restarts.
func (f *fixture) expectVotes(plan *Plan, added, removed, restarted string) {
	f.Helper()
	targets := func(action Action) string { return strings.Join(plan.Targets(action), " ") }
	f.equal([]string{added, removed, restarted}, []string{targets(AddVoter), targets(RemoveVoter), targets(RestartPod)})
}

func majorityIn(reason, rack string) []Notice {
	return []Notice{{Object: "ReplicaSet/logs", Reason: reason, Message: "rack " + rack + " has 2 of the 3 voters, so its failure stops the metadata quorum"}}
}

func TestABlockedRemovalLeavesTheVoters(t *testing.T) {
	for cause, c := range map[string]struct {
		racks  []string
		pin    []int32
		factor int32
	}{
		"spec.assignment":       {[]string{"a", "b", "c", "a"}, []int32{0}, 3},
		"replication factor 4":  {[]string{"a", "b", "c", "a"}, []int32{1}, 4},
		"all remaining brokers": {[]string{"b", "a", "a", "a"}, []int32{1}, 3},
		"are in rack a":         {[]string{"b", "a", "a"}, []int32{1}, 3}, // The replacement starts in that rack.
	} {
		t.Run(cause, func(t *testing.T) {
			f := newFixtureInRacks(t, combined(3), c.racks...)
			f.apply(append(partitions("orders", 2, c.factor), pinned("audit", c.pin...))...)
			plan := f.plan(f.brokers(3, 0))
			f.expectVotes(plan, "", "", "")
			if len(plan.Blockers) != 1 || plan.Blockers[0].Reason != hwv1alpha1.ReasonScaleDownBlocked || !strings.Contains(plan.Blockers[0].Message, cause) {
				t.Errorf("got the blockers %+v", plan.Blockers)
			}
		})
	}
}

func TestABlockedRemovalLeavesTheVotersAfterHibernation(t *testing.T) {
	f := newFixtureInRacks(t, combined(3), "a", "b", "c", "a")
	f.apply(pinned("audit", 0))
	f.apply(f.brokers(3, 0))
	f.apply(f.spec(func(s *spec) { s.Hibernate = true }))
	woken := f.plan(f.spec(func(s *spec) { s.Hibernate = false }))
	for _, step := range woken.Steps {
		if step.Action == AddPod {
			f.equal(step.Target == "logs-3", step.Detail == "broker")
		}
	}
	f.equal(4, len(woken.Targets(AddPod)))
}

func TestTheVoteMovesOnceTheRemovalIsUnblocked(t *testing.T) {
	f := newFixtureInRacks(t, combined(3), "a", "b", "c", "a")
	f.apply(pinned("audit", 0))
	f.apply(f.brokers(3, 0))
	f.expectVotes(f.plan(edited(f, "audit", func(p *hwv1alpha1.Partition) { p.Spec.Assignment = []int32{1} })), "3", "0", "logs-3")
}

func TestASuccessorKeepsTheVotersInSeparateRacks(t *testing.T) {
	f := newFixtureInRacks(t, combined(3), "a", "b", "c", "a", "b", "c")
	plan := f.plan(f.brokers(5, 2))
	f.expectVotes(plan, "5", "2", "logs-5")
	f.equal(0, len(plan.Losses))

	f.apply(f.brokers(5, 2))
	f.expectVotes(f.plan(f.brokers(6)), "", "", "")
	plan = f.plan(f.brokers(4, 2))
	f.expectVotes(plan, "3", "5", "logs-3")
	f.equal(majorityIn(DurabilityLowered, "a"), plan.Losses)
}

func TestAReplacementVotesIfTheOthersWouldMakeAMajority(t *testing.T) {
	f := newFixtureInRacks(t, combined(3), "a", "b", "c", "a")
	f.expectVotes(f.plan(f.brokers(4, 2)), "4", "2", "")
}

func TestAResizedQuorumIsSpreadOverTheRacks(t *testing.T) {
	resize := func(s *spec) { s.Quorum.Voters = 3 }
	f := newFixtureInRacks(t, combined(1), "a", "a", "b", "b", "c")
	f.expectVotes(f.plan(f.spec(resize)), "2 4", "", "logs-2 logs-4")

	f = newFixtureInRacks(t, combined(5), "a", "a", "b", "b", "c")
	f.apply(f.spec(resize))
	f.equal([]int32{0, 2, 4}, voterIDs(f.last.kafka.quorum))

	f = newFixtureInRacks(t, combined(1), "a", "b", "b")
	f.equal(majorityIn(hwv1alpha1.EventOutageExpected, "b"), f.plan(f.spec(resize)).Warnings)
}

func TestTheStatusReportsAMajorityInOneRackDuringTheChange(t *testing.T) {
	f := newFixtureInRacks(t, combined(3), "a", "b", "c", "a")
	f.apply(f.spec(func(s *spec) { s.Replicas, s.RemovedBrokers, s.Paused = 3, &[]int32{2}, true }))
	progressing := meta.FindStatusCondition(f.last.replicaSet().Status.Conditions, hwv1alpha1.ReplicaSetProgressing)
	if want := majorityIn("", "a")[0].Message; !strings.HasSuffix(progressing.Message, want) {
		t.Errorf("got %q, want it to end with %q", progressing.Message, want)
	}
}

func TestFewerDedicatedVotersCanLeaveAMajorityInOneZone(t *testing.T) {
	rs := newReplicaSet(3)
	rs.Spec.Quorum.Voters = 5
	f := newFixture(t, rs)
	for pod, zone := range map[string]string{"logs-1000": "a", "logs-1001": "a", "logs-1002": "b", "logs-1003": "b", "logs-1004": "c"} {
		get[*corev1.Pod](f.last.api.store, pod).Labels[corev1.LabelTopologyZone] = zone
	}
	shrinks := Notice{Object: "ReplicaSet/logs", Reason: DurabilityLowered, Message: "the metadata quorum shrinks from 5 to 3 voters"}
	f.equal(append([]Notice{shrinks}, majorityIn(DurabilityLowered, "a")...), f.plan(f.spec(func(s *spec) { s.Quorum.Voters = 3 })).Losses)
}
