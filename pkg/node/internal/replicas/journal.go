package replicas

import (
	"context"
	"fmt"
	"math/rand/v2"

	"github.com/highwater-io/highwater/internal/flushjournal"
	"github.com/highwater-io/highwater/pkg/node/internal/loop"
)

// Each of the journal's 2 files holds journalFileBytes, or a share of a small volume. Recycling one costs a sync for each partition in it.
const journalFileBytes, journalVolumeShare = 32 << 20, 64

// openJournal replays the flush journal. If that fails, the directory goes offline, because opening a log would void its entries.
func (m *Manager) openJournal() {
	m.journalFull = make(chan struct{}, 1)
	m.journal = flushjournal.New(flushjournal.Options{
		FS: m.dir, Dir: m.cfg.DataDir, FileBytes: min(journalFileBytes, m.dir.VolumeBytes()/journalVolumeShare),
		Seed: rand.Uint64(), Full: func() { loop.Wake(m.journalFull) },
	})
	if restored, err := m.journal.Replay(); err != nil {
		m.takeOffline(fmt.Errorf("replay the flush journal: %w", err))
	} else if restored > 0 {
		m.logger.Info("restored records from the flush journal", "bytes", restored)
	}
}

func (m *Manager) journalLoop(ctx context.Context) {
	for loop.Wait(ctx, m.journalFull) {
		if err := m.journal.Recycle(); err != nil {
			m.takeOffline(err)
		}
	}
}
