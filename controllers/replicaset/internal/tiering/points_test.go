package tiering

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/fixture"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const valid = hwv1alpha1.ReplicaSetRestorePointsValid

// keeping is a world with restore points. It is also its own controller and API server.
type keeping struct {
	*world
	cluster.Admin
	fixture.LiveObjects
	backup *hwv1alpha1.BackupSpec
	memory Memory
	topics []hwv1alpha1.Topic
	reject error
	calls  int
}

func newKeeping(t *testing.T) *keeping {
	k := &keeping{world: backupWorld(t)}
	k.backup, k.RS = k.world.RS.Spec.TieredStorage.Backup, k.world.RS
	k.backup.Keep = new(hwv1alpha1.Duration("7d"))
	k.roll()
	for _, pod := range k.Pods {
		pod.CreationTimestamp = k.Timestamp()
	}
	k.Snapshot.Admin = k
	return k
}

func (k *keeping) AlterBackupMarks(_ context.Context, changes marks.BackupChanges) error {
	if k.calls++; k.reject == nil {
		for _, record := range marks.BackupRecords(k.State.Image, &changes.Request().Resources[0]) {
			fixture.Commit(&k.Snapshot, record)
		}
	}
	return k.reject
}

func (k *keeping) List(_ context.Context, list client.ObjectList, _ ...client.ListOption) error {
	list.(*hwv1alpha1.TopicList).Items = k.topics
	return nil
}

func (k *keeping) tryRecord() (*findings.Log, error) {
	api := fixture.API(k.world.RS, k, k)
	api.Now = k.Now
	return api.Notes, Record(k.t.Context(), api, &k.memory, k.Snapshot, Evaluate(k.Input).Marks)
}

// record returns the recorded state, and checks that another reconciliation sends no request.
func (k *keeping) record() marks.Backup {
	k.t.Helper()
	_, first := k.tryRecord()
	calls := k.calls
	if _, second := k.tryRecord(); first != nil || second != nil || k.calls != calls {
		k.t.Fatalf("got %v and %v, and %d repeated requests", first, second, k.calls-calls)
	}
	return marks.BackupOf(k.State.Image)
}

// list makes broker 1 the keeper, with a newest restore point of that Unix time.
func (k *keeping) list(newest int64, edit func(*nodeapi.RestorePointReport)) {
	r := &nodeapi.RestorePointReport{
		Sequence: newest, Count: 2, Oldest: &nodeapi.RestorePoint{AtMs: 1000}, Newest: &nodeapi.RestorePoint{AtMs: newest * 1000},
	}
	if edit != nil {
		edit(r)
	}
	k.report(1, nodeapi.TieringReport{RestorePoints: r})
}

func TestTheRecoveryPointIsRecordedTwicePerIntervalOrForARequest(t *testing.T) {
	k := newKeeping(t)
	step := func(name string, now, uploaded, want int64) {
		t.Helper()
		k.Now = time.Unix(now, 0)
		k.upload(0, 0, uploaded, uploaded, nil)
		if got := k.record().RecoveryPointMs; got != want*1000 {
			t.Errorf("%s: recorded %d, want %d", name, got/1000, want)
		}
	}
	step("no upload", 10_000, 0, 0)
	step("the first upload", 10_000, 9_999, 9_999)
	step("a small advance", 10_004, 10_003, 9_999)
	step("half an interval", 10_005, 10_004, 10_004)
	step("a clock goes back", 10_005, 9_000, 10_004)
	step("a report from after the metadata was read", 10_010, 10_020, 10_010)
	k.backup.RequestedAt = new(metav1.Unix(7, 0))
	step("a request", 10_012, 10_011, 10_010)
	step("the request is met", 10_013, 10_012, 10_012)
	if got, want := k.record().Request, (marks.BackupRequest{AtMs: 7000, CompleteByMs: 10_012_000}); got != want {
		t.Errorf("recorded %+v, want %+v", got, want)
	}
	quorum := k.Snapshot.Quorum
	k.Snapshot.Quorum = nil
	step("unconfirmed metadata", 10_030, 10_030, 10_012)
	k.Snapshot.Quorum, k.backup.RequestedAt = quorum, nil

	for name, r := range map[string]nodeapi.TieringReport{
		"a gap":         {Partitions: []nodeapi.TieredPartition{{TopicID: topicID, CompleteAtMs: 10_030_000, Missing: "t-0 offsets 0-4"}}},
		"older volumes": {Checked: true, Bucket: problem(nodeapi.BucketAhead)},
	} {
		step("before "+name, 10_030, 10_030, 10_030)
		k.report(0, r)
		if got := k.record().RecoveryPointMs; got != 0 {
			t.Errorf("%s: %d stays recorded", name, got)
		}
	}
}

func TestARequestDoesNotWaitForLostObjects(t *testing.T) {
	k := newKeeping(t)
	step := func(name string, now, uploaded, want int64) {
		t.Helper()
		k.Now = time.Unix(now, 0)
		k.report(0, nodeapi.TieringReport{Checked: true, MetadataBackupAtMs: uploaded * 1000, Partitions: []nodeapi.TieredPartition{
			{TopicID: topicID, CompleteAtMs: uploaded * 1000, Missing: "t-0 offsets 0-4"},
		}})
		if got := k.record().RecoveryPointMs; got != want*1000 {
			t.Errorf("%s: recorded %d, want %d", name, got/1000, want)
		}
	}
	k.backup.RequestedAt = new(metav1.Unix(7, 0))
	step("the other records are not uploaded", 10_012, 10_011, 0)
	step("they are uploaded", 10_013, 10_013, 10_012)
	step("the restore point is being created", 10_030, 10_030, 10_012)
	k.RS.Status.RestorePoints = &hwv1alpha1.RestorePointsStatus{RequestedAt: k.backup.RequestedAt}
	step("it exists", 10_031, 10_031, 0)
}

func TestTenantsAndErasuresAreRecordedFromTheLiveSpec(t *testing.T) {
	k := newKeeping(t)
	rs := k.world.RS
	rs.Spec.Tenants = &[]hwv1alpha1.Tenant{{Namespace: "shop", Prefix: "shop."}, {Namespace: "a", Prefix: "a."}, {Namespace: "b", Prefix: "a.b"}}
	k.backup.Erase = &[]hwv1alpha1.Erasure{{Topic: "t", Before: metav1.Unix(9, 0)}}
	k.RS = rs.DeepCopy()
	k.RS.Generation++
	if _, err := k.tryRecord(); !errors.Is(err, kube.ErrStale) || k.calls > 0 {
		t.Fatalf("got %v after %d requests", err, k.calls)
	}
	k.RS = rs
	want := marks.Backup{Tenants: map[string]string{"shop": "shop."}, Erasures: []marks.Erasure{{Topic: "t", BeforeMs: 9000}}}
	if got := k.record(); !reflect.DeepEqual(got, want) {
		t.Errorf("recorded %+v, want %+v", got, want)
	}
	k.list(10_000, func(r *nodeapi.RestorePointReport) { r.Erased = map[string]int64{"t": 9000} })
	k.expect(valid, hwv1alpha1.ReasonRestorePointsIntact, "")
	k.expectEvents(hwv1alpha1.EventRestorePointsValid, hwv1alpha1.EventTopicErased)
	ahead := k.points()
	ahead.keeper.Newest = &nodeapi.RestorePoint{BeganAtMs: k.Now.Add(time.Hour).UnixMilli()}
	if got := ahead.erased(); got != nil {
		t.Errorf("%v is erased while the keeper's clock is ahead", got)
	}
	(*k.backup.Erase)[0].Before = metav1.Unix(10, 0)
	if got := Evaluate(k.Input).Points.Erased; got != nil {
		t.Errorf("%v is erased before the new time is recorded", got)
	}
	k.record()
	if got := Evaluate(k.Input).Points.Erased; got != nil {
		t.Errorf("%v is erased before the keeper has confirmed the new time", got)
	}
	unlisted := points{Input: k.Input}
	unlisted.RS = rs.DeepCopy()
	unlisted.RS.Status.RestorePoints = &hwv1alpha1.RestorePointsStatus{Erased: []string{"t"}}
	for edits, want := range []int{1, 0} {
		unlisted.RS.Generation = unlisted.RS.Status.ObservedGeneration + int64(edits)
		if got := unlisted.status().Erased; len(got) != want {
			t.Errorf("without a keeper, %v is erased after %d edits", got, edits)
		}
	}
	rs.Spec.TieredStorage.Backup = nil
	if got := k.record(); !reflect.DeepEqual(got, marks.Backup{Tenants: map[string]string{"shop": "shop."}}) {
		t.Errorf("without a backup, got %+v, want only the tenants", got)
	}
}

func TestAControllerOfAnEarlierReleaseIsReportedOnlyForARequest(t *testing.T) {
	k := newKeeping(t)
	k.reject = &cluster.RefusedError{Code: kerr.InvalidRequest}
	k.upload(0, 0, 10_000, 10_000, nil)
	for range 2 {
		if notes, err := k.tryRecord(); err != nil || !reflect.DeepEqual(*notes, findings.Log{}) || k.calls != 1 {
			t.Fatalf("got %+v and %v after %d requests", notes, err, k.calls)
		}
	}
	k.backup.RequestedAt = new(k.Timestamp())
	if notes, _ := k.tryRecord(); len(notes.Skipped) != 1 {
		t.Errorf("got %+v", notes)
	}
	k.reject = nil
	if k.State.Epoch++; k.record().RecoveryPointMs == 0 {
		t.Error("the next controller was not tried")
	}
}

func TestTheConditionNamesWhatIsWrongWithRestorePoints(t *testing.T) {
	type report = nodeapi.RestorePointReport
	k := newKeeping(t)
	k.expect(valid, hwv1alpha1.ReasonPending, "")
	k.Now = time.Unix(10_100, 0)
	k.expect(valid, hwv1alpha1.ReasonRestorePointsOverdue, "in the last 1m30s; no broker reports")
	k.list(10_100, nil)
	k.expect(valid, hwv1alpha1.ReasonRestorePointsIntact, "")
	for _, step := range [][2]int64{{10_129, 10_100}, {10_130, 10_130}} {
		k.Now = time.Unix(step[0], 0)
		k.list(step[0], nil)
		k.expect(valid, hwv1alpha1.ReasonRestorePointsIntact, "")
		if got := k.world.RS.Status.RestorePoints.Newest.Unix(); got != step[1] {
			t.Errorf("at %d, the newest is %d, want %d", step[0], got, step[1])
		}
	}

	k.list(10_130, func(r *report) { r.Newest.Omitted = "t-0" })
	k.expect(valid, hwv1alpha1.ReasonRestorePointIncomplete, "omits t-0")
	stalled := ident.UUID{0: 77}
	for _, record := range []metadata.Record{
		&metadata.TopicRecord{Name: "copy", TopicID: stalled}, marks.Restore{}.Record(stalled), marks.Origin{}.Record(stalled),
	} {
		fixture.Commit(&k.Snapshot, record)
	}
	k.expect(valid, hwv1alpha1.ReasonRestorePointIncomplete, "the restore of copy has not ended")
	fixture.Commit(&k.Snapshot, &metadata.RemoveTopicRecord{TopicID: stalled})
	damage := func(r *report) {
		r.Damaged, r.NewestDamaged = 1, &nodeapi.RestorePoint{AtMs: 1000, Damage: "t-0 offsets 0-4"}
	}
	k.list(10_130, damage)
	k.expect(valid, hwv1alpha1.ReasonRestorePointDamaged, "in 1 of the restore points, such as that of 1970-01-01T00:00:01Z: t-0 offsets 0-4")
	k.report(1, nodeapi.TieringReport{}) // The keeper restarts.
	k.expect(valid, hwv1alpha1.ReasonRestorePointDamaged, "t-0 offsets 0-4")
	for _, details := range []string{"first", "second"} {
		k.list(10_130, func(r *report) {
			damage(r)
			r.Problem = &nodeapi.TieringProblem{Reason: nodeapi.AccessDenied, Message: details}
		})
		k.expect(valid, hwv1alpha1.ReasonRestorePointsFailing, "(AccessDenied): first; in addition, objects are missing")
	}

	k.backup.Keep, k.Now = new(hwv1alpha1.KeepNone), time.Unix(20_000, 0)
	k.list(10_130, nil)
	k.report(0, nodeapi.TieringReport{RestorePoints: &report{Sequence: 1}}) // A deposed keeper.
	k.expect(valid, hwv1alpha1.ReasonRestorePointsIntact, "no new one")
	k.roll()
	k.backup.Keep = new(hwv1alpha1.Duration("1d"))
	k.expect(valid, hwv1alpha1.ReasonPending, "")
	k.backup.Keep = new(hwv1alpha1.KeepNone)
	k.report(1, nodeapi.TieringReport{RestorePoints: &report{Sequence: 20_000}})
	k.expect(valid, "", "")
}

func TestARequestNamesItsObstacleUntilItsRestorePointExists(t *testing.T) {
	k := newKeeping(t)
	k.backup.RequestedAt = new(k.Timestamp())
	k.list(10_000, nil)
	k.record()
	k.expect(valid, hwv1alpha1.ReasonRestorePointsIntact, "")
	if got := Evaluate(k.Input).Recheck; got != requestRecheck {
		t.Errorf("rechecks after %s", got)
	}
	k.Now = time.Unix(10_061, 0)
	k.upload(0, 0, 10_060, 9_999, problem(nodeapi.TransactionOpen))
	k.expect(valid, hwv1alpha1.ReasonRequestDelayed, "partition t-0: details")

	k.list(10_061, func(r *nodeapi.RestorePointReport) { r.Requested, r.Newest.RequestedAtMs = r.Newest, 10_000_000 })
	k.expect(valid, hwv1alpha1.ReasonRestorePointsIntact, "")
	k.list(10_061, nil) // It expires.
	k.expect(valid, hwv1alpha1.ReasonRestorePointsIntact, "")
	if got := k.world.RS.Status.RestorePoints; got.Requested.Unix() != 10_061 || !slices.Contains(k.events, hwv1alpha1.EventRestorePointCreated) {
		t.Errorf("got %+v and the events %v", got, k.events)
	}

	k.backup.Keep, k.backup.RequestedAt = new(hwv1alpha1.KeepNone), new(k.Timestamp())
	if got := Evaluate(k.Input).Skipped; len(got) != 1 || k.record().Request != (marks.BackupRequest{}) {
		t.Errorf("without keep, the user reads %q", got)
	}
}

// restoreAlone adds the topic copy, whose restore is stalled.
func (w *world) restoreAlone() ident.UUID {
	id := ident.UUID{7}
	for _, record := range []metadata.Record{
		&metadata.TopicRecord{Name: "copy", TopicID: id},
		&metadata.PartitionRecord{
			TopicID: id, Replicas: []ident.NodeID{2}, ISR: []ident.NodeID{2}, Leader: 2, Directories: make([]ident.UUID, 1),
			LeaderRecoveryState: metadata.Recovering,
		},
		marks.Restore{Partitions: 1}.Record(id), marks.Origin{}.Record(id), marks.Loss{Kind: marks.LostOffsets, Topic: id, Name: "copy", Below: 2}.Record(),
	} {
		fixture.Commit(&w.Snapshot, record)
	}
	w.report(2, nodeapi.TieringReport{Partitions: []nodeapi.TieredPartition{
		{TopicID: id, Restoring: true, Missing: "copy-0 offsets 2-3", Behind: problem(nodeapi.BackupInvalid)},
	}})
	return id
}

func TestTheRestoreOfOneTopicLeavesTheClustersStatusAlone(t *testing.T) {
	w := backupWorld(t)
	id := w.restoreAlone()
	w.upload(0, 0, 10_000, 10_000, nil)
	if w.expect(current, hwv1alpha1.ReasonUpToDate, ""); w.skipped != nil {
		t.Errorf("the user reads %q", w.skipped)
	}
	fixture.Commit(&w.Snapshot, marks.RestoreRemoval(id))
	w.report(2, nodeapi.TieringReport{})
	if got := w.recoveryPointMs(); got != 0 {
		t.Errorf("the recovery point %d ignores a topic whose restore may have ended", got)
	}

	w = importedWorld(t, metadata.Recovered)
	w.restoreAlone()
	w.upload(0, 0, 0, 10_000, nil)
	w.expect(restored, hwv1alpha1.ReasonRestoreComplete, "")
}

func TestOnlyIdleRequestsWithoutATopicAreRemoved(t *testing.T) {
	k := newKeeping(t)
	owner := hwv1alpha1.Topic{ObjectMeta: metav1.ObjectMeta{Namespace: "n", Name: "wanted", UID: "exists"}}
	owner.Spec.ReplicaSetRef.Name = "logs"
	k.topics = []hwv1alpha1.Topic{owner}
	for _, r := range []marks.TopicRestore{
		{Name: "copy", TopicID: k.restoreAlone()},
		{Name: "t", TopicID: topicID},
		{Name: "orphan"},
		{Name: "renamed", TopicSource: marks.TopicSource{Requester: "exists"}},
		{Name: "revoked", TopicSource: marks.TopicSource{Requester: "exists", Tenant: "shop"}},
		{Name: "wanted", TopicSource: marks.TopicSource{Requester: "exists"}},
	} {
		fixture.Commit(&k.Snapshot, r.Record())
	}
	k.record()
	if got := marks.TopicRestores(k.State.Image); len(got) != 2 || got[0].Name != "copy" || got[1].Name != "wanted" {
		t.Errorf("%+v remain", got)
	}
}

func TestARestoreToATimeNamesItsRestorePoint(t *testing.T) {
	w := restoreWorld(t)
	spec := w.RS.Spec.TieredStorage.Restore
	spec.At = new(metav1.Unix(1, 0))
	w.roll()
	w.report(1000, nodeapi.TieringReport{Restore: problem(nodeapi.NotInBackup)})
	w.expect(restored, hwv1alpha1.ReasonNotInBackup, "details")
	spec.At = new(metav1.Unix(9, 0))
	w.expect(restored, hwv1alpha1.ReasonPending, "")

	w.roll()
	source := marks.RestoreSource{AtMs: 7500, Point: "p", PointAtMs: 8000, RecoveryPointMs: 6500}
	source.Deleted = marks.Deletions{Count: 3, Last: "carts", LastAtMs: 7000}
	fixture.Commit(&w.Snapshot, marks.RestoreProgress{Source: source, Done: true}.Record())
	w.recoveryState(metadata.Recovered)
	for at, skipped := range map[int64]int{7: 1, 8: 0, 9: 0} {
		spec.At = new(metav1.Unix(at, 0))
		if w.expect(restored, hwv1alpha1.ReasonCopying, ""); len(w.skipped) != skipped {
			t.Errorf("for the time %d, the user reads %q", at, w.skipped)
		}
	}
	w.upload(0, 0, 0, 10_000, nil)
	w.expect(restored, hwv1alpha1.ReasonRestoreComplete,
		"the recovery point is 1970-01-01T00:00:06Z; restored the restore point of 1970-01-01T00:00:08Z")
	w.expect(restored, hwv1alpha1.ReasonRestoreComplete, "it lacks topic carts, which was deleted at 1970-01-01T00:00:07Z, and 2 more")
}

func TestOnlyANewClusterIsNotReadyWithAForeignPrefix(t *testing.T) {
	created := func(w *world) { w.RS.Generation = 1 }
	for name, c := range map[string]struct {
		edit  func(*world)
		ready bool
	}{
		"created with it":        {created, false},
		"added to one with data": {func(*world) {}, true},
		"added to an empty one":  {func(w *world) { fixture.Commit(&w.Snapshot, &metadata.RemoveTopicRecord{TopicID: topicID}) }, false},
		"on retained volumes":    {func(w *world) { created(w); w.RS.CreationTimestamp = w.Timestamp() }, true},
		"owned before":           {func(w *world) { created(w); w.RS.Status.Bucket = &w.RS.Spec.TieredStorage.Bucket }, true},
		"edited since": {func(w *world) {
			w.RS.Status.Conditions = []metav1.Condition{{Type: hwv1alpha1.ReplicaSetReady, Reason: hwv1alpha1.ReasonForeignBucket}}
		}, false},
	} {
		w := backupWorld(t)
		w.report(0, nodeapi.TieringReport{Checked: true, Bucket: problem(nodeapi.ForeignBucket)})
		c.edit(w)
		if reason, message := Evaluate(w.Input).NotReady(); (reason == "") != c.ready || !c.ready && !strings.Contains(message, "its PVCs") {
			t.Errorf("%s: got %q: %s", name, reason, message)
		}
	}

	w := backupWorld(t)
	created(w)
	w.Pods[0].CreationTimestamp = w.Timestamp()
	for _, want := range []string{hwv1alpha1.ReasonStarting, ""} {
		if reason, _ := Evaluate(w.Input).NotReady(); reason != want {
			t.Errorf("before the first check, got %q, want %q", reason, want)
		}
		w.Now = w.Now.Add(firstCheckDelay)
	}
}

func TestTimesInTheFutureAreReportedAndNotRecorded(t *testing.T) {
	k := newKeeping(t)
	future := metav1.NewTime(k.Now.Add(time.Hour))
	k.backup.RequestedAt, k.backup.Erase = &future, &[]hwv1alpha1.Erasure{{Topic: "t", Before: future}}
	got, premature := k.record(), Evaluate(k.Input).Marks.premature
	if got.Request.AtMs != 0 || len(got.Erasures) > 0 || !slices.Equal(premature, []string{"erase[t].before", "requestedAt"}) {
		t.Errorf("recorded %+v, and reported %v", got, premature)
	}
}
