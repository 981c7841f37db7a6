package txn

import (
	"slices"
	"strings"
)

// Marker is the outcome of a transaction, which each of its partitions must receive.
type Marker struct {
	ID       string
	Producer Producer
	Commit   bool
	// Version tells a partition whether the marker's epoch is higher than the transaction's.
	Version Version
	// Partitions must not be modified.
	Partitions []Partition
	// StartMillis is when the transaction began, in ms since 1970.
	StartMillis int64

	// entry identifies the transaction, which the producer does not in the old protocol.
	entry *entry
}

// startMarkers stores an entry in a Prepare state and queues its marker.
func (s *Shard) startMarkers(id string, prepared *entry) {
	if len(prepared.partitions()) == 0 {
		s.complete(id, prepared)
		return
	}
	s.store(id, prepared)
	s.queueMarker(id, prepared)
}

func (s *Shard) queueMarker(id string, e *entry) {
	s.markers = append(s.markers, Marker{
		ID: strings.Clone(id), Producer: e.producer, Commit: e.state == prepareCommit, Version: e.version, Partitions: e.partitions(),
		StartMillis: e.startMillis, entry: e,
	})
}

// TakeMarkers returns the markers whose decisions are committed, each once. The owner calls it after Activate and
// Committed. It writes them with the shard's current leader epoch as the coordinator epoch, and retries for as long as it leads.
func (s *Shard) TakeMarkers() []Marker {
	n := 0
	for n < len(s.markers) && s.journal.IsCommitted(s.markers[n].entry.sequence) {
		n++
	}
	due := slices.Clone(s.markers[:n])
	if s.markers = slices.Delete(s.markers, 0, n); len(s.markers) == 0 {
		s.markers = nil
	}
	return due
}

// MarkerWritten reports that each partition has committed a marker or no longer exists. A repeated call has no effect.
func (s *Shard) MarkerWritten(now Time, m Marker) {
	s.now = now
	if e := s.entries[m.ID]; e != nil && e == m.entry {
		s.measureMarkers(e)
		s.complete(m.ID, e)
		s.resumeDelayed(func(a delayedAddition) bool { return a.request.ID == m.ID })
	}
}

func (s *Shard) complete(id string, prepared *entry) {
	next, event := *prepared, Aborted
	next.state, next.producer, next.open = completeAbort, prepared.successor(), nil
	if prepared.state == prepareCommit {
		next.state, event = completeCommit, Committed
	}
	s.store(id, &next)
	s.cfg.Observe(event, id)
}
