package forecast

import (
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
)

// reportRestorePoints adds the steps that the brokers carry out for backup.requestedAt and backup.erase.
func (s *simulation) reportRestorePoints() {
	rs := s.inForce()
	was, is := s.current.Spec.TieredStorage, rs.Spec.TieredStorage
	s.rec.stageOpen = false
	for _, e := range newErasures(s.current, rs) {
		s.rec.step(EraseTopic, e.Topic, "from the restore points up to "+timeText(e.Before))
	}
	if is.BackupKeep() == 0 {
		return
	}
	if at := is.Backup.RequestedAt; at != nil && (was.BackupKeep() == 0 || !at.Equal(was.Backup.RequestedAt)) {
		s.rec.step(CreateRestorePoint, is.Location(), "as requested at "+timeText(*at)+", once the bucket has all records")
	}
}

// newErasures returns the entries of backup.erase that select more restore points than before.
func newErasures(before, after *resolved.ReplicaSet) []hwv1alpha1.Erasure {
	return slices.DeleteFunc(slices.Clone(after.Spec.TieredStorage.Erasures()), func(e hwv1alpha1.Erasure) bool {
		return slices.ContainsFunc(before.Spec.TieredStorage.Erasures(), func(old hwv1alpha1.Erasure) bool {
			return old.Topic == e.Topic && !old.Before.Before(&e.Before)
		})
	})
}

func (l *losses) compareErasures(before, after *resolved.ReplicaSet) {
	for _, e := range newErasures(before, after) {
		l.add(true, RecordsDeleted, "topic %s is erased from the restore points up to %s, which cannot be undone", e.Topic, timeText(e.Before))
	}
}

// warnOfUnprotectedRestore goes by the spec alone, because a plan cannot read whether the source had ACLs or passwords.
func (s *simulation) warnOfUnprotectedRestore(rs *resolved.ReplicaSet) {
	var gap string
	switch {
	case !rs.EnforcesACLs():
		gap = "enforces no ACLs, so every client can read the restored records"
	case slices.ContainsFunc(rs.EffectiveListeners(), func(l hwv1alpha1.Listener) bool { return len(l.Authentication) == 0 }):
		gap = "admits anonymous clients"
	default:
		return
	}
	s.rec.plan.Warnings = append(s.rec.plan.Warnings, Notice{
		Object: idOf(rs.Object(), rs.Name), Reason: hwv1alpha1.ReasonRestoredUnprotected,
		Message: "this cluster " + gap + ": if the source was protected, set spec.clientAccess to Authenticated",
	})
}

func timeText(t metav1.Time) string { return t.UTC().Format(time.RFC3339) }
