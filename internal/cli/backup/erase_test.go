package backup

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/internal/testkit/imagetest"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/deletedtopic"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestEraseEndsTheGracePeriod(t *testing.T) {
	for name, c := range map[string]struct {
		points          int
		deleted, before time.Time
		// written is zero if the command fails.
		written time.Time
		want    string
	}{
		"no points":               {deleted: minute(3), written: minute(5).Add(time.Second), want: "and from the brokers"},
		"a slow clock":            {deleted: minute(6), written: minute(6).Add(time.Second), want: "and from the brokers"},
		"after the last point":    {points: 2, deleted: minute(3), before: minute(4), written: minute(3).Add(time.Second), want: "2 restore points and from"},
		"before the first point":  {points: 2, deleted: minute(-2), before: minute(-1), written: minute(-2).Add(time.Second), want: "0 restore points and from"},
		"a later one is spared":   {points: 2, deleted: minute(4), before: minute(3), written: minute(1), want: "from 2 restore points."},
		"nothing up to that time": {deleted: minute(4), before: minute(3), want: `keep no topic "orders"`},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, hwv1alpha1.BackupSpec{Keep: new(hwv1alpha1.KeepNone)}, "")
			f.points = f.points[:c.points]
			deleted := deletedtopic.Topic{Name: "orders", ID: ident.UUID{2}, DeletedAtMs: c.deleted.UnixMilli() + 500}
			image := metadata.Empty()
			for _, record := range deleted.Store([]deletedtopic.Partition{{}}) {
				image = imagetest.With(image, record)
			}
			f.operate = func(rs *hwv1alpha1.ReplicaSet) {
				if deleted.DeletedAtMs <= rs.Spec.TieredStorage.Erasures()[0].Before.UnixMilli() {
					image = metadata.Empty()
				}
				for i := range f.points {
					f.eraseOrders(i)
					rs.Status.RestorePoints = &hwv1alpha1.RestorePointsStatus{Erased: []string{"orders"}}
				}
			}
			o := eraseOptions{topic: "orders", before: at(c.before), yes: true}
			o.image = func(context.Context) (*metadata.Image, error) { return image, nil }
			err := f.erase(t.Context(), o, minute(5))
			if c.written.IsZero() {
				f.expect(t, err, session.ExitError, c.want)
				return
			}
			f.expect(t, err, session.ExitOK, c.want)
			if got := (*f.patched.Erase)[0].Before.Time; !got.Equal(c.written) {
				t.Errorf("wrote the time %v, want %v", got, c.written)
			}
		})
	}
}

func TestEraseWithoutABackupNamesTheGracePeriod(t *testing.T) {
	f := newFixture(t, keeping, "")
	f.rs.Spec.TieredStorage = nil
	err := withGraceRemedy(f.erase(t.Context(), eraseOptions{topic: "orders"}, minute(5)))
	f.expect(t, err, session.ExitError, `highwater.topic.deletion.grace.ms to "0"`)
}

// erasing returns a fixture whose brokers erase orders from some points, and then confirm the erasure.
func erasing(t *testing.T, points ...int) (*fixture, eraseOptions) {
	f := newFixture(t, keeping, "")
	f.operate = func(rs *hwv1alpha1.ReplicaSet) {
		for _, i := range points {
			f.eraseOrders(i)
		}
		rs.Status.RestorePoints = &hwv1alpha1.RestorePointsStatus{Erased: []string{"orders"}}
	}
	return f, eraseOptions{topic: "orders", yes: true, image: func(context.Context) (*metadata.Image, error) { return metadata.Empty(), nil }}
}

func TestEraseFailsWhileAnyPointOffersTheTopic(t *testing.T) {
	f, o := erasing(t, 1)
	f.expect(t, f.erase(t.Context(), o, minute(5)), session.ExitError, "is still in 1 restore point")
}

func TestEraseCoversAPointThatWasDatedAhead(t *testing.T) {
	f, o := erasing(t, 0, 1)
	f.points[0].AtMs, f.points[0].BeganAtMs = minute(60).UnixMilli(), minute(1).UnixMilli()
	f.expect(t, f.erase(t.Context(), o, minute(5)), session.ExitOK, "Erased orders from 2 restore points.")
	if got := (*f.patched.Erase)[0].Before.Time; !got.Equal(minute(5).Add(time.Second)) {
		t.Errorf("wrote the time %v, want the present", got)
	}
}

func TestEraseDoesNotClaimThatKeptObjectsAreGone(t *testing.T) {
	for want, failure := range map[string]error{"because of soft delete": nil, "It is unknown": errors.New("no route")} {
		f, o := erasing(t, 0, 1)
		f.deletion = func(context.Context) (nodeapi.BucketDeletion, error) {
			return nodeapi.BucketDeletion{KeptBy: []string{"soft delete"}}, failure
		}
		for range 2 { // The second run finds no point to change.
			f.out.Reset()
			err := f.erase(t.Context(), o, minute(5))
			if expect(t, f.out.String(), err, session.ExitProblem, want); strings.Contains(strings.ToLower(f.out.String()), "erased") {
				t.Errorf("it claims an erasure:\n%s", f.out.String())
			}
		}
	}
}
