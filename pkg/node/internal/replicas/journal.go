package replicas

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/highwater-io/highwater/internal/flushjournal"
	"github.com/highwater-io/highwater/pkg/node/internal/loop"
)

// Each of the journal's 2 files holds journalFileBytes, or a share of a small volume. Recycling one costs a sync for each partition in it.
const journalFileBytes, journalVolumeShare = 32 << 20, 64

const (
	// journalEraseInterval limits how long the journal keeps the bytes of deleted records.
	journalEraseInterval = 10 * time.Minute
	// journalReplaySyncs is the number of segments that a replay syncs concurrently.
	journalReplaySyncs = 16
)

// openJournal replays the flush journal. If that fails, the directory goes offline, because opening a log would void its entries.
func (m *Manager) openJournal() {
	m.journalFull = make(chan struct{}, 1)
	m.journal = flushjournal.New(flushjournal.Options{
		FS: m.dir, Dir: m.cfg.DataDir, FileBytes: min(journalFileBytes, m.dir.VolumeBytes()/journalVolumeShare),
		Seed: rand.Uint64(), Full: func() { loop.Wake(m.journalFull) }, ReplaySyncs: journalReplaySyncs,
	})
	began := time.Now()
	if replayed, err := m.journal.Replay(); err != nil {
		m.takeOffline(fmt.Errorf("replay the flush journal: %w", err))
	} else if replayed.Targets > 0 {
		m.logger.Info("replayed the flush journal", "segments", replayed.Targets, "restoredBytes", replayed.RestoredBytes, "took", time.Since(began))
	}
}

func (m *Manager) journalLoop(ctx context.Context) {
	ticker := time.NewTicker(journalEraseInterval)
	defer ticker.Stop()
	for {
		var err error
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			err = m.journal.Erase()
		case <-m.journalFull:
			err = m.journal.Recycle()
		}
		if err != nil {
			m.takeOffline(err)
		}
	}
}
