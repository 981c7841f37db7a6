package topic

import (
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/internal/topicadmin"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestOnlyATopicWithCompactedPartitionsHasTheCondition(t *testing.T) {
	const fine, noRoom = hwv1alpha1.ReasonNoCompactionProblem, hwv1alpha1.ReasonCompactionNoRoom
	for want, reasons := range map[string][]string{
		"":                       nil,
		fine:                     {fine, fine, fine},
		hwv1alpha1.ReasonPending: {fine},
		noRoom:                   {fine, noRoom, hwv1alpha1.ReasonCompactionOverdue},
	} {
		states := make([]state, 3)
		for index, reason := range reasons {
			own := metav1.Condition{Type: hwv1alpha1.PartitionCompacted, Status: metav1.ConditionFalse, Reason: reason}
			if reason == fine {
				own.Status = metav1.ConditionTrue
			}
			states[index].set(own)
		}
		c := report.NewConditions(hwv1alpha1.KindTopic, 1, nil, metav1.Unix(1, 0))
		compacted.set(c, states)
		if got := c.Get(hwv1alpha1.TopicCompacted); got.Reason != want {
			t.Errorf("Partitions with %v: got %+v, want reason %q", reasons, got, want)
		}
	}
}

func TestATopicShowsAnOverdueTransactionOfAnyPartition(t *testing.T) {
	for _, own := range []metav1.Condition{
		{},
		{Type: hwv1alpha1.PartitionTransactionOverdue, Status: metav1.ConditionTrue, Reason: hwv1alpha1.ReasonTransactionHanging},
		{Type: hwv1alpha1.PartitionTransactionOverdue, Status: metav1.ConditionFalse, Reason: hwv1alpha1.ReasonNoOverdueTransaction},
	} {
		states := []state{{}, {conditions: []metav1.Condition{own}}}
		c := report.NewConditions(hwv1alpha1.KindTopic, 1, nil, metav1.Unix(1, 0))
		transactionOverdue.set(c, states)
		if got := c.Get(hwv1alpha1.TopicTransactionOverdue); got.Status != own.Status || got.Reason != own.Reason {
			t.Errorf("got %+v for a Partition with %+v", got, own)
		}
	}
}

func TestPartitionsOfARejectedSpecAreOnline(t *testing.T) {
	with := func(leader ident.NodeID, inSync metav1.ConditionStatus) state {
		return state{committed: &metadata.Partition{Leader: leader}, conditions: []metav1.Condition{
			{Type: hwv1alpha1.PartitionReady, Status: metav1.ConditionFalse}, {Type: hwv1alpha1.PartitionInSync, Status: inSync},
		}}
	}
	states := []state{with(0, metav1.ConditionTrue), with(-1, metav1.ConditionFalse), with(1, metav1.ConditionUnknown)}
	if got := online(states); got != 1 {
		t.Errorf("%d partitions are online, want only the one whose leader is known", got)
	}
}

func TestARejectedPartitionStallsItsTopicOnlyOnceItHasStalledItself(t *testing.T) {
	o := created(orders(3, 2, nil))
	o.set.Status.Conditions = []metav1.Condition{
		{Type: hwv1alpha1.ReplicaSetReady, Status: metav1.ConditionTrue}, {Type: hwv1alpha1.ReplicaSetProgressing, Status: metav1.ConditionFalse},
	}
	const refused, conflict = hwv1alpha1.ReasonRefused, hwv1alpha1.ReasonConflictingConfig
	child := func(index int32, reason string, stalled metav1.ConditionStatus) *hwv1alpha1.Partition {
		p := newChild(o.t, index, "orders")
		p.Status.Conditions = []metav1.Condition{
			{Type: hwv1alpha1.PartitionAccepted, Status: metav1.ConditionFalse, Reason: reason}, {Type: hwv1alpha1.ConditionStalled, Status: stalled},
		}
		return p
	}
	for first, second := range map[string]string{refused: conflict, conflict: refused} {
		for stalled, want := range map[metav1.ConditionStatus]string{metav1.ConditionFalse: first, metav1.ConditionTrue: second} {
			o.children = map[int32]*hwv1alpha1.Partition{0: child(0, first, metav1.ConditionFalse), 1: child(1, second, stalled)}
			got := status(o, rejection{}, topicadmin.Outcome{}, rejection{}, metav1.Unix(1, 0)).Conditions
			if meta.FindStatusCondition(got, hwv1alpha1.TopicAccepted).Reason != want || !meta.IsStatusConditionPresentAndEqual(got, hwv1alpha1.ConditionStalled, stalled) {
				t.Errorf("%s, then %s with Stalled=%s: got %+v", first, second, stalled, got)
			}
		}
	}
}

func TestARejectedDeletionKeepsTheClaimOfAReplacedCluster(t *testing.T) {
	o := created(orders(3, 2, nil))
	o.clusterID, o.t.Status.ClusterID = "new", "old"
	o.t.Status = blockedStatus(o, reject(hwv1alpha1.ReasonResourceRejected, "denied"), metav1.Unix(1, 0))
	if !o.clusterReplaced() || !meta.IsStatusConditionFalse(o.t.Status.Conditions, hwv1alpha1.TopicReady) {
		t.Errorf("got %+v", o.t.Status)
	}
}
