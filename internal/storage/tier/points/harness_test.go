package points

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/tier/archive"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore/storetest"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/clustertime"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/replication"
)

const (
	day      = 24 * time.Hour
	interval = 5 * time.Minute
)

var orders = ident.TopicPartition{Topic: ident.UUID{0: 1}}

// cluster has one partition with a production archiver, and a keeper, on a virtual clock. The simulator has the races.
type cluster struct {
	tb       testing.TB
	now      time.Time
	store    *storetest.Memory
	keeper   Keeper
	image    *metadata.Image
	replica  *exec.Partition
	archiver *archive.Archiver
}

func (*cluster) Broker(ident.NodeID) (replication.Broker, bool) { return replication.Broker{}, true }

func newCluster(tb testing.TB, keep time.Duration) *cluster {
	c := &cluster{tb: tb, now: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC), image: metadata.Empty()}
	c.store = storetest.NewMemory(func() time.Time { return c.now })
	c.keeper = Keeper{Store: c.store, Keep: keep, Interval: interval}
	c.apply(
		&metadata.FeatureLevelRecord{Name: metadata.FeatureMetadataVersion, FeatureLevel: int16(metadata.Pinned)},
		&metadata.TopicRecord{Name: "orders", TopicID: orders.Topic},
		&metadata.PartitionRecord{TopicID: orders.Topic, Replicas: []ident.NodeID{0}, ISR: []ident.NodeID{0}},
	)
	var err error
	c.replica, _, err = exec.OpenPartition(exec.PartitionConfig{FS: vfs.NewMem(), Dir: "/p", Cluster: c})
	c.must(err)
	c.must(c.replica.Log().SetSettings(log.Settings{SegmentBytes: 2 << 20, IndexBytes: 1 << 20, IndexIntervalBytes: 4096}))
	c.replica.ApplyMetadata(0, replication.MetadataChanged{Replicas: []ident.NodeID{0}, ISR: []ident.NodeID{0}, MinISR: 1})
	c.archiver = archive.New(archive.Options{
		Topic: "orders", Stores: archive.Stores{Own: partitionStore(c.store, orders)}, ObjectBytes: archive.DefaultObjectBytes,
		Warn:    func(message string) { tb.Log(message) },
		Replica: func(f func(exec.Archive) error) error { a, _ := c.replica.AsArchive(0, 0); return f(a) },
	})
	c.settle()
	return c
}

func (c *cluster) must(err error) {
	c.tb.Helper()
	if err != nil {
		c.tb.Fatal(err)
	}
}

func (c *cluster) apply(records ...metadata.Record) {
	delta := metadata.NewDelta(c.image)
	for _, r := range records {
		c.must(delta.Replay(r))
	}
	offset, _ := c.image.Position()
	c.image = delta.Image(max(offset, 0)+1, 1)
}

// record does the operator's part.
func (c *cluster) record(state marks.Backup) {
	request := state.ChangesFrom(marks.BackupOf(c.image)).Request()
	c.apply(marks.BackupRecords(c.image, &request.Resources[0])...)
}

// settle runs the archiver until it is idle.
func (c *cluster) settle() {
	now := archive.Time{Monotonic: ident.Instant(c.now.UnixNano()), WallMillis: c.now.UnixMilli()}
	policy := archive.Policy{Backup: true, Retention: log.Limits{Ms: -1, Bytes: -1}}
	if c.keeper.Keep > 0 {
		policy.PinnedSweep = c.keeper.Period()
	}
	for work := c.archiver.Poll(now, policy); work != archive.Idle; work = c.archiver.Poll(now, policy) {
		c.must(c.archiver.Step(context.Background(), now, policy, work))
	}
}

// write appends and uploads a record.
func (c *cluster) write(bytes int) {
	raw := batch.NewBuilder(0, 0, c.now.UnixMilli()).Append(nil, make([]byte, bytes)).Build()
	c.replica.ProduceAsCoordinator(0, replication.Produce{Acks: 1}, raw)
	c.settle()
}

// expire applies a retention to the log and the backup.
func (c *cluster) expire(retention time.Duration) {
	_, _, err := c.replica.Maintenance().DeleteOldSegments(0, c.now.UnixMilli(), log.Limits{Ms: retention.Milliseconds(), Bytes: -1})
	c.must(err)
	c.settle()
}

// point creates one after the interval.
func (c *cluster) point() Point {
	c.tb.Helper()
	c.now = c.now.Add(interval)
	draft, err := c.keeper.Begin(context.Background(), MetadataBackup{Image: c.image, AtMs: c.now.UnixMilli()})
	c.must(err)
	_, err = draft.Pin(context.Background())
	c.must(err)
	catalog, err := draft.Commit(context.Background(), clustertime.Time{Ms: c.now.UnixMilli()})
	c.must(err)
	return catalog.Points[len(catalog.Points)-1]
}

// collect lets some time pass, and then does the periodic work of the keeper and the leader.
func (c *cluster) collect(after time.Duration, held ...string) Catalog {
	c.tb.Helper()
	c.now = c.now.Add(after)
	catalog, err := c.keeper.Retire(context.Background(), clustertime.Time{Ms: c.now.UnixMilli()}, marks.BackupOf(c.image).Erasures, held)
	c.must(err)
	catalog, err = c.keeper.Collect(context.Background(), catalog)
	c.must(err)
	c.settle()
	return catalog
}

func (c *cluster) keys(containing string) []string {
	return slices.DeleteFunc(c.store.Keys(), func(key string) bool { return !strings.Contains(key, containing) })
}

// verify returns what a full verification of a point finds.
func (c *cluster) verify(p Point) (invalid []string) {
	c.tb.Helper()
	content, err := Describe(context.Background(), c.store, p.ID)
	c.must(err)
	if content.Invalid != "" {
		return []string{content.Invalid}
	}
	for from, done := ident.Offset(0), false; !done; {
		v, err := VerifyPin(context.Background(), c.store, orders, content.Content[0].Partitions[0].Pin, from)
		c.must(err)
		invalid, from, done = append(invalid, v.Invalid...), v.Next, v.Done
	}
	return invalid
}
