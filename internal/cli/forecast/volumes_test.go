package forecast

import (
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

func fastClass(s *spec) {
	s.Storage.UpdatePolicy, s.Storage.StorageClassName = hwv1alpha1.VolumesReplace, new("fast")
}

// smallerBrokers leaves the voters' volumes alone.
func smallerBrokers(s *spec) {
	s.Storage.UpdatePolicy, s.Storage.Size = hwv1alpha1.VolumesReplace, resource.MustParse("500Mi")
}

// closedWindow opens in about 12 hours.
func closedWindow(s *spec) {
	at := func(hours int) hwv1alpha1.TimeOfDay {
		return hwv1alpha1.TimeOfDay(time.Now().UTC().Add(time.Duration(hours) * time.Hour).Format("15:04"))
	}
	s.UpdateStrategy = &hwv1alpha1.UpdateStrategy{Maintenance: &hwv1alpha1.MaintenanceSpec{Windows: []hwv1alpha1.MaintenanceWindow{{Start: at(12), End: at(13)}}}}
}

// planWithSizes plans a change while each partition of the topics has the given MiB.
func (f *fixture) planWithSizes(mebibytes map[string]int64, edit func(*spec)) *Plan {
	f.Helper()
	in := f.input([]client.Object{f.spec(edit)})
	for ref := range in.Observed.Sizes {
		in.Observed.Sizes[ref] = mebibytes[ref.Topic] << 20
	}
	plan, err := Change(f.Context(), in)
	if err != nil {
		f.Fatal(err)
	}
	return plan
}

func (f *fixture) expectBlocked(plan *Plan, deleted []string, message string) {
	f.Helper()
	f.equal(deleted, plan.Targets(DeletePVC))
	f.equal([]Notice{{Object: "ReplicaSet/logs", Reason: hwv1alpha1.ReasonVolumeReplacementBlocked, Message: message}}, plan.Blockers)
}

func TestShrinkingReplacesOneVolumeAtATime(t *testing.T) {
	f := newFixture(t, newReplicaSet(3), partitions("orders", 2, 3)...)
	plan := f.plan(f.spec(smallerBrokers))
	f.expect(plan,
		"1 TestVolume logs-volume-probe: 500Mi in the default storage class",
		"2 RestartPod logs-0: its PVC data-logs-0 is being replaced",
		"3 DeletePVC data-logs-0: replaced with 500Mi in the default storage class",
		"4 CreatePVC data-logs-0: 500Mi",
		"5 RestartPod logs-1: its PVC data-logs-1 is being replaced",
		"6 DeletePVC data-logs-1: replaced with 500Mi in the default storage class",
		"7 CreatePVC data-logs-1: 500Mi",
		"8 RestartPod logs-2: its PVC data-logs-2 is being replaced",
		"9 DeletePVC data-logs-2: replaced with 500Mi in the default storage class",
		"10 CreatePVC data-logs-2: 500Mi")
	replicas, bytes, known := plan.Copied()
	f.equal([]any{6, int64(6 * partitionBytes), true}, []any{replicas, bytes, known})
	f.equal([]Notice{}, plan.Warnings)
}

func TestANewClassAndImageRestartEachNodeOnceAndTheQuorumLeaderLast(t *testing.T) {
	f := newFixture(t, newReplicaSet(3), partitions("orders", 2, 3)...)
	f.last.kafka.quorum.Leader = 1001
	plan := f.plan(f.spec(func(s *spec) { fastClass(s); newImage(s); s.Storage.Size = resource.MustParse("2Gi") }))
	f.equal([]string{"logs-1000", "logs-1002", "logs-0", "logs-1", "logs-2", "logs-1001"}, plan.Targets(RestartPod))
	f.equal([]string{"1000", "1002", "1001"}, plan.Targets(AddVoter))
	f.equal([]int{6, 3, 0}, []int{len(plan.Targets(DeletePVC)), len(plan.Targets(ExpandPVC)), len(plan.Blockers)})
	f.equal(true, len(plan.Warnings) == 1 && plan.Warnings[0].Reason == StorageClassMissing)
}

func TestVolumesGrowBeforeTheWindowInWhichTheyAreReplaced(t *testing.T) {
	f := newFixture(t, newReplicaSet(3))
	plan := f.plan(f.spec(func(s *spec) { fastClass(s); closedWindow(s); s.Storage.Size = resource.MustParse("5Gi") }))
	f.equal([]int{1, 6}, []int{len(plan.Targets(AwaitWindow)), len(plan.Targets(DeletePVC))})
	plan.Steps = plan.Steps[:slices.IndexFunc(plan.Steps, func(s Step) bool { return s.Action == AwaitWindow })]
	f.equal([]string{"data-logs-0", "data-logs-1", "data-logs-2"}, plan.Targets(ExpandPVC))
}

func TestNoVolumeIsReplacedWithoutTheUpdatePolicyOrWhilePaused(t *testing.T) {
	f := newFixture(t, newReplicaSet(3))
	f.expect(f.plan(f.spec(func(s *spec) { s.Storage.StorageClassName = new("fast") })))
	f.expect(f.plan(f.spec(func(s *spec) { smallerBrokers(s); s.Paused = true })),
		"blocked ReplicaSet/logs RollPaused: spec.paused holds back the replacement of the volumes of nodes 0, 1, 2; set it to false to continue")
}

func TestReplicasThatAPartitionNeedsMoveBeforeTheirVolumeIsReplaced(t *testing.T) {
	f := newFixture(t, newReplicaSet(3), slices.Concat(partitions("single", 3, 1), partitions("double", 3, 2))...)
	plan := f.plan(f.spec(smallerBrokers))
	f.equal([]string{"data-logs-0", "data-logs-1", "data-logs-2"}, plan.Targets(DeletePVC))
	f.equal([]int{0, 0, 0}, []int{len(plan.Rereplications), len(plan.Warnings), len(plan.Blockers)})
	f.equal(Step{Stage: 2, Action: Reassign, Target: "3 partitions", Detail: "to stay available while the volume of broker 0 is replaced"}, plan.Steps[1])
}

func TestDataThatDoesNotFitBlocksEveryReplacement(t *testing.T) {
	f := newFixture(t, newReplicaSet(4), pinned("orders", 1, 2, 3), pinned("events", 2, 3, 0))
	plan := f.planWithSizes(map[string]int64{"orders": 300, "events": 200}, smallerBrokers)
	f.expectBlocked(plan, nil, "nodes 0, 1, 2, 3 keep their volumes: node 2 stores 501Mi, which is more than 80% of 500Mi: "+
		"set storage.size to at least 626Mi, lower the topics' retention, or add brokers and rebalance")
	f.equal([]Step{}, plan.Steps)

	plan = f.planWithSizes(map[string]int64{"orders": 300, "events": 200}, func(s *spec) { smallerBrokers(s); s.Storage.Size = resource.MustParse("626Mi") })
	f.equal([]int{4, 0}, []int{len(plan.Targets(DeletePVC)), len(plan.Blockers)})
}

func TestAnOnlyReplicaMovesOnlyToABrokerWithRoom(t *testing.T) {
	f := newFixture(t, newReplicaSet(3), partitions("single", 3, 1)...)
	f.expectBlocked(f.planWithSizes(map[string]int64{"single": 250}, smallerBrokers), nil,
		"nodes 0, 1, 2 keep their volumes: broker 0 has the only replica of partition "+f.hostedBy(0, "single")+", and its 250Mi do not fit on the other brokers, "+
			"which have at most 150Mi left below 80% of their volumes: raise storage.size, add a broker, or lower the topics' retention")
	plan := f.planWithSizes(map[string]int64{"single": 250}, func(s *spec) { smallerBrokers(s); s.Replicas = 4 })
	f.equal([]int{3, 0}, []int{len(plan.Targets(DeletePVC)), len(plan.Blockers)})
}

// hostedBy names the first partition of a topic that a broker leads.
func (f *fixture) hostedBy(broker int32, name string) string {
	topic, _ := f.last.kafka.controller.Image().Topic(name)
	for index, p := range topic.Partitions() {
		if int32(p.Leader) == broker {
			return name + "-" + string('0'+index)
		}
	}
	return ""
}

func TestANodeThatCannotBeSparedKeepsItsVolume(t *testing.T) {
	f := newFixture(t, newReplicaSet(3), pinned("audit", 0))
	f.expectBlocked(f.plan(f.spec(smallerBrokers)), []string{"data-logs-1", "data-logs-2"},
		"nodes 0 keep their volumes: broker 0 has the only replica of partition audit-0, and spec.assignment of Partition audit keeps it there: "+
			"assign it to another broker, or to more brokers")

	f = newFixture(t, newReplicaSet(2), partitions("orders", 1, 2)...)
	f.expectBlocked(f.plan(f.spec(smallerBrokers)), nil, "nodes 0, 1 keep their volumes: partition orders-0 would be below min ISR without broker 0, "+
		"and there is no other broker to move it to: raise replicas by 1 until the volumes are replaced, or set minInSyncReplicas: 1")
}

func TestASingleNodeIsReplacedWithTheHelpOfTemporaryOnes(t *testing.T) {
	rs := newReplicaSet(1)
	rs.Spec.Defaults, rs.Spec.Quorum = nil, hwv1alpha1.QuorumSpec{Voters: 1, Mode: hwv1alpha1.QuorumCombined}
	f := newFixture(t, rs, partitions("orders", 2, 1)...)
	f.expectBlocked(f.plan(f.spec(fastClass)), nil, "nodes 0 keep their volumes: node 0 is the only voter, so the metadata quorum cannot do without its volume: "+
		"set quorum.voters to 3 until it is replaced")

	grown := f.spec(func(s *spec) { fastClass(s); s.Replicas, s.Quorum.Voters = 3, 3 })
	plan := f.plan(grown)
	f.equal([]string{"data-logs-0"}, plan.Targets(DeletePVC))
	f.equal([]int{0, 0, 2}, []int{len(plan.Blockers), len(plan.Targets(TestVolume)), len(plan.Moves)})
	f.apply(grown)
	plan = f.plan(f.spec(func(s *spec) { s.Replicas, s.Quorum.Voters = 1, 1 }))
	f.equal([]string{"logs-2", "logs-1"}, plan.Targets(RemovePod))
	f.equal([]Notice{}, plan.Blockers)
}

func TestOnlyVoluntaryRestartsWaitForAMaintenanceWindow(t *testing.T) {
	rs := newReplicaSet(4)
	rs.Spec.Quorum = hwv1alpha1.QuorumSpec{Voters: 1, Mode: hwv1alpha1.QuorumCombined}
	closedWindow(&rs.Spec)
	f := newFixture(t, rs, partitions("orders", 4, 3)...)
	for name, c := range map[string]struct {
		edit func(*spec)
		// before is the number of steps before the window, or -1 if nothing waits.
		before int
	}{
		"an image":        {newImage, 0},
		"smaller volumes": {smallerBrokers, 1},
		"a requested restart": {func(s *spec) {
			newImage(s)
			s.RestartedAt = &f.last.replicaSet().Status.Conditions[0].LastTransitionTime
		}, -1},
		"more voters":  {func(s *spec) { s.Quorum.Voters = 3 }, -1},
		"a scale-down": {func(s *spec) { s.Replicas = 3 }, -1},
	} {
		steps := f.plan(f.spec(c.edit)).Steps
		if at := slices.IndexFunc(steps, func(s Step) bool { return s.Action == AwaitWindow }); at != c.before || len(steps) < at+2 {
			t.Errorf("%s: the window should be step %d, and followed by others: %v", name, c.before, steps)
		}
	}

	plan := f.plan(f.spec(func(s *spec) { newImage(s); s.Replicas, s.Rebalance = 5, &hwv1alpha1.RebalanceSpec{AfterScaleUp: true} }))
	waits := slices.IndexFunc(plan.Steps, func(s Step) bool { return s.Action == AwaitWindow })
	f.equal(true, slices.ContainsFunc(plan.Steps[:waits], func(s Step) bool { return s.Action == Reassign }))
	f.equal(true, strings.HasPrefix(plan.Steps[waits].Detail, "the restart of nodes 0, 1, 2, 3 waits for the maintenance window that opens on "))

	f.expect(f.plan(f.spec(func(s *spec) { newImage(s); s.UpdateStrategy.Maintenance.TimeZone = "Berlin" })),
		`blocked ReplicaSet/logs SpecNotApplied: spec.updateStrategy.maintenance.timeZone "Berlin" is unknown, so no maintenance window opens: use an IANA name such as Europe/Berlin`)
}

func TestAnotherReasonDoesNotHideTheStepsAfterAMaintenanceWindow(t *testing.T) {
	rs := newReplicaSet(1)
	closedWindow(&rs.Spec)
	f := newFixture(t, rs)
	plan := f.plan(f.spec(func(s *spec) {
		newImage(s)
		s.Storage.Metadata = &hwv1alpha1.VolumeMetadata{Labels: map[string]hwv1alpha1.LabelText{"a b": "c"}}
	}))
	f.equal([]string{"logs"}, plan.Targets(AwaitWindow))
	f.equal(4, len(plan.Targets(RestartPod)))
	f.equal(true, slices.ContainsFunc(plan.Blockers, func(n Notice) bool { return n.Reason == hwv1alpha1.ReasonSpecNotApplied }))
}

func TestVoterSchedulingRestartsOnlyVoters(t *testing.T) {
	f := newFixture(t, newReplicaSet(1))
	pool := map[string]hwv1alpha1.LabelText{"pool": "small"}
	own := f.spec(func(s *spec) { s.Quorum.Scheduling = &hwv1alpha1.SchedulingSpec{NodeSelector: pool} })
	f.expect(f.plan(own),
		"1 RestartPod logs-1001: spec.quorum.scheduling.nodeSelector changed",
		"2 RestartPod logs-1002: spec.quorum.scheduling.nodeSelector changed",
		"3 RestartPod logs-1000: spec.quorum.scheduling.nodeSelector changed")
	f.apply(own)
	f.expect(f.plan(f.spec(func(s *spec) {
		s.Pods = &hwv1alpha1.PodsSpec{PriorityClassName: "high", TerminationGracePeriodSeconds: new(int64(60))}
	})), "1 RestartPod logs-0: spec.pods.priorityClassName changed")
}
