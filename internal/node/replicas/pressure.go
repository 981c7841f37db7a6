package replicas

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/highwater-io/highwater/internal/node/logdir"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/ident"
)

// A volume is under pressure below lowFreePercent of free space beyond the reserve. It is relieved up to
// highFreePercent, so that not every roll causes an eviction.
const (
	lowFreePercent, highFreePercent = 20, 22
	pressureInterval                = time.Second
)

// missingBytes returns how much a volume under pressure must free, or 0. releasing is the space that is about to be freed.
func missingBytes(dir *logdir.Dir, releasing int64) int64 {
	space, err := dir.Space(dir.Path())
	free := space.FreeBytes + releasing - dir.MinFreeBytes()
	if err != nil || space.TotalBytes <= 0 || free >= space.TotalBytes/100*lowFreePercent {
		return 0
	}
	return space.TotalBytes/100*highFreePercent - free
}

func underPressure(dir *logdir.Dir) bool { return missingBytes(dir, 0) > 0 }

// pressureLoop drops uploaded segments regardless of local retention before the volume is full. Every segment roll
// wakes it.
func (t *tiers) pressureLoop(ctx context.Context) {
	if t.bucket == nil {
		return
	}
	ticker := time.NewTicker(pressureInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		case <-t.checkPressure:
		}
		if underPressure(t.env.Dir) {
			t.relieve()
		}
	}
}

// relieve evicts the fewest segments that end the pressure, from the largest tiered replicas first. Files are unlinked in
// the background, so it counts dropped segments as free. It reads the free space after them: an unlink in between then
// postpones an eviction to the next call, instead of causing a needless one.
func (t *tiers) relieve() {
	type candidate struct {
		*Replica
		size int64
	}
	var candidates []candidate
	var releasing int64
	t.hosted.each(func(r *Replica) {
		r.mu.Lock()
		defer r.mu.Unlock()
		releasing += r.partition.Log().Footprint().ReleasingBytes
		if r.partition.Tiers().Enabled() {
			candidates = append(candidates, candidate{r, r.partition.Log().Size()})
		}
	})
	slices.SortFunc(candidates, func(a, b candidate) int { return cmp.Compare(b.size, a.size) })
	missing := missingBytes(t.env.Dir, releasing)
	for i := 0; i < len(candidates) && missing > 0; i++ {
		candidates[i].do(func(now ident.Instant, p *exec.Partition) {
			keep := p.Log().Footprint().SizeAfterFreeing(missing)
			// This waits for no confirmation, because it must also work while the store is down.
			freed := p.Tiers().Evict(now, t.env.Clock.PassedMillis(), log.Limits{Ms: -1, Bytes: keep})
			t.evicted.WithLabelValues("pressure").Add(float64(freed))
			missing -= freed
		})
	}
}
