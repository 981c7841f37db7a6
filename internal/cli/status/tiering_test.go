package status

import (
	"reflect"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/clitest"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestTieredStorageIsShown(t *testing.T) {
	const no = metav1.ConditionFalse
	restoring := func(imported bool, reason, message string) func(*observed) {
		return func(o *observed) {
			o.rs.Status.Restore = &hwv1alpha1.RestoreStatus{From: hwv1alpha1.Bucket{Provider: hwv1alpha1.ProviderGCS, Bucket: "old"}}
			if o.set(hwv1alpha1.ReplicaSetRestored, no, reason, message); imported {
				o.rs.Status.Restore.BackupTime = &metav1.Time{Time: o.now}
			}
		}
	}
	behind := func(o *observed, reason string) {
		o.partitions[0].Status.Conditions = []metav1.Condition{{Type: hwv1alpha1.PartitionUploadsCurrent, Status: no, Reason: reason, Message: "stored"}}
	}
	for _, c := range []struct {
		name    string
		disturb func(*observed)
		health  Health
		want    string
		uploads int
	}{
		{"a bucket", func(*observed) {}, Healthy, "Bucket: S3:acme/prod (BucketVerified) Operation:", 0},
		{"a backup", func(o *observed) {
			o.rs.Status.Backup = &hwv1alpha1.BackupStatus{RecoveryPoint: metav1.NewTime(o.now.Add(-90 * time.Second))}
			o.set(hwv1alpha1.ReplicaSetBackupCurrent, metav1.ConditionTrue, hwv1alpha1.ReasonUpToDate, "")
		}, Healthy, "Backup: recovery point 90s ago, at 20", 0},
		{"no backup yet", func(o *observed) { o.set(hwv1alpha1.ReplicaSetBackupCurrent, no, hwv1alpha1.ReasonBacklog, "slow") },
			Degraded, "no recovery point (Backlog) Operation: none Problems: - The backup is behind (Backlog): slow", 0},
		{"restore points", func(o *observed) {
			o.rs.Status.RestorePoints = &hwv1alpha1.RestorePointsStatus{Count: 2, Oldest: metav1.Unix(1, 0), Newest: metav1.Unix(9, 0)}
			o.set(hwv1alpha1.ReplicaSetRestorePointsValid, metav1.ConditionTrue, hwv1alpha1.ReasonRestorePointsIntact, "")
		}, Healthy, "History: 2 restore points from 1970-01-01T00:00:01Z to 1970-01-01T00:00:09Z (RestorePointsIntact)", 0},
		{"overdue restore points", func(o *observed) {
			o.set(hwv1alpha1.ReplicaSetRestorePointsValid, no, hwv1alpha1.ReasonRestorePointsOverdue, "none")
		}, Degraded, "The restore points need attention (RestorePointsOverdue): none", 0},
		{"access denied", func(o *observed) {
			o.set(hwv1alpha1.ReplicaSetBucketAvailable, no, hwv1alpha1.ReasonAccessDenied, "403\x1b[2J")
		},
			Degraded, `The bucket is unavailable (AccessDenied): 403\x1b[2J`, 0},
		{"a topic cannot use the relay", func(o *observed) {
			o.set(hwv1alpha1.ReplicaSetRelaying, no, hwv1alpha1.ReasonNotEligible, "topic t")
		}, Healthy, "The relay is bypassed (NotEligible): topic t", 0},
		{"the relay's store fails", func(o *observed) {
			o.set(hwv1alpha1.ReplicaSetRelaying, no, hwv1alpha1.ReasonStoreFailing, "timeout")
		}, Degraded, "The relay is bypassed (StoreFailing): timeout", 0},
		{"a restore without a backup", restoring(false, hwv1alpha1.ReasonBackupInvalid, "empty"), Unavailable, "The restore is blocked (BackupInvalid): empty", 0},
		{"a restore that copies", restoring(true, hwv1alpha1.ReasonCopying, "30%"), Healthy, "Restore: from GCS:old (Copying): 30%", 0},
		{"a complete restore", func(o *observed) {
			o.rs.Status.Restore = &hwv1alpha1.RestoreStatus{BackupTime: &metav1.Time{Time: o.now}, CompletedAt: &metav1.Time{Time: o.now.Add(-time.Minute)}}
		}, Healthy, "completed 60s ago", 0},
		{"a leader waits for the bucket", func(o *observed) { o.metadata.Image = clitest.Recovering(clitest.Tiered(o.metadata.Image, "t0"), "t0") },
			Unavailable, "1 partition waiting for the records in the bucket", 0},
		{"an untiered leader recovers", func(o *observed) { o.metadata.Image = clitest.Recovering(o.metadata.Image, "t0") }, Healthy, "all in sync", 0},
		{"a leader waits, by its object", func(o *observed) { o.metadata = nil; behind(o, hwv1alpha1.ReasonRecovering) },
			Unavailable, "Uploads behind: - t0/0 (Recovering): stored", 1},
		{"the leaders' reports prevail", func(o *observed) {
			behind(o, hwv1alpha1.ReasonBacklog)
			o.uploads = session.Uploads{{Topic: "t0"}: {}, {Topic: "other", Index: 3}: {Behind: &nodeapi.TieringProblem{Reason: "X\a", Message: "\x1b[2J"}}}
		}, Healthy, `Uploads behind: - other/3 (X\`, 1},
	} {
		o := withISR(0, 1, 2)
		o.rs.Status.Bucket = &hwv1alpha1.Bucket{Provider: hwv1alpha1.ProviderS3, Bucket: "acme", Prefix: "prod"}
		o.set(hwv1alpha1.ReplicaSetBucketAvailable, metav1.ConditionTrue, hwv1alpha1.ReasonBucketVerified, "")
		c.disturb(o)
		r := snapshotOf(o).Report
		got := strings.Join(strings.Fields(text(testLayout, r)), " ")
		if r.Health != c.health || !strings.Contains(got, c.want) || strings.ContainsAny(got, "\x1b\a") || len(r.TieredStorage.UploadsBehind) != c.uploads {
			t.Errorf("%s: want %s with %q, got %q", c.name, c.health, c.want, got)
		}
	}
}

func TestWatchIgnoresTheDetailsOfAnUploadProblem(t *testing.T) {
	with := func(reason, message string) *Report {
		return &Report{TieredStorage: &TieredStorage{UploadsBehind: []UploadProblem{{Reason: reason, Message: message}}}}
	}
	r := with(nodeapi.Backlog, "1 MiB")
	same := func(other *Report) bool { return reflect.DeepEqual(significant(r), significant(other)) }
	if !same(with(nodeapi.Backlog, "2 MiB")) || same(with(nodeapi.AccessDenied, "1 MiB")) || r.TieredStorage.UploadsBehind[0].Message == "" {
		t.Errorf("only the reason must count, and the report must stay unchanged: %+v", r.TieredStorage)
	}
}
