package tiering

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/tier/archive"
	"github.com/highwater-io/highwater/internal/storage/tier/lineage"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore/storetest"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/compression"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/membudget"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/replication"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// harness is a service whose loops do not run, with a cache of 8 MiB. It belongs in a synctest bubble.
type harness struct {
	*Service
	t     *testing.T
	store *storetest.Memory

	replicasMu sync.Mutex
	replicas   map[ident.TopicPartition]*exec.Partition
}

func newHarness(t *testing.T) *harness {
	h := &harness{t: t, store: storetest.NewMemory(time.Now), replicas: map[ident.TopicPartition]*exec.Partition{}}
	metrics := NewMetrics()
	h.Service = New(Options{
		ClusterID: ident.UUID{1}, Own: Supervise(h.store, metrics), Logger: slog.New(slog.DiscardHandler), Clock: loop.NewClock(),
		Memory: membudget.New(membudget.MinLimit), Metrics: metrics, Replicas: h,
		Volume: lineage.OpenVolume(vfs.NewMem(), "/"),
	})
	t.Cleanup(func() {
		h.cancel()
		h.running.Stop()
		if h.cache.dropUnused(0); h.cache.quota.Used() != 0 || len(h.cache.items)+len(h.cache.held) > 0 || h.cache.heldBlocks != 0 || h.cache.heldIndexes != 0 {
			t.Errorf("the cache still has %d bytes in %d items, held by %v", h.cache.quota.Used(), len(h.cache.items), h.cache.held)
		}
	})
	return h
}

func (h *harness) Archive(id ident.TopicPartition, epoch ident.Epoch, f func(exec.Archive) error) error {
	h.replicasMu.Lock()
	defer h.replicasMu.Unlock()
	a, _ := h.replicas[id].AsArchive(h.o.Clock.Now(), epoch)
	return f(a)
}

func (*harness) TopicValues(*metadata.Image, string) topicconfig.Values { return topicconfig.Values{} }

func (*harness) BackgroundJob(context.Context) *compression.Job { return nil }

func (*harness) Broker(ident.NodeID) (replication.Broker, bool) { return replication.Broker{}, true }

func (h *harness) must(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

// upload adds a partition with one batch at each offset, all of them in the bucket.
func (h *harness) upload(topic ident.UUID, index int32, batches, batchBytes int) ident.TopicPartition {
	h.t.Helper()
	return h.uploadSizes(topic, index, slices.Repeat([]int{batchBytes}, batches)...)
}

// uploadSizes is upload with a size for each batch. One of size 0 has no record.
func (h *harness) uploadSizes(topic ident.UUID, index int32, sizes ...int) ident.TopicPartition {
	h.t.Helper()
	id := ident.TopicPartition{Topic: topic, Index: index}
	replica, _, err := exec.OpenPartition(exec.PartitionConfig{FS: vfs.NewMem(), Dir: "/p", ID: id, Cluster: h})
	h.must(err)
	h.replicas[id] = replica
	replica.Tiers().Configure(0, exec.Tiering{Enabled: true})
	replica.ApplyMetadata(0, replication.MetadataChanged{Replicas: []ident.NodeID{0}, ISR: []ident.NodeID{0}, MinISR: 1})
	for _, size := range sizes {
		b := batch.NewBuilder(0, 0, 1)
		if size > 0 {
			b.AppendAt(1, nil, []byte(strings.Repeat("x", size)))
		}
		replica.ProduceAsCoordinator(0, replication.Produce{Acks: 1}, b.Build())
	}
	p, policy := h.newPartition(&observedImage{offset: 100}, "orders", id, 0), archive.Policy{Retention: log.Limits{Ms: -1, Bytes: -1}}
	h.partitions[id] = p
	for work := p.archiver.Poll(h.now(), policy); work != archive.Idle; work = p.archiver.Poll(h.now(), policy) {
		h.must(p.archiver.Step(h.t.Context(), h.now(), policy, work))
	}
	if end := p.archiver.Status().UploadedEnd; end != ident.Offset(len(sizes)) {
		h.t.Fatalf("uploaded %d of %d batches", end, len(sizes))
	}
	return id
}
