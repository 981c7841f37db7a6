package cleanscheduler

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/highwater-io/highwater/internal/node/facts"
	"github.com/highwater-io/highwater/internal/node/logdir"
	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/node/replicas/host"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/membudget"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func newEnv() *host.Env {
	cfg := nodetest.BrokerConfig()
	return &host.Env{
		Config: cfg, Dir: logdir.New(vfs.NewMem(), cfg.DataDir, 5<<20), Memory: membudget.New(cfg.MemoryLimitBytes),
		Facts: facts.NewStream(nodetest.Incarnation, nodeapi.Defaults{}),
	}
}

func TestCleanerLeavesTheRoomThatTheDirectoryKeepsFree(t *testing.T) {
	env := newEnv()
	env.Config.MinFreeBytes = -1 // the directory decides
	if got := New(env, nil).long.options.MinFreeBytes; got != 5<<20 {
		t.Errorf("%d bytes, a compaction could take the directory offline", got)
	}
}

func TestDynamicConfigsHaveMinimums(t *testing.T) {
	d := &nodetest.Driver{T: t, Settle: func() {}, Committed: metadata.Empty()}
	for name, value := range map[string]string{"log.cleaner.backoff.ms": "0", "log.cleaner.io.max.bytes.per.second": "1"} {
		d.Apply(&metadata.ConfigRecord{ResourceType: metadata.ResourceBroker, ResourceName: "0", Name: name, Value: &value})
	}
	env := newEnv()
	env.SetImage(metadata.Empty())
	c := New(env, nil)
	env.SetImage(d.Committed)
	if interval, rate := c.interval(), c.pacer.rate(); interval != minCleanerBackoff || rate != 64<<10 {
		t.Errorf("the interval is %s and the rate %v, want their minimums", interval, rate)
	}
}

func TestCompactionKeepsItsPaceAndStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &pacer{rate: func() float64 { return 1 << 20 }}
		began := time.Now()
		for range 4 {
			if err := c.wait(t.Context(), 16<<10); err != nil {
				t.Fatal(err)
			}
		}
		if took := time.Since(began); took < 60*time.Millisecond { // 64 KiB at 1 MiB/s are 62.5 ms
			t.Fatalf("64 KiB took %v", took)
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if err := c.wait(ctx, 1<<30); !errors.Is(err, log.ErrCleanStopped) {
			t.Fatal(err)
		}
	})
}
