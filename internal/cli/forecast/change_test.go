package forecast

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
)

type spec = hwv1alpha1.ReplicaSetSpec

func newImage(s *spec) { s.Image = "highwater:next" }

func TestANewReplicaSetIsPlannedWithItsTopics(t *testing.T) {
	f, rs := &fixture{TB: t}, newReplicaSet(2)
	rs.Spec.Quorum = hwv1alpha1.QuorumSpec{Voters: 1, Mode: hwv1alpha1.QuorumCombined}
	f.expect(f.plan(slices.Concat(partitions("orders", 3, 2), partitions("wide", 1, 3), []client.Object{rs})...),
		"1 CreatePVC data-logs-0: 1Gi",
		"1 CreatePVC data-logs-1: 1Gi",
		"1 AddPod logs-0: broker and voter",
		"1 AddPod logs-1: broker",
		"2 CreateTopic orders: 3 partitions, replication factor 2",
		"blocked Partition/wide-0 Refused: INVALID_REPLICATION_FACTOR: Unable to replicate the partition 3 time(s): The target replication factor of 3 cannot be reached because only 2 broker(s) are registered.")
}

func TestAnUnchangedSpecPlansNothing(t *testing.T) {
	f := newFixture(t, newReplicaSet(3), partitions("orders", 3, 3)...)
	plan := f.plan(f.last.replicaSet())
	f.expect(plan)
	f.equal([]string{}, plan.Assumptions)
}

func TestGatedBrokersAreNoChangeOfConfiguration(t *testing.T) {
	f := newFixture(t, newReplicaSet(3), partitions("orders", 3, 3)...)
	plan := f.plan(f.spec(func(s *spec) {
		s.Pods = &hwv1alpha1.PodsSpec{ReadinessGates: []hwv1alpha1.ReadinessGate{{ConditionType: "example.com/target"}}}
	}))
	f.equal([]string{"logs-0", "logs-1", "logs-2"}, plan.Targets(RestartPod))
	f.equal(0, len(plan.Targets(UpdateConfigMap)))
}

func TestARollRestartsVotersThenBrokersThenTheQuorumLeader(t *testing.T) {
	f := newFixture(t, newReplicaSet(3), partitions("orders", 3, 3)...)
	f.last.kafka.quorum.Leader = 1001
	plan := f.plan(f.spec(func(s *spec) {
		s.Image, s.Defaults.Flush = "highwater:next", new(hwv1alpha1.FlushAlways)
		s.UpdateStrategy = &hwv1alpha1.UpdateStrategy{MinReadySeconds: new(int32(3600))}
	}))
	f.expect(plan,
		"1 UpdateConfigMap logs-nodes: the nodes' configuration",
		"2 RestartPod logs-1000: spec.image changed",
		"3 RestartPod logs-1002: spec.image changed",
		"4 RestartPod logs-0: spec.image, spec.defaults.flush changed",
		"5 RestartPod logs-1: spec.image, spec.defaults.flush changed",
		"6 RestartPod logs-2: spec.image, spec.defaults.flush changed",
		"7 RestartPod logs-1001: spec.image changed")
	f.equal([]Notice{}, plan.Warnings)
}

func TestARollByRackRestartsARacksBrokersInOneStage(t *testing.T) {
	rs := newReplicaSet(4)
	rs.Spec.Rack, rs.Spec.UpdateStrategy = &hwv1alpha1.RackSpec{TopologyKey: "zone"}, &hwv1alpha1.UpdateStrategy{Type: hwv1alpha1.UpdateByRack}
	f := newFixture(t, rs, pinned("orders", 0, 1, 2), pinned("events", 3, 1, 2))
	f.startInRacks("a", "b", "c", "a")
	f.expect(f.plan(f.spec(func(s *spec) { s.Defaults.Flush = new(hwv1alpha1.FlushAlways) })),
		"1 UpdateConfigMap logs-nodes: the nodes' configuration",
		"2 RestartPod logs-0: spec.defaults.flush changed",
		"2 RestartPod logs-3: spec.defaults.flush changed",
		"3 RestartPod logs-1: spec.defaults.flush changed",
		"4 RestartPod logs-2: spec.defaults.flush changed")

	plan := f.plan(f.spec(func(s *spec) { s.Replicas = 5 }))
	f.equal(true, slices.Contains(plan.Assumptions, "the scheduler puts pod logs-4 into rack b, which has the fewest brokers"))
}

func TestLiveSettingsRestartNothing(t *testing.T) {
	f := newFixture(t, newReplicaSet(1))
	f.expect(f.plan(f.spec(func(s *spec) { s.Defaults.MinInSyncReplicas, s.Storage.Size = new(int32(1)), resource.MustParse("2Gi") })),
		"1 ExpandPVC data-logs-0: from 1Gi to 2Gi",
		"1 UpdateConfigMap logs-nodes: the nodes' configuration",
		"1 AlterConfigs all brokers: min.insync.replicas: 2 -> 1")
}

func TestARollStartsWithALaggingBrokerUnlessItIsPaused(t *testing.T) {
	f := newFixture(t, newReplicaSet(3), pinned("orders", 0, 1, 2))
	f.lag(2)
	// Restarting the lagging broker first is allowed, and repairs it.
	f.equal([]string{"logs-1001", "logs-1002", "logs-2", "logs-0", "logs-1", "logs-1000"}, f.plan(f.spec(newImage)).Targets(RestartPod))

	f.apply(f.spec(func(s *spec) { s.Paused = true }))
	f.expect(f.plan(f.spec(newImage)),
		"blocked ReplicaSet/logs RollPaused: spec.paused holds back the restart of nodes 0, 1, 2, 1000, 1001, 1002; set it to false to continue")
}

func TestARollIsBlockedByALaggingReplicaOnAnUpdatedBroker(t *testing.T) {
	f := newFixture(t, newReplicaSet(3), pinned("orders", 0, 1, 2))
	f.lag(2)
	at := metav1.NewTime(time.Unix(1e9, 0))
	get[*corev1.Pod](f.last.api.store, "logs-2").Annotations[specs.AnnotationRestartedAt] = at.UTC().Format(time.RFC3339)
	f.expect(f.plan(f.spec(func(s *spec) { s.RestartedAt = &at })),
		"1 RestartPod logs-1001: spec.restartedAt changed",
		"2 RestartPod logs-1002: spec.restartedAt changed",
		"blocked ReplicaSet/logs RollBlocked: cannot restart node 0 yet: partition orders-0 would have 1 in-sync replicas and needs 2")
}

func TestAnUnavoidableOutageIsAWarning(t *testing.T) {
	f := newFixture(t, newReplicaSet(2), pinned("single", 1))
	f.equal([]Notice{{
		Object: "ReplicaSet/logs", Reason: hwv1alpha1.EventOutageExpected,
		Message: "while node 1 is down, writes with acks=all to partition single-0 stop; raise the replication factor above min ISR",
	}}, f.plan(f.spec(newImage)).Warnings)
}

func TestAdmissionBlocksARollButALackOfPermissionDoesNot(t *testing.T) {
	f := newFixture(t, newReplicaSet(1))
	deny := func(why string) {
		f.reject = func(o client.Object) error {
			return apierrors.NewForbidden(corev1.Resource("pods"), o.GetName(), errors.New(why))
		}
	}
	deny("violates PodSecurity")
	f.expect(f.plan(f.spec(newImage)), "blocked ReplicaSet/logs ResourceRejected: "+
		"cannot replace Pod logs-0: pods \"logs-0\" is forbidden: violates PodSecurity")

	deny(`User "dev" cannot create resource "pods"`)
	plan := f.plan(f.spec(newImage))
	f.equal(4, len(plan.Targets(RestartPod)))
	f.equal("the API server admits the operator's Pods: you may not send them as a dry run", plan.Assumptions[0])
}

func TestAScaleDownEmptiesEachBrokerBeforeItIsRemoved(t *testing.T) {
	rs := newReplicaSet(5)
	rs.Spec.Storage.Retention = new(hwv1alpha1.VolumesDelete)
	f := newFixture(t, rs, partitions("orders", 10, 3)...)
	plan := f.plan(f.spec(func(s *spec) { s.Replicas = 3 }))
	f.expect(plan,
		"1 Reassign 6 partitions: to empty broker 4",
		"2 RemovePod logs-4: broker 4 has no replicas and is no longer in the spec",
		"3 DeletePVC data-logs-4: its data is destroyed",
		"4 Reassign 6 partitions: to empty broker 3",
		"5 RemovePod logs-3: broker 3 has no replicas and is no longer in the spec",
		"6 DeletePVC data-logs-3: its data is destroyed")
	for _, move := range plan.Moves {
		f.equal([]int32{0, 1, 2}, slices.Sorted(slices.Values(move.To)))
	}
	replicas, bytes, known := plan.Copied()
	f.equal([]any{12, int64(12 * partitionBytes), true}, []any{replicas, bytes, known})
}

func TestAScaleDownIsBlockedUnlessTheChangeMovesAPinnedPartition(t *testing.T) {
	f := newFixture(t, newReplicaSet(4), pinned("orders", 1, 2, 3))
	smaller := f.spec(func(s *spec) { s.Replicas = 3 })
	f.expect(f.plan(smaller),
		"blocked ReplicaSet/logs ScaleDownBlocked: broker 3 stays because spec.assignment of Partition orders includes it; change that, or set replicas to 4")

	plan := f.plan(smaller, edited(f, "orders", func(p *hwv1alpha1.Partition) { p.Spec.Assignment = []int32{1, 2, 0} }))
	f.expect(plan,
		"1 Reassign 1 partition: to match the spec of topic orders",
		"2 RemovePod logs-3: broker 3 has no replicas and is no longer in the spec")
	f.equal([]Move{{Topic: "orders", From: []int32{1, 2, 3}, To: []int32{1, 2, 0}, Copies: 1, Bytes: new(int64(partitionBytes))}}, plan.Moves)
}

func TestAScaleUpMovesReplicasOnlyWithARebalance(t *testing.T) {
	f := newFixture(t, newReplicaSet(3), partitions("orders", 8, 3)...)
	f.expect(f.plan(f.spec(func(s *spec) { s.Replicas = 4 })),
		"1 CreatePVC data-logs-3: 1Gi",
		"1 AddPod logs-3: broker")

	plan := f.plan(f.spec(func(s *spec) { s.Replicas, s.Rebalance = 4, &hwv1alpha1.RebalanceSpec{AfterScaleUp: true} }))
	replicas, _, _ := plan.Copied()
	f.equal(6, replicas)
	f.equal("to rebalance", plan.Steps[len(plan.Steps)-1].Detail)
}

func TestVotersChangeOneAtATime(t *testing.T) {
	rs := newReplicaSet(3)
	rs.Spec.Quorum = hwv1alpha1.QuorumSpec{Voters: 1, Mode: hwv1alpha1.QuorumCombined}
	f := newFixture(t, rs)
	f.expect(f.plan(f.spec(func(s *spec) { s.Quorum.Voters = 3 })),
		"1 UpdateConfigMap logs-nodes: the nodes' configuration",
		"2 RestartPod logs-1: spec.quorum.voters changed",
		"3 AddVoter 1: the quorum then has 2 voters",
		"4 RestartPod logs-2: spec.quorum.voters changed",
		"5 AddVoter 2: the quorum then has 3 voters")

	f = newFixture(t, newReplicaSet(1))
	f.expect(f.plan(f.spec(func(s *spec) { s.Quorum.Voters = 1 })),
		"1 RemoveVoter 1002: the quorum then has 2 voters",
		"2 UpdateConfigMap logs-nodes: the nodes' configuration",
		"2 RemoveVoter 1001: the quorum then has 1 voter",
		"2 RemovePod logs-1002: voter 1002 is no longer in the spec or the quorum; current voters: 1000, 1001",
		"3 RemovePod logs-1001: voter 1001 is no longer in the spec or the quorum; current voters: 1000")
}

func TestHibernationAndWaking(t *testing.T) {
	f := newFixture(t, newReplicaSet(1))
	asleep := f.spec(func(s *spec) { s.Hibernate = true })
	f.expect(f.plan(asleep),
		"1 RemovePod logs-0: spec.hibernate is true",
		"2 RemovePod logs-1000: spec.hibernate is true",
		"2 RemovePod logs-1001: spec.hibernate is true",
		"2 RemovePod logs-1002: spec.hibernate is true")

	f.apply(asleep)
	plan := f.plan(f.spec(func(s *spec) { s.Hibernate = false }))
	f.expect(plan,
		"1 AddPod logs-0: broker",
		"1 AddPod logs-1000: voter",
		"1 AddPod logs-1001: voter",
		"1 AddPod logs-1002: voter")
	f.equal(true, strings.Contains(strings.Join(plan.Assumptions, "\n"), "metadata, which is unavailable"))
}

func TestAReplicationFactorAndConfigsApplyToTheWholeTopic(t *testing.T) {
	f := newFixture(t, newReplicaSet(3), partitions("orders", 3, 2)...)
	f.expect(f.plan(edited(f, "orders-0", func(p *hwv1alpha1.Partition) {
		p.Spec.ReplicationFactor, p.Spec.MinInSyncReplicas = new(int32(3)), new(int32(1))
	})),
		"1 AlterConfigs orders: min.insync.replicas: default -> 1",
		"1 Reassign 3 partitions: to match the spec of topic orders")
	f.expect(f.plan(edited(f, "orders-0", func(p *hwv1alpha1.Partition) { p.Spec.ReplicationFactor = new(int32(4)) })),
		"blocked Partition/orders-0 Refused: INVALID_REPLICATION_FACTOR: replication factor 4 exceeds the 3 available brokers: lower it or increase the ReplicaSet's replicas")
}

func TestAnyPinnedPartitionBlocksAnotherReplicationFactor(t *testing.T) {
	topic := &hwv1alpha1.Topic{ObjectMeta: objectMeta("orders")}
	topic.Spec.ReplicaSetRef.Name, topic.Spec.Partitions, topic.Spec.ReplicationFactor = "logs", 2, new(int32(2))
	f := newFixture(t, newReplicaSet(3), topic)
	f.apply(edited(f, "orders-1", func(p *hwv1alpha1.Partition) { p.Spec.Assignment = []int32{2, 0} }))
	plan := f.plan(edited(f, "orders", func(t *hwv1alpha1.Topic) { t.Spec.ReplicationFactor = new(int32(3)) }))
	f.equal([]Notice{{
		Object: "Topic/orders", Reason: hwv1alpha1.ReasonConflictingConfig,
		Message: "Partition orders-1: spec.assignment has 2 brokers, but the replicationFactor of Topic orders is 3: change or remove the assignment",
	}}, plan.Blockers)
}

func TestAPlanWarnsOfAStalledRoll(t *testing.T) {
	f := newFixture(t, newReplicaSet(3))
	in := f.input([]client.Object{f.spec(newImage)})
	in.ReplicaSet = in.ReplicaSet.DeepCopy()
	in.ReplicaSet.Status.Conditions = []metav1.Condition{{
		Type: hwv1alpha1.ReplicaSetProgressing, Status: metav1.ConditionTrue, Reason: hwv1alpha1.ReasonRollStalled, Message: "bad image",
	}}
	plan, err := Change(t.Context(), in)
	if err != nil {
		t.Fatal(err)
	}
	f.equal([]Notice{{
		Object: "ReplicaSet/logs", Reason: "RollStalled", Message: "the ReplicaSet stalls again unless this change removes the cause: bad image",
	}}, plan.Warnings)
}

func TestATopicChangeIsBlockedWithoutAQuorum(t *testing.T) {
	f := newFixture(t, newReplicaSet(3), pinned("orders", 0, 1))
	plan := func(object client.Object) *Plan {
		in := f.input([]client.Object{object})
		in.Observed = Observed{}
		plan, err := Change(t.Context(), in)
		if err != nil {
			t.Fatal(err)
		}
		return plan
	}
	const why = " QuorumUnavailable: topics cannot be changed or planned while the metadata quorum has no leader; restore it and plan again"
	f.expect(plan(edited(f, "orders", func(p *hwv1alpha1.Partition) { p.Spec.Assignment = []int32{0, 2} })), "blocked Partition/orders"+why)
	f.expect(plan(pinned("new", 0)), "blocked Partition/new"+why)
	f.expect(plan(get[*hwv1alpha1.Partition](f.last.api.store, "orders")))
}

func TestAMoveToAStoppedBrokerIsBlocked(t *testing.T) {
	f := newFixture(t, newReplicaSet(3), pinned("orders", 0, 1))
	f.last.kafka.stop(2)
	f.expect(f.plan(edited(f, "orders", func(p *hwv1alpha1.Partition) { p.Spec.Assignment = []int32{0, 2} })),
		"1 Reassign 1 partition: to match the spec of topic orders",
		"blocked Partition/orders Blocked: adding 2, removing 1; blocked: broker 2 is fenced")
}

func TestADeletedVolumeIsReplaced(t *testing.T) {
	f := newFixture(t, newReplicaSet(3), pinned("orders", 0, 1, 2))
	claim := get[*corev1.PersistentVolumeClaim](f.last.api.store, "data-logs-1")
	claim.DeletionTimestamp, claim.Finalizers = new(metav1.Now()), []string{"kubernetes.io/pvc-protection"}
	f.expect(f.plan(f.last.replicaSet()),
		"1 RestartPod logs-1: its PVC data-logs-1 is being replaced",
		"2 DeletePVC data-logs-1: its data is destroyed",
		"2 CreatePVC data-logs-1: 1Gi")
}

func newTopic(name string, count, factor int32) *hwv1alpha1.Topic {
	return &hwv1alpha1.Topic{ObjectMeta: objectMeta(name), Spec: hwv1alpha1.TopicSpec{
		ReplicaSetRef: hwv1alpha1.ReplicaSetReference{Name: "logs"}, Partitions: count, ReplicationFactor: &factor,
	}}
}

func TestATopicIsCreatedGrownAndReassigned(t *testing.T) {
	f := newFixture(t, newReplicaSet(3), pinned("orders", 0))
	f.expect(f.plan(newTopic("events", 4, 2)), "1 CreateTopic events: 4 partitions, replication factor 2")

	f.apply(newTopic("events", 4, 2))
	f.expect(f.plan(edited(f, "events", func(t *hwv1alpha1.Topic) { t.Spec.Partitions = 6 })),
		"1 AddPartitions events: from 4 to 6; keys then map to other partitions")
	f.expect(f.plan(edited(f, "events", func(t *hwv1alpha1.Topic) { t.Spec.ReplicationFactor = new(int32(3)) })),
		"1 Reassign 4 partitions: to match the spec of topic events")
}

func TestATopicWithoutPartitionObjectsIsPlannedLikeAnyOther(t *testing.T) {
	f := newFixture(t, newReplicaSet(3), newTopic("events", 40, 2))
	f.equal([]Notice{{
		Object: "ReplicaSet/logs", Reason: "PartitionObjects",
		Message: "the operator deletes the Partition objects of 1 Topic (40 partitions), except pinned ones; that " +
			"moves and deletes no records",
	}}, f.plan(f.spec(func(s *spec) { s.Defaults.PartitionObjects = hwv1alpha1.PartitionObjectsNone })).Warnings)

	f.apply(edited(f, "events", func(t *hwv1alpha1.Topic) {
		t.Spec.PartitionObjects = hwv1alpha1.PartitionObjectsNone
	}))
	f.equal(0, len(all[*hwv1alpha1.Partition](f.last.api.store)))
	plan := f.plan(edited(f, "events", func(t *hwv1alpha1.Topic) {
		t.Spec.ReplicationFactor = new(int32(3))
		t.Spec.Retention = &hwv1alpha1.Retention{Time: new(hwv1alpha1.Duration("1h"))}
	}))
	f.equal([]string{"events"}, plan.Targets(AlterConfigs))
	f.equal([]int{40, 1, 0}, []int{len(plan.Moves), len(plan.Losses), len(plan.Blockers)})
}

func TestATopicThatConflictsWithAPartitionIsBlocked(t *testing.T) {
	f := newFixture(t, newReplicaSet(1), pinned("orders", 0))
	rival := newTopic("rival", 2, 1)
	rival.Spec.Topic = "orders"
	plan := f.plan(rival)
	if len(plan.Steps) > 0 || len(plan.Blockers) != 1 || plan.Blockers[0].Object != "Topic/rival" {
		t.Errorf("got %+v", plan)
	}
}

// BenchmarkLargeTopic plans a higher replication factor for 1,000 partitions.
func BenchmarkLargeTopic(b *testing.B) {
	f := newFixture(b, newReplicaSet(6), newTopic("events", 1000, 2))
	wider := edited(f, "events", func(t *hwv1alpha1.Topic) { t.Spec.ReplicationFactor = new(int32(3)) })
	for b.Loop() {
		f.equal(1000, len(f.plan(wider).Moves))
	}
}
