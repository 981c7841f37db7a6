package operate

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

func TestEachRequestHasANewTimestamp(t *testing.T) {
	now := time.Unix(1000, 5e8)
	for previous, want := range map[int64]int64{999: 1000, 1000: 1001, 5000: 5001} {
		if got := NextTimestamp(new(metav1.Unix(previous, 0)), now); !got.Equal(time.Unix(want, 0)) {
			t.Errorf("after %d: got %s, want %d", previous, got, want)
		}
	}
}

func TestTheStatusDecidesWhenWaitingEnds(t *testing.T) {
	type set = hwv1alpha1.ReplicaSet
	at := new(metav1.Unix(1000, 0))
	requested := &set{
		ObjectMeta: metav1.ObjectMeta{UID: "uid", Generation: 2},
		Spec:       hwv1alpha1.ReplicaSetSpec{RestartedAt: at, Rebalance: &hwv1alpha1.RebalanceSpec{RequestedAt: at}},
		Status: hwv1alpha1.ReplicaSetStatus{
			ObservedGeneration: 2, Nodes: make([]hwv1alpha1.NodeStatus, 1), Rebalance: &hwv1alpha1.RebalanceStatus{LastRequest: at},
			Conditions: []metav1.Condition{{Type: hwv1alpha1.ReplicaSetProgressing, Reason: "Why", Message: "because"}},
		},
	}
	for name, test := range map[string]struct {
		op     operation
		edit   func(*set)
		state  State
		reason string
	}{
		"restarted, whatever else is in progress": {restart, func(*set) {}, Complete, ""},
		"rebalanced":          {rebalance, func(*set) {}, Complete, ""},
		"broker removed":      {removal{brokers: []int32{1}}.operation(), func(*set) {}, Complete, ""},
		"broker is emptied":   {removal{brokers: []int32{0}}.operation(), func(*set) {}, Requested, "Why"},
		"broker must stay":    {removal{brokers: []int32{0}}.operation(), func(rs *set) { rs.Status.Conditions[0].Reason = "ScaleDownBlocked" }, Blocked, "ScaleDownBlocked"},
		"broker is back":      {removal{brokers: []int32{0}}.operation(), func(rs *set) { rs.Spec.Replicas = 1 }, Cancelled, ""},
		"not observed":        {restart, func(rs *set) { rs.Status.ObservedGeneration = 1 }, Requested, ""},
		"rolling":             {restart, func(rs *set) { rs.Status.Rollout = &hwv1alpha1.RolloutStatus{} }, Requested, "Why"},
		"no cluster":          {restart, func(rs *set) { rs.Status.Nodes = nil }, Requested, "Why"},
		"an earlier request":  {rebalance, func(rs *set) { rs.Status.Rebalance.LastRequest = new(metav1.Unix(1, 0)) }, Requested, "Why"},
		"request removed":     {rebalance, func(rs *set) { rs.Spec.Rebalance = nil }, Cancelled, ""},
		"hibernated":          {restart, func(rs *set) { rs.Spec.Hibernate = true }, Cancelled, ""},
		"deleted or replaced": {restart, func(rs *set) { rs.UID = "" }, Cancelled, ""},
	} {
		rs := requested.DeepCopy()
		test.edit(rs)
		if state, reason, _ := test.op.assess(requested, rs); state != test.state || reason != test.reason {
			t.Errorf("%s: got %s %q, want %s %q", name, state, reason, test.state, test.reason)
		}
	}
}
