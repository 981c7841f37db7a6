package share

import "github.com/highwater-io/highwater/pkg/ident"

// Holder identifies the member that has a lock.
type Holder uint32

// SlotBytes is the memory of one offset in a window, with room for the slice to grow.
const SlotBytes = 32

// slot is the state of one offset. The zero value has not been delivered.
type slot struct {
	status Status
	// deliveries includes the current one.
	deliveries int16
	holder     Holder
	deadline   ident.Instant
}

// Sequence counts the changes of a Partition.
type Sequence int64

// Partition is one group's progress in one partition, during one leader epoch. It is not safe for concurrent use.
type Partition struct {
	// Config may be replaced between calls.
	Config Config
	// Abandoned counts the records that were rejected or reached the delivery limit. The owner may reset it.
	Abandoned int

	start ident.Offset
	// slots begins at start. After every call, its first element is not finished.
	slots []slot
	// expiry is no later than the earliest deadline of a lock.
	expiry ident.Instant
	// window and logStart are those of the latest acquisition.
	window   int
	logStart ident.Offset
	// archiving counts the slots with that status.
	archiving int
	// archived has the records that are finished without dead letters, until a write has stored them.
	archived []Letter

	epoch    ident.Epoch
	version  int32  // of the stored state
	write    *Write // in flight, or nil
	attempts int    // of that write
	// The write in flight includes the changes up to writing. Nothing is delivered until pausedUntil is stored.
	changes, writing, stored, pausedUntil Sequence
}

// NewPartition continues from a valid state whose start offset is known, for the leader of an epoch.
func NewPartition(s State, epoch ident.Epoch, config Config) *Partition {
	p := &Partition{Config: config, start: s.Start, expiry: ident.Never, epoch: epoch, version: s.Version}
	p.window = config.Window
	for _, r := range s.Ranges {
		p.slots = append(p.slots, make([]slot, r.Last+1-p.End())...)
		for offset := r.First; offset <= r.Last; offset++ {
			*p.slot(offset) = slot{status: r.Status, deliveries: r.Deliveries}
		}
		if r.Status == Archiving {
			p.archiving += int(r.Last - r.First + 1)
		}
	}
	p.advance()
	p.Pause()
	return p
}

// Start returns the first offset that is not finished.
func (p *Partition) Start() ident.Offset { return p.start }

// End returns the offset after the window.
func (p *Partition) End() ident.Offset { return p.start + ident.Offset(len(p.slots)) }

func (p *Partition) slot(offset ident.Offset) *slot { return &p.slots[offset-p.start] }

// advance moves the start offset over finished records.
func (p *Partition) advance() {
	for len(p.slots) > 0 && p.slots[0].status == Finished {
		p.slots = p.slots[1:]
		p.start++
	}
	if len(p.slots) == 0 {
		p.slots = nil
	}
}

// Pause delivers nothing until another write is stored, which proves that the coordinator works and that the state has
// not been reset.
func (p *Partition) Pause() {
	p.changes++
	p.pausedUntil = p.changes
}

// IsStored reports whether the changes up to a sequence are stored.
func (p *Partition) IsStored(s Sequence) bool { return s <= p.stored }

// HasWrites reports whether NextWrite has a state to store.
func (p *Partition) HasWrites() bool { return p.stored < p.changes || p.hasLettersToArchive() }

// NextWrite returns the state to store. It returns the same one until Stored is called, and requires HasWrites.
func (p *Partition) NextWrite() Write {
	if p.write == nil {
		if p.hasLettersToArchive() { // NoLoss: the write that finishes these records also lists them.
			letters := p.Letters(p.archiving)
			p.Archive(letters)
			p.archived = append(p.archived, letters...)
		}
		state := State{Version: p.version + 1, LeaderEpoch: p.epoch, Start: p.start, Ranges: p.ranges()}
		p.write = &Write{State: state, Archived: p.archived, LogStart: p.logStart}
		p.writing, p.attempts = p.changes, 0
	}
	p.attempts++
	return *p.write
}

// Stored reports that the coordinator has committed the state from NextWrite.
func (p *Partition) Stored() {
	p.version, p.stored, p.write, p.archived = p.write.Version, p.writing, nil, nil
}

// Refused reports that the coordinator has no room for the state from NextWrite. The next attempt may have a later one,
// unless an earlier attempt could still arrive.
func (p *Partition) Refused() {
	if p.attempts == 1 {
		p.write = nil
	}
}

// Discard frees the window. Only IsStored and the methods that describe the Partition may follow.
func (p *Partition) Discard() { p.slots, p.write, p.archived, p.archiving = nil, nil, nil, 0 }

// ranges omits the current deliveries, so that a leader change does not use up the attempts of a record.
func (p *Partition) ranges() (ranges []Range) {
	for i, s := range p.slots {
		if s.status == acquired {
			s.status, s.deliveries = Available, s.deliveries-1
		}
		if s.status != Available || s.deliveries > 0 {
			ranges = extend(ranges, p.start+ident.Offset(i), s)
		}
	}
	return ranges
}

// extend adds an offset to ascending ranges.
func extend(ranges []Range, offset ident.Offset, s slot) []Range {
	if n := len(ranges); n > 0 {
		if last := &ranges[n-1]; last.Last == offset-1 && last.Status == s.status && last.Deliveries == s.deliveries {
			last.Last = offset
			return ranges
		}
	}
	return append(ranges, Range{offset, offset, s.status, s.deliveries})
}

// Summary describes a window for monitoring.
type Summary struct {
	Locked, Archiving int
	// Stuck is set if no further record fits into the window, and its first one is locked or waits for its dead letter.
	Stuck bool
}

// Summary takes time in proportion to the window.
func (p *Partition) Summary() Summary {
	summary := Summary{Archiving: p.archiving, Stuck: len(p.slots) >= max(p.window, 1) && p.slots[0].status != Available}
	for _, s := range p.slots {
		if s.status == acquired {
			summary.Locked++
		}
	}
	return summary
}
