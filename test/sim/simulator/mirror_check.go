package simulator

import (
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/mirror"
)

// The invariants of a mirror:
//
//   - OneHistory: whenever the copy grows, it has the same record as the source at every offset that both have.
//   - NothingDiscarded: without consent, the copy loses no committed record and skips none after its first catch-up.
//   - Promotes: a forced promotion ends without the source, and leaves no open transaction on any electable replica.
//   - CatchesUp, Identical: after the faults, every replica of the copy has the source's records, or its table if they compact.

// mirrorHistory is the content of a log.
type mirrorHistory struct {
	start, end ident.Offset
	records    map[ident.Offset]mirrorRecord
}

type mirrorRecord struct {
	key, value string
	timestamp  int64
	// visible is set for a record that a read_committed consumer receives.
	visible bool
}

func (s *mirrorSim) read(p *exec.Partition) mirrorHistory {
	l := p.Log()
	history := mirrorHistory{l.StartOffset(), l.EndOffset(), map[ident.Offset]mirrorRecord{}}
	open := map[int64][]ident.Offset{}
	for from := history.start; from < history.end && s.failed == ""; {
		chunk, err := l.Read(from, math.MaxInt32, history.end, true)
		s.must(err)
		from = max(chunk.Next, from+1)
		for rest := s.bytesOf(chunk); len(rest) > 0 && s.failed == ""; {
			one, after, h, err := batch.Next(rest)
			s.must(err)
			s.must(history.add(one, h, open))
			rest = after
		}
	}
	maps.DeleteFunc(history.records, func(offset ident.Offset, _ mirrorRecord) bool { return offset < history.start })
	return history
}

func (m mirrorHistory) add(raw []byte, h batch.Header, open map[int64][]ident.Offset) error {
	for r, err := range batch.Records(raw) {
		if err != nil {
			return err
		}
		m.records[r.Offset] = mirrorRecord{string(r.Key), string(r.Value), r.Timestamp, !h.IsTransactional()}
		if h.IsTransactional() && !h.IsControl() {
			open[h.ProducerID] = append(open[h.ProducerID], r.Offset)
		}
	}
	if !h.IsControl() {
		return nil
	}
	marker, _, err := batch.ParseMarker(raw, h)
	for _, offset := range open[h.ProducerID] {
		r := m.records[offset]
		r.visible = marker.Commit
		m.records[offset] = r
	}
	delete(open, h.ProducerID)
	return err
}

// table returns the latest visible value of each key.
func (m mirrorHistory) table() map[string]string {
	table := map[string]string{}
	for _, offset := range slices.Sorted(maps.Keys(m.records)) {
		if r := m.records[offset]; r.visible {
			table[r.key] = r.value
		}
	}
	return table
}

// difference describes the first offset at which a copy differs from its source, or returns "".
func (s *mirrorSim) difference(source, copied mirrorHistory) string {
	for offset := max(source.start, copied.start); offset < copied.end; offset++ {
		theirs, inSource := source.records[offset]
		ours, inCopy := copied.records[offset]
		theirs.visible, ours.visible = false, false
		if theirs != ours && (inSource && inCopy || !s.plan.traits[traitCompact]) {
			return fmt.Sprintf("offset %d has %+v in the source and %+v in the copy", offset, theirs, ours)
		}
	}
	return ""
}

func (s *mirrorSim) checkPrefix(source, copied mirrorHistory) {
	if difference := s.difference(source, copied); difference != "" {
		s.fail("OneHistory: %s", difference)
	}
}

func (s *mirrorSim) checkKept() {
	p := s.target.leader()
	if state := s.target.link.State; state == mirrorlink.Discarding || s.resyncCut || state == mirrorlink.Checking && p.Log().StartOffset() == p.Log().EndOffset() {
		s.committed = 0
	} else if end := p.Log().EndOffset(); end < s.committed {
		s.fail("NothingDiscarded: the copy ends at %d, although it had committed records below %d", end, s.committed)
	} else if p.HighWatermark() > p.Log().StartOffset() { // An empty log's high watermark can be ahead of its followers.
		s.committed = max(s.committed, p.HighWatermark())
	}
}

func (s *mirrorSim) checkReposition(before mirror.LogState, to ident.Offset, full bool) {
	s.w.Trace("the copy from %d to %d continues at %d, emptied: %t", before.Start, before.End, to, full)
	state := s.target.link.State
	empty := before.End == 0 || state == mirrorlink.Checking && before.Start == before.End
	if !empty && state != mirrorlink.Discarding && (state != mirrorlink.Seeding || to < before.End) {
		s.fail("NothingDiscarded: in %s, the copy that ends at %d continues at %d", state, before.End, to)
	}
	if full {
		s.counts.Resets++
	} else {
		s.counts.Truncations++
	}
}

func (s *mirrorSim) checkPromoted() {
	for _, id := range s.target.meta.ISR {
		if open := s.target.replicas[id].Log().Producers().OpenTransactions(); open > 0 {
			s.fail("Promotes: replica %d has %d open transactions", id, open)
		}
	}
}

func (s *mirrorSim) checkIdentical() {
	source := s.read(s.source.leader())
	for id, p := range s.target.replicas {
		switch copied := s.read(p); {
		case copied.end != source.end || copied.start != source.start || p.LastStableOffset() != source.end:
			s.fail("Identical: replica %d spans %d to %d and is stable below %d, but the source spans %d to %d", id, copied.start, copied.end, p.LastStableOffset(), source.start, source.end)
		case s.difference(source, copied) != "":
			s.fail("Identical: replica %d: %s", id, s.difference(source, copied))
		case !s.plan.traits[traitCompact] && !maps.Equal(source.records, copied.records):
			s.fail("Identical: a transaction has another outcome on replica %d than in the source", id)
		case s.plan.traits[traitCompact] && !maps.Equal(source.table(), copied.table()):
			s.fail("Identical: replica %d has the table %v, but the source has %v", id, copied.table(), source.table())
		}
	}
}
