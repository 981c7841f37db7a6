package backup

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/clitest"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/internal/testkit/imagetest"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

type fixture struct {
	request
	*fakeBackup
	out, errOut strings.Builder
	// patched is the spec that the command has written, and operate is the operator's response to it.
	patched *hwv1alpha1.BackupSpec
	operate func(*hwv1alpha1.ReplicaSet)
}

func newFixture(t *testing.T, spec hwv1alpha1.BackupSpec, typed string) *fixture {
	f := &fixture{fakeBackup: newBackup(), operate: func(*hwv1alpha1.ReplicaSet) {}}
	rs := clitest.New(metadata.Empty(), 3).ReplicaSet
	rs.Spec.TieredStorage = &hwv1alpha1.TieredStorageSpec{Backup: &spec}
	scheme := runtime.NewScheme()
	if err := hwv1alpha1.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	kube := fake.NewClientBuilder().WithScheme(scheme).WithObjects(rs.Object()).WithInterceptorFuncs(interceptor.Funcs{
		Patch: func(ctx context.Context, kube client.WithWatch, object client.Object, patch client.Patch, _ ...client.PatchOption) error {
			if err := kube.Patch(ctx, object, patch); err != nil {
				return err
			}
			rs := object.(*hwv1alpha1.ReplicaSet).DeepCopy()
			f.patched = rs.Spec.TieredStorage.Backup.DeepCopy()
			f.operate(rs)
			return kube.Update(ctx, rs)
		},
	}).Build()
	f.request = request{
		IOStreams: genericiooptions.IOStreams{In: strings.NewReader(typed), Out: &f.out, ErrOut: &f.errOut},
		timeout:   time.Minute, kube: kube, rs: rs, backup: f.fakeBackup,
		deletion: func(context.Context) (nodeapi.BucketDeletion, error) { return nodeapi.BucketDeletion{}, nil },
	}
	return f
}

func (f *fixture) expect(t *testing.T, err error, code int, texts ...string) {
	t.Helper()
	expect(t, f.errOut.String()+f.out.String(), err, code, texts...)
}

var keeping = hwv1alpha1.BackupSpec{Keep: new(hwv1alpha1.Duration("7d"))}

func serve(rs *hwv1alpha1.ReplicaSet) {
	rs.Status.RestorePoints = &hwv1alpha1.RestorePointsStatus{Requested: &metav1.Time{Time: minute(1)}, RequestedAt: rs.Spec.TieredStorage.Backup.RequestedAt}
}

func TestCreatePrintsOnlyThePointsTime(t *testing.T) {
	spec := keeping
	spec.RequestedAt = &metav1.Time{Time: minute(0)}
	f := newFixture(t, spec, "")
	f.operate = serve
	f.expect(t, f.create(t.Context(), minute(0)), session.ExitOK)
	if got := f.out.String(); got != "2026-01-02T03:05:05Z\n" || !f.patched.RequestedAt.After(minute(0)) {
		t.Errorf("printed %q after requesting %v, want the point's time and a new value", got, f.patched.RequestedAt)
	}
}

func TestCreate(t *testing.T) {
	for name, c := range map[string]struct {
		operate func(*fixture, *hwv1alpha1.ReplicaSet)
		code    int
		want    string
	}{
		"omitted records": {func(f *fixture, rs *hwv1alpha1.ReplicaSet) { serve(rs); f.points[1].Omitted = "orders-1" }, session.ExitProblem, "omits orders-1"},
		"a later request": {func(_ *fixture, rs *hwv1alpha1.ReplicaSet) {
			rs.Spec.TieredStorage.Backup.RequestedAt.Time = minute(1)
			serve(rs)
		}, session.ExitOK, "2026-01-02T03:05:05Z"},
		"reverted":   {func(_ *fixture, rs *hwv1alpha1.ReplicaSet) { rs.Spec.TieredStorage.Backup.RequestedAt = nil }, session.ExitError, "removed from the spec"},
		"hibernated": {func(_ *fixture, rs *hwv1alpha1.ReplicaSet) { rs.Spec.Hibernate = true }, session.ExitError, "is hibernated"},
		"reverted to a held omission": {func(_ *fixture, rs *hwv1alpha1.ReplicaSet) {
			rs.Spec.TieredStorage.Backup = nil
			rs.Status.Guarded = &hwv1alpha1.GuardedStatus{Settings: `{"backup":{}}`, Held: []string{"spec.tieredStorage.backup"}}
		}, session.ExitError, "removed from the spec"},
		"only an earlier request is served": {func(f *fixture, rs *hwv1alpha1.ReplicaSet) {
			serve(rs)
			f.timeout, rs.Status.RestorePoints.RequestedAt = 50*time.Millisecond, &metav1.Time{Time: minute(-1)}
		}, session.ExitError, "not complete within --timeout"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, keeping, "")
			f.operate = func(rs *hwv1alpha1.ReplicaSet) { c.operate(f, rs) }
			f.expect(t, f.create(t.Context(), minute(0)), c.code, c.want)
		})
	}
}

func TestCreateNeedsKeep(t *testing.T) {
	f := newFixture(t, hwv1alpha1.BackupSpec{Keep: new(hwv1alpha1.KeepNone)}, "")
	if f.expect(t, f.create(t.Context(), minute(0)), session.ExitError, "set spec.tieredStorage.backup.keep"); f.patched != nil {
		t.Error("the spec was changed")
	}
}

func TestErase(t *testing.T) {
	entry := func(topic string, before time.Time) hwv1alpha1.Erasure {
		return hwv1alpha1.Erasure{Topic: topic, Before: metav1.NewTime(before)}
	}
	var full []hwv1alpha1.Erasure
	for i := range maxErasures {
		full = append(full, entry(fmt.Sprint("t", i), minute(0)))
	}
	now, all := minute(5), entry("orders", minute(5).Add(time.Second))
	for name, c := range map[string]struct {
		options       eraseOptions
		typed         string
		exists, stale bool
		before, after []hwv1alpha1.Erasure
		code          int
		want          string
	}{
		"confirmed":        {typed: "yes\n", after: []hwv1alpha1.Erasure{all}, want: "Erased orders from 2 restore points."},
		"declined":         {typed: "no\n", code: session.ExitError, want: "2 restore points, from 2026-01-02T03:04:05Z to 2026-01-02T03:05:05Z"},
		"dry run":          {options: eraseOptions{dryRun: true, yes: true}, exists: true, want: "The topic still exists"},
		"unknown topic":    {options: eraseOptions{topic: "order", yes: true}, code: session.ExitError, want: `has a topic "order"`},
		"internal topic":   {options: eraseOptions{topic: "__consumer_offsets"}, code: session.ExitUsage, want: "not internal"},
		"a future time":    {options: eraseOptions{before: at(minute(6))}, code: session.ExitUsage, want: "in the future"},
		"before any point": {options: eraseOptions{before: at(minute(-1))}, code: session.ExitError, want: "the oldest is"},
		"too many entries": {typed: "yes\n", before: full, code: session.ExitError, want: "maximum of 32"},
		"up to a time": {
			options: eraseOptions{before: at(minute(0)), yes: true}, before: full[:1],
			after: []hwv1alpha1.Erasure{full[0], entry("orders", minute(0))}, want: "from 1 restore point.",
		},
		"a later entry stays": {
			options: eraseOptions{before: at(minute(0)), yes: true}, before: []hwv1alpha1.Erasure{all}, after: []hwv1alpha1.Erasure{all},
		},
		"the status confirms an earlier entry": {
			typed: "yes\n", stale: true, before: []hwv1alpha1.Erasure{entry("orders", minute(-1))}, after: []hwv1alpha1.Erasure{all},
			code: session.ExitError, want: "not complete within --timeout",
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, hwv1alpha1.BackupSpec{Erase: &c.before}, c.typed)
			f.operate = func(rs *hwv1alpha1.ReplicaSet) {
				if rs.Status.RestorePoints = (&hwv1alpha1.RestorePointsStatus{Erased: []string{"orders"}}); c.stale {
					f.timeout = 50 * time.Millisecond
					return
				}
				f.eraseOrders(0)
				f.eraseOrders(1)
			}
			o := c.options
			o.topic = cmp.Or(o.topic, "orders")
			o.image = func(context.Context) (*metadata.Image, error) {
				if c.exists {
					return imagetest.With(metadata.Empty(), &metadata.TopicRecord{Name: o.topic}), nil
				}
				return metadata.Empty(), nil
			}
			f.expect(t, f.erase(t.Context(), o, now), c.code, c.want)
			var written []hwv1alpha1.Erasure
			if f.patched != nil {
				written = *f.patched.Erase
			}
			if !slices.EqualFunc(written, c.after, func(a, b hwv1alpha1.Erasure) bool { return a.Topic == b.Topic && a.Before.Equal(&b.Before) }) {
				t.Errorf("wrote %v, want %v", written, c.after)
			}
		})
	}
}

func TestEraseCoversAllPointsDespiteASlowClock(t *testing.T) {
	o := eraseOptions{topic: "events", image: func(context.Context) (*metadata.Image, error) { return metadata.Empty(), nil }}
	if e, _, err := planErasure(t.Context(), newBackup(), o, minute(-10)); err != nil || len(e.Points) != 3 || !e.Before.Equal(minute(2)) {
		t.Errorf("got %+v and %v, want all 3 points", e, err)
	}
}

func TestReadyBrokersComeFirst(t *testing.T) {
	rs := clitest.New(metadata.Empty(), 3).ReplicaSet
	for i := range rs.Status.Nodes {
		rs.Status.Nodes[i].PodReady = rs.Status.Nodes[i].ID != 0
	}
	if got := brokersOf(rs); !slices.Equal(got, []int32{1, 2, 0}) {
		t.Errorf("got %v", got)
	}
}
