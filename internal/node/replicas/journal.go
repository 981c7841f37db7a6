package replicas

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/storage/flushjournal"
)

// Each of the journal's 2 files holds journalFileBytes, or a share of a small volume. Recycling one costs a sync for
// each partition in it.
const journalFileBytes, journalVolumeShare = 32 << 20, 64

const (
	// journalEraseInterval limits how long the journal keeps the bytes of deleted records.
	journalEraseInterval = 10 * time.Minute
	// journalReplaySyncs is the number of segments that a replay syncs concurrently.
	journalReplaySyncs = 16
)

// openJournal replays the flush journal. If that fails, the directory goes offline, because opening a log would void
// its entries.
func (f *flusher) openJournal() {
	f.journalFull = make(chan struct{}, 1)
	f.journal = flushjournal.New(flushjournal.Options{
		FS: f.env.Dir, Dir: f.env.Config.DataDir,
		FileBytes: min(journalFileBytes, f.env.Dir.VolumeBytes()/journalVolumeShare),
		Seed:      rand.Uint64(), Full: func() { loop.Wake(f.journalFull) }, ReplaySyncs: journalReplaySyncs,
	})
	began := time.Now()
	if replayed, err := f.journal.Replay(); err != nil {
		f.env.TakeOffline(fmt.Errorf("replay the flush journal: %w", err))
	} else if replayed.Targets > 0 {
		f.env.Logger.Info("replayed the flush journal",
			"segments", replayed.Targets, "restoredBytes", replayed.RestoredBytes, "took", time.Since(began))
	}
}

func (f *flusher) journalLoop(ctx context.Context) {
	ticker := time.NewTicker(journalEraseInterval)
	defer ticker.Stop()
	for {
		var err error
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			err = f.journal.Erase()
		case <-f.journalFull:
			err = f.journal.Recycle()
		}
		if err != nil {
			f.env.TakeOffline(err)
		}
	}
}
