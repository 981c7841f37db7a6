package log

import (
	"errors"
	"fmt"
	"slices"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/vfs"
)

var (
	// ErrOutOfOrderSequence says that a producer's batch does not follow its last one. Kafka:
	// OUT_OF_ORDER_SEQUENCE_NUMBER (45).
	ErrOutOfOrderSequence = errors.New("sequence number is out of order")
	// ErrProducerFenced says that a producer has been replaced by one with a higher epoch. Kafka:
	// INVALID_PRODUCER_EPOCH (47).
	ErrProducerFenced = errors.New("producer epoch is stale")
)

// keptBatches is how many of a producer's batches are remembered to tell duplicates: as many as a client may
// have in flight (KIP-98).
const keptBatches = 5

// Producers is what a log knows of its idempotent producers: Kafka's ProducerStateManager. It belongs to the
// log's owner.
type Producers struct {
	fsys      vfs.FS
	dir       string
	byID      map[int64]*producer
	snapshots []ident.Offset // of the snapshot files, in order
	wall      func() int64   // Config.WallMillis
	budget    *ProducerBudget
	unsynced  []ident.Offset // of those that the next flush syncs
	pending   []producer     // scratch of checkAll
	// seenFrom is the offset from which every batch ever written has passed through update: see Log.outdated.
	seenFrom     ident.Offset
	transactions transactions
}

// producer has one producer's last batches, the oldest first.
type producer struct {
	id               int64
	epoch            int16
	coordinatorEpoch int32
	txnFirst         ident.Offset // first offset of the open transaction, -1 when there is none
	lastMarker       ident.Offset // -1 if none was appended since the state was loaded
	lastTimestamp    int64
	seenMs           int64 // wall clock when its last batch was appended or its state was loaded
	batches          [keptBatches]producerBatch
	n                int
	whole            bool         // there are no more batches to be remembered: see recall
	gapAfterLast     bool         // Log.outdated has found a gap behind the last batch
	marked           bool         // a marker may have ended a transaction of this epoch
	noGapBelow       ident.Offset // the log has no gap between the last batch and this offset: see Log.outdated
}

type producerBatch struct {
	firstSequence, lastSequence int32
	first, last                 ident.Offset
	timestamp                   int64
}

func newProducers(fsys vfs.FS, dir string) *Producers {
	return &Producers{fsys: fsys, dir: dir, byID: map[int64]*producer{}, transactions: transactions{forgottenMarker: -1}}
}

// Len is the number of producers that are remembered.
func (p *Producers) Len() int { return len(p.byID) }

// Check says whether a leader may append a batch with this header. duplicate is true when the producer has
// written it before; info then has the offsets of then. A producer that is not known may begin with any
// sequence number: it may have been forgotten (KIP-360), so UNKNOWN_PRODUCER_ID is never needed.
func (p *Producers) Check(h batch.Header) (info AppendInfo, duplicate bool, err error) {
	return p.byID[h.ProducerID].check(h)
}

// checkAll is Check for the batches of one append, each seen after the ones before it.
func (p *Producers) checkAll(headers []batch.Header) (AppendInfo, bool, error) {
	if len(headers) == 1 {
		return p.Check(headers[0])
	}
	p.pending = p.pending[:0]
	for _, h := range headers {
		if !h.HasProducer() {
			continue
		}
		var state *producer
		for i := range p.pending {
			if p.pending[i].id == h.ProducerID {
				state = &p.pending[i]
			}
		}
		if state == nil {
			known, ok := p.byID[h.ProducerID]
			if !ok {
				known = newProducer(h)
			} else if info, dup, err := known.check(h); dup || err != nil {
				return info, dup, err
			}
			p.pending = append(p.pending, *known)
			state = &p.pending[len(p.pending)-1]
		} else if info, dup, err := state.check(h); dup || err != nil {
			return info, dup, err
		}
		if !h.IsControl() {
			state.add(h)
		}
	}
	return AppendInfo{}, false, nil
}

func newProducer(h batch.Header) *producer {
	return &producer{id: h.ProducerID, epoch: h.ProducerEpoch, coordinatorEpoch: -1, txnFirst: -1, lastMarker: -1, whole: true}
}

func (s *producer) checkEpoch(h batch.Header) error {
	if h.ProducerEpoch < s.epoch {
		return fmt.Errorf("%w: producer %d has epoch %d, batch has %d", ErrProducerFenced, s.id, s.epoch, h.ProducerEpoch)
	}
	return nil
}

func (s *producer) check(h batch.Header) (AppendInfo, bool, error) {
	if s == nil || !h.HasProducer() {
		return AppendInfo{}, false, nil
	}
	if err := s.checkEpoch(h); err != nil || h.IsControl() {
		return AppendInfo{}, false, err
	}
	if s.txnFirst >= 0 && !h.IsTransactional() {
		return AppendInfo{}, false, fmt.Errorf("%w: producer %d must end it before it writes outside of a transaction", ErrTransactionOpen, s.id)
	}
	if h.ProducerEpoch > s.epoch {
		if h.BaseSequence != 0 {
			return AppendInfo{}, false, fmt.Errorf("%w: producer %d begins epoch %d with %d, not 0", ErrOutOfOrderSequence, s.id, h.ProducerEpoch, h.BaseSequence)
		}
		return AppendInfo{}, false, nil
	}
	// The newest first: a leader that had forgotten the producer may have appended a batch twice.
	for _, b := range slices.Backward(s.batches[:s.n]) {
		if b.firstSequence == h.BaseSequence && b.lastSequence == h.LastSequence() {
			return AppendInfo{First: b.first, Last: b.last, MaxTimestamp: b.timestamp, Duplicate: true}, true, nil
		}
	}
	if s.n == 0 {
		// Known by the marker of its transaction alone: its batches are gone, and with them what it may go on with.
		return AppendInfo{}, false, nil
	}
	expected := batch.AddSequence(s.batches[s.n-1].lastSequence, 1)
	if h.BaseSequence != expected {
		return AppendInfo{}, false, fmt.Errorf("%w: producer %d epoch %d: batch begins with %d, expected %d", ErrOutOfOrderSequence, s.id, s.epoch, h.BaseSequence, expected)
	}
	return AppendInfo{}, false, nil
}

// update applies a batch that was appended, without checking it. If that is a marker which ends a transaction, it returns
// the transaction and its outcome.
func (p *Producers) update(h batch.Header, raw []byte) (c completion, o outcome, err error) {
	if !h.HasProducer() {
		return c, undecided, nil
	}
	s, known := p.byID[h.ProducerID]
	if !known {
		s = newProducer(h)
	}
	open := s.txnFirst >= 0
	if !h.IsControl() {
		if s.add(h); !open && s.txnFirst >= 0 {
			p.transactions.begin(s)
		}
	} else if m, ok, err := batch.ParseMarker(raw, h); !ok {
		return c, undecided, err
	} else {
		s.setEpoch(m.ProducerEpoch)
		s.coordinatorEpoch, s.lastMarker, s.lastTimestamp, s.marked = m.CoordinatorEpoch, h.BaseOffset, h.MaxTimestamp, true
		if open {
			if c, o = p.transactions.end(s, h.BaseOffset), aborted; m.Commit {
				o = committed
			}
		}
	}
	if p.wall != nil {
		s.seenMs = p.wall()
	}
	if !known {
		p.insert(s)
	}
	return c, o, nil
}

func (s *producer) setEpoch(epoch int16) {
	if s.epoch != epoch {
		s.epoch, s.n, s.whole, s.marked = epoch, 0, true, false
	}
}

func (s *producer) remember(b producerBatch) {
	if s.n == keptBatches {
		copy(s.batches[:], s.batches[1:])
		s.n--
	}
	s.batches[s.n] = b
	s.n++
}

func (s *producer) add(h batch.Header) {
	s.setEpoch(h.ProducerEpoch)
	s.remember(producerBatch{h.BaseSequence, h.LastSequence(), h.BaseOffset, h.LastOffset(), h.MaxTimestamp})
	s.lastTimestamp, s.gapAfterLast = h.MaxTimestamp, false
	if h.IsTransactional() && s.txnFirst < 0 {
		s.txnFirst = h.BaseOffset
	}
}

// ExpireProducers forgets the producers that wrote nothing for the log's ProducerExpirationMs and have no open
// transaction, and returns how many. nowMs is in ms since 1970.
//
// Idle time is measured by Config.WallMillis, so that a producer of old records keeps its state. Kafka's snapshot
// format has no field for that time, so it restarts when the state is reloaded. Only a log without a wall clock uses
// record timestamps.
func (l *Log) ExpireProducers(nowMs int64) int {
	return l.producers.removeIf(func(s *producer) bool {
		activeMs := s.seenMs
		if l.cfg.WallMillis == nil {
			activeMs = max(s.lastTimestamp, 0)
		}
		return nowMs-activeMs >= l.cfg.ProducerExpirationMs
	})
}

// last returns the last batch with the timestamp of the last batch or marker. Without a batch, the other fields are -1.
func (s *producer) last() producerBatch {
	b := producerBatch{firstSequence: -1, lastSequence: -1, first: -1, last: -1}
	if s.n > 0 {
		b = s.batches[s.n-1]
	}
	b.timestamp = s.lastTimestamp
	return b
}
