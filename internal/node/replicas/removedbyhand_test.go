package replicas

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/node/logdir"
	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/replication"
)

func (b *testBroker) flushLog(topic ident.UUID) {
	b.T.Helper()
	if _, err := b.hostedReplica(topic, 0).partition.Log().Flush(); err != nil {
		b.T.Fatal(err)
	}
}

// A node comes back, and the directory of a replica is gone that metadata has in the ISR. As empty and in sync it would
// have the others cut their logs when it leads, and count for acknowledgements of what it does not have.
func TestReplicaWhoseDirectoryWasRemovedByHandIsCorruptNotEmpty(t *testing.T) {
	for name, flushed := range map[string]bool{"flushed": true, "committed, not flushed": false} {
		t.Run(name, func(t *testing.T) {
			fsys := vfs.NewMem()
			before := newTestBroker(t, fsys)
			before.Register()
			before.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil)...)
			for range 3 {
				before.MustWrite("orders", 0, nodetest.OrdersID, "v")
			}
			if flushed {
				before.flushLog(nodetest.OrdersID)
			}
			if err := before.checkpointer.checkpoint(); err != nil { // and it is killed
				t.Fatal(err)
			}
			if err := fsys.RemoveAll(filepath.Join(nodetest.DataDir, "orders-0")); err != nil {
				t.Fatal(err)
			}
			for range 2 { // it is known at every later start too
				b := newTestBroker(t, fsys)
				b.Apply(append(b.Registrations(), nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil)...)...)
				r := b.hostedReplica(nodetest.OrdersID, 0)
				l := r.partition.Log()
				if d := l.Damage(); len(d) != 1 || d[0].From != 0 || d[0].To != 3 || l.EndOffset() < 3 {
					t.Fatalf("the log ends at %d, damaged: %v", l.EndOffset(), d)
				}
				if wish := r.directoryWish(); wish != replication.AssignLost {
					t.Fatalf("metadata is told %v", wish)
				}
				if !slices.Contains(b.factKinds(), nodeapi.ReplicaDamaged) {
					t.Fatalf("facts: %q", b.factKinds())
				}
				if got := b.Write("orders", 0, nodetest.OrdersID, "later"); got.ErrorCode != 0 || got.BaseOffset < 3 {
					t.Fatalf("code %d, offset %d", got.ErrorCode, got.BaseOffset)
				}
			}
		})
	}
}

// The log start is checkpointed as soon as it moves, so it can pass the checkpointed high watermark.
func TestMissingSegmentsMakeTheRestartAfterACrashUnclean(t *testing.T) {
	boot := filepath.Join(t.TempDir(), "boot")
	if err := os.WriteFile(boot, []byte("same"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, at := range map[string]struct {
		committed, start ident.Offset
		hasDirectory     bool
	}{"empty": {0, 0, false}, "emptied": {3, 3, false}, "start ahead": {3, 5, false}, "start behind": {5, 3, false}, "only the segments": {3, 5, true}} {
		t.Run(name, func(t *testing.T) {
			fsys := vfs.NewMem()
			open := func() *testBroker { return newTestBrokerWith(t, fsys, func(c *config.Config) { c.BootIDFile = boot }) }
			before := open()
			before.SaveEpoch(7)
			before.checkpointer.store.Set("orders", 0, at.committed, at.committed, at.start)
			if err := before.checkpointer.store.Write(); err != nil {
				t.Fatal(err)
			}

			if dir := filepath.Join(nodetest.DataDir, "orders-0"); at.hasDirectory {
				if err := errors.Join(fsys.MkdirAll(dir, 0o755), log.WritePartitionMetadata(fsys, dir, nodetest.OrdersID)); err != nil {
					t.Fatal(err)
				}
			}

			b := open()
			var stopped error
			b.onStop = func(err error) { stopped = err }
			b.Apply(append(b.Registrations(), nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil)...)...)
			if b.PreviousEpoch() != 7 || !errors.Is(stopped, logdir.ErrReopen) || !b.NeedsFence(true) {
				t.Fatalf("previous epoch %d, stopped by %v, needs a fence: %t", b.PreviousEpoch(), stopped, b.NeedsFence(true))
			}

			b = open()
			b.Apply(append(b.Registrations(), nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil)...)...)
			if got := b.PreviousEpoch(); got != -1 {
				t.Fatalf("the next incarnation claims that nothing was lost since epoch %d", got)
			}
		})
	}
}

func TestMissingSegmentsOfATieredReplicaMakeTheRestartAfterACleanStopUnclean(t *testing.T) {
	fsys := vfs.NewMem()
	topic := func() []metadata.Record {
		return append(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil),
			&metadata.ConfigRecord{ResourceType: metadata.ResourceTopic, ResourceName: "orders", Name: "remote.storage.enable", Value: new("true")})
	}
	before := newTestBroker(t, fsys)
	before.startSession()
	before.Register()
	before.Apply(topic()...)
	before.MustWrite("orders", 0, nodetest.OrdersID, "v")
	if err := errors.Join(before.Close(), fsys.Remove(filepath.Join(nodetest.DataDir, "orders-0", "00000000000000000000.log"))); err != nil {
		t.Fatal(err)
	}

	b := newTestBroker(t, fsys)
	var stopped error
	b.onStop = func(err error) { stopped = err }
	b.Apply(append(b.Registrations(), topic()...)...)
	if err := b.Close(); err != nil || !errors.Is(stopped, logdir.ErrReopen) {
		t.Fatalf("stopped by %v, closed with %v", stopped, err)
	}
	if got := newTestBroker(t, fsys).PreviousEpoch(); got != -1 {
		t.Fatalf("the next incarnation claims that nothing was lost since epoch %d", got)
	}
}

// The checkpoints that an interrupted removal leaves behind do not apply to a recreated topic.
func TestCheckpointsOfARemovedReplicaDoNotAffectARecreatedTopic(t *testing.T) {
	for _, killed := range []string{"before the directory is deleted", "after it was deleted"} {
		t.Run(killed, func(t *testing.T) {
			fsys := vfs.NewMem()
			before := newTestBroker(t, fsys)
			before.Register()
			before.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil)...)
			before.MustWrite("orders", 0, nodetest.OrdersID, "v")
			before.flushLog(nodetest.OrdersID)
			if err := before.checkpointer.checkpoint(); err != nil {
				t.Fatal(err)
			}
			if killed == "before the directory is deleted" {
				before.removals.Stop()
			}
			before.Apply(&metadata.RemoveTopicRecord{TopicID: nodetest.OrdersID})
			before.removals.Stop()

			recreated := ident.UUID{0: 3, 15: 2}
			b := newTestBroker(t, fsys)
			b.Apply(append(b.Registrations(), nodetest.TopicRecords("orders", recreated, 1, nil)...)...)
			if l := b.hostedReplica(recreated, 0).partition.Log(); l.Damaged() || l.EndOffset() != 0 {
				t.Fatalf("the new topic's log ends at %d, damaged: %v", l.EndOffset(), l.Damage())
			}
		})
	}
}

// Nor do the checkpoints of a partition that has no directory.
func TestCheckpointsForgetWhatIsNotHere(t *testing.T) {
	fsys := vfs.NewMem()
	before := newTestBroker(t, fsys)
	before.checkpointer.store.Set("orders", 0, 70, 70, 70)
	if err := before.checkpointer.store.Write(); err != nil {
		t.Fatal(err)
	}
	b := newTestBroker(t, fsys)
	b.Register()
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil)...)
	if l := b.hostedReplica(nodetest.OrdersID, 0).partition.Log(); l.Damaged() || l.EndOffset() != 0 {
		t.Fatalf("a topic that is made later begins at %d, damaged: %v", l.EndOffset(), l.Damage())
	}
}
