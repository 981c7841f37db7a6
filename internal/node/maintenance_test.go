package node

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/testkit/wait"
)

// Segments roll by time, are sealed and unlinked beside those who write, and closed until somebody reads them.
func TestSegmentsAreSealedUnlinkedAndClosedInTheBackground(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, 1)
	c.waitReady(1000, 0)
	hour := "3600000"
	c.createTopic("t", 1, 1, map[string]*string{"segment.ms": &hour})
	ctx, cancel := context.WithTimeout(context.Background(), wait.Scaled(60*time.Second))
	defer cancel()
	client := c.client()
	const records = 30
	begin := time.Now().Add(-2 * records * time.Hour)
	for i := range records { // each belongs into a segment of its own
		r := &kgo.Record{Topic: "t", Value: fmt.Appendf(nil, "record-%d", i), Timestamp: begin.Add(time.Duration(i) * 61 * time.Minute)}
		if err := client.ProduceSync(ctx, r).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	dir := filepath.Join(c.nodes[0].config.DataDir, "t-0")
	files := func(suffix string) (n int) {
		entries, err := os.ReadDir(dir)
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range entries {
			if strings.HasSuffix(e.Name(), suffix) && !strings.HasPrefix(e.Name(), "journal-") { // the flush journal's guard
				n++
			}
		}
		return n
	}
	c.eventually("the sealed segments have their index files", func() error {
		if segments, indexes := files(".log"), files(".timeindex"); segments != records || indexes != records-1 {
			return fmt.Errorf("%d segments, %d indexes", segments, indexes)
		}
		return nil
	})
	c.consume("t", records)

	deleted, err := kadm.NewClient(client).DeleteRecords(ctx, kadm.Offsets{"t": {0: kadm.Offset{Topic: "t", At: 20}}})
	if err == nil {
		err = deleted.Error()
	}
	if err != nil {
		t.Fatal(err)
	}
	c.eventually("the dropped segments are unlinked", func() error {
		if logs, waiting := files(".log"), files(".log.deleted"); logs != records-20 || waiting != 0 {
			return fmt.Errorf("%d segments, %d files to be unlinked", logs, waiting)
		}
		return nil
	})
	c.waitMetric(0, "highwater_log_chores_total", atLeast(1))
	c.wantMetric(0, "highwater_log_chore_failures_total", 0)
	if n, err := c.metric(0, "highwater_log_open_segment_files"); err != nil || n < 1 || n > records {
		t.Errorf("open segment files: %v, %v", n, err)
	}
}
