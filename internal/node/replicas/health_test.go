package replicas

import (
	"errors"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/storage/vfs"
)

func TestWatchdogNamesTheReplicaLoopsThatADeadlockBlocks(t *testing.T) {
	b := newTestBrokerWith(t, vfs.NewMem(), func(c *config.Config) { c.Timing.CheckpointInterval = 10 * time.Millisecond })
	b.Register()
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil)...)
	w := loop.NewWatchdog(b.env.Logger)
	b.WatchLoops(w)
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	nodetest.ExpectStuckWhileLocked(t, w, "broker metadata", &b.applier.mu, func() { running.Go(func() { b.Apply() }) })
	nodetest.ExpectStuckWhileLocked(t, w, "replica checkpoints", &b.hostedReplica(nodetest.OrdersID, 0).mu, func() {
		running.Go(func() { b.checkpointer.run(t.Context(), b.applier.checkFlushed) })
	})
}

func TestWatchdogIsSuspendedDuringLogRecovery(t *testing.T) {
	b := newTestBroker(t, vfs.NewMem())
	w := loop.NewWatchdog(b.env.Logger)
	b.WatchLoops(w)
	b.applier.activity.Begin()
	nodetest.ExpectSuspended(t, w, func() { b.openings.progress.begin(1, 1<<40) })
}

func TestOfflineNodeRequestsFencing(t *testing.T) {
	b := newTestBroker(t, vfs.NewMem())
	b.Register()
	req := b.lifecycle.HeartbeatRequest()
	if req.WantFence || len(req.OfflineLogDirs) != 0 {
		t.Fatalf("a healthy node: %+v", req)
	}
	full := newTestBroker(t, vfs.NewMem())
	full.Register()
	full.env.TakeOffline(syscall.ENOSPC)
	if req = full.lifecycle.HeartbeatRequest(); !req.WantFence || len(req.OfflineLogDirs) != 0 {
		t.Fatalf("a node whose disk is full has lost nothing: %+v", req)
	}
	b.env.TakeOffline(errors.New("input/output error"))
	req = b.lifecycle.HeartbeatRequest()
	if !req.WantFence || len(req.OfflineLogDirs) != 1 || req.OfflineLogDirs[0] != [16]byte(b.env.Config.DirectoryID) {
		t.Fatalf("an offline node: %+v", req)
	}
	if err := b.lifecycle.Shutdown(t.Context()); err != nil {
		t.Fatal(err)
	}
	if req = b.lifecycle.HeartbeatRequest(); req.WantFence || !req.WantShutdown {
		t.Fatalf("a node that stops: %+v", req)
	}
}

// A node that installs a snapshot has outdated metadata, so it serves no client until it has caught up.
func TestInstallingNodeRequestsFencing(t *testing.T) {
	b := newTestBroker(t, vfs.NewMem())
	b.Register()
	b.installing = true
	if !b.lifecycle.HeartbeatRequest().WantFence {
		t.Fatal("asks to serve while it installs")
	}
	b.installing = false
	if b.lifecycle.HeartbeatRequest().WantFence {
		t.Fatal("asks to be fenced when it has installed")
	}
}
