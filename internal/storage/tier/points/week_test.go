package points

import (
	"context"
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/storage/tier/archive"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore/storetest"
	"github.com/highwater-io/highwater/pkg/ident"
)

// BenchmarkWeek writes to 1 partition with a retention of 1 day for 9 simulated days. It reports the last day's
// requests and the bucket's hourly size, also relative to the records that the offered points and the log have.
func BenchmarkWeek(b *testing.B) {
	for _, load := range []struct {
		name  string
		bytes int // per interval
	}{{"busy", 300 << 10}, {"slow", 1 << 10}} {
		for _, keep := range []time.Duration{0, 7 * day} {
			b.Run(load.name+"/keep="+keep.String(), func(b *testing.B) {
				for b.Loop() {
					runWeek(b, keep, load.bytes)
				}
			})
		}
	}
}

func runWeek(b *testing.B, keep time.Duration, bytes int) {
	c := newCluster(b, keep)
	requests := map[storetest.Op]int{}
	var meanSize, meanRatio, peakRatio float64
	for i, collectAt := time.Duration(0), c.now; i < 9*day; i += interval {
		measuring := i >= 8*day
		if measuring {
			c.store.Intercept = func(op storetest.Op, _ string, do func() error) error { requests[op]++; return do() }
		}
		c.write(bytes)
		c.expire(day)
		if keep == 0 {
			c.now = c.now.Add(interval)
		} else if c.point(); !c.now.Before(collectAt) {
			c.collect(0)
			collectAt = c.now.Add(c.keeper.Period())
		}
		c.store.Intercept = nil
		if measuring && i%time.Hour == 0 {
			size := c.size()
			ratio := size / (float64(bytes) * c.neededRecords())
			meanSize += size / 24
			meanRatio += ratio / 24
			peakRatio = max(peakRatio, ratio)
		}
	}
	b.ReportMetric(meanSize/1e6, "MB")
	b.ReportMetric(meanRatio, "mean/needed")
	b.ReportMetric(peakRatio, "peak/needed")
	b.ReportMetric(float64(requests[storetest.OpPut]+requests[storetest.OpCreate]), "puts/day")
	for _, op := range []storetest.Op{storetest.OpList, storetest.OpGet, storetest.OpDelete} {
		b.ReportMetric(float64(requests[op]), string(op)+"s/day")
	}
}

func (c *cluster) size() (bytes float64) {
	c.must(c.store.List(context.Background(), "", func(o objstore.Object) bool {
		bytes += float64(o.Size)
		return true
	}))
	return bytes
}

// neededRecords counts the offsets of the current manifest and of the offered points.
func (c *cluster) neededRecords() float64 {
	catalog, err := Load(context.Background(), c.store)
	c.must(err)
	m, _, err := archive.Latest(context.Background(), partitionStore(c.store, orders))
	c.must(err)
	ranges := layout.Ranges{{From: m.Start, Below: m.End}}
	for _, p := range catalog.Offered() {
		x, err := readIndex(context.Background(), c.store, p.ID)
		c.must(err)
		ranges = append(ranges, layout.Range{From: x.Topics[0].Partitions[0].Start, Below: x.Topics[0].Partitions[0].End})
	}
	var offsets ident.Offset
	for _, r := range ranges.Within(0, m.End) {
		offsets += r.Below - r.From
	}
	return float64(offsets)
}
