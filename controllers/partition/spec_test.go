package partition

import (
	"errors"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kerr"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

const assigned = "replicationFactor: null, assignment: "

func (h *harness) expectReady() hwv1alpha1.PartitionStatus {
	h.t.Helper()
	h.expectCondition(hwv1alpha1.PartitionAccepted, metav1.ConditionTrue, hwv1alpha1.ReasonAccepted)
	h.expectCondition(hwv1alpha1.PartitionReady, metav1.ConditionTrue, hwv1alpha1.ReasonLeaderElected)
	return h.status()
}

func (h *harness) expectRejected(reason string) metav1.Condition {
	h.t.Helper()
	return h.expectCondition(hwv1alpha1.PartitionAccepted, metav1.ConditionFalse, reason)
}

func TestPartitionIsCreatedWithItsAssignment(t *testing.T) {
	h, g := withPartition(t, assigned+"[2, 0]")
	g.Expect(h.expectReady().Assignment).To(Equal([]int32{2, 0}))
	h.apply(1, assigned+"[1, 2]")
	g.Expect(h.expectReady().Assignment).To(Equal([]int32{1, 2}))
	g.Expect(h.cluster.Calls()[1]).To(Equal("grow t: 2 partitions, assignments [[1 2]]"))
}

func TestUnknownConfigIsNamed(t *testing.T) {
	h, g := withPartition(t, "config: {segment.bites: 1}")
	g.Expect(h.expectRejected(hwv1alpha1.ReasonInvalidSpec).Message).To(ContainSubstring("spec.config[segment.bites]"))
	h.expectCondition(hwv1alpha1.PartitionReady, metav1.ConditionFalse, hwv1alpha1.ReasonNotAccepted)
	g.Expect(h.cluster.Calls()).To(BeEmpty())
}

func TestRemovedSettingReturnsToItsDefault(t *testing.T) {
	h, g := withPartition(t, "retention: {time: 1h}")
	h.changeSpec("config: {max.message.bytes: 2000000, flush.messages: 1}")
	g.Expect(h.cluster.Calls()).To(ContainElement(
		"alter t: set map[flush.messages:1 max.message.bytes:2000000], remove [retention.ms]"))
	g.Expect(h.status().Flush).To(Equal(hwv1alpha1.FlushAlways))
}

func TestAnOmissionThatWouldDeleteRecordsIsHeldUntilAValueConfirmsIt(t *testing.T) {
	h, g := withPartition(t, "retention: {time: 30d}, config: {segment.ms: 1000}")
	h.changeSpec("config: {max.message.bytes: 2000000}")
	h.restart()
	h.settle()
	held := h.expectCondition(hwv1alpha1.PartitionAccepted, metav1.ConditionTrue, hwv1alpha1.ReasonOmissionHeld)
	g.Expect(held.Message).To(HavePrefix("spec.retention.time was 30d and stays in force; restore it, or write 7d"))
	g.Expect(h.status().Config).To(Equal(map[string]string{"retention.ms": "2592000000", "max.message.bytes": "2000000"}))
	h.expectCondition(hwv1alpha1.PartitionReady, metav1.ConditionTrue, hwv1alpha1.ReasonLeaderElected)
	h.expectCondition(hwv1alpha1.ConditionReconciling, metav1.ConditionTrue, hwv1alpha1.ReasonInProgress)

	h.api.edit("t-0", func(p *hwv1alpha1.Partition) {
		meta.FindStatusCondition(p.Status.Conditions, hwv1alpha1.PartitionAccepted).LastTransitionTime.Time = time.Now().Add(-2 * report.ApplyDelay)
	})
	h.settle()
	h.expectCondition(hwv1alpha1.ConditionStalled, metav1.ConditionTrue, hwv1alpha1.ReasonActionRequired)
	g.Expect(h.notes(hwv1alpha1.EventSpecNotApplied)).To(ConsistOf(HavePrefix("OmissionHeld: spec.retention.time")))

	h.changeSpec("retention: {time: 7d}")
	g.Expect(h.expectReady().Config).To(Equal(map[string]string{"retention.ms": "604800000"}))
	h.changeSpec("")
	g.Expect(h.expectReady().Config).To(BeEmpty())
}

func TestRemovedSettingsReturnToTheirDefaultsAfterReadoption(t *testing.T) {
	const fields = "minInSyncReplicas: 1, uncleanLeaderElection: true, retention: {time: 1h, size: 1Gi}, config: {segment.ms: 1000}"
	h, g := withPartition(t, fields)
	g.Expect(h.expectReady().Config).To(HaveLen(5))
	h.remove("t-0")
	h.settle()
	h.apply(0, fields)
	g.Expect(h.expectReady().Config).To(HaveLen(5))
	h.changeSpec("")
	g.Expect(h.expectReady().Config).To(BeEmpty())
}

func TestAdoptionTreatsOmittedConfigsAsAnUpdateDoes(t *testing.T) {
	h, g := newHarness(t), NewWithT(t)
	h.cluster.MakeTopic(existingTopic(map[string]string{
		"retention.ms": "-1", "retention.bytes": "5000", "unclean.leader.election.enable": "true", "min.insync.replicas": "1",
	}))
	h.apply(0, "config: {segment.ms: 1000}")
	held := h.expectCondition(hwv1alpha1.PartitionAccepted, metav1.ConditionTrue, hwv1alpha1.ReasonOmissionHeld)
	g.Expect(held.Message).To(HavePrefix("spec.retention.time was unlimited"))
	g.Expect(h.status().Config).To(Equal(map[string]string{"retention.ms": "-1", "segment.ms": "1000"}))
}

func TestSettingsAreReportedAsSkippedWithoutIndexZero(t *testing.T) {
	h, g := newHarness(t), NewWithT(t)
	h.cluster.MakeTopic(cluster.NewTopic{Name: "t", Partitions: 2, ReplicationFactor: 3})
	h.apply(1, "replicationFactor: 3, retention: {time: 30d}")
	h.expectReady()
	g.Expect(h.notes(hwv1alpha1.EventSpecNotApplied)).To(ConsistOf(HavePrefix("retention.ms not applied")))
}

func TestTopicThatAnotherClientCreatesAfterARejectionIsAdopted(t *testing.T) {
	h := newHarness(t)
	h.cluster.Refuse(&cluster.RefusedError{Code: kerr.PolicyViolation})
	h.apply(0, "")
	h.expectRejected(hwv1alpha1.ReasonRefused)
	h.cluster.MakeTopic(existingTopic(nil))
	h.cluster.Refuse(nil)
	h.expectReady()
	h.expectOrigin(hwv1alpha1.OriginAdopted)
}

func TestDeletionKeepsTheTopicByDefault(t *testing.T) {
	h, g := withPartition(t, "")
	h.remove("t-0")
	g.Expect(h.notes(hwv1alpha1.EventTopicKept)).To(ConsistOf(ContainSubstring("deletionPolicy is Retain")))
	g.Expect(h.api.latest()).To(BeEmpty())
	g.Expect(h.topicExists()).To(BeTrue())
}

func TestAnAdoptedTopicIsDeletedOnlyWithAConfirmationOfItsID(t *testing.T) {
	for _, confirmed := range []bool{false, true} {
		h, g := newHarness(t), NewWithT(t)
		h.cluster.MakeTopic(cluster.NewTopic{Name: "t", Partitions: 2, ReplicationFactor: 3})
		h.apply(1, "")
		h.apply(0, "deletionPolicy: Delete")
		id := h.cluster.TopicID("t").String()
		held := h.expectCondition(hwv1alpha1.PartitionAccepted, metav1.ConditionTrue, hwv1alpha1.ReasonOmissionHeld)
		g.Expect(held.Message).To(HaveSuffix("hwp t-0 -n n " + hwv1alpha1.ConfirmDeleteAnnotation + "=" + id))
		if !confirmed {
			id = "another"
		}
		h.api.edit("t-0", func(p *hwv1alpha1.Partition) {
			metav1.SetMetaDataAnnotation(&p.ObjectMeta, hwv1alpha1.ConfirmDeleteAnnotation, id)
		})
		want := hwv1alpha1.DeletionRetain
		if confirmed {
			want = hwv1alpha1.DeletionDelete
		}
		g.Expect(h.status().DeletionPolicy).To(Equal(want))
		for _, name := range []string{"t-0", "t-1"} {
			h.remove(name)
			h.settle()
		}
		g.Expect(h.api.latest()).To(BeEmpty())
		g.Expect(h.topicExists()).To(Equal(!confirmed))
	}
}

func TestDeletionKeepsATopicThatAnotherClientHasGrown(t *testing.T) {
	h, g := withPartition(t, "deletionPolicy: Delete")
	h.cluster.Commit(&metadata.PartitionRecord{
		TopicID: h.cluster.TopicID("t"), PartitionID: 1,
		Replicas: []ident.NodeID{0}, ISR: []ident.NodeID{0}, Directories: make([]ident.UUID, 1),
	})
	h.remove("t-0")
	g.Expect(h.notes(hwv1alpha1.EventTopicKept)).To(HaveLen(1))
	g.Expect(h.api.latest()).To(BeEmpty())
	g.Expect(h.topicExists()).To(BeTrue())
}

func TestRevertedAssignmentCancelsTheReassignment(t *testing.T) {
	h, g := withPartition(t, assigned+"[0, 1]")
	h.changeSpec(assigned + "[2, 1]")
	h.expectCondition(hwv1alpha1.PartitionReassigning, metav1.ConditionTrue, hwv1alpha1.ReasonMoving)
	h.changeSpec(assigned + "[0, 1]")
	cancelled := h.expectCondition(hwv1alpha1.PartitionReassigning, metav1.ConditionFalse, hwv1alpha1.ReasonCancelled)
	g.Expect(cancelled.Message).To(ContainSubstring("the replicas are on 0, 1"))
	h.cluster.Settle(2)
	g.Expect(h.notes(hwv1alpha1.EventReassignmentStarted)).To(ConsistOf("adding 2, removing 0"))
	g.Expect(h.notes(hwv1alpha1.EventReassignmentCancelled)).To(ConsistOf(
		MatchRegexp("cancelled (after .*|immediately): the replicas are on brokers 0, 1")))
	g.Expect(h.notes(hwv1alpha1.EventReplicaRemoved)).To(ConsistOf("deleted the replica data on broker 2"))
	g.Expect(h.notes(hwv1alpha1.EventReassignmentCompleted)).To(BeEmpty())
	g.Expect(h.status().PendingDeletion).To(BeEmpty())
}

func TestImpossibleReassignmentIsRejectedWithItsCause(t *testing.T) {
	h, g := withPartition(t, assigned+"[0, 1]")
	h.changeSpec(assigned + "[0, 99]")
	g.Expect(h.expectRejected(hwv1alpha1.ReasonRefused).Message).To(ContainSubstring("99"))
	g.Expect(h.status().ISR).To(Equal([]int32{0, 1}))
	h.changeSpec("replicationFactor: 5")
	g.Expect(h.expectRejected(hwv1alpha1.ReasonRefused).Message).To(
		ContainSubstring("replication factor 5 exceeds the 3 available brokers"))
	h.changeSpec("replicationFactor: 2")
	h.expectReady()
}

func TestRejectedReassignmentStaysRejectedWhileTheClusterIsUnreachable(t *testing.T) {
	h, g := withPartition(t, assigned+"[0, 1]")
	h.changeSpec(assigned + "[0, 99]")
	rejected := h.expectRejected(hwv1alpha1.ReasonRefused)
	h.cluster.Lose(cluster.NoLeader, time.Now())
	g.Expect(h.expectRejected(hwv1alpha1.ReasonRefused)).To(Equal(rejected))
	h.cluster.Refuse(errors.New("no response"))
	h.cluster.Follow(1001, 2)
	g.Expect(h.expectRejected(hwv1alpha1.ReasonRefused)).To(Equal(rejected))
	h.cluster.Refuse(nil)
	h.changeSpec(assigned + "[0, 1]")
	h.expectReady()
}
