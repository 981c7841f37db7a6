package exec

import (
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/ident"
)

// BeginSealedFlush begins a flush, for EndFlush to end, when a segment was sealed since the last one. Nothing waits
// for it: it bounds what a start after a crash has to scan to about the last segment, as Kafka's flush on roll does.
// It also lets compaction pass a transaction that was open at that flush.
// It says false when there is nothing to be done, and when each append is flushed anyway.
func (p *Partition) BeginSealedFlush(now ident.Instant) (*log.PendingFlush, bool) {
	if p.flushing || p.closed || p.failure != nil || p.cfg.Flush.Always {
		return nil, false
	}
	if p.log.FlushedOffset() >= p.log.ActiveBase() && !p.log.CompactionAwaitsFlush() {
		return nil, false
	}
	return p.startFlush(now, p.log.BeginFlush)
}
