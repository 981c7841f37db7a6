package points

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/storage/tier/archive"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore/storetest"
	"github.com/highwater-io/highwater/pkg/clustertime"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// large is a record that is not uploaded again together with the next one.
const large = 300 << 10

func offers(c Catalog, p Point) bool {
	return slices.ContainsFunc(c.Offered(), func(o Point) bool { return o.ID == p.ID })
}

func TestThinningKeepsFewerPointsWithAgeAndTheSpecialOnes(t *testing.T) {
	c := newCluster(t, 3*day)
	var requested, beforeLoss Point
	for i := range 4 * day / interval {
		switch i {
		case 400:
			at := c.now.UnixMilli()
			c.record(marks.Backup{RecoveryPointMs: at, Request: marks.BackupRequest{AtMs: at, CompleteByMs: at}})
			requested = c.point()
		case 500:
			beforeLoss = c.point()
			c.apply(&metadata.ConfigRecord{ResourceType: metadata.ResourceTopic, ResourceName: "orders", Name: "retention.ms", Value: new("1")})
		default:
			c.point()
		}
		if i%50 == 0 {
			c.collect(0)
		}
	}
	catalog := c.collect(0)
	offered := catalog.Offered()
	if !offers(catalog, requested) || !offers(catalog, beforeLoss) || requested.RequestedAtMs == 0 {
		t.Errorf("%+v or %+v is not among %+v", requested, beforeLoss, offered)
	}
	if n := len(offered); n < 12+23+4 || n > 13+24+5+3 {
		t.Errorf("%d points are offered", n)
	}
	for i, p := range offered[1:] {
		age, gap := c.now.Sub(time.UnixMilli(offered[i].AtMs)), time.Duration(p.AtMs-offered[i].AtMs)*time.Millisecond
		if age > 3*day || gap > spacing(age) {
			t.Errorf("the point of age %s is followed by a gap of %s", age, gap)
		}
	}
	if pins := c.keys(layout.PinsDir); len(pins) != 1 {
		t.Errorf("the idle partition has the pins %v", pins)
	}
}

func TestOldPointsAreThinnedTo2AndThen1PerDay(t *testing.T) {
	k, now := Keeper{Keep: 20 * day}, 30*day
	var c Catalog
	c.head.Modified = time.UnixMilli(now.Milliseconds())
	for at := time.Hour; at <= now; at += time.Hour {
		var p Point
		p.AtMs = at.Milliseconds()
		c.Points = append(c.Offered(), p)
		k.update(&c, clustertime.Time{Ms: p.AtMs}, nil)
	}
	perDay := map[int64]int{}
	for _, p := range c.Offered() {
		perDay[p.AtMs/day.Milliseconds()]++
	}
	for number, want := range map[int64]int{9: 0, 10: 1, 15: 1, 16: 2, 28: 2, 29: 24} {
		if perDay[number] != want {
			t.Errorf("day %d has %d points, want %d", number, perDay[number], want)
		}
	}
}

func TestPointOutlivesRetentionAndAShorterKeepUntilItExpires(t *testing.T) {
	c := newCluster(t, 7*day)
	c.write(large)
	p := c.point()
	c.expire(0)
	c.keeper.Keep = time.Minute
	for range 6 {
		c.point()
		c.collect(day)
	}
	if invalid := c.verify(p); len(invalid) > 0 || !offers(c.collect(0), p) {
		t.Fatalf("after 6 days, the point is gone or lacks %v", invalid)
	}
	c.collect(day)
	c.collect(time.Hour, p.ID)
	if catalog := c.collect(time.Hour, p.ID); offers(catalog, p) || len(c.verify(p)) > 0 {
		t.Fatalf("a point that a restore holds must expire but stay whole: %+v", catalog)
	}
	c.collect(time.Hour)
	if left := c.keys(layout.DataDir + "0"); slices.ContainsFunc(left, func(key string) bool { return strings.HasPrefix(key, layout.TopicsDir) }) {
		t.Errorf("%v remain", left)
	}
}

func TestWrongClockOfTheOnlyNodeExpiresNoPoint(t *testing.T) {
	c := newCluster(t, 7*day)
	p := c.point()
	c.point()
	for _, ahead := range []time.Duration{365 * day, 366 * day} {
		catalog, err := c.keeper.Retire(t.Context(), clustertime.Time{Ms: c.now.Add(ahead).UnixMilli()}, nil, nil)
		if err != nil || !offers(catalog, p) {
			t.Fatalf("got %+v, %v", catalog, err)
		}
	}
}

func TestPointsAgeByTheClustersTime(t *testing.T) {
	c := newCluster(t, 7*day)
	p := c.point()
	c.now = c.now.Add(8 * day)
	c.point()
	for _, step := range []struct {
		uncertain time.Duration
		offered   bool
	}{{8 * day, true}, {2 * day, true}, {0, false}} {
		now := clustertime.Time{Ms: c.now.UnixMilli(), UncertainMs: step.uncertain.Milliseconds()}
		catalog, err := c.keeper.Retire(t.Context(), now, nil, nil)
		if err != nil || offers(catalog, p) != step.offered {
			t.Fatalf("uncertain by %s: got %+v, %v", step.uncertain, catalog, err)
		}
	}
}

func TestDeletedTopicKeepsOnlyWhatPointsNeed(t *testing.T) {
	c := newCluster(t, day)
	c.write(large)
	p := c.point()
	c.write(large)
	pinned, err := archive.Remove(t.Context(), partitionStore(c.store, orders))
	if left := c.keys(layout.TopicsDir); err != nil || !pinned || len(left) != 2 || len(c.verify(p)) > 0 {
		t.Errorf("got %t, %v and the objects %v; want the pin and its object", pinned, err, left)
	}
}

func TestErasureRemovesATopicFromEarlierPointsOnly(t *testing.T) {
	c := newCluster(t, 7*day)
	c.write(large)
	erased := c.point()
	c.expire(0)
	erasure := marks.Erasure{Topic: "orders", BeforeMs: c.now.UnixMilli()}
	c.record(marks.Backup{Erasures: []marks.Erasure{erasure}})
	c.write(10)
	later := c.point()
	c.record(marks.Backup{})
	catalog := c.collect(c.keeper.Period())
	if got := catalog.Report([]marks.Erasure{erasure}).Erased["orders"]; got != erasure.BeforeMs {
		t.Errorf("confirmed the time %d, want %d", got, erasure.BeforeMs)
	}
	backup, names, err := catalog.Metadata(t.Context(), c.store, erased)
	if _, exists := backup.Image.Topic("orders"); err != nil || exists || !slices.Equal(names, []string{"orders"}) {
		t.Errorf("the erased point has the topic: %t, %v, %v", exists, names, err)
	}
	last, err := catalog.LastWith(t.Context(), c.store, "orders")
	if objects := c.keys(".records"); err != nil || last.ID != later.ID || len(objects) != 1 || len(c.verify(later)) > 0 {
		t.Errorf("got the point %+v, %v and the objects %v", last, err, objects)
	}
}

func TestLostObjectIsReportedAndCostsNothingElse(t *testing.T) {
	for lost, damage := range map[string]string{
		".records": "orders-0 offsets 0-0", layout.PinsDir: "orders-0 all offsets", indexDir: "its index",
		metadataDir: "its metadata", catalogDir + layout.ManifestsDir: "",
	} {
		t.Run(lost, func(t *testing.T) {
			c := newCluster(t, 7*day)
			c.write(large)
			p := c.point()
			c.expire(0)
			c.point()
			key, before := c.keys(lost)[0], c.keys(layout.TopicsDir)
			c.must(c.store.Delete(t.Context(), key))
			got := c.collect(c.keeper.Period()).Points[0]
			if got.ID != p.ID || got.Damage != damage || (len(c.verify(p)) > 0) != (damage != "") {
				t.Errorf("got %+v and %v, want the damage %q", got, c.verify(p), damage)
			}
			for _, other := range before {
				needed := other != key && !strings.Contains(other, layout.ManifestsDir) && lost != layout.PinsDir
				if needed && !slices.Contains(c.store.Keys(), other) {
					t.Errorf("%s was deleted too", other)
				}
			}
		})
	}
}

func TestPointDoesNotShareALostPin(t *testing.T) {
	c := newCluster(t, 7*day)
	c.write(10)
	c.point()
	c.must(c.store.Delete(t.Context(), c.keys(layout.PinsDir)[0]))
	c.collect(0)
	if invalid := c.verify(c.point()); len(invalid) > 0 {
		t.Errorf("the next point lacks %v", invalid)
	}
}

func TestPointOmitsAPartitionWhoseLeaderDoesNotProtectPins(t *testing.T) {
	c := newCluster(t, 0)
	c.write(10)
	c.keeper.Keep = day
	p := c.point()
	_, err := c.collect(0).LastWith(t.Context(), c.store, "orders")
	m, _, sourceErr := archive.Latest(t.Context(), NewSource(c.store, p.ID).Partition(orders))
	if p.Omitted != "orders-0" || !errors.Is(err, ErrNotInBackup) || m != nil || sourceErr != nil {
		t.Errorf("got %+v, %v, and the manifest %+v, %v", p, err, m, sourceErr)
	}
}

func TestTimeSelectsTheLastPointAtOrBeforeIt(t *testing.T) {
	c := newCluster(t, day)
	first, second := c.point(), c.point()
	catalog := c.collect(0)
	for atMs, want := range map[int64]string{first.AtMs - 1: "", first.AtMs: first.ID, second.AtMs - 1: first.ID, second.AtMs + 1: second.ID} {
		if got, err := catalog.At(atMs); got.ID != want || errors.Is(err, ErrNotInBackup) != (want == "") {
			t.Errorf("at %s: got %q, %v; want %q", FormatTime(atMs), got.ID, err, want)
		}
	}
}

func TestDeniedPartitionIsOmittedAndStopsNoCollection(t *testing.T) {
	c := newCluster(t, day)
	c.write(10)
	c.store.Intercept = func(op storetest.Op, key string, do func() error) error {
		if op == storetest.OpGet && strings.HasPrefix(key, layout.PartitionDir(orders)) {
			return objstore.ErrDenied
		}
		return do()
	}
	if p := c.point(); p.Omitted != "orders-0" {
		t.Errorf("got %+v", p)
	}
	var visited int
	err := c.keeper.each(t.Context(), 100, func(i int) error {
		visited++
		return map[int]error{3: objstore.ErrDenied}[i]
	})
	if visited != 100 || !errors.Is(err, objstore.ErrDenied) || errors.Is(err, errAborted) {
		t.Errorf("got %v after %d partitions", err, visited)
	}
}

func TestErasureOutlastsALostIndexAndALostCatalog(t *testing.T) {
	c := newCluster(t, 7*day)
	c.write(large)
	erased := c.point()
	lost := c.point()
	c.expire(0)
	c.must(c.store.Delete(t.Context(), indexDir+lost.ID))
	c.record(marks.Backup{Erasures: []marks.Erasure{{Topic: "orders", BeforeMs: c.now.UnixMilli()}}})
	c.collect(c.keeper.Period())
	c.record(marks.Backup{})
	c.point()
	c.must(c.store.Delete(t.Context(), c.keys(catalogDir + layout.ManifestsDir)[0]))
	if catalog := c.collect(0); !catalog.Erases(erased, "orders") || len(c.keys(".records")) > 0 {
		t.Errorf("got %+v and the objects %v", catalog, c.keys(".records"))
	}
}

func TestPointBeforeADeletionOutlastsALostCatalog(t *testing.T) {
	c := newCluster(t, 7*day)
	c.point()
	c.point()
	last := c.point()
	c.apply(&metadata.RemoveTopicRecord{TopicID: orders.Topic})
	c.point()
	c.must(c.store.Delete(t.Context(), c.keys(catalogDir + layout.ManifestsDir)[0]))
	for range 3 * newestKept {
		c.point()
	}
	if got, err := c.collect(day).LastWith(t.Context(), c.store, "orders"); got.ID != last.ID {
		t.Errorf("got %+v, %v; want %+v", got, err, last)
	}
}

// The simulator rarely finds this order: the pin is written and confirmed between a sweep's 2 listings of the pins.
func TestSweepSparesAPinThatIsConfirmedAfterItsFirstListing(t *testing.T) {
	c := newCluster(t, 7*day)
	c.write(large)
	listed, confirmed, swept := make(chan struct{}), make(chan struct{}), make(chan struct{})
	c.store.Intercept = func(op storetest.Op, key string, do func() error) error {
		switch {
		case op == storetest.OpCreate && strings.Contains(key, layout.PinsDir):
			c.now = c.now.Add(c.keeper.Period())
			go func() {
				defer close(swept)
				c.expire(0)
			}()
			<-listed
		case op == storetest.OpList && strings.HasSuffix(key, layout.DataDir):
			close(listed)
			<-confirmed
		case op == storetest.OpCreate && strings.HasPrefix(key, metadataDir):
			close(confirmed)
			<-swept
		}
		return do()
	}
	p := c.point()
	c.store.Intercept = nil
	if invalid := c.verify(p); len(invalid) > 0 || p.Bytes == 0 {
		t.Errorf("the point with %d bytes lacks %v", p.Bytes, invalid)
	}
}

func TestNoEmptyPointWhileARestoreIsCopying(t *testing.T) {
	c := newCluster(t, day)
	for _, step := range []struct {
		record metadata.Record
		awaits bool
	}{{marks.Restore{}.Record(orders.Topic), true}, {marks.RestoreRemoval(orders.Topic), false}} {
		c.apply(step.record)
		draft, err := c.keeper.Begin(t.Context(), MetadataBackup{Image: c.image})
		c.must(err)
		_, err = draft.Pin(t.Context())
		c.must(err)
		if got := draft.AwaitsRestore(); got != step.awaits {
			t.Errorf("AwaitsRestore is %t, want %t", got, step.awaits)
		}
	}
}
