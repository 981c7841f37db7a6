package audit

import (
	"hash/maphash"
	"maps"
	"sync"
)

// summary decides which occurrences get a line, and counts the others until flush. It is safe for concurrent use.
//
// It admits perSource subjects of each source and total subjects in all. Beyond total it still admits the first subject
// of each source, for at most total sources.
type summary struct {
	perSource, total int
	seed             maphash.Seed

	mu sync.Mutex
	// The keys are hashes, because a name may be long or refer to a request's buffer.
	subjects map[uint64]*repetition
	sources  map[uint64]*source
	// unattributed counts the occurrences for whose source there is no room.
	unattributed line
}

// repetition has the latest occurrence of a subject, and counts those since its last line.
type repetition struct {
	line
	source *source
}

// source is a principal or a host. Its line counts the occurrences beyond the limits.
type source struct {
	line
	subjects int
}

// admission is what a summary does with an occurrence.
type admission int

const (
	first admission = iota
	repeated
	beyondLimit
)

func newSummary(perSource, total int) *summary {
	return &summary{
		perSource: perSource, total: total, seed: maphash.MakeSeed(),
		subjects: map[uint64]*repetition{}, sources: map[uint64]*source{},
	}
}

// admit counts an occurrence, unless it is the first of its subject.
func (s *summary) admit(l *line, from subject) admission {
	key, sourceKey := maphash.Comparable(s.seed, l.subject), maphash.Comparable(s.seed, from)
	s.mu.Lock()
	defer s.mu.Unlock()
	if r := s.subjects[key]; r != nil {
		if r.count++; r.reason != l.reason || r.details != l.details {
			r.reason, r.details = shortened(l.reason, maxTextBytes), shortened(l.details, maxTextBytes)
		}
		return repeated
	}
	src := s.sources[sourceKey]
	if src == nil {
		if len(s.sources) >= s.total {
			s.unattributed.event = l.event
			s.unattributed.count++
			return beyondLimit
		}
		src = &source{line: line{subject: from}.bounded()}
		s.sources[sourceKey] = src
	}
	if src.subjects >= s.perSource || src.subjects > 0 && len(s.subjects) >= s.total {
		src.count++
		return beyondLimit
	}
	src.subjects++
	s.subjects[key] = &repetition{l.bounded(), src}
	return first
}

// flush returns the counts since the last flush, and forgets the subjects that did not repeat.
func (s *summary) flush() (repetitions, omitted []line) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.subjects, func(_ uint64, r *repetition) bool {
		if r.count == 0 {
			r.source.subjects--
			return true
		}
		repetitions = append(repetitions, r.line)
		r.count = 0
		return false
	})
	report := func(l *line) {
		if l.count > 0 {
			l.outcome = outcomeOmitted
			omitted = append(omitted, *l)
			l.count = 0
		}
	}
	maps.DeleteFunc(s.sources, func(_ uint64, src *source) bool {
		report(&src.line)
		return src.subjects == 0
	})
	report(&s.unattributed)
	return repetitions, omitted
}
