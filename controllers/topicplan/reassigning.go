package topicplan

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/internal/brokerlist"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// setReassigning derives Reassigning from what is committed and from how it was before.
func setReassigning(c *report.Conditions, o Observed) {
	const condition = hwv1alpha1.PartitionReassigning
	if o.Partition.Reassigning() {
		text := "adding " + addingText(o)
		if len(o.Partition.Removing) > 0 {
			text += ", removing " + brokerlist.Text(o.Partition.Removing)
		}
		if verifier := o.Partition.Verifier(); verifier != ident.NoNode {
			text = fmt.Sprintf("removing %s once broker %d has verified its records", brokerlist.Text(o.Partition.Removing), verifier)
		}
		if held := heldUp(o); held != "" {
			c.Set(condition, metav1.ConditionTrue, hwv1alpha1.ReasonBlocked, text+"; blocked: "+held)
			return
		}
		c.Set(condition, metav1.ConditionTrue, hwv1alpha1.ReasonMoving, text)
		return
	}
	if o.Reassigns { // False would tell a client that waits for this generation that it is done.
		c.Set(condition, metav1.ConditionUnknown, hwv1alpha1.ReasonPending, "the requested reassignment has not started; for errors, see the Accepted condition of this object or its Topic")
		return
	}
	switch Ended(o.Previous, o.Partition) {
	case MoveDone:
		c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonReassigned, "reassigned to "+brokerlist.Text(o.Partition.Replicas))
	case MoveCancelled:
		c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonCancelled, "the last reassignment was cancelled: the replicas are on "+brokerlist.Text(o.Partition.Replicas))
	case NoMove:
		if before := meta.FindStatusCondition(o.Previous.Conditions, condition); before == nil || before.Status != metav1.ConditionFalse || !c.Keep(condition) {
			c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonNotReassigning, "no reassignment is in progress")
		}
	}
}

// addingText lists the replicas that are being added, with their progress.
func addingText(o Observed) string {
	var texts []string
	for _, id := range o.Partition.Adding {
		text := fmt.Sprint(int32(id))
		switch percent, known := o.Reports.Copied(o.key(), id); {
		case slices.Contains(o.Partition.ISR, id):
			text += " (in sync)"
		case known:
			text += fmt.Sprintf(" (%d%% copied)", percent-percent%10)
		}
		texts = append(texts, text)
	}
	return strings.Join(texts, ", ")
}

// heldUp describes what blocks a reassignment, or is empty.
func heldUp(o Observed) string {
	var why []string
	if o.Partition.Leader < 0 {
		why = append(why, "the partition has no leader to replicate from")
	}
	for _, id := range o.Partition.Target() {
		if slices.Contains(o.Partition.ISR, id) {
			continue
		}
		broker, registered := o.State.Image.Broker(id)
		_, offline := o.Reports.LogDirOffline(o.State.Image, id)
		var text string
		switch {
		case !registered:
			text = "is not registered"
		case offline:
			text = "cannot use its data directory"
		case broker.Fenced:
			text = "is fenced"
		case broker.InControlledShutdown:
			text = "is shutting down"
		default:
			continue
		}
		why = append(why, fmt.Sprintf("broker %d %s", id, text))
	}
	return strings.Join(why, "; ")
}

// MovedFrom returns the replicas before the reassignment in a status, or else its assignment.
func MovedFrom(s *hwv1alpha1.PartitionStatus) []int32 {
	return brokerlist.Without(s.Assignment, s.Adding)
}

// MovedTo returns the replicas after the reassignment in a status, or else its assignment.
func MovedTo(s *hwv1alpha1.PartitionStatus) []int32 {
	return brokerlist.Without(s.Assignment, s.Removing)
}

// MoveEnd is how a reassignment ended between two states.
type MoveEnd int

// The ends of a reassignment.
const (
	NoMove MoveEnd = iota
	MoveDone
	MoveCancelled
)

// Ended compares a stored status with the committed partition. A reassignment that began and ended in between is done too.
func Ended(before *hwv1alpha1.PartitionStatus, partition *metadata.Partition) MoveEnd {
	now := brokerlist.Of(partition.Replicas)
	moving := len(before.Adding)+len(before.Removing) > 0
	switch {
	case before.TopicID == "" || partition.Reassigning():
		return NoMove
	case moving && SameNodes(now, MovedFrom(before)) && !SameNodes(now, MovedTo(before)):
		return MoveCancelled
	case moving || len(before.Assignment) > 0 && !SameNodes(now, before.Assignment):
		return MoveDone
	}
	return NoMove
}

// SameNodes compares two lists of brokers in any order.
func SameNodes(a, b []int32) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}
