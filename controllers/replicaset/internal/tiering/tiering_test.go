package tiering

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/fixture"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const (
	available = hwv1alpha1.ReplicaSetBucketAvailable
	current   = hwv1alpha1.ReplicaSetBackupCurrent
	restored  = hwv1alpha1.ReplicaSetRestored
)

// topicID is that of the fixture's topic t, whose only partition broker 0 leads.
var topicID = ident.UUID{5}

// world stores each result in the status, as the reconciler does.
type world struct {
	Input
	t       *testing.T
	skipped []string
	events  []string
}

func newWorld(t *testing.T, edit func(*hwv1alpha1.TieredStorageSpec)) *world {
	w := &world{Input: Input{Snapshot: fixture.Healthy(), Reports: map[ident.NodeID]cluster.NodeTiering{}}, t: t}
	w.Now = time.Unix(10_000, 0)
	w.RS.Spec.TieredStorage = &hwv1alpha1.TieredStorageSpec{Bucket: hwv1alpha1.Bucket{Provider: hwv1alpha1.ProviderS3, Bucket: "acme", Prefix: "a"}}
	edit(w.RS.Spec.TieredStorage)
	w.roll()
	return w
}

// roll replaces all pods. The new ones respond, and have nothing to report.
func (w *world) roll() {
	for _, node := range w.Nodes {
		pod, err := specs.Pod(w.RS, node, specs.Identity{}, "image")
		if err != nil {
			w.t.Fatal(err)
		}
		w.Pods[node.ID] = pod
		w.report(ident.NodeID(node.ID), nodeapi.TieringReport{})
	}
	if len(Pods(w.Snapshot)) == 0 {
		clear(w.Reports)
	}
}

func (w *world) report(node ident.NodeID, r nodeapi.TieringReport) {
	w.Reports[node] = cluster.NewNodeTiering("", &r)
}

func (w *world) evaluate() hwv1alpha1.ReplicaSetStatus {
	r := Evaluate(w.Input)
	c := report.NewConditions(hwv1alpha1.KindReplicaSet, 1, w.RS.Status.Conditions, w.Timestamp())
	for _, condition := range hwv1alpha1.ConditionTypes(hwv1alpha1.KindReplicaSet) {
		c.Omit(condition)
	}
	r.SetConditions(c, false)
	w.skipped = r.Skipped
	next := hwv1alpha1.ReplicaSetStatus{Bucket: r.Bucket, Backup: r.Backup, Restore: r.Restore, RestorePoints: r.Points, Conditions: c.Done()}
	next.ObservedGeneration = w.RS.Generation
	return next
}

// expect evaluates, and checks a condition. The reason "" means that it is absent. Every result must be a fixed point, and
// must survive a restart of the operator.
func (w *world) expect(condition, reason, text string) {
	w.t.Helper()
	next := w.evaluate()
	for _, event := range Events(&w.RS.Status, &next) {
		w.events = append(w.events, event.Reason)
	}
	w.RS.Status = next
	got := metav1.Condition{}
	if c := meta.FindStatusCondition(next.Conditions, condition); c != nil {
		got = *c
	}
	if got.Reason != reason || !strings.Contains(got.Message, text) {
		w.t.Fatalf("%s is %s: %q, want %s: %q", condition, got.Reason, got.Message, reason, text)
	}
	restarted := *w
	restarted.Reports, restarted.State, restarted.Quorum = nil, cluster.State{Since: w.Now}, nil
	for _, again := range []*world{w, &restarted} {
		if got := again.evaluate(); !reflect.DeepEqual(got, next) {
			w.t.Fatalf("the status changed from\n%+v to\n%+v", next, got)
		}
	}
}

func (w *world) expectEvents(want ...string) {
	w.t.Helper()
	if !reflect.DeepEqual(w.events, want) {
		w.t.Errorf("got the events %v, want %v", w.events, want)
	}
}

func problem(reason string) *nodeapi.TieringProblem {
	return &nodeapi.TieringProblem{Reason: reason, Message: "details"}
}

func TestAReplicaSetWithoutABucketHasOnlyTheMarksForAnUndo(t *testing.T) {
	snap := fixture.Healthy()
	snap.RS.Spec.Tenants = &[]hwv1alpha1.Tenant{{Namespace: "shop", Prefix: "shop."}}
	fixture.Commit(&snap, marks.TopicRestore{Name: "orphan"}.Record())
	got := Evaluate(Input{Snapshot: snap})
	if m := got.Marks; m.wanted.Tenants["shop"] != "shop." || len(m.idle) != 1 {
		t.Errorf("got the marks %+v", m)
	}
	got.Marks = Marks{}
	if !reflect.DeepEqual(got, Result{}) || Pods(snap) != nil {
		t.Errorf("got %+v and the pods %v", got, Pods(snap))
	}
}

func TestALocationIsPinnedByItsFirstSuccessfulCheck(t *testing.T) {
	w := newWorld(t, func(*hwv1alpha1.TieredStorageSpec) {})
	w.expect(available, hwv1alpha1.ReasonPending, "S3:acme/a")
	w.report(1, nodeapi.TieringReport{Checked: true, Bucket: problem(nodeapi.ForeignBucket)})
	w.expect(available, hwv1alpha1.ReasonForeignBucket, "broker 1: details")

	w.RS.Spec.TieredStorage.Prefix = "b"
	w.expect(available, hwv1alpha1.ReasonPending, "S3:acme/b")
	if w.RS.Status.Bucket != nil {
		t.Fatalf("pinned %+v", w.RS.Status.Bucket)
	}

	// The spec changes again before the operator learns that b works.
	w.roll()
	w.RS.Spec.TieredStorage.Prefix = "c"
	w.report(0, nodeapi.TieringReport{Checked: true})
	w.expect(available, hwv1alpha1.ReasonBucketVerified, "S3:acme/b")
	if got := specs.Bucket(w.RS).Prefix; got != "b" || len(w.skipped) != 1 {
		t.Errorf("new pods get the prefix %s, and the user reads %q", got, w.skipped)
	}
	w.RS.Spec.TieredStorage = nil
	w.expect(available, hwv1alpha1.ReasonBucketVerified, "S3:acme/b")

	w.report(2, nodeapi.TieringReport{Checked: true, Bucket: problem("OfALaterRelease")})
	w.expect(available, hwv1alpha1.ReasonStoreUnreachable, "OfALaterRelease")
	w.expectEvents(hwv1alpha1.EventBucketUnavailable, hwv1alpha1.EventBucketAvailable, hwv1alpha1.EventBucketUnavailable)
}

func TestALocationOnTheVolumesIsPinnedWithoutACheck(t *testing.T) {
	w := newWorld(t, func(*hwv1alpha1.TieredStorageSpec) {})
	w.Claims[0].Annotations = map[string]string{observed.AnnotationBucket: "S3:acme/a"}
	if got := Evaluate(w.Input).Bucket; got == nil || got.Prefix != "a" {
		t.Errorf("pinned %+v", got)
	}
}

func TestThePodsLocationIsHeldUntilTheyAreAsked(t *testing.T) {
	w := newWorld(t, func(*hwv1alpha1.TieredStorageSpec) {})
	delete(w.Reports, 1)
	if held := Evaluate(w.Input).Held; held != nil {
		t.Errorf("%+v is held without a change", held)
	}
	w.RS.Spec.TieredStorage.Prefix = "b"
	for _, spec := range []*hwv1alpha1.TieredStorageSpec{w.RS.Spec.TieredStorage, nil} {
		w.RS.Spec.TieredStorage = spec
		if r := Evaluate(w.Input); r.Held == nil || r.Held.Prefix != "a" || r.Bucket != nil {
			t.Errorf("%+v is held, and %+v is pinned", r.Held, r.Bucket)
		}
	}
	w.Reports[1] = cluster.NodeTiering{} // A pod that cannot start with its location never responds.
	if held := Evaluate(w.Input).Held; held != nil {
		t.Errorf("%+v is still held", held)
	}
}

func TestAHibernatedReplicaSetIsNotPolled(t *testing.T) {
	w := restoreWorld(t)
	w.RS.Spec.Hibernate = true
	stopping := Evaluate(w.Input).Recheck
	w.Pods, w.Reports = nil, nil
	if stopped := Evaluate(w.Input).Recheck; stopping == 0 || stopped != 0 {
		t.Errorf("rechecks after %s with pods, and after %s without", stopping, stopped)
	}
}

func backupWorld(t *testing.T) *world {
	return newWorld(t, func(s *hwv1alpha1.TieredStorageSpec) {
		s.Backup = &hwv1alpha1.BackupSpec{Interval: new(hwv1alpha1.Duration("10s"))}
	})
}

// upload reports the metadata and the partition as of these Unix times.
func (w *world) upload(node ident.NodeID, epoch ident.Epoch, metadataAt, completeAt int64, behind *nodeapi.TieringProblem) {
	w.report(node, nodeapi.TieringReport{Checked: true, MetadataBackupAtMs: metadataAt * 1000, Partitions: []nodeapi.TieredPartition{
		{TopicID: topicID, LeaderEpoch: epoch, CompleteAtMs: completeAt * 1000, Behind: behind},
	}})
}

func TestTheRecoveryPointIsTheOldestUploadOfCurrentLeaders(t *testing.T) {
	w := backupWorld(t)
	w.RS.Spec.TieredStorage.Backup.Keep = new(hwv1alpha1.KeepNone)
	fixture.Commit(&w.Snapshot, &metadata.TopicRecord{Name: "__transaction_state", TopicID: ident.UUID{6}})
	fixture.Commit(&w.Snapshot, &metadata.PartitionRecord{TopicID: ident.UUID{6}, Replicas: []ident.NodeID{0}, ISR: []ident.NodeID{0}, Directories: make([]ident.UUID, 1)})
	w.expect(current, hwv1alpha1.ReasonPending, "first backup")
	for _, step := range []struct {
		name                           string
		node                           ident.NodeID
		epoch                          ident.Epoch
		now, metadata, complete, point int64
	}{
		{"the partition is older", 0, 0, 10_000, 9_995, 9_990, 9_990},
		{"a small advance is not written", 0, 0, 10_020, 10_015, 10_015, 9_990},
		{"the metadata is older", 0, 0, 10_040, 10_025, 10_035, 10_025},
		{"a clock goes back", 0, 0, 10_040, 9_000, 9_000, 10_025},
		{"the partition has no time", 0, 0, 10_070, 10_070, 0, 10_025},
		{"another leader epoch", 0, 1, 10_070, 10_070, 10_070, 10_025},
		{"a broker that is not the leader", 1, 0, 10_070, 10_070, 10_070, 10_025},
		{"a small advance keeps the point current", 0, 0, 10_120, 10_120, 10_035, 10_035},
	} {
		w.Now = time.Unix(step.now, 0)
		w.upload(step.node, step.epoch, step.metadata, step.complete, nil)
		w.expect(current, hwv1alpha1.ReasonUpToDate, "at most 1m30s")
		if got := w.RS.Status.Backup.RecoveryPoint.Unix(); got != step.point {
			t.Errorf("%s: the recovery point is %d, want %d", step.name, got, step.point)
		}
	}
	w.expectEvents(hwv1alpha1.EventBucketAvailable, hwv1alpha1.EventBackupCurrent)
}

func TestAnOldRecoveryPointNamesItsCause(t *testing.T) {
	w := backupWorld(t)
	w.expect(current, hwv1alpha1.ReasonPending, "")
	w.Now = w.Now.Add(91 * time.Second)
	w.expect(current, hwv1alpha1.ReasonNotReported, "no backup is complete; broker 0 does not report the uploads of partition t-0")

	w.upload(0, 0, 10_090, 9_000, problem(nodeapi.TransactionOpen))
	w.expect(current, hwv1alpha1.ReasonTransactionOpen, "more than 1m30s old; partition t-0: details")
	w.upload(0, 0, 10_090, 9_000, &nodeapi.TieringProblem{Reason: nodeapi.TransactionOpen, Message: "for 5s longer"})
	w.expect(current, hwv1alpha1.ReasonTransactionOpen, "partition t-0: details")

	w.upload(0, 0, 9_000, 10_090, nil)
	w.report(2, nodeapi.TieringReport{MetadataBackup: problem(nodeapi.AccessDenied)})
	w.expect(current, hwv1alpha1.ReasonAccessDenied, "broker 2 cannot upload the metadata")
	w.report(2, nodeapi.TieringReport{Checked: true, Bucket: problem(nodeapi.StoreUnreachable)})
	w.expect(current, hwv1alpha1.ReasonStoreUnreachable, available)

	// The metadata may lack a topic while the quorum is unreachable.
	w.roll()
	w.upload(0, 0, 10_090, 10_090, nil)
	w.State.Reach = cluster.Disconnected
	w.expect(current, hwv1alpha1.ReasonMetadataUnavailable, "")
	w.State.Reach = cluster.Following
	w.expect(current, hwv1alpha1.ReasonUpToDate, "")

	w.RS.Spec.TieredStorage.Backup = nil
	w.expect(current, "", "")
}

func TestATenantCannotStopTheRecoveryPointByDisablingUploads(t *testing.T) {
	for _, c := range []struct{ prefix, behind, want string }{
		{"t", nodeapi.CopyDisabled, hwv1alpha1.ReasonUpToDate},
		{"t", nodeapi.Backlog, hwv1alpha1.ReasonBacklog},
		{"other.", nodeapi.CopyDisabled, hwv1alpha1.ReasonCopyDisabled},
	} {
		w := backupWorld(t)
		w.RS.Spec.Tenants = &[]hwv1alpha1.Tenant{{Namespace: "shop", Prefix: c.prefix}}
		w.upload(0, 0, 10_000, 10_000, nil)
		w.expect(current, hwv1alpha1.ReasonUpToDate, "")
		w.Now = time.Unix(11_000, 0)
		w.upload(0, 0, 11_000, 10_000, problem(c.behind))
		w.expect(current, c.want, "")
	}
}

func restoreWorld(t *testing.T) *world {
	return newWorld(t, func(s *hwv1alpha1.TieredStorageSpec) {
		s.Restore = &hwv1alpha1.RestoreSpec{From: hwv1alpha1.RestoreSource{Prefix: "old"}}
	})
}

func (w *world) recoveryState(state int8) {
	fixture.Commit(&w.Snapshot, &metadata.PartitionChangeRecord{TopicID: topicID, ISR: []ident.NodeID{0}, Leader: metadata.NoLeaderChange, LeaderRecoveryState: state})
}

func TestARestoreKeepsItsSourceUntilNoPartitionNeedsIt(t *testing.T) {
	w := restoreWorld(t)
	w.expect(restored, hwv1alpha1.ReasonPending, "S3:acme/old")
	w.report(1000, nodeapi.TieringReport{Restore: problem(nodeapi.BackupInvalid)})
	w.expect(restored, hwv1alpha1.ReasonBackupInvalid, "details")

	// The import starts just after the restore has left the spec.
	w.RS.Spec.TieredStorage.Restore = nil
	w.expect(restored, hwv1alpha1.ReasonPending, "cancelled")
	fixture.Commit(&w.Snapshot, &metadata.ConfigRecord{ResourceType: metadata.ResourceTopic, ResourceName: "t", Name: "remote.storage.enable", Value: new("true")})
	fixture.Commit(&w.Snapshot, marks.Restore{Partitions: 1}.Record(topicID))
	fixture.Commit(&w.Snapshot, marks.RestoreProgress{Source: marks.RestoreSource{AtMs: 5_000}, Done: true}.Record())
	w.recoveryState(metadata.Recovering)
	w.expect(restored, hwv1alpha1.ReasonRecovering, "0% of 1 partitions")

	w.recoveryState(metadata.Recovered)
	fixture.Commit(&w.Snapshot, marks.RestoreRemoval(topicID))
	leader := func(p nodeapi.TieredPartition) {
		p.TopicID, p.Tiered = topicID, true
		w.report(0, nodeapi.TieringReport{Partitions: []nodeapi.TieredPartition{p}})
	}
	w.expect(restored, hwv1alpha1.ReasonCopying, "")
	leader(nodeapi.TieredPartition{UploadedEnd: -1})
	w.expect(restored, hwv1alpha1.ReasonCopying, "")
	leader(nodeapi.TieredPartition{Restoring: true, Behind: problem(nodeapi.AccessDenied)})
	w.expect(restored, hwv1alpha1.ReasonAccessDenied, "partition t-0")
	if source := specs.RestoreSource(w.RS); source == nil || source.Prefix != "old" {
		t.Fatalf("new pods get the source %+v", source)
	}

	leader(nodeapi.TieredPartition{})
	w.expect(restored, hwv1alpha1.ReasonRestoreComplete, "1970-01-01T00:00:05Z")
	if source := specs.RestoreSource(w.RS); source != nil {
		t.Errorf("new pods still get the source %+v", source)
	}
	w.roll()
	w.expect(restored, hwv1alpha1.ReasonRestoreComplete, "")
	w.expectEvents(hwv1alpha1.EventRestoreBlocked, hwv1alpha1.EventMetadataRestored, hwv1alpha1.EventRestoreBlocked, hwv1alpha1.EventRestoreCompleted)
}

// importedWorld has imported the untiered topic t, whose leader is its only in-sync replica.
func importedWorld(t *testing.T, state int8) *world {
	w := restoreWorld(t)
	fixture.Commit(&w.Snapshot, marks.RestoreProgress{Source: marks.RestoreSource{AtMs: 5_000}, Done: true}.Record())
	w.recoveryState(state)
	return w
}

func TestARestoreIsCompleteOnlyWithOtherCopiesOfUntieredRecords(t *testing.T) {
	for _, secure := range []func(*world){
		func(w *world) { w.upload(0, 0, 0, 10_000, nil) },
		func(w *world) {
			fixture.Commit(&w.Snapshot, &metadata.PartitionChangeRecord{TopicID: topicID, ISR: []ident.NodeID{0, 1, 2}, Leader: metadata.NoLeaderChange})
		},
	} {
		w := importedWorld(t, metadata.Recovered)
		w.expect(restored, hwv1alpha1.ReasonCopying, "0% no longer need")
		secure(w)
		w.expect(restored, hwv1alpha1.ReasonRestoreComplete, "")
	}
}

func TestAMissingSourceDelaysOnlyAnUnfinishedRestore(t *testing.T) {
	w := importedWorld(t, metadata.Recovered)
	w.Missing.source = failed(hwv1alpha1.ReasonCredentialsUnavailable, "no Secret")
	w.expect(restored, hwv1alpha1.ReasonCredentialsUnavailable, "no Secret")
	w.upload(0, 0, 0, 10_000, nil)
	w.expect(restored, hwv1alpha1.ReasonRestoreComplete, "")
}

func TestTheProgressNamesAPartitionOnlyForAnError(t *testing.T) {
	w := importedWorld(t, metadata.Recovering)
	fixture.Commit(&w.Snapshot, marks.Restore{Partitions: 1}.Record(topicID))
	w.upload(0, 0, 0, 0, problem(nodeapi.Recovering))
	if got := Evaluate(w.Input).restored.message; got != "0% of 1 partitions have their records" {
		t.Errorf("got %q", got)
	}
	for _, text := range []string{"waiting: timeout 1", "waiting: timeout 2"} {
		w.upload(0, 0, 0, 0, &nodeapi.TieringProblem{Reason: nodeapi.Recovering, Message: text, Retrying: true})
		w.expect(restored, hwv1alpha1.ReasonRecovering, "partition t-0: waiting: timeout 1")
	}
}

func TestARestoreIsCancelledOnceNoPodHasIt(t *testing.T) {
	w := restoreWorld(t)
	w.expect(restored, hwv1alpha1.ReasonPending, "")
	w.RS.Spec.TieredStorage.Restore = nil
	w.roll()
	w.expect(restored, "", "")
	if w.RS.Status.Restore != nil {
		t.Errorf("the status keeps %+v", w.RS.Status.Restore)
	}
}

func TestARestoreNamesWhatItWaitsForAndWhatItHasSkipped(t *testing.T) {
	w := importedWorld(t, metadata.Recovered)
	for _, missing := range []string{"t-0 offsets 1-9", "t-0 offsets 1-4"} {
		behind := &nodeapi.TieringProblem{Reason: nodeapi.BackupInvalid, Message: "lacks: " + missing}
		waiting := nodeapi.TieredPartition{TopicID: topicID, Restoring: true, Missing: missing, Behind: behind}
		w.report(0, nodeapi.TieringReport{Partitions: []nodeapi.TieredPartition{waiting}})
		w.expect(restored, hwv1alpha1.ReasonBackupInvalid, missing)
	}
	done := []nodeapi.TieredPartition{{TopicID: topicID, CompleteAtMs: 1}}
	w.report(0, nodeapi.TieringReport{Partitions: done, RestoreLosses: []string{"t-0 offsets 1-4"}})
	w.expect(restored, hwv1alpha1.ReasonRestoredWithLoss, "without t-0 offsets 1-4")
	w.roll()
	w.expect(restored, hwv1alpha1.ReasonRestoredWithLoss, "without t-0 offsets 1-4")
	fixture.Commit(&w.Snapshot, marks.Loss{Kind: marks.LostOffsets, Topic: topicID, Name: "t", From: 7, Below: 9}.Record())
	w.expect(restored, hwv1alpha1.ReasonRestoredWithLoss, "t-0 offsets 7-8")
	w.expectEvents(hwv1alpha1.EventMetadataRestored, hwv1alpha1.EventRestoreBlocked, hwv1alpha1.EventRestoredWithLoss)
}

func TestARecentRecoveryPointDoesNotHideMissingRecordsOrOldVolumes(t *testing.T) {
	w := newWorld(t, func(s *hwv1alpha1.TieredStorageSpec) { s.Backup = &hwv1alpha1.BackupSpec{} })
	leader := func(missing string, bucket *nodeapi.TieringProblem) {
		now := w.Now.UnixMilli()
		w.report(0, nodeapi.TieringReport{
			Checked: true, Bucket: bucket, MetadataBackupAtMs: now,
			Partitions: []nodeapi.TieredPartition{{TopicID: topicID, CompleteAtMs: now, Missing: missing}},
		})
	}
	leader("t-0 offsets 0-4", nil)
	w.expect(current, hwv1alpha1.ReasonManifestInvalid, "t-0 offsets 0-4")
	w.roll()
	w.expect(current, hwv1alpha1.ReasonManifestInvalid, "t-0 offsets 0-4")
	leader("", nil)
	w.expect(current, hwv1alpha1.ReasonUpToDate, "")
	leader("", problem(nodeapi.ForeignBucket))
	w.expect(current, hwv1alpha1.ReasonForeignBucket, "")
	leader("", nil)
	w.expect(current, hwv1alpha1.ReasonUpToDate, "")
	leader("", problem(nodeapi.BucketAhead))
	w.expect(available, hwv1alpha1.ReasonBucketAhead, "details")
	w.expect(current, hwv1alpha1.ReasonBucketAhead, "")

	// The newer state is discarded, and the older one is not uploaded yet.
	w.report(0, nodeapi.TieringReport{Checked: true, Partitions: []nodeapi.TieredPartition{{TopicID: topicID}}})
	w.expect(current, hwv1alpha1.ReasonBacklog, "no backup is complete")
	leader("", nil)
	w.expect(current, hwv1alpha1.ReasonUpToDate, "")
}

func TestAUsableBucketReportsWhatItKeepsAndWhatANewerStateDeleted(t *testing.T) {
	w := backupWorld(t)
	w.report(0, nodeapi.TieringReport{Checked: true, DeletionsRejected: true})
	w.expect(hwv1alpha1.ReplicaSetBucketAvailable, hwv1alpha1.ReasonDeletionsRejected, "write-once")
	deleted := []nodeapi.TieredPartition{{TopicID: topicID, DeletedByNewerState: "t-0 offsets 0-4"}}
	w.report(0, nodeapi.TieringReport{Checked: true, Partitions: deleted})
	w.expect(hwv1alpha1.ReplicaSetBucketAvailable, hwv1alpha1.ReasonDeletedByNewerState, "t-0 offsets 0-4")
}
