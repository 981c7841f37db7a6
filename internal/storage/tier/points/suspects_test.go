package points

import (
	"slices"
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/storage/tier/archive"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/clustertime"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/replication"
)

// corruptAndReport changes a byte of an object, reports it, and returns a function that changes it back.
func (c *cluster) corruptAndReport(key string) (repair func()) {
	data, err := objstore.Read(c.tb.Context(), c.store, key, 1<<20)
	c.must(err)
	c.store.Corrupt(key, 70)
	c.must(AddSuspect(c.tb.Context(), c.store, key))
	return func() {
		c.must(c.store.Delete(c.tb.Context(), key))
		c.must(c.store.Create(c.tb.Context(), key, data))
	}
}

func expectDamage(t *testing.T, catalog Catalog, want ...string) {
	t.Helper()
	if !slices.EqualFunc(catalog.Points, want, func(p Point, damage string) bool { return p.Damage == damage }) {
		t.Errorf("got %+v, want the damage %q", catalog.Points, want)
	}
}

func TestReportedCorruptionDamagesItsPointsUntilItIsRepaired(t *testing.T) {
	for part, want := range map[string][]string{
		".records":  {"", "orders-0 offsets 1-1", "orders-0 offsets 1-1"},
		metadataDir: {"", "its metadata", ""},
	} {
		c := newCluster(t, 7*day)
		for range 3 {
			c.write(large)
			c.point()
		}
		repair := c.corruptAndReport(c.keys(part)[1])
		for range 2 {
			expectDamage(t, c.collect(time.Second), want...)
		}
		repair()
		expectDamage(t, c.collect(time.Second), "", "", "")
		if reports := c.keys("suspects/"); len(reports) > 0 {
			t.Errorf("the reports %v remain", reports)
		}
	}
}

func TestPointThatPinsAnUnreadableObjectIsIntactOnceItIsPutBack(t *testing.T) {
	c := newCluster(t, 7*day)
	c.write(large)
	key := c.keys(".records")[0]
	repair := c.corruptAndReport(key)
	c.must(RemoveSuspect(t.Context(), c.store, key)) // Only the pin knows of the corruption.
	store := partitionStore(c.store, orders)
	m, sequence, err := archive.Latest(t.Context(), store)
	c.must(err)
	m.Missing, m.Unreadable = layout.Ranges{{Below: 1}}, []ident.Offset{0}
	c.must(store.Create(t.Context(), layout.ManifestKey(sequence+1), m.Encode()))
	c.point()
	expectDamage(t, c.collect(time.Second), "orders-0 offsets 0-0")
	repair()
	expectDamage(t, c.collect(time.Second), "")
}

func TestNewPointWaitsForTheRepairOfAReportedObjectOrNamesIt(t *testing.T) {
	for _, repaired := range []bool{false, true} {
		c := newCluster(t, 7*day)
		c.write(large)
		c.corruptAndReport(c.keys(".records")[0])
		draft, err := c.keeper.Begin(t.Context(), MetadataBackup{Image: c.image, AtMs: c.now.UnixMilli()})
		c.must(err)
		if pending, err := draft.Pin(t.Context()); !pending {
			t.Fatalf("the draft does not wait: %v", err)
		}
		want := "orders-0 offsets 0-0"
		if repaired {
			history, _ := c.archiver.History()
			c.archiver.Suspect(history.Verify(t.Context(), history.Extents[0]))
			c.settle()
			c.settle()
			want = ""
		}
		pending, err := draft.Pin(t.Context())
		c.must(err)
		catalog, err := draft.Commit(t.Context(), clustertime.Time{Ms: c.now.UnixMilli()})
		c.must(err)
		if expectDamage(t, catalog, want); pending == repaired || (len(c.verify(catalog.Points[0])) == 0) != repaired {
			t.Errorf("repaired is %t, pending is %t, and a verification finds %v", repaired, pending, c.verify(catalog.Points[0]))
		}
	}
}

func TestOutdatedReportNeitherDelaysNorDamagesANewPoint(t *testing.T) {
	c := newCluster(t, 7*day)
	c.write(large)
	repair := c.corruptAndReport(c.keys(".records")[0])
	repair()
	draft, err := c.keeper.Begin(t.Context(), MetadataBackup{Image: c.image, AtMs: c.now.UnixMilli()})
	c.must(err)
	if pending, err := draft.Pin(t.Context()); pending || err != nil {
		t.Errorf("pending is %t: %v", pending, err)
	}
	catalog, err := draft.Commit(t.Context(), clustertime.Time{Ms: c.now.UnixMilli()})
	c.must(err)
	expectDamage(t, catalog, "")
}

func TestCorruptionOfDeletedRecordsDamagesOnlyThePointsThatHaveThem(t *testing.T) {
	c := newCluster(t, 7*day)
	const bytes = layout.BlockBytes * 3 / 4 // One object gets 2 blocks.
	c.replica.ProduceAsCoordinator(0, replication.Produce{Acks: 1}, batch.NewBuilder(0, 0, c.now.UnixMilli()).Append(nil, make([]byte, bytes)).Build())
	c.write(bytes)
	c.point()
	leader, _ := c.replica.AsArchive(0, 0)
	leader.DeleteBelow(1)
	c.settle()
	c.point()
	key := c.keys(".records")[0]
	c.store.Corrupt(key, 70)
	c.must(AddSuspect(t.Context(), c.store, key))

	if p := c.point(); p.Damage != "" || len(c.verify(p)) > 0 {
		t.Errorf("the new point has the damage %q, and a verification finds %v", p.Damage, c.verify(p))
	}
	for range 2 {
		expectDamage(t, c.collect(time.Second), "orders-0 offsets 0-1", "", "")
	}
}

// pointAt creates one by a clock that differs from the store's.
func (c *cluster) pointAt(skew time.Duration) {
	c.now = c.now.Add(time.Second)
	nowMs := c.now.Add(skew).UnixMilli()
	draft, err := c.keeper.Begin(c.tb.Context(), MetadataBackup{Image: c.image, AtMs: nowMs})
	c.must(err)
	_, err = draft.Pin(c.tb.Context())
	c.must(err)
	_, err = draft.Commit(c.tb.Context(), clustertime.Time{Ms: nowMs})
	c.must(err)
}

func TestErasureSelectsPointsThatAClockDatedAhead(t *testing.T) {
	c := newCluster(t, 7*day)
	c.write(large)
	c.pointAt(time.Hour)
	c.expire(0)
	c.pointAt(0)
	c.record(marks.Backup{Erasures: []marks.Erasure{{Topic: "orders", BeforeMs: c.now.UnixMilli()}}})
	catalog := c.collect(c.keeper.Period())
	if p, err := catalog.LastWith(t.Context(), c.store, "orders"); err == nil || len(c.keys(".records")) > 0 {
		t.Errorf("got the point %+v and the objects %v", p, c.keys(".records"))
	}
}

func TestSlowClockExposesNoLaterPointToAnErasure(t *testing.T) {
	c := newCluster(t, 7*day)
	c.point()
	c.record(marks.Backup{Erasures: []marks.Erasure{{Topic: "orders", BeforeMs: c.now.UnixMilli()}}})
	c.point()
	c.pointAt(-time.Hour)
	if catalog := c.collect(0); catalog.Erases(catalog.Points[1], "orders") {
		t.Errorf("got %+v", catalog)
	}
}
