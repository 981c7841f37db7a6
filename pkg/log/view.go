package log

import (
	"sort"

	"github.com/highwater-io/highwater/pkg/ident"
)

// view is the state that readers use without a lock. It never changes once it is published.
type view struct {
	sealed  []segmentView // shared by all views until a segment is added or removed
	active  segmentView
	start   ident.Offset
	end     ident.Offset
	corrupt []Damage

	tail       tail  // of the active segment
	appendedMs int64 // Config.WallMillis when the tail last grew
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

// publish shows the log's state to readers. sealedChanged is set for any change but an append.
func (st *store) publish(sealedChanged bool) {
	a := st.active()
	if sealedChanged {
		st.tail = nil
	}
	v := &view{active: segmentView{a, a.size, a.next}, start: st.start, end: a.next, tail: st.tail}
	if st.tail != nil && st.cfg.WallMillis != nil {
		v.appendedMs = st.cfg.WallMillis()
	}
	if old := st.view.Load(); old != nil && !sealedChanged {
		v.sealed = old.sealed
		v.corrupt = old.corrupt
	} else {
		v.corrupt = st.collectCorruptRanges()
		for _, s := range st.segments[:len(st.segments)-1] {
			v.sealed = append(v.sealed, segmentView{s, s.size, s.next})
		}
	}
	st.view.Store(v)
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

func (v *view) size() int64 {
	n := v.active.size
	for i := range v.sealed {
		n += v.sealed[i].size
	}
	return n
}

// corruptRanges returns the corrupt ranges that were last published.
func (st *store) corruptRanges() []Damage { return st.view.Load().corrupt }
