package replicas

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/node/replicas/removal"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// whileDown leaves the directories of orders-0 and orders-1, of which metadata has another idea when the node is back.
func whileDown(t *testing.T) *vfs.Mem {
	t.Helper()
	fsys := vfs.NewMem()
	before := newTestBroker(t, fsys)
	before.Register()
	before.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 2, nil)...)
	for i := range int32(2) {
		before.MustWrite("orders", i, nodetest.OrdersID, "v")
	}
	if err := before.closeAll(); err != nil {
		t.Fatal(err)
	}
	if err := before.checkpointer.checkpoint(); err != nil {
		t.Fatal(err)
	}
	return fsys
}

func (b *testBroker) deletedFacts() (reasons []string) {
	noWait, cancel := context.WithCancel(b.T.Context())
	cancel()
	for _, f := range b.env.Facts.After(noWait, 0).Facts {
		if f.Kind == nodeapi.ReplicaDeleted {
			reasons = append(reasons, f.Topic+" "+f.Reason)
		}
	}
	return reasons
}

func (b *testBroker) factKinds() (kinds []string) {
	noWait, cancel := context.WithCancel(b.T.Context())
	cancel()
	for _, f := range b.env.Facts.After(noWait, 0).Facts {
		kinds = append(kinds, f.Kind)
	}
	return kinds
}

func TestReplicaThatWasReassignedWhileItsNodeWasDownIsDeleted(t *testing.T) {
	fsys := whileDown(t)
	b := newTestBroker(t, fsys)
	records := append(b.Registrations(1), nodetest.TopicRecords("orders", nodetest.OrdersID, 2, func(p *metadata.PartitionRecord) {
		if p.PartitionID == 1 {
			p.Replicas, p.ISR, p.Leader = []ident.NodeID{1}, []ident.NodeID{1}, 1
		}
	})...)
	b.Apply(records...)
	b.removals.Wait()
	if dirs := partitionDirs(t, fsys); !slices.Equal(dirs, []string{"orders-0"}) {
		t.Fatalf("directories %q are left", dirs)
	}
	if got := b.deletedFacts(); !slices.Equal(got, []string{"orders " + removal.Reassigned}) {
		t.Fatalf("facts of deletion: %q", got)
	}
	if at := b.checkpointer.store.HighWatermark("orders", 1); at != 0 {
		t.Fatalf("the checkpoints keep %d", at)
	}
}

func TestReplicaWhoseTopicIsUnknownIsMovedAsideAndDeletedLater(t *testing.T) {
	fsys := whileDown(t)
	b := newTestBroker(t, fsys)
	b.env.Config.Timing.StrayDelay = time.Hour
	b.Register()
	aside := []string{"orders-0." + nodetest.OrdersID.String() + "-stray", "orders-1." + nodetest.OrdersID.String() + "-stray"}
	for _, name := range aside {
		if _, err := fsys.Stat(filepath.Join(nodetest.DataDir, name, log.PartitionMetadataFile)); err != nil {
			t.Fatal(err)
		}
	}
	b.removals.Stop()
	if got := b.deletedFacts(); len(got) != 0 {
		t.Fatalf("facts of deletion: %q", got)
	}
	b = newTestBroker(t, fsys) // and found by their names
	b.env.Config.Timing.StrayDelay = time.Nanosecond
	b.Register()
	b.removals.Wait()
	for _, name := range aside {
		if _, err := fsys.Stat(filepath.Join(nodetest.DataDir, name)); err == nil {
			t.Errorf("%s is still there", name)
		}
	}
	if got := b.deletedFacts(); !slices.Equal(got, []string{"orders " + removal.TopicDeleted, "orders " + removal.TopicDeleted}) {
		t.Fatalf("facts of deletion: %q", got)
	}
}

// removeTopicID removes both files that have the topic id of orders-0.
func removeTopicID(t *testing.T, fsys vfs.FS) {
	t.Helper()
	for _, name := range []string{log.PartitionMetadataFile, "topic-" + nodetest.OrdersID.String()} {
		if err := fsys.Remove(filepath.Join(nodetest.DataDir, "orders-0", name)); err != nil {
			t.Fatal(err)
		}
	}
}

func TestDirectoryWithoutATopicIDIsKept(t *testing.T) {
	fsys := whileDown(t)
	removeTopicID(t, fsys)
	b := newTestBroker(t, fsys)
	b.env.Config.Timing.StrayDelay = time.Nanosecond
	b.Register()
	b.removals.Wait()
	if dirs := partitionDirs(t, fsys); !slices.Equal(dirs, []string{"orders-0"}) {
		t.Fatalf("directories %q are left", dirs)
	}
}

// TestRemovalDuringALongFsyncHoldsUpNoMetadata: a topic is deleted, made again and deleted while the disk works.
func TestRemovalDuringALongFsyncHoldsUpNoMetadata(t *testing.T) {
	mem := vfs.NewMem()
	var once sync.Once
	var armed atomic.Bool
	began, release := make(chan struct{}), make(chan struct{})
	b := newTestBroker(t, vfs.Inject(mem, func(op, path string) error {
		if armed.Load() && op == vfs.OpSync && strings.HasSuffix(path, "orders-0/00000000000000000000.log") {
			once.Do(func() { close(began); <-release })
		}
		return nil
	}))
	b.Register()
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil)...)
	r := b.hostedReplica(nodetest.OrdersID, 0)
	b.MustWrite("orders", 0, nodetest.OrdersID, "v")
	armed.Store(true)
	var flushing sync.WaitGroup
	flushing.Go(func() {
		r.mu.Lock()
		f, err := r.partition.Log().BeginFlush()
		r.mu.Unlock()
		if err == nil {
			err = f.Sync()
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		_, _ = r.partition.Log().EndFlush(f, err)
	})
	<-began
	recreated := ident.UUID{0: 3, 15: 2}
	b.Apply(&metadata.RemoveTopicRecord{TopicID: nodetest.OrdersID})
	b.Apply(nodetest.TopicRecords("orders", recreated, 1, nil)...)
	if _, hosted := b.hosted.get(ident.TopicPartition{Topic: recreated}); hosted {
		t.Fatal("two logs have one directory")
	}
	close(release)
	flushing.Wait()
	b.removals.Wait()
	b.openings.working.Wait()
	if l := b.hostedReplica(recreated, 0).partition.Log(); l.EndOffset() != 0 {
		t.Fatalf("the new topic's log ends at %d", l.EndOffset())
	}
	if dirs := partitionDirs(t, mem); !slices.Equal(dirs, []string{"orders-0"}) {
		t.Fatalf("directories %q", dirs)
	}
}

func TestNodeThatStartsOnAFullDiskDeletesReassignedReplicas(t *testing.T) {
	fsys := whileDown(t)
	b := newTestBroker(t, fsys)
	b.env.TakeOffline(syscall.ENOSPC)
	b.Apply(append(b.Registrations(1), nodetest.TopicRecords("orders", nodetest.OrdersID, 2, func(p *metadata.PartitionRecord) {
		if p.PartitionID == 1 {
			p.Replicas, p.ISR, p.Leader = []ident.NodeID{1}, []ident.NodeID{1}, 1
		}
	})...)...)
	b.removals.Wait()
	if dirs := partitionDirs(t, fsys); !slices.Equal(dirs, []string{"orders-0"}) {
		t.Fatalf("directories %q are left", dirs)
	}
}

func TestNodeStaysFencedUntilItHasReportedAMissingDirectory(t *testing.T) {
	fsys := whileDown(t)
	if err := fsys.RemoveAll(filepath.Join(nodetest.DataDir, "orders-0")); err != nil {
		t.Fatal(err)
	}
	b := newTestBroker(t, fsys)
	b.Apply(append(b.Registrations(), nodetest.TopicRecords("orders", nodetest.OrdersID, 2, nil)...)...)
	if !b.lifecycle.HeartbeatRequest().WantFence {
		t.Fatal("it may be elected as a whole one")
	}
	for _, told := range b.assigner.assignments()[ident.LostDirectory] {
		b.assigner.settled(told)
	}
	if b.lifecycle.HeartbeatRequest().WantFence {
		t.Fatal("it stays fenced")
	}
}

// KAFKA-4893. The node stops between renaming and deleting, so the next one has only the shortened name to go by.
func TestTopicWithTheLongestNameIsDeleted(t *testing.T) {
	name := strings.Repeat("x", 249)
	dir := t.TempDir()
	open := func() *testBroker {
		return newTestBrokerWith(t, vfs.OS(), func(c *config.Config) { c.DataDir = dir })
	}
	b := open()
	b.Register()
	b.Apply(nodetest.TopicRecords(name, nodetest.OrdersID, 1, nil)...)
	b.MustWrite(name, 0, nodetest.OrdersID, "v")
	if err := b.checkpointer.checkpoint(); err != nil {
		t.Fatal(err)
	}
	b.removals.Stop()
	b.Apply(&metadata.RemoveTopicRecord{TopicID: nodetest.OrdersID})
	if failure := b.env.Dir.Offline(); failure != nil {
		t.Fatal(failure)
	}
	b = open()
	b.removals.Wait()
	if left, err := filepath.Glob(filepath.Join(dir, "xxx*")); err != nil || len(left) > 0 {
		t.Errorf("left: %q, %v", left, err)
	}
	if left := open().checkpointer.store.Partitions(); len(left) > 0 {
		t.Errorf("the checkpoints name %v", left)
	}
}
