package node

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/node/kraft"
	"github.com/highwater-io/highwater/internal/node/logdir"
	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
)

// combinedConfig configures node 0 as the only voter and broker of c.
func combinedConfig(c *testCluster) Config {
	cfg := c.baseConfig(0)
	c.vote(&cfg)
	c.holdData(&cfg)
	cfg.Shared = c.shared
	cfg.Timing.CheckpointInterval = 50 * time.Millisecond
	c.add(cfg)
	return cfg
}

func TestLivezNamesTheLoopsThatADeadlockBlocks(t *testing.T) {
	t.Parallel()
	c := emptyCluster(t)
	// A write holds the mutex of its log, and these locks block the write.
	var metadataDisk, dataDisk sync.Mutex
	disk := vfs.Inject(vfs.NewMem(), func(op, path string) error {
		if op == vfs.OpWrite && strings.HasSuffix(path, ".log") {
			mutex := &dataDisk
			if strings.Contains(path, ident.MetadataTopic) {
				mutex = &metadataDisk
			}
			mutex.Lock()
			defer mutex.Unlock()
		}
		return nil
	})
	n, err := newNode(combinedConfig(c), slog.New(slog.DiscardHandler), disk, &logdir.Prober{})
	if err != nil {
		t.Fatal(err)
	}
	ticks := make(chan time.Time)
	n.watchdogTicks = ticks
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		if err := n.run(t.Context()); err != nil {
			t.Error(err)
		}
	})
	c.waitReady(0)
	c.createTopic("t", 1, 1, nil)
	awaitLivez := func(wantCode int, wantText string) {
		c.eventually("/livez reports "+wantText, func() error {
			for range 10 {
				ticks <- time.Time{}
			}
			if code, body := c.probe(0, "/livez"); code != wantCode || !strings.Contains(body, wantText) {
				return fmt.Errorf("%d %s", code, body)
			}
			return nil
		})
	}
	awaitLivez(http.StatusOK, "ok")
	client := c.client()
	c.produce(client, "t", 0, 1)
	for loop, mutex := range map[string]*sync.Mutex{"controller": &metadataDisk, "replica checkpoints": &dataDisk} {
		func() {
			mutex.Lock()
			defer mutex.Unlock()
			client.Produce(t.Context(), &kgo.Record{Topic: "t"}, nil)
			awaitLivez(http.StatusServiceUnavailable, loop)
		}()
		awaitLivez(http.StatusOK, "ok")
	}
}

// The kraft and replicas packages test the same for snapshot installs and log recovery.
func TestLivezPassesWhileARestartWouldDoHarm(t *testing.T) {
	t.Parallel()
	n, err := newNode(combinedConfig(emptyCluster(t)), slog.New(slog.DiscardHandler), vfs.NewMem(), &logdir.Prober{})
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(kraft.Format(new(n.cfg.resolve()), n.metadataDir), n.dataDir.MkdirAll(n.cfg.DataDir, 0o755), n.open()); err != nil {
		t.Fatal(err)
	}
	var blocked loop.Activity
	n.watchdog.Watch("example", &blocked)
	blocked.Begin()
	nodetest.ExpectSuspended(t, n.watchdog, func() { _ = n.dataDir.Fail(vfs.OpSync, syscall.EIO) })
}

func TestLivezPassesWhileTheMetadataLogIsRecovered(t *testing.T) {
	t.Parallel()
	c := emptyCluster(t)
	combinedConfig(c)
	recovering, resume := make(chan struct{}, 1), make(chan struct{})
	c.nodes[0].disk = vfs.Inject(vfs.NewMem(), func(_, path string) error {
		if strings.Contains(path, ident.MetadataTopic) && strings.HasSuffix(path, ".log") {
			loop.Wake(recovering)
			<-resume
		}
		return nil
	})
	c.startAll()
	<-recovering
	for path, want := range map[string]int{"/livez": http.StatusOK, "/readyz": http.StatusServiceUnavailable, "/facts": http.StatusServiceUnavailable} {
		if code, body := c.probe(0, path); code != want {
			t.Errorf("%s: %d %s, want %d", path, code, body, want)
		}
	}
	if _, body := c.probe(0, "/startup"); !strings.Contains(body, `"loadingMetadata":true`) {
		t.Errorf("/startup: %s", body)
	}
	close(resume)
	c.waitReady(0)
	if _, body := c.probe(0, "/startup"); strings.TrimSpace(body) != "{}" {
		t.Errorf("/startup of a ready node: %s", body)
	}
}
