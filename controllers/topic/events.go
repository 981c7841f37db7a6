package topic

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/report"
)

// events reports the differences between t's status and the next one. ISR and leader changes are reported on the
// Partitions, or else by healthEvents.
func events(t *hwv1alpha1.Topic, next *hwv1alpha1.TopicStatus) (all []report.Event) {
	add := func(reason string, warning bool, key any, format string, args ...any) {
		all = append(all, report.Event{Reason: reason, Warning: warning, Key: fmt.Sprint(key), Message: fmt.Sprintf(format, args...)})
	}
	before := &t.Status
	switch {
	case next.TopicID == "":
	case before.TopicID == "" && next.Origin == hwv1alpha1.OriginCreated && next.Restore != nil:
		add(hwv1alpha1.EventRestoreStarted, false, next.TopicID, "created topic %s (partitions: %d) from the backup of %s",
			next.Topic, next.Partitions, next.Restore.RestorePoint.UTC().Format(time.RFC3339))
	case before.TopicID == "" && next.Origin == hwv1alpha1.OriginCreated:
		add(hwv1alpha1.EventTopicCreated, false, next.TopicID, "created topic %s (partitions: %d)", next.Topic, next.Partitions)
	case before.TopicID == "":
		add(hwv1alpha1.EventTopicAdopted, false, next.TopicID,
			"adopted the existing topic %s (partitions: %d)", next.Topic, next.Partitions)
	case next.Partitions > before.Partitions && before.Partitions > 0:
		add(hwv1alpha1.EventPartitionsAdded, false, next.Partitions,
			"topic %s grew from %d to %d partitions; keys can map to other partitions from now on", next.Topic, before.Partitions, next.Partitions)
	}
	edited := before.ObservedGeneration != t.Generation
	stalled := meta.FindStatusCondition(next.Conditions, hwv1alpha1.ConditionStalled)
	if reason := meta.FindStatusCondition(next.Conditions, hwv1alpha1.TopicAccepted).Reason; strings.HasPrefix(stalled.Message, reason+": ") &&
		(edited || reason != acceptedReason(t) || !meta.IsStatusConditionTrue(before.Conditions, hwv1alpha1.ConditionStalled)) {
		add(hwv1alpha1.EventSpecNotApplied, true, fmt.Sprint(t.Generation, reason), "%s", stalled.Message)
	}
	return slices.Concat(all, restoreEvents(t, next), queueEvents(t, next), fullEvents(t, next))
}
