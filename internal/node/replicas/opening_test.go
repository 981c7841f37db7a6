package replicas

import (
	"errors"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/node/replicas/removal"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/replication"
)

// gate is a disk on which reads of one partition's records block until the test releases them.
type gate struct {
	vfs.FS
	once    sync.Once
	reached chan struct{}
	goOn    chan struct{}
}

func newGate(fsys vfs.FS, dir string) *gate {
	g := &gate{reached: make(chan struct{}), goOn: make(chan struct{})}
	g.FS = vfs.Inject(fsys, func(op, path string) error {
		if op == vfs.OpRead && strings.HasPrefix(path, filepath.Join(nodetest.DataDir, dir)+"/") && strings.HasSuffix(path, ".log") {
			g.once.Do(func() { close(g.reached) })
			<-g.goOn
		}
		return nil
	})
	return g
}

// killedBroker is a disk whose node was killed after it had written two records to each partition of a topic.
func killedBroker(t *testing.T, partitions int32) *vfs.Mem {
	fsys := vfs.NewMem()
	b := newTestBroker(t, fsys)
	b.Register()
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, partitions, nil)...)
	for i := range partitions {
		b.MustWrite("orders", i, nodetest.OrdersID, "one")
		b.MustWrite("orders", i, nodetest.OrdersID, "two")
	}
	if err := b.checkpointer.checkpoint(); err != nil {
		t.Fatal(err)
	}
	return fsys
}

func TestNodeFollowsMetadataAndStaysFencedWhileItRecoversItsLogs(t *testing.T) {
	g := newGate(killedBroker(t, 3), "orders-1")
	b := newTestBroker(t, g)
	b.env.Config.RecoveryThreads = 2
	b.Commit(append(nodetest.TopicRecords("orders", nodetest.OrdersID, 3, nil), b.Registrations(1)...)...)
	<-g.reached
	nodetest.Eventually(t, "the other logs are open", func() bool {
		for _, i := range []int32{0, 2} {
			if _, ok := b.hosted.get(ident.TopicPartition{Topic: nodetest.OrdersID, Index: i}); !ok {
				return false
			}
		}
		return true
	})
	// Metadata is still applied: an open log learns of a new leader.
	b.Commit(&metadata.PartitionChangeRecord{PartitionID: 0, TopicID: nodetest.OrdersID, Leader: 1, Replicas: []ident.NodeID{0, 1}, ISR: []ident.NodeID{0, 1}})
	if got := b.hostedReplica(nodetest.OrdersID, 0).partition.Core(); got.Role() != replication.Follower || got.CurrentLeader() != 1 {
		t.Errorf("%v of leader %d", got.Role(), got.CurrentLeader())
	}
	if req := b.lifecycle.HeartbeatRequest(); !req.WantFence || req.CurrentMetadataOffset != int64(b.Offset) {
		t.Errorf("heartbeat %+v, want one of a fenced broker at %d", req, b.Offset)
	}
	b.startSession()
	if err := b.lifecycle.Ready(); err == nil || !strings.Contains(err.Error(), "2 of 3 logs") {
		t.Errorf("ready: %v", err)
	}
	if logs, bytes, read := b.openings.progress.remaining(); logs != 1 || bytes <= 0 || read != 2*bytes {
		t.Errorf("%d logs, %d bytes remain, %d were read", logs, bytes, read)
	}
	orders, _ := b.Image().Topic("orders")
	if _, code := b.Hosted(orders, 1); code != kerr.NotLeaderForPartition {
		t.Errorf("error %v for a log that is not open", code)
	}

	close(g.goOn)
	b.openings.working.Wait()
	if req := b.lifecycle.HeartbeatRequest(); req.WantFence {
		t.Error("it asks to stay fenced though all logs are open")
	}
	if end := b.hostedReplica(nodetest.OrdersID, 1).partition.Log().EndOffset(); end != 2 {
		t.Errorf("the log ends at %d", end)
	}
	if logs, bytes, _ := b.openings.progress.remaining(); logs != 0 || bytes != 0 {
		t.Errorf("%d logs, %d bytes remain", logs, bytes)
	}
}

func TestReplicaRemovedWhileOpeningFreesItsDirectoryForARecreatedTopic(t *testing.T) {
	fsys := killedBroker(t, 1)
	g := newGate(fsys, "orders-0")
	b := newTestBroker(t, g)
	b.Commit(append(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil), b.Registrations()...)...)
	<-g.reached
	recreated := ident.UUID{0: 3, 15: 2}
	b.Commit(append([]metadata.Record{&metadata.RemoveTopicRecord{TopicID: nodetest.OrdersID}}, nodetest.TopicRecords("orders", recreated, 1, nil)...)...)
	close(g.goOn)
	b.openings.working.Wait()
	b.removals.Wait()
	if got := b.Write("orders", 0, recreated, "v"); got.ErrorCode != 0 || got.BaseOffset != 0 {
		t.Errorf("code %d, offset %d in the new topic", got.ErrorCode, got.BaseOffset)
	}
	if _, ok := b.hosted.get(ident.TopicPartition{Topic: nodetest.OrdersID}); ok {
		t.Error("the old topic's replica is still here")
	}
	if dirs := partitionDirs(t, fsys); len(dirs) != 1 || dirs[0] != "orders-0" {
		t.Errorf("directories %q", dirs)
	}
	select {
	case <-b.lifecycle.CaughtUp():
	default:
		t.Error("the node still waits for the log that went")
	}
}

func partitionDirs(t *testing.T, fsys vfs.FS) (dirs []string) {
	t.Helper()
	entries, err := fsys.ReadDir(nodetest.DataDir)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		if e.IsDir() {
			dirs = append(dirs, e.Name())
		}
	}
	return dirs
}

func TestStopInTheMiddleOfARecoveryIsNotClean(t *testing.T) {
	fsys := killedBroker(t, 2)
	g := newGate(fsys, "orders-1")
	b := newTestBroker(t, g)
	b.Commit(append(nodetest.TopicRecords("orders", nodetest.OrdersID, 2, nil), b.Registrations()...)...)
	<-g.reached
	stopped := make(chan error)
	go func() { stopped <- b.Close() }()
	<-b.openings.ctx.Done()
	close(g.goOn)
	if err := <-stopped; err != nil {
		t.Fatal(err)
	}
	if _, ok := b.hosted.get(ident.TopicPartition{Topic: nodetest.OrdersID, Index: 1}); ok {
		t.Error("the recovery went on to its end")
	}
	if _, clean, err := log.TakeCleanShutdown(fsys, nodetest.DataDir); err != nil || clean {
		t.Fatalf("clean %v, %v, though one log was never looked at", clean, err)
	}
}

func TestLogThatWasNotOpenAtTheCleanStopIsRecovered(t *testing.T) {
	fsys := killedBroker(t, 1)
	stop := func(b *testBroker) {
		t.Helper()
		if err := b.Close(); err != nil {
			t.Fatal(err)
		}
	}
	// The partition is no longer assigned to the node when it returns. Its log is neither opened nor deleted, because
	// its directory does not identify its topic.
	removeTopicID(t, fsys)
	b := newTestBroker(t, fsys)
	b.Register()
	stop(b)
	// After a clean stop it is.
	b = newTestBroker(t, fsys)
	b.Register()
	if !b.opener.cleanStart {
		t.Fatal("the stop was not clean")
	}
	_, _, before := b.openings.progress.remaining()
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil)...)
	if _, _, read := b.openings.progress.remaining(); read == before {
		t.Fatal("the log that a crash left was taken as it was")
	}
}

func TestRemovedReplicaIsDeletedAsideAndTriedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem := vfs.NewMem()
		var mu sync.Mutex
		broken, attempts := true, 0
		fsys := vfs.Inject(mem, func(op, path string) error {
			mu.Lock()
			defer mu.Unlock()
			if op == vfs.OpRemove && strings.Contains(path, "-delete") && broken {
				attempts++
				return errors.New("device or resource busy")
			}
			return nil
		})
		b := newTestBroker(t, fsys)
		b.Register()
		b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil)...)
		b.MustWrite("orders", 0, nodetest.OrdersID, "v")
		remove := func() {
			b.Apply(&metadata.PartitionChangeRecord{PartitionID: 0, TopicID: nodetest.OrdersID, Replicas: []ident.NodeID{1}, ISR: []ident.NodeID{1}, Leader: 1})
		}
		remove()
		nodetest.Eventually(t, "a first attempt", func() bool { mu.Lock(); defer mu.Unlock(); return attempts > 0 })
		// It comes back and goes again before the first copy is gone.
		b.Apply(&metadata.PartitionChangeRecord{PartitionID: 0, TopicID: nodetest.OrdersID, Replicas: []ident.NodeID{0}, ISR: []ident.NodeID{0}, Leader: 0})
		if got := b.Write("orders", 0, nodetest.OrdersID, "v"); got.ErrorCode != 0 || got.BaseOffset != 0 {
			t.Fatalf("code %d, offset %d of a replica that is here anew", got.ErrorCode, got.BaseOffset)
		}
		remove()
		stem := "orders-0." + nodetest.OrdersID.String()
		if dirs := partitionDirs(t, mem); len(dirs) != 2 || dirs[0] != stem+"-delete" || dirs[1] != stem+"~1-delete" {
			t.Fatalf("directories %q", dirs)
		}
		mu.Lock()
		broken = false
		mu.Unlock()
		b.removals.Wait()
		if dirs := partitionDirs(t, mem); len(dirs) != 0 {
			t.Fatalf("directories %q are left", dirs)
		}
		gone := 0
		for _, f := range b.env.Facts.After(t.Context(), 0).Facts {
			if f.Kind == nodeapi.ReplicaDeleted && f.TopicID == nodetest.OrdersID && f.Topic == "orders" && f.Reason == removal.Reassigned {
				gone++
			}
		}
		if gone != 2 {
			t.Fatalf("%d facts of deleted copies", gone)
		}
	})
}
