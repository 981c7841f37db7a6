package specs

import (
	"reflect"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

var tieredVoter = Node{ID: FirstVoterID, Role: hwv1alpha1.RoleVoter}

func restoringSet(own hwv1alpha1.Bucket, from hwv1alpha1.RestoreSource) *resolved.ReplicaSet {
	return &resolved.ReplicaSet{Spec: hwv1alpha1.ReplicaSetSpec{Replicas: 3, TieredStorage: &hwv1alpha1.TieredStorageSpec{
		Bucket: own, Backup: &hwv1alpha1.BackupSpec{}, Restore: &hwv1alpha1.RestoreSpec{From: from},
	}}}
}

func tieredPod(t *testing.T, rs *resolved.ReplicaSet) (*corev1.Pod, nodeapi.Tiering) {
	t.Helper()
	pod, err := Pod(rs, tieredVoter, Identity{}, "image")
	if err != nil {
		t.Fatal(err)
	}
	command := pod.Spec.Containers[0].Command
	flag, err := nodeapi.ParseTiering(strings.TrimPrefix(command[len(command)-1], "--tiered-storage="))
	if err != nil {
		t.Fatal(err)
	}
	return pod, flag
}

func TestAPodMountsWhatItsBucketsNeed(t *testing.T) {
	directory := hwv1alpha1.Bucket{Provider: hwv1alpha1.ProviderDirectory, Bucket: "claim", Prefix: "new"}
	pod, flag := tieredPod(t, restoringSet(directory, hwv1alpha1.RestoreSource{
		Provider: hwv1alpha1.ProviderS3, Bucket: "acme", Region: "eu", CredentialsSecretRef: &hwv1alpha1.SecretReference{Name: "keys"},
	}))
	want := nodeapi.Tiering{
		Bucket: nodeapi.Bucket{Provider: nodeapi.ProviderDirectory, Bucket: "/var/lib/highwater-bucket", Prefix: "new"}, BackupIntervalMillis: 300_000,
		BackupKeepMillis: hwv1alpha1.DefaultBackupKeep.Milliseconds(),
		Restore:          &nodeapi.Restore{Brokers: 3, From: nodeapi.Bucket{Provider: nodeapi.ProviderS3, Bucket: "acme", Prefix: "new", Region: "eu", CredentialsDir: "/etc/highwater-source"}},
	}
	if !reflect.DeepEqual(flag, want) {
		t.Errorf("got %+v, want %+v", flag, want)
	}
	added := pod.Spec.Volumes[len(pod.Spec.Volumes)-2:]
	if added[0].PersistentVolumeClaim.ClaimName != "claim" || added[1].Secret.SecretName != "keys" || !*added[1].Secret.Optional || *pod.Spec.AutomountServiceAccountToken {
		t.Errorf("got the pod %+v", pod.Spec)
	}

	for from, want := range map[hwv1alpha1.RestoreSource]string{{Prefix: "old"}: "/var/lib/highwater-bucket", {Bucket: "old"}: "/var/lib/highwater-source"} {
		pod, flag := tieredPod(t, restoringSet(directory, from))
		mounts := pod.Spec.Containers[0].VolumeMounts
		if last := mounts[len(mounts)-1]; flag.Restore.From.Bucket != want || last.MountPath != want || last.ReadOnly != (from.Bucket != "") {
			t.Errorf("%+v: the source is %+v, and the last mount %+v", from, flag.Restore.From, last)
		}
	}
}

func TestARestoreRestartsPodsOnlyWhileTheyCanActOnIt(t *testing.T) {
	type set = resolved.ReplicaSet
	imported := func(rs *set) {
		rs.Status.Restore = &hwv1alpha1.RestoreStatus{From: *rs.Spec.TieredStorage.Source(), BackupTime: new(metav1.Unix(1, 0))}
	}
	completed := func(rs *set) { imported(rs); rs.Status.Restore.CompletedAt = new(metav1.Unix(2, 0)) }
	pending := func(*set) {}
	removed := func(rs *set) { rs.Spec.TieredStorage.Restore = nil }
	moved := func(rs *set) { rs.Spec.TieredStorage.Restore.From.Prefix = "other" }
	scaled := func(rs *set) { rs.Spec.Replicas++ }
	rekeyed := func(rs *set) {
		rs.Spec.TieredStorage.Restore.From.CredentialsSecretRef = &hwv1alpha1.SecretReference{Name: "keys"}
	}
	timed := func(rs *set) { rs.Spec.TieredStorage.Restore.At = new(metav1.Unix(9, 0)) }
	kept := func(rs *set) { rs.Spec.TieredStorage.Backup.Keep = new(hwv1alpha1.Duration("7d")) }
	requested := func(rs *set) { rs.Spec.TieredStorage.Backup.RequestedAt = new(metav1.Unix(9, 0)) }
	erased := func(rs *set) { rs.Spec.TieredStorage.Backup.Erase = &[]hwv1alpha1.Erasure{{Topic: "t"}} }
	for name, test := range map[string]struct {
		stage, edit func(*set)
		restarts    bool
	}{
		"a cancellation":               {pending, removed, true},
		"a corrected source":           {pending, moved, true},
		"more brokers to wait for":     {pending, scaled, true},
		"a removal after the import":   {imported, removed, false},
		"a move after the import":      {imported, moved, false},
		"a scale-up after the import":  {imported, scaled, false},
		"credentials after the import": {imported, rekeyed, true},
		"a corrected time":             {pending, timed, true},
		"a time after the import":      {imported, timed, false},
		"restore points":               {completed, kept, true},
		"a requested restore point":    {completed, requested, false},
		"an erasure":                   {completed, erased, false},
		"the completion":               {completed, pending, false},
		"a removal after completion":   {completed, removed, false},
		"the default interval":         {completed, func(rs *set) { rs.Spec.TieredStorage.Backup.Interval = new(hwv1alpha1.Duration("300s")) }, false},
		"the default delay":            {completed, func(rs *set) { rs.Spec.TieredStorage.DeletionDelay = new(hwv1alpha1.Duration("60m")) }, false},
		"no backup":                    {completed, func(rs *set) { rs.Spec.TieredStorage.Backup = nil }, true},
	} {
		rs := restoringSet(hwv1alpha1.Bucket{Provider: hwv1alpha1.ProviderGCS, Bucket: "acme", Prefix: "new"}, hwv1alpha1.RestoreSource{Prefix: "old"})
		pod, _ := tieredPod(t, rs)
		test.stage(rs)
		before := rs.DeepCopy()
		test.edit(rs)
		causes := RestartCauses(before, tieredVoter, rs, tieredVoter)
		if UpToDate(rs, tieredVoter, pod) == test.restarts || (causes != nil) != test.restarts {
			t.Errorf("%s: the causes are %v, want a restart: %t", name, causes, test.restarts)
		}
	}
}

func TestAPodGetsKeepAndTheTimeOfItsRestore(t *testing.T) {
	own := hwv1alpha1.Bucket{Provider: hwv1alpha1.ProviderGCS, Bucket: "acme", Prefix: "new"}
	rs := restoringSet(own, hwv1alpha1.RestoreSource{Prefix: "old"})
	rs.Spec.TieredStorage.Backup.Keep = new(hwv1alpha1.Duration("1m"))
	for at, want := range map[int64]int64{0: 1, 9: 9000} {
		rs.Spec.TieredStorage.Restore.At = new(metav1.Unix(at, 0))
		if _, flag := tieredPod(t, rs); flag.BackupKeepMillis != 60_000 || flag.Restore.AtMs != want {
			t.Errorf("got %+v with %+v, want the time %d", flag, flag.Restore, want)
		}
	}
	imported := new(metav1.Unix(5, 0))
	rs.Status.Restore = &hwv1alpha1.RestoreStatus{From: own, BackupTime: imported, RestorePoint: imported}
	if _, flag := tieredPod(t, rs); flag.Restore.AtMs != 5000 {
		t.Errorf("after the import, got %+v", flag.Restore)
	}
}

func TestDefaultKeepRestartsNoPod(t *testing.T) {
	rs := restoringSet(hwv1alpha1.Bucket{Provider: hwv1alpha1.ProviderGCS, Bucket: "acme"}, hwv1alpha1.RestoreSource{Prefix: "old"})
	pod, flag := tieredPod(t, rs)
	if flag.BackupKeepMillis != hwv1alpha1.DefaultBackupKeep.Milliseconds() {
		t.Errorf("got the flag %+v", flag)
	}
	if got, as040 := *tieringSettingsOf(rs), (tieringSettings{Bucket: rs.Spec.TieredStorage.Bucket, BackupIntervalMillis: 300_000}); got != as040 {
		t.Errorf("the revision covers %+v, want %+v", got, as040)
	}
	rs.Spec.TieredStorage.Backup.Keep = new(hwv1alpha1.KeepNone)
	if UpToDate(rs, tieredVoter, pod) {
		t.Error("None restarts no pod")
	}
	if _, flag = tieredPod(t, rs); flag.BackupKeepMillis != 0 {
		t.Errorf("with None, got the flag %+v", flag)
	}
}
