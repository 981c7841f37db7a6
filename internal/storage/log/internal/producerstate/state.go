// Package producerstate owns a log's state of idempotent producers: their last batches, their open transactions, their
// memory budget and their snapshot files. It is Kafka's ProducerStateManager. It never reads a segment: the caller
// passes it batches, and provides earlier ones through [History].
package producerstate

import (
	"errors"
	"fmt"
	"slices"

	"github.com/highwater-io/highwater/internal/storage/log/internal/abortindex"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// The errors of Check. Package log documents them.
var (
	ErrOutOfOrderSequence = errors.New("sequence number is out of order")
	ErrProducerFenced     = errors.New("producer epoch is stale")
	ErrTransactionOpen    = errors.New("the producer has an open transaction")
)

// KeptBatches is how many of a producer's batches are remembered to detect duplicates: as many as a client may have in
// flight (KIP-98).
const KeptBatches = 5

// State is the producer state of one log. The lock of the log's owner guards it. The caller passes it every batch
// that it appends, replays the log after a truncation, and calls ReleaseBudget when the log closes.
type State struct {
	fsys      vfs.FS
	dir       string
	byID      map[int64]*producer
	snapshots []ident.Offset // of the snapshot files, in order
	wall      func() int64   // Config.WallMillis
	budget    *Budget
	unsynced  []ident.Offset // of those that the next flush syncs
	pending   []producer     // scratch of CheckAll
	// seenFrom is the offset from which every batch ever written has passed through Update: see outdated.
	seenFrom     ident.Offset
	transactions transactions
}

// producer has one producer's last batches, the oldest first.
type producer struct {
	id               int64
	epoch            int16
	coordinatorEpoch int32
	txnFirst         ident.Offset // first offset of the open transaction, -1 when there is none
	txnLast          ident.Offset // its last offset, or an upper bound for one from EncodeOpen
	lastMarker       ident.Offset // -1 if none was appended since the state was loaded
	lastTimestamp    int64
	seenMs           int64 // wall clock when its last batch was appended or its state was loaded
	batches          [KeptBatches]Batch
	n                int
	complete         bool         // there are no more batches to be remembered: see Recall
	gapAfterLast     bool         // outdated has found a gap behind the last batch
	marked           bool         // a marker may have ended a transaction of this epoch
	noGapBelow       ident.Offset // the log has no gap between the last batch and this offset: see outdated
}

// Batch has the fields of a batch that are needed to recognize its retry.
type Batch struct {
	FirstSequence, LastSequence int32
	First, Last                 ident.Offset
	Timestamp                   int64
}

// BatchOf describes the batch with a header.
func BatchOf(h batch.Header) Batch {
	return Batch{h.BaseSequence, h.LastSequence(), h.BaseOffset, h.LastOffset(), h.MaxTimestamp}
}

// New returns an empty state whose snapshots are in dir. The wall clock and the budget may be nil.
func New(fsys vfs.FS, dir string, wallMillis func() int64, budget *Budget) *State {
	return &State{
		fsys: fsys, dir: dir, wall: wallMillis, budget: budget,
		byID: map[int64]*producer{}, transactions: transactions{forgottenMarker: -1},
	}
}

// Len is the number of producers that are remembered.
func (p *State) Len() int { return len(p.byID) }

// Check reports whether a leader may append a batch. For a duplicate, it returns the batch that was written before. An
// unknown producer may begin with any sequence number, because it may have expired (KIP-360).
func (p *State) Check(h batch.Header) (earlier Batch, duplicate bool, err error) {
	return p.byID[h.ProducerID].check(h)
}

// CheckAll is Check for the batches of one append, each seen after the ones before it.
func (p *State) CheckAll(headers []batch.Header) (Batch, bool, error) {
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
			} else if earlier, dup, err := known.check(h); dup || err != nil {
				return earlier, dup, err
			}
			p.pending = append(p.pending, *known)
			state = &p.pending[len(p.pending)-1]
		} else if earlier, dup, err := state.check(h); dup || err != nil {
			return earlier, dup, err
		}
		if !h.IsControl() {
			state.add(h)
		}
	}
	return Batch{}, false, nil
}

func newProducer(h batch.Header) *producer {
	return &producer{
		id: h.ProducerID, epoch: h.ProducerEpoch, coordinatorEpoch: -1, txnFirst: -1, lastMarker: -1,
		complete: true,
	}
}

func (s *producer) checkEpoch(h batch.Header) error {
	if h.ProducerEpoch < s.epoch {
		return fmt.Errorf("%w: producer %d has epoch %d, batch has %d",
			ErrProducerFenced, s.id, s.epoch, h.ProducerEpoch)
	}
	return nil
}

func (s *producer) check(h batch.Header) (Batch, bool, error) {
	if s == nil || !h.HasProducer() {
		return Batch{}, false, nil
	}
	if err := s.checkEpoch(h); err != nil || h.IsControl() {
		return Batch{}, false, err
	}
	if s.txnFirst >= 0 && !h.IsTransactional() {
		return Batch{}, false, fmt.Errorf("%w: producer %d must end it before it writes outside of a transaction",
			ErrTransactionOpen, s.id)
	}
	if h.ProducerEpoch > s.epoch {
		if h.BaseSequence != 0 {
			return Batch{}, false, fmt.Errorf("%w: producer %d begins epoch %d with %d, not 0",
				ErrOutOfOrderSequence, s.id, h.ProducerEpoch, h.BaseSequence)
		}
		return Batch{}, false, nil
	}
	// The newest first: a leader that had forgotten the producer may have appended a batch twice.
	for _, b := range slices.Backward(s.batches[:s.n]) {
		if b.FirstSequence == h.BaseSequence && b.LastSequence == h.LastSequence() {
			return b, true, nil
		}
	}
	if s.n == 0 {
		// Only a marker is known, so any sequence number may follow.
		return Batch{}, false, nil
	}
	expected := batch.AddSequence(s.batches[s.n-1].LastSequence, 1)
	if h.BaseSequence != expected {
		return Batch{}, false, fmt.Errorf("%w: producer %d epoch %d: batch begins with %d, expected %d",
			ErrOutOfOrderSequence, s.id, s.epoch, h.BaseSequence, expected)
	}
	return Batch{}, false, nil
}

// Update applies a batch that was appended, without checking it. If that is a marker which ends a transaction, it
// returns the transaction and its outcome.
func (p *State) Update(h batch.Header, raw []byte) (c abortindex.Transaction, o Outcome, err error) {
	if !h.HasProducer() {
		return c, Undecided, nil
	}
	s, known := p.byID[h.ProducerID]
	if !known {
		s = newProducer(h)
	}
	open := s.txnFirst >= 0
	if !h.IsControl() {
		s.add(h)
		if !open && s.txnFirst >= 0 {
			p.transactions.begin(s)
		}
	} else if m, ok, err := batch.ParseMarker(raw, h); !ok {
		return c, Undecided, err
	} else {
		s.setEpoch(m.ProducerEpoch)
		s.coordinatorEpoch = m.CoordinatorEpoch
		s.lastMarker = h.BaseOffset
		s.lastTimestamp = h.MaxTimestamp
		s.marked = true
		if open {
			c = p.transactions.end(s, h.BaseOffset)
			o = Aborted
			if m.Commit {
				o = Committed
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
		s.forgetBatches(epoch)
		s.marked = false
	}
}

func (s *producer) remember(b Batch) {
	if s.n == KeptBatches {
		copy(s.batches[:], s.batches[1:])
		s.n--
	}
	s.batches[s.n] = b
	s.n++
}

func (s *producer) add(h batch.Header) {
	s.setEpoch(h.ProducerEpoch)
	s.remember(BatchOf(h))
	s.lastTimestamp = h.MaxTimestamp
	s.gapAfterLast = false
	if h.IsTransactional() {
		if s.txnLast = h.LastOffset(); s.txnFirst < 0 {
			s.txnFirst = h.BaseOffset
		}
	}
}

// last returns the last batch with the timestamp of the last batch or marker. Without a batch, the other fields are -1.
func (s *producer) last() Batch {
	b := Batch{FirstSequence: -1, LastSequence: -1, First: -1, Last: -1}
	if s.n > 0 {
		b = s.batches[s.n-1]
	}
	b.Timestamp = s.lastTimestamp
	return b
}

// forgetBatches continues with an epoch of which no batch is known.
func (s *producer) forgetBatches(epoch int16) {
	s.epoch = epoch
	s.n = 0
	s.complete = true
}

// Append applies the batches that were just written, and returns the transactions that they abort.
func (p *State) Append(headers []batch.Header, batches []byte) (aborts []abortindex.Transaction, err error) {
	for _, h := range headers {
		c, o, err := p.Update(h, batches[:h.Size()])
		if err != nil {
			return nil, err
		}
		if o != Undecided {
			p.transactions.awaitHighWatermark(c)
		}
		if o == Aborted {
			aborts = append(aborts, c)
		}
		batches = batches[h.Size():]
	}
	return aborts, nil
}
