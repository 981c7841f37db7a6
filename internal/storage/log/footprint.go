package log

// Footprint describes the disk space of a log at one moment.
type Footprint struct {
	// ReleasingBytes is the size of the dropped segments that background maintenance is about to unlink. It excludes
	// those that a reader still holds.
	ReleasingBytes int64

	view *view
}

// Footprint belongs to the owner.
func (mt *maintainer) Footprint() Footprint {
	f := Footprint{view: mt.view.Load()}
	for _, d := range mt.deletions {
		if d.segment.unused() && !d.gone.Load() {
			f.ReleasingBytes += d.bytes
		}
	}
	return f
}

// SizeAfterFreeing returns the size of the log without the fewest of its oldest segments that have at least that many
// bytes. It uses their actual sizes, because segment.bytes may have changed since they were written.
func (f Footprint) SizeAfterFreeing(bytes int64) int64 {
	var freed int64
	for i := 0; i < f.view.count() && freed < bytes; i++ {
		freed += f.view.at(i).size
	}
	return f.view.size() - freed
}
