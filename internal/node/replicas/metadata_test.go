package replicas

import (
	"errors"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/replication"
)

func TestTopicRecreatedWhileTheNodeWasDownStartsEmpty(t *testing.T) {
	t.Run("in the first image", func(t *testing.T) {
		recreatedTopicStartsEmpty(t, func(b *testBroker, topic []metadata.Record) { b.Apply(append(b.Registrations(), topic...)...) })
	})
	t.Run("after the strays are cleared", func(t *testing.T) {
		recreatedTopicStartsEmpty(t, func(b *testBroker, topic []metadata.Record) { b.Register(); b.Apply(topic...) })
	})
}

func recreatedTopicStartsEmpty(t *testing.T, hear func(b *testBroker, topic []metadata.Record)) {
	fsys := vfs.NewMem()
	before := newTestBroker(t, fsys)
	before.Register()
	before.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil)...)
	before.MustWrite("orders", 0, nodetest.OrdersID, "of the old topic")
	if err := before.closeAll(); err != nil {
		t.Fatal(err)
	}
	// Retention moved the old topic's log start.
	before.checkpointer.store.Set("orders", 0, 70, 70, 70)
	if err := before.checkpointer.store.Write(); err != nil {
		t.Fatal(err)
	}

	recreated := ident.UUID{0: 3, 15: 2}
	b := newTestBroker(t, fsys)
	hear(b, nodetest.TopicRecords("orders", recreated, 1, nil))
	l := b.hostedReplica(recreated, 0).partition.Log()
	if l.StartOffset() != 0 || l.EndOffset() != 0 {
		t.Fatalf("the new topic's log holds %d to %d", l.StartOffset(), l.EndOffset())
	}
	if got := b.Write("orders", 0, recreated, "v"); got.ErrorCode != 0 || got.BaseOffset != 0 {
		t.Fatalf("code %d, offset %d", got.ErrorCode, got.BaseOffset)
	}
	// The old records are moved aside first, and deleted later.
	if _, err := fsys.Stat(filepath.Join(nodetest.DataDir, "orders-0."+nodetest.OrdersID.String()+"-stray")); err != nil {
		t.Fatal(err)
	}
}

func TestDeletionThatACrashCutShortIsFinished(t *testing.T) {
	fsys := vfs.NewMem()
	toDelete := "orders-0." + nodetest.OrdersID.String() + "-delete"
	keep := []string{"my.topic-delete", "orders-delete", "a." + nodetest.OrdersID.String() + "-delete", "orders-1." + nodetest.OrdersID.String() + "-stray"}
	for _, name := range append([]string{toDelete}, keep...) {
		if err := fsys.MkdirAll(filepath.Join(nodetest.DataDir, name), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	newTestBroker(t, fsys).removals.Wait()
	if _, err := fsys.Stat(filepath.Join(nodetest.DataDir, toDelete)); err == nil {
		t.Errorf("%s is still there", toDelete)
	}
	for _, name := range keep {
		if _, err := fsys.Stat(filepath.Join(nodetest.DataDir, name)); err != nil {
			t.Errorf("%s was removed: %v", name, err)
		}
	}
}

func TestDeletedTopicLeavesNoDirectoryAndNoCheckpoint(t *testing.T) {
	fsys := vfs.NewMem()
	b := newTestBroker(t, fsys)
	b.Register()
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 2, nil)...)
	b.MustWrite("orders", 1, nodetest.OrdersID, "v")
	if err := b.checkpointer.checkpoint(); err != nil {
		t.Fatal(err)
	}
	r := b.hostedReplica(nodetest.OrdersID, 1)
	b.Apply(&metadata.RemoveTopicRecord{TopicID: nodetest.OrdersID})
	b.removals.Wait()
	entries, err := fsys.ReadDir(nodetest.DataDir)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), "orders") {
			t.Errorf("%s is left", e.Name())
		}
	}
	// A checkpoint that had the replica in hand comes too late to bring its offsets back.
	b.hosted.byID.Store(r.id, r)
	if err := b.checkpointer.checkpoint(); err != nil {
		t.Fatal(err)
	}
	if at := b.checkpointer.store.HighWatermark("orders", 1); at != 0 {
		t.Errorf("the checkpoint keeps %d of a topic that is gone", at)
	}
}

func TestDiskErrorTakesAllReplicasOfTheNodeOffline(t *testing.T) {
	for name, breaks := range map[string]string{"append": "orders-0", "open": "later-0"} {
		t.Run(name, func(t *testing.T) {
			var broken atomic.Bool
			fsys := vfs.Inject(vfs.NewMem(), func(op, path string) error {
				if broken.Load() && strings.Contains(path, breaks) && op != vfs.OpClose {
					return errors.New("input/output error")
				}
				return nil
			})
			b := newTestBroker(t, fsys)
			b.Register()
			b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 2, nil)...)
			broken.Store(true)
			laterID := ident.UUID{0: 3, 15: 9}
			if breaks == "orders-0" {
				if got := b.Write("orders", 0, nodetest.OrdersID, "v"); got.ErrorCode != kerr.KafkaStorageError.Code {
					t.Fatalf("code %d", got.ErrorCode)
				}
			}
			b.Apply(nodetest.TopicRecords("later", laterID, 1, nil)...)
			nodetest.Eventually(t, "the replicas are failed", func() bool {
				r := b.hostedReplica(nodetest.OrdersID, 1)
				r.mu.Lock()
				defer r.mu.Unlock()
				return r.partition.Core().Role() == replication.Failed
			})
			for _, got := range []kmsg.ProduceResponseTopicPartition{
				b.Write("orders", 1, nodetest.OrdersID, "v"), b.Write("later", 0, laterID, "v"),
			} {
				if got.ErrorCode != kerr.KafkaStorageError.Code {
					t.Errorf("code %d, want KAFKA_STORAGE_ERROR", got.ErrorCode)
				}
			}
			if b.lifecycle.Ready() == nil {
				t.Error("the node says that it is ready")
			}
		})
	}
}

func TestCorruptCheckpointCountsAsMissing(t *testing.T) {
	fsys := vfs.NewMem()
	if err := fsys.MkdirAll(nodetest.DataDir, 0o755); err != nil {
		t.Fatal(err)
	}
	write := func(file, text string) {
		t.Helper()
		if err := vfs.WriteFileAtomic(fsys, filepath.Join(nodetest.DataDir, file), []byte(text)); err != nil {
			t.Fatal(err)
		}
	}
	write(log.HighWatermarkCheckpointFile, "0\n2\norders 0 5\n")
	write(log.RecoveryPointCheckpointFile, "0\n1\norders 0 7\n")
	b := newTestBroker(t, fsys)
	if got := b.checkpointer.store.HighWatermark("orders", 0); got != 0 {
		t.Errorf("high watermark %d of a file that announces more than it has", got)
	}
	if got := b.checkpointer.store.RecoveryPoint("orders", 0); got != 7 {
		t.Errorf("recovery point %d, want 7", got)
	}
	if err := b.checkpointer.checkpoint(); err != nil {
		t.Fatal(err)
	}
	if offsets, err := log.ReadOffsetCheckpoint(fsys, nodetest.DataDir, log.HighWatermarkCheckpointFile); err != nil || len(offsets) != 0 {
		t.Errorf("the file is %v, %v after the next checkpoint", offsets, err)
	}
	if offsets, err := log.ReadOffsetCheckpoint(fsys, nodetest.DataDir, log.RecoveryPointCheckpointFile); err != nil || len(offsets) != 1 {
		t.Errorf("a partition that is not opened lost its recovery point: %v, %v", offsets, err)
	}
}

func TestSegmentSizeFollowsTheTopicsConfiguration(t *testing.T) {
	b := newTestBroker(t, vfs.NewMem())
	b.Register()
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil)...)
	small := "1048576"
	b.Apply(&metadata.ConfigRecord{ResourceType: metadata.ResourceTopic, ResourceName: "orders", Name: "segment.bytes", Value: &small})
	value := strings.Repeat("v", 700_000)
	for range 3 {
		b.MustWrite("orders", 0, nodetest.OrdersID, value)
	}
	if n := len(b.hostedReplica(nodetest.OrdersID, 0).partition.Log().Segments()); n != 3 {
		t.Fatalf("%d segments", n)
	}
}

func TestTimersCallInTheOrderOfDeadlines(t *testing.T) {
	tm := newTimers(loop.NewClock())
	a, b, c := &Replica{topic: "a"}, &Replica{topic: "b"}, &Replica{topic: "c"}
	now := tm.clock.Now()
	later := now.Add(time.Hour)
	tm.set(a, later)
	<-tm.kick
	tm.set(b, later.Add(time.Second))
	if len(tm.kick) != 0 {
		t.Fatal("a later deadline wakes the loop")
	}
	tm.set(b, now)
	<-tm.kick // it is the earliest now
	tm.set(c, now)
	tm.set(c, ident.Never)
	if due, next := tm.due(); len(due) != 1 || due[0] != b || next != later {
		t.Fatalf("%d due, next %v", len(due), next)
	}
	tm.set(a, ident.Never)
	tm.set(a, ident.Never)
	if due, next := tm.due(); len(due) != 0 || next != ident.Never || len(tm.byRep) != 0 {
		t.Fatalf("%d due, next %v, %d entries", len(due), next, len(tm.byRep))
	}
}

func TestRecoveryPointFollowsSealedSegmentsWithoutHoldingUpAppends(t *testing.T) {
	var hold atomic.Bool
	syncing, goOn := make(chan struct{}, 1), make(chan struct{})
	fsys := vfs.Inject(vfs.NewMem(), func(op, path string) error {
		if strings.HasSuffix(path, ".log") && op == vfs.OpSync && hold.CompareAndSwap(true, false) {
			syncing <- struct{}{}
			<-goOn
		}
		return nil
	})
	b := newTestBroker(t, fsys)
	b.Register()
	small := "1048576"
	b.Apply(append(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil),
		&metadata.ConfigRecord{ResourceType: metadata.ResourceTopic, ResourceName: "orders", Name: "segment.bytes", Value: &small})...)
	r := b.hostedReplica(nodetest.OrdersID, 0)
	recoveryPoint := func() ident.Offset {
		t.Helper()
		if err := b.checkpointer.checkpoint(); err != nil {
			t.Fatal(err)
		}
		return b.checkpointer.store.RecoveryPoint("orders", 0)
	}
	value := strings.Repeat("v", 700_000)
	b.MustWrite("orders", 0, nodetest.OrdersID, value)
	b.flusher.flushSealed(r)
	if at := recoveryPoint(); at != 0 {
		t.Fatalf("recovery point %d although no segment was sealed", at)
	}
	b.MustWrite("orders", 0, nodetest.OrdersID, value) // seals the first

	hold.Store(true)
	done := make(chan struct{})
	go func() { defer close(done); b.flusher.flushSealed(r) }()
	<-syncing
	b.MustWrite("orders", 0, nodetest.OrdersID, value) // the disk is at work, the replica is free
	close(goOn)
	<-done
	if at := recoveryPoint(); at != 2 {
		t.Fatalf("recovery point %d, want what the flush covered", at)
	}

	// One that is in progress when the replica is removed ends cleanly.
	b.MustWrite("orders", 0, nodetest.OrdersID, value)
	goOn = make(chan struct{})
	hold.Store(true)
	done = make(chan struct{})
	go func() { defer close(done); b.flusher.flushSealed(r) }()
	<-syncing
	close(goOn)
	b.Apply(&metadata.RemoveTopicRecord{TopicID: nodetest.OrdersID})
	<-done
	if b.env.Dir.Offline() != nil {
		t.Fatalf("the directory is offline: %s", b.env.Dir.Offline())
	}
}
