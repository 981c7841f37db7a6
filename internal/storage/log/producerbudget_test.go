package log

import (
	"testing"

	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/membudget"
)

// appendFirstBatch sends a producer's first batch and reports whether it was deduplicated.
func appendFirstBatch(t *testing.T, l *Log, id, timestamp int64) bool {
	t.Helper()
	info, err := l.AppendAsLeader(batch.NewBuilder(0, -1, timestamp).Producer(id, 0, 0).Append(nil, nil).Build(), 1)
	if err != nil {
		t.Fatal(err)
	}
	return info.Duplicate
}

func TestProducerExpiryIgnoresRecordTimestamps(t *testing.T) {
	const now = 1 << 40
	for _, event := range []string{"restart", "crash", "truncation", "replication"} {
		for _, timestamp := range []int64{-1, 1, 2 * now} {
			fsys, cfg := vfs.NewMem(), Config{WallMillis: func() int64 { return now }}
			l, _ := mustOpen(t, fsys, cfg)
			appendFirstBatch(t, l, 7, timestamp)
			if err := l.Roll(); err != nil { // writes a snapshot
				t.Fatal(err)
			}
			mustAppend(t, l, 1, 1, 10)
			switch event {
			case "restart":
				mustClose(t, l)
				cfg.CleanShutdown = true
				l, _ = mustOpen(t, fsys, cfg)
			case "crash":
				l, _ = mustOpen(t, fsys, cfg)
			case "truncation":
				mustTruncate(t, l, 1)
			case "replication":
				batches := readAll(t, l, 1<<20)
				l, _ = mustOpen(t, vfs.NewMem(), cfg)
				if _, err := l.AppendAsFollower(batches); err != nil {
					t.Fatal(err)
				}
			}
			if l.Producers().ExpireBefore(now); !appendFirstBatch(t, l, 7, timestamp) {
				t.Errorf("%s, timestamp %d: the retry was appended again", event, timestamp)
			}
			if l.Producers().ExpireBefore(now + 1); l.Producers().Len() != 0 {
				t.Errorf("%s, timestamp %d: the idle producer did not expire", event, timestamp)
			}
		}
	}
}

func TestRecoveryKeepsTheMostRecentProducersWithinBudget(t *testing.T) {
	const producers = 5000
	fsys := vfs.NewMem()
	l, _ := mustOpen(t, fsys, Config{})
	for id := int64(producers); id > 0; id-- {
		appendFirstBatch(t, l, id, 1)
	}
	mustClose(t, l)
	for _, end := range []func(*Log){(*Log).Abandon, func(l *Log) { mustClose(t, l) }} {
		quota, evicted := membudget.NewQuota(2000*ProducerBytes), 0
		l, _ = mustOpen(t, fsys, Config{ProducerBudget: &ProducerBudget{Quota: quota, Exceeded: func() {}, Evicted: func(n int) { evicted += n }}})
		if n := l.Producers().Len(); n > 2250 || n+evicted != producers || quota.Used() != int64(n)*ProducerBytes {
			t.Errorf("%d producers kept, %d evicted, %d bytes charged", n, evicted, quota.Used())
		}
		if !appendFirstBatch(t, l, 1, 1) {
			t.Error("the most recent producer was evicted")
		}
		if end(l); quota.Used() != 0 {
			t.Errorf("%d bytes charged after the log was closed", quota.Used())
		}
	}
}
