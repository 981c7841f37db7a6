package queues

import (
	"bytes"
	"slices"
	"testing"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/share"
)

// compacted returns a batch of the offsets 0 to 499 that has only the kept ones.
func compacted(t *testing.T, codec batch.Compression, kept ...ident.Offset) []byte {
	t.Helper()
	builder := batch.NewBuilder(0, 0, 0)
	for range 500 {
		builder.Append([]byte("key"), []byte("value"))
	}
	encoded, err := new(batch.Rewriter).Compress(builder.Build(), codec)
	if err != nil {
		t.Fatal(err)
	}
	h, err := batch.ParseHeader(encoded)
	if err != nil {
		t.Fatal(err)
	}
	keep := func(r *batch.RecordView) bool { return slices.Contains(kept, r.Offset) }
	rewritten, err := new(batch.Rewriter).Rewrite(encoded, h, batch.Filter{Keep: keep})
	if err != nil {
		t.Fatal(err)
	}
	return rewritten.Batch
}

func TestOffsetsThatCompactionRemovedGetNoLocks(t *testing.T) {
	for name, c := range map[string]struct {
		demand share.Demand
		// want has the offsets that each of 2 fetches locks.
		want [2][]ident.Offset
		end  ident.Offset
	}{
		"small window": {share.Demand{Records: 500, Window: 100}, [2][]ident.Offset{{300, 301, 350}, nil}, 400},
		"large window": {share.Demand{Records: 500, Window: 2000}, [2][]ident.Offset{{300, 301, 350, 480}, nil}, 500},
		"record limit": {share.Demand{Records: 2, Strict: true, Window: 2000}, [2][]ident.Offset{{300, 301}, {350, 480}}, 481},
	} {
		for _, codec := range []batch.Compression{batch.Gzip, batch.Zstd} {
			encoded := compacted(t, codec, 300, 301, 350, 480)
			for _, segment := range []wire.Segment{{Bytes: encoded}, {File: bytes.NewReader(encoded), Length: int64(len(encoded))}} {
				p := share.NewPartition(share.State{}, 0, share.DefaultConfig)
				p.NextWrite()
				p.Stored()
				for _, want := range c.want {
					a := p.Acquire(0, c.demand, 0)
					included, err := offer(&a, logRead{below: 500, segments: []wire.Segment{segment}}, noJob)
					var got []ident.Offset
					for _, r := range a.Locked {
						for offset := r.First; offset <= r.Last; offset++ {
							got = append(got, offset)
						}
					}
					if err != nil || !slices.Equal(got, want) || len(included) != min(len(want), 1) {
						t.Errorf("%s: locked %v in %d segments, want %v: %v", name, got, len(included), want, err)
					}
				}
				if p.End() != c.end {
					t.Errorf("%s: the window ends at %d, want %d", name, p.End(), c.end)
				}
			}
		}
	}
}
