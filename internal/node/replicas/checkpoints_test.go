package replicas

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/node/logdir"
	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/internal/testkit/virtualtime"
)

func TestCheckpointsAreWrittenWhenSomethingHasChangedAndAtACleanStop(t *testing.T) {
	var mu sync.Mutex
	var written []string
	fsys := vfs.Inject(vfs.NewMem(), func(op, path string) error {
		mu.Lock()
		defer mu.Unlock()
		if name, ok := strings.CutSuffix(filepath.Base(path), ".tmp"); ok && op == vfs.OpSync && slices.Contains(logdir.CheckpointFiles, name) {
			written = append(written, name)
		}
		return nil
	})
	b := newTestBroker(t, fsys)
	expectWritten := func(want ...string) {
		t.Helper()
		mu.Lock()
		written = nil
		mu.Unlock()
		if err := b.checkpointer.checkpoint(); err != nil {
			t.Fatal(err)
		}
		mu.Lock()
		defer mu.Unlock()
		if !slices.Equal(written, want) {
			t.Fatalf("written %q, want %q", written, want)
		}
	}
	expectWritten() // there is nothing yet
	b.Register()
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil)...)
	expectWritten(logdir.CheckpointFiles[1:]...) // the first is the cleaner's: nothing was compacted
	expectWritten()
	b.MustWrite("orders", 0, nodetest.OrdersID, "v")
	expectWritten(log.HighWatermarkCheckpointFile)
	if _, err := b.hostedReplica(nodetest.OrdersID, 0).partition.Log().Flush(); err != nil {
		t.Fatal(err)
	}
	expectWritten(log.RecoveryPointCheckpointFile)
	if got := <-b.DeleteRecords("orders", 0, 1, 0); got.ErrorCode != 0 {
		t.Fatalf("code %d", got.ErrorCode)
	}
	expectWritten()
	mu.Lock()
	written = nil
	mu.Unlock()
	if err := b.Close(); err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(written, logdir.CheckpointFiles) {
		t.Fatalf("a clean stop wrote %q", written)
	}
}

// A node soon notices that another process has filled its volume, even if there was ample room at the last check.
func TestNodeNoticesThatOthersFillItsVolume(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem := vfs.NewMem()
		if err := mem.MkdirAll("/data", 0o755); err != nil {
			t.Fatal(err)
		}
		mem.SetCapacity("/data", 100<<20)
		b := newTestBrokerWith(t, mem, func(c *config.Config) { c.MinFreeBytes, c.Timing.CheckpointInterval = 5<<20, 10*time.Millisecond })
		if !b.env.Dir.Admit(1) {
			t.Fatal(b.env.Dir.Full())
		}
		mem.SetCapacity("/data", 4<<20)
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan struct{})
		go func() { defer close(done); b.checkpointer.run(ctx, b.applier.checkFlushed) }()
		virtualtime.Sleep(time.Second)
		cancel()
		<-done
		if b.env.Dir.Full() == nil || b.env.Dir.Offline() != nil {
			t.Fatalf("full: %v, offline: %v", b.env.Dir.Full(), b.env.Dir.Offline())
		}
	})
}
