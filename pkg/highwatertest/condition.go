package highwatertest

import (
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// Condition matches a status condition of a *ReplicaSet, *Topic or *Partition. Pass it to Cluster.WaitFor or use it as
// a Gomega matcher.
type Condition struct {
	conditionType string
	status        metav1.ConditionStatus
	reason        string
}

// HaveCondition matches a condition that has the given status and was computed from the object's current generation.
func HaveCondition(conditionType string, status metav1.ConditionStatus) Condition {
	return Condition{conditionType: conditionType, status: status}
}

// WithReason returns a copy that also requires the reason.
func (c Condition) WithReason(reason string) Condition {
	c.reason = reason
	return c
}

// Match reports whether actual has the condition. It returns an error for an unsupported type.
func (c Condition) Match(actual any) (bool, error) {
	object, conditions, err := conditionsOf(actual)
	if err != nil {
		return false, err
	}
	got := meta.FindStatusCondition(conditions, c.conditionType)
	return got != nil && got.Status == c.status && got.ObservedGeneration == object.GetGeneration() &&
		(c.reason == "" || got.Reason == c.reason), nil
}

// FailureMessage describes a mismatch and lists all conditions of actual.
func (c Condition) FailureMessage(actual any) string { return c.describe(actual, "to have") }

// NegatedFailureMessage describes an unwanted match.
func (c Condition) NegatedFailureMessage(actual any) string { return c.describe(actual, "not to have") }

func (c Condition) describe(actual any, verb string) string {
	object, conditions, err := conditionsOf(actual)
	if err != nil {
		return err.Error()
	}
	var text strings.Builder
	fmt.Fprintf(&text, "expected %s %s %s=%s", object.GetName(), verb, c.conditionType, c.status)
	if c.reason != "" {
		fmt.Fprintf(&text, " (%s)", c.reason)
	}
	fmt.Fprintf(&text, " at generation %d; conditions:", object.GetGeneration())
	for _, got := range conditions {
		fmt.Fprintf(&text, "\n  %s=%s (%s) at generation %d: %s", got.Type, got.Status, got.Reason, got.ObservedGeneration, got.Message)
	}
	if len(conditions) == 0 {
		text.WriteString(" none")
	}
	return text.String()
}

func conditionsOf(actual any) (metav1.Object, []metav1.Condition, error) {
	if rs, ok := actual.(*hwv1alpha1.ReplicaSet); ok && rs != nil {
		return rs, rs.Status.Conditions, nil
	}
	if p, ok := actual.(*hwv1alpha1.Partition); ok && p != nil {
		return p, p.Status.Conditions, nil
	}
	if t, ok := actual.(*hwv1alpha1.Topic); ok && t != nil {
		return t, t.Status.Conditions, nil
	}
	if u, ok := actual.(*hwv1alpha1.User); ok && u != nil {
		return u, u.Status.Conditions, nil
	}
	if m, ok := actual.(*hwv1alpha1.Mirror); ok && m != nil {
		return m, m.Status.Conditions, nil
	}
	return nil, nil, fmt.Errorf("cannot match conditions of %T; pass a non-nil Highwater *ReplicaSet, *Topic, *Partition, *User or *Mirror", actual)
}
