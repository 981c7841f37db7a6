package report

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/printable"
)

// maxMessage bounds a condition's message; the API server refuses more than 32768 bytes.
const maxMessage = 1024

// Sanitize escapes and shortens a message, which may quote a spec, a client or a container's output. The result is one
// line of valid UTF-8. For an invalid byte or a split character the API server would store a replacement character, and
// the status would then differ from the computed one on every reconciliation.
func Sanitize(message string) string {
	if message = printable.Escape(message); len(message) <= maxMessage {
		return message
	}
	return strings.ToValidUTF8(message[:maxMessage-3], "") + "..."
}

// OwnConditions returns the conditions that the operator manages. Server-side apply leaves the others alone, so they must
// not count as a difference to the computed status.
func OwnConditions(kind string, all []metav1.Condition) []metav1.Condition {
	own := hwv1alpha1.ConditionTypes(kind)
	return slices.DeleteFunc(slices.Clone(all), func(c metav1.Condition) bool { return !slices.Contains(own, c.Type) })
}

// Conditions collects the conditions of one object in one pass. Every type of the kind must be set or omitted before Done.
type Conditions struct {
	kind       string
	generation int64
	previous   []metav1.Condition
	now        metav1.Time
	set        map[string]metav1.Condition
	tolerated  []string
}

// NewConditions begins a pass over an object of a kind that had the previous conditions.
func NewConditions(kind string, generation int64, previous []metav1.Condition, now metav1.Time) *Conditions {
	return &Conditions{kind: kind, generation: generation, previous: previous, now: now, set: map[string]metav1.Condition{}}
}

// Set gives a condition its value. The combination must stand in hwv1alpha1.ConditionTable: one that does not is a
// mistake in this program and panics, so that a test finds it.
func (c *Conditions) Set(conditionType string, status metav1.ConditionStatus, reason, message string) {
	if !inTable(hwv1alpha1.ConditionRow{Kind: c.kind, Type: conditionType, Status: status, Reason: reason}) {
		panic(fmt.Sprintf("condition %s %s=%s with reason %s is not in the condition table", c.kind, conditionType, status, reason))
	}
	message = Sanitize(message)
	condition := metav1.Condition{
		Type: conditionType, Status: status, Reason: reason, Message: message,
		ObservedGeneration: c.generation, LastTransitionTime: c.now,
	}
	if before := meta.FindStatusCondition(c.previous, conditionType); before != nil && before.Status == status {
		condition.LastTransitionTime = before.LastTransitionTime
	}
	c.set[conditionType] = condition
}

// SetReported sets a condition to False for a reason that a node has chosen. One of a later release becomes Pending.
func (c *Conditions) SetReported(conditionType, reason, message string) {
	if !inTable(hwv1alpha1.ConditionRow{Kind: c.kind, Type: conditionType, Status: metav1.ConditionFalse, Reason: reason}) {
		reason, message = hwv1alpha1.ReasonPending, reason+": "+message
	}
	c.Set(conditionType, metav1.ConditionFalse, reason, message)
}

// Keep leaves a condition as it was, apart from the generation, and says whether there was one.
func (c *Conditions) Keep(conditionType string) bool {
	before := meta.FindStatusCondition(c.previous, conditionType)
	if before == nil {
		return false
	}
	condition := *before
	condition.ObservedGeneration = c.generation
	c.set[conditionType] = condition
	return true
}

// Omit leaves out a condition that does not apply to this object.
func (c *Conditions) Omit(conditionType string) { c.set[conditionType] = metav1.Condition{} }

// Get returns what was set in this pass.
func (c *Conditions) Get(conditionType string) metav1.Condition { return c.set[conditionType] }

// Done returns the conditions in the order of the table. One that was not set is a mistake in this program.
func (c *Conditions) Done() []metav1.Condition {
	var all []metav1.Condition
	for _, conditionType := range hwv1alpha1.ConditionTypes(c.kind) {
		condition, ok := c.set[conditionType]
		if !ok {
			panic(fmt.Sprintf("condition %s of a %s was not set in this reconciliation", conditionType, c.kind))
		}
		if condition.Type != "" {
			all = append(all, condition)
		}
	}
	return all
}

func inTable(wanted hwv1alpha1.ConditionRow) bool {
	for _, row := range hwv1alpha1.ConditionTable {
		if row == wanted {
			return true
		}
	}
	return false
}
