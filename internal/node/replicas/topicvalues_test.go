package replicas

import (
	"math"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestCachedTopicValuesFollowEverySource(t *testing.T) {
	b := newTestBroker(t, vfs.NewMem())
	b.Register()
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil)...)
	sources := []metadata.ConfigRecord{
		{ResourceType: metadata.ResourceBroker, ResourceName: metadata.ClusterDefault, Name: "log.retention.ms"},
		{ResourceType: metadata.ResourceBroker, ResourceName: "0", Name: "log.retention.ms"},
		{ResourceType: metadata.ResourceTopic, ResourceName: "orders", Name: "retention.ms"},
	}
	for ms := range maxCachedValues + 10 {
		record := sources[min(ms/2, len(sources)-1)]
		record.Value = new(strconv.Itoa(ms))
		b.Apply(&record)
		if got := b.TopicValues(b.Image(), "orders").RetentionMs; got != int64(ms) {
			t.Fatalf("retention.ms is %d after setting it to %d for %q", got, ms, record.ResourceName)
		}
	}
	b.topics.cache.mu.Lock()
	defer b.topics.cache.mu.Unlock()
	if n := len(b.topics.cache.entries); n > maxCachedValues {
		t.Errorf("the cache has %d entries", n)
	}
}

func ordersLink(state mirrorlink.State, promotedAgo time.Duration) metadata.Record {
	link := mirrorlink.Link{Mirror: "m", State: state, PromotedAtMs: time.Now().Add(-promotedAgo).UnixMilli()}
	return &metadata.ConfigRecord{
		ResourceType: metadata.ResourceTopic, ResourceName: "orders", Name: mirrorlink.ConfigName, Value: new(link.String()),
	}
}

// fillOrders writes records of 256 KiB, and waits for the maintenance after each.
func (b *testBroker) fillOrders(bytes int) {
	b.T.Helper()
	for value := strings.Repeat("v", 256<<10); bytes > 0; bytes -= len(value) {
		if code := b.Write("orders", 0, nodetest.OrdersID, value).ErrorCode; code != 0 {
			b.T.Fatalf("error code %d with %d bytes left: %v", code, bytes, b.env.Dir.Offline())
		}
		b.maintenance.queue.Wait()
		b.flusher.direct.Wait()
	}
}

func TestRetentionOfACopyStartsAfterItsPromotion(t *testing.T) {
	for name, limit := range map[string]metadata.Record{
		"size":    ordersConfig("retention.bytes", 1<<20),
		"time":    ordersConfig("retention.ms", 0),
		"default": &metadata.ConfigRecord{ResourceType: metadata.ResourceBroker, Name: "log.retention.ms", Value: new("0")},
	} {
		b := newTestBroker(t, vfs.NewMem())
		b.Register()
		b.Apply(append(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil), ordersConfig("segment.bytes", 1<<20))...)
		b.fillOrders(4 << 20)
		r := b.hostedReplica(nodetest.OrdersID, 0)
		deletes := func(link metadata.Record) bool {
			b.Apply(link, limit)
			b.maintenance.retain(t.Context(), r)
			return r.partition.Log().StartOffset() > 0
		}
		for _, state := range []mirrorlink.State{
			mirrorlink.Checking, mirrorlink.Seeding, mirrorlink.Copying, mirrorlink.Closing, mirrorlink.Promoted,
		} {
			if deletes(ordersLink(state, mirrorlink.RetentionDelay/2)) {
				t.Fatalf("%s: retention has deleted records in %s", name, state)
			}
		}
		if !deletes(ordersLink(mirrorlink.Promoted, mirrorlink.RetentionDelay+time.Minute)) {
			t.Errorf("%s: retention has not started after the delay", name)
		}
	}
}

func TestPromotedTopicCompactsNoMoreThanItsSourceUntilRetentionStarts(t *testing.T) {
	const day, week = 86_400_000, 7 * 86_400_000
	b := newTestBroker(t, vfs.NewMem())
	b.Register()
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil)...)
	set := func(name, value string) {
		b.Apply(&metadata.ConfigRecord{ResourceType: metadata.ResourceTopic, ResourceName: "orders", Name: name, Value: &value})
	}
	set("cleanup.policy", "compact")
	never := mirrorlink.Compaction{Known: true}
	late := mirrorlink.Compaction{Known: true, Enabled: true, MinLagMs: week, DeleteRetentionMs: week}
	for _, c := range []struct {
		source                  mirrorlink.Compaction
		promotedAgo             time.Duration
		minLag, deleteRetention int64
	}{
		{never, 0, math.MaxInt64, day},
		{late, 0, week, week},
		{mirrorlink.Compaction{Known: true, Enabled: true}, 0, 0, day},
		{never, mirrorlink.RetentionDelay + time.Minute, 0, day},
		{late, mirrorlink.RetentionDelay + time.Minute, 0, day},
	} {
		link := mirrorlink.Link{Mirror: "m", State: mirrorlink.Promoted, PromotedAtMs: time.Now().Add(-c.promotedAgo).UnixMilli(), Compaction: c.source}
		set(mirrorlink.ConfigName, link.String())
		if v := b.TopicValues(b.Image(), "orders"); v.MinCompactionLagMs != c.minLag || v.DeleteRetentionMs != c.deleteRetention {
			t.Errorf("%+v: min.compaction.lag.ms is %d, and delete.retention.ms %d", c, v.MinCompactionLagMs, v.DeleteRetentionMs)
		}
	}
}

func TestDelayedRetentionDoesNotFillTheVolume(t *testing.T) {
	const volume = 64 << 20
	disk := vfs.NewMem()
	disk.SetCapacity(nodetest.DataDir, volume)
	b := newTestBroker(t, disk)
	b.Register()
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil)...)
	b.Apply(ordersConfig("retention.bytes", 4<<20), ordersLink(mirrorlink.Promoted, 0))
	b.fillOrders(volume / 2)
	if start := b.hostedReplica(nodetest.OrdersID, 0).partition.Log().StartOffset(); start > 0 {
		t.Errorf("the log starts at %d, although half of the volume is free", start)
	}
	b.fillOrders(volume)
}

func TestRestoredRecordsAgeAsIfNoTimeHadPassedSinceTheirPoint(t *testing.T) {
	const day = 24 * time.Hour
	for name, test := range map[string]struct {
		epoch       ident.Epoch
		restoredAgo time.Duration
		wantMs      int64
	}{
		"the first hour":        {10_000, time.Minute, -1},
		"until they expire":     {10_000, 6 * day, (10 * day).Milliseconds()},
		"afterwards":            {10_000, 8 * day, (7 * day).Milliseconds()},
		"a topic that is newer": {1, time.Minute, (7 * day).Milliseconds()},
	} {
		b := newTestBroker(t, vfs.NewMem())
		b.Register()
		b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, func(p *metadata.PartitionRecord) { p.LeaderEpoch = test.epoch })...)
		started := time.Now().Add(-test.restoredAgo)
		source := marks.RestoreSource{AtMs: started.Add(-3 * day).UnixMilli(), StartedAtMs: started.UnixMilli()}
		b.Apply(marks.RestoreProgress{Source: source, Done: true}.Record())
		if got := b.TopicValues(b.Image(), "orders").RetentionMs; got != test.wantMs {
			t.Errorf("%s: retention.ms is %d, want %d", name, got, test.wantMs)
		}
	}
}

func TestEveryAgeLimitExcludesThePauses(t *testing.T) {
	const day = 24 * 60 * 60 * 1000
	b := newTestBroker(t, vfs.NewMem())
	b.Register()
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, func(p *metadata.PartitionRecord) { p.LeaderEpoch = 10_000 })...)
	b.Apply(ordersConfig("min.compaction.lag.ms", 2*day), ordersConfig("max.compaction.lag.ms", 3*day))
	now := b.env.Clock.WallMillis()
	b.Apply(marks.Origin{Source: marks.RestoreSource{AtMs: now - 3*day, StartedAtMs: now - day/2}}.Record(nodetest.OrdersID))
	b.Apply(marks.Pauses{{FromMs: now - 14*day, ToMs: now - 4*day}}.Records(nodetest.OrdersID)...)

	values := b.TopicValues(b.Image(), "orders")
	compaction := logSettings(values).Compaction
	got := [...]int64{values.RetentionMs, compaction.MinLagMs, compaction.MaxLagMs, compaction.HorizonDelayMs}
	// The last 1.5 days of their age lie after the earlier pause, which the tombstones' 1 day therefore does not reach.
	const both, last = 12*day + day/2, 2*day + day/2
	if want := [...]int64{7*day + both, 2*day + both, 3*day + both, last}; got != want {
		t.Errorf("got %v, want %v", got, want)
	}

	b.Apply(marks.Restore{Partitions: 1}.Record(nodetest.OrdersID))
	if got := b.TopicValues(b.Image(), "orders").RetentionMs; got < 7*day+13*day {
		t.Errorf("while the restore is in progress, retention.ms is %d", got)
	}
}
