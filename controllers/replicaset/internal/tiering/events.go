package tiering

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/apiview"
	"github.com/highwater-io/highwater/controllers/report"
)

// Events describes the differences between two statuses. No epoch marks them, so a key names the previous transition.
func Events(before, after *hwv1alpha1.ReplicaSetStatus) (events []report.Event) {
	// transition emits an event if a condition has a new status or, with everyReason, a new reason.
	transition := func(condition, healthy, unhealthy string, everyReason bool) {
		was, is := meta.FindStatusCondition(before.Conditions, condition), meta.FindStatusCondition(after.Conditions, condition)
		if was == nil {
			was = &metav1.Condition{}
		}
		if is == nil || was.Status == is.Status && (!everyReason || was.Reason == is.Reason) {
			return
		}
		key := fmt.Sprintf("%s/%s/%d", is.Reason, was.Reason, was.LastTransitionTime.Unix())
		switch {
		case is.Reason == hwv1alpha1.ReasonRestoredWithLoss:
			events = append(events,
				report.Event{Reason: hwv1alpha1.EventRestoredWithLoss, Warning: true, Key: key, Message: is.Message})
		case is.Status == metav1.ConditionTrue:
			events = append(events, report.Event{Reason: healthy, Key: key, Message: is.Message})
		case is.Status == metav1.ConditionFalse && (condition != hwv1alpha1.ReplicaSetRestored || !apiview.RestoreAdvances(is.Reason)):
			events = append(events, report.Event{Reason: unhealthy, Warning: true, Key: key, Message: is.Reason + ": " + is.Message})
		}
	}
	transition(hwv1alpha1.ReplicaSetBucketAvailable, hwv1alpha1.EventBucketAvailable, hwv1alpha1.EventBucketUnavailable, true)
	transition(hwv1alpha1.ReplicaSetBackupCurrent, hwv1alpha1.EventBackupCurrent, hwv1alpha1.EventBackupBehind, false)
	transition(hwv1alpha1.ReplicaSetRestorePointsValid, hwv1alpha1.EventRestorePointsValid, hwv1alpha1.EventRestorePointsInvalid, true)
	transition(hwv1alpha1.ReplicaSetRelaying, hwv1alpha1.EventRelayReady, hwv1alpha1.EventRelayBypassed, true)
	events = append(events, requestEvents(before.RestorePoints, after)...)
	if is := after.Restore; is != nil && is.BackupTime != nil && (before.Restore == nil || before.Restore.BackupTime == nil) {
		events = append(events, report.Event{
			Reason:  hwv1alpha1.EventMetadataRestored,
			Message: fmt.Sprintf("restoring the metadata that %s had at %s", is.From.Location(), is.BackupTime.UTC().Format(time.RFC3339)),
		})
	}
	transition(hwv1alpha1.ReplicaSetRestored, hwv1alpha1.EventRestoreCompleted, hwv1alpha1.EventRestoreBlocked, true)
	return events
}

// requestEvents reports the requested restore point and the erasures that have completed.
func requestEvents(before *hwv1alpha1.RestorePointsStatus, after *hwv1alpha1.ReplicaSetStatus) (events []report.Event) {
	was, is := cmp.Or(before, &hwv1alpha1.RestorePointsStatus{}), after.RestorePoints
	if is == nil {
		return nil
	}
	if is.Requested != nil && !is.Requested.Equal(was.Requested) {
		events = append(events, report.Event{
			Reason: hwv1alpha1.EventRestorePointCreated, Key: timeText(is.Requested),
			Message: fmt.Sprintf("created the restore point of %s, as requested at %s", timeText(is.Requested), timeText(is.RequestedAt)),
		})
	}
	for _, topic := range is.Erased {
		if !slices.Contains(was.Erased, topic) {
			events = append(events, report.Event{
				Reason: hwv1alpha1.EventTopicErased, Key: fmt.Sprintf("%s/%d", topic, after.ObservedGeneration),
				Message: fmt.Sprintf("erased topic %s from the restore points that backup.erase selects", topic),
			})
		}
	}
	return events
}
