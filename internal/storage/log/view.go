package log

import (
	"sort"

	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// view is the state that readers use without a lock. It never changes once it is published.
type view struct {
	// sealed shares its array with earlier views. A roll appends beyond their lengths, and retention reslices it.
	sealed      []segmentView
	sealedBytes int64
	dropped     int // entries of that array before sealed

	active  segmentView
	start   ident.Offset
	end     ident.Offset
	corrupt []Damage
	epochs  *epoch.Table

	tail       tail  // of the active segment
	appendedMs int64 // Config.WallMillis when the tail last grew
	recent     recentBytes
}

func (v *view) count() int { return len(v.sealed) + 1 }

func (v *view) at(i int) *segmentView {
	if i == len(v.sealed) {
		return &v.active
	}
	return &v.sealed[i]
}

// find returns the index of the segment that holds offset o, at least 0.
func (v *view) find(o ident.Offset) int {
	return max(0, sort.Search(v.count(), func(i int) bool { return v.at(i).base > o })-1)
}

// corruptionAt returns the corrupt range that covers o. If there is none, it returns the start of the next one, at most
// below.
func (v *view) corruptionAt(o, below ident.Offset) (*Damage, ident.Offset) {
	for i := range v.corrupt {
		d := &v.corrupt[i]
		switch {
		case o >= d.To:
		case o >= d.From:
			return d, below
		default:
			return nil, min(below, d.From)
		}
	}
	return nil, below
}

// publish shows the log's state to readers. sealedChanged is set for any change but an append, and costs time in
// proportion to the number of segments. Rolls and retention avoid that with publishRoll and publishDrop.
func (st *store) publish(sealedChanged bool) {
	old := st.view.Load()
	if old != nil && !sealedChanged {
		st.publishFrom(*old)
		return
	}
	st.tail = nil
	st.synced = 0
	v := view{corrupt: st.collectCorruptRanges()}
	for _, s := range st.segments[:len(st.segments)-1] {
		v.seal(s)
	}
	st.publishFrom(v)
}

// publishRoll is publish for a log that has only gained a new active segment.
func (st *store) publishRoll() {
	v, sealed := *st.view.Load(), st.segments[len(st.segments)-2]
	if len(sealed.damage()) > 0 {
		st.publish(true)
		return
	}
	st.tail = nil
	v.seal(sealed)
	st.publishFrom(v)
}

// publishDrop is publish for a log that has only raised its start and lost its first n segments. It copies the list
// once most of it is dropped, to release their memory.
func (st *store) publishDrop(n int) {
	v := *st.view.Load()
	v.dropped += n
	if len(v.corrupt) > 0 || v.dropped >= len(st.segments) {
		st.publish(true)
		return
	}
	st.tail = nil
	st.synced = max(st.synced-n, 0)
	for _, s := range v.sealed[:n] {
		v.sealedBytes -= s.size
	}
	v.sealed = v.sealed[n:]
	st.publishFrom(v)
}

// publishFrom publishes a view's sealed segments and corrupt ranges with the current active segment and offsets.
func (st *store) publishFrom(v view) {
	a := st.active()
	v.tail, v.appendedMs = st.tail, 0
	switch {
	case st.tail == nil:
		v.recent = recentBytes{from: uint32(a.size), next: uint32(a.size)}
	case st.cfg.WallMillis == nil:
		v.recent.from = uint32(st.tail[0].pos)
	default:
		v.appendedMs = st.cfg.WallMillis()
		v.recent = v.recent.appended(uint32(v.active.size), v.appendedMs)
	}
	v.active, v.start, v.end = segmentView{a, a.size, a.next}, st.start, a.next
	if v.epochs == nil || st.epochsStale {
		v.epochs, _ = epoch.New(st.epochs.Entries()) // the entries of a table are valid
		st.epochsStale = false
	}
	st.view.Store(&v)
}

// seal adds a segment to a view that is not published yet.
func (v *view) seal(s *segment) {
	v.sealed = append(v.sealed, segmentView{s, s.size, s.next})
	v.sealedBytes += s.size
}

// collectCorruptRanges collects the corrupt ranges of all segments, clipped to the log.
func (st *store) collectCorruptRanges() []Damage {
	var out []Damage
	end := st.active().next
	for _, s := range st.segments {
		for _, b := range s.damage() {
			d := Damage{max(b.from, st.start), min(b.to, end), b.err}
			if d.From >= d.To {
				continue
			}
			if n := len(out); n > 0 && out[n-1].To >= d.From {
				out[n-1].To = max(out[n-1].To, d.To)
				continue
			}
			out = append(out, d)
		}
	}
	return out
}

func (v *view) size() int64 { return v.sealedBytes + v.active.size }

// corruptRanges returns the corrupt ranges that were last published.
func (st *store) corruptRanges() []Damage { return st.view.Load().corrupt }

// firstCorrupt returns the first of the offsets from one up to another that was last published as corrupt.
func (st *store) firstCorrupt(from, below ident.Offset) (ident.Offset, bool) {
	for _, d := range st.corruptRanges() {
		if first := max(from, d.From); first < min(below, d.To) {
			return first, true
		}
	}
	return 0, false
}
