package partition

import (
	"testing"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// setISR does not reconcile, so the operator sees several changes together, as after a lost connection.
func (h *harness) setISR(ids ...ident.NodeID) { h.cluster.ISR("t", 0, metadata.NoLeaderChange, ids...) }

func (h *harness) restartBroker2() {
	broker, _ := h.cluster.Image().Broker(2)
	h.cluster.Commit(&metadata.BrokerRegistrationChangeRecord{
		BrokerID: 2, BrokerEpoch: broker.Epoch, InControlledShutdown: metadata.ControlledShutdown,
	})
	h.setISR(0, 1)
	h.cluster.Fence(2, true)
	h.cluster.Restart(2, ident.UUID{3})
}

func (h *harness) corrupt(broker ident.NodeID, isr ...ident.NodeID) metav1.Condition {
	h.cluster.Fact(broker, "t", nodeapi.Fact{Kind: nodeapi.ReplicaDamaged, From: 120, To: 480})
	h.cluster.Directory("t", 0, broker, ident.LostDirectory)
	h.setISR(isr...)
	return h.expectCondition(hwv1alpha1.PartitionIntact, metav1.ConditionFalse, hwv1alpha1.ReasonReplicaDamaged)
}

func TestEachLeaderChangeHasAnEvent(t *testing.T) {
	h, g := withPartition(t, "minInSyncReplicas: 2")
	h.cluster.ISR("t", 0, 1, 1, 2)
	g.Expect(h.notes(hwv1alpha1.EventLeaderElected)).To(ConsistOf("broker 1 is the leader in epoch 1"))
	h.cluster.ISR("t", 0, -1, 1)
	h.expectCondition(hwv1alpha1.PartitionReady, metav1.ConditionFalse, hwv1alpha1.ReasonNoLeader)
	g.Expect(h.notes(hwv1alpha1.EventLeaderLost)).To(HaveLen(1))
	g.Expect(h.status().Leader).To(HaveValue(BeEquivalentTo(-1)))
	h.cluster.Commit(&metadata.PartitionChangeRecord{
		TopicID: h.cluster.TopicID("t"), ISR: []ident.NodeID{2}, Leader: 2, LeaderRecoveryState: metadata.Recovering,
	})
	g.Expect(h.notes(hwv1alpha1.EventUncleanLeaderElected)).To(HaveLen(1))
}

func TestShutdownIsReportedAfterTheBrokerHasRegisteredAgain(t *testing.T) {
	h, g := withPartition(t, "minInSyncReplicas: 2")
	h.restartBroker2()
	h.expectCondition(hwv1alpha1.PartitionInSync, metav1.ConditionFalse, hwv1alpha1.ReasonNodeShuttingDown)
	g.Expect(h.notes(hwv1alpha1.EventISRShrunk)).To(ConsistOf("ISR is [0, 1]: broker 2 left, NodeShuttingDown"))
}

func TestShutdownIsReportedOnceAfterTheReplicaHasRejoined(t *testing.T) {
	h, g := withPartition(t, "minInSyncReplicas: 2")
	h.restartBroker2()
	h.setISR(0, 1, 2)
	h.settle()
	h.cluster.ISR("t", 0, 1, 0, 1, 2)
	g.Expect(h.notes(hwv1alpha1.EventISRShrunk)).To(ConsistOf("ISR was [0, 1]: broker 2 left, NodeShuttingDown"))
	g.Expect(h.notes(hwv1alpha1.EventISRExpanded)).To(ConsistOf("ISR is [0, 1, 2]: broker 2 joined"))
	g.Expect(h.notes(hwv1alpha1.EventUnderMinISR)).To(BeEmpty())
}

func TestEndedMinISRViolationIsReportedWithTheCauseOfEachExit(t *testing.T) {
	h, g := withPartition(t, "minInSyncReplicas: 2")
	h.setISR(0, 1)
	lagged, _ := h.cluster.Partition("t", 0)
	h.cluster.Fact(0, "t", nodeapi.Fact{
		Replica: 2, PartitionEpoch: lagged.PartitionEpoch, Reason: cluster.ReasonLagTimeExceeded, LagOffsets: 7, LagMillis: 4000,
	})
	h.cluster.Fence(1, true)
	h.setISR(0)
	h.cluster.Fence(1, false)
	h.setISR(0, 1, 2)
	g.Expect(h.notes(hwv1alpha1.EventISRShrunk)).To(ConsistOf(
		"ISR was [0, 1]: broker 2 left, LagTimeExceeded: 4s and 7 records behind", "ISR was [0]: broker 1 left, NodeFenced"))
	g.Expect(h.notes(hwv1alpha1.EventUnderMinISR)).To(ConsistOf(
		"ISR was [0] and minInSyncReplicas is 2: writes with acks=all were rejected"))
	g.Expect(h.notes(hwv1alpha1.EventMinISRRestored)).To(HaveLen(1))
}

func TestReplicaThatRejoinedAndLeftAgainHasTheNewReason(t *testing.T) {
	h, _ := withPartition(t, "minInSyncReplicas: 2")
	h.restartBroker2()
	h.expectCondition(hwv1alpha1.PartitionInSync, metav1.ConditionFalse, hwv1alpha1.ReasonNodeShuttingDown)
	h.setISR(0, 1, 2)
	h.cluster.Fence(2, true)
	h.setISR(0, 1)
	h.expectCondition(hwv1alpha1.PartitionInSync, metav1.ConditionFalse, hwv1alpha1.ReasonNodeFenced)
}

func TestCorruptReplicaThatIsTheOnlyOneInSyncHasARemedy(t *testing.T) {
	h, g := withPartition(t, "minInSyncReplicas: 2")
	g.Expect(h.corrupt(0, 0).Message).To(Equal("the replica on broker 0 is corrupt (offsets 120 to 479): " +
		"copying the records from another replica or the bucket; " +
		"it remains leader because no intact replica is in sync, so restore any replica's broker that is down"))
	h.expectReady()
}

func TestCorruptReplicaIsNotCalledRepairedOnANewVolume(t *testing.T) {
	h, g := withPartition(t, "minInSyncReplicas: 2")
	h.corrupt(2, 0, 1)
	h.cluster.Directory("t", 0, 2, ident.UUID{77})
	h.expectCondition(hwv1alpha1.PartitionIntact, metav1.ConditionTrue, hwv1alpha1.ReasonAllReplicasIntact)
	g.Expect(h.notes(hwv1alpha1.EventReplicaRefilled)).To(BeEmpty())
}
