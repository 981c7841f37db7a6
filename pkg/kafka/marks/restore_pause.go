package marks

import (
	"cmp"
	"iter"
	"math"
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

const (
	pausesPrefix = "pauses."
	// maxPauses limits Pauses. Beyond it, the time between the oldest 2 counts as paused, which keeps data longer.
	maxPauses = 32
)

// Pause is a period that a topic spent in a backup, or deleted. Its times are in ms since 1970.
type Pause struct {
	FromMs int64 `json:"fromMs"`
	ToMs   int64 `json:"toMs"`
}

// Pauses are the periods during which a topic's data did not age, in order and disjoint. They apply to everything that
// expires by its timestamp: records, tombstones, transaction markers and group offsets. A restored topic inherits those
// of its source, so no chain of restores shortens the life of its data.
//
// For example, a record is written on day 0 with 7 days of retention. A restore point of day 2 is restored on day 12,
// and a point of that copy from day 13 on day 20. With the pauses 2-12 and 13-20, the record expires on day 24.
type Pauses []Pause

// With returns the union with another period. It does not modify ps.
func (ps Pauses) With(fromMs, toMs int64) Pauses {
	if toMs <= fromMs {
		return ps
	}
	all := append(slices.Clone(ps), Pause{fromMs, toMs})
	slices.SortFunc(all, func(a, b Pause) int { return cmp.Compare(a.FromMs, b.FromMs) })
	union := all[:1]
	for _, p := range all[1:] {
		if last := &union[len(union)-1]; p.FromMs <= last.ToMs {
			last.ToMs = max(last.ToMs, p.ToMs)
		} else {
			union = append(union, p)
		}
	}
	surplus := max(len(union)-maxPauses, 0)
	union[surplus].FromMs = union[0].FromMs
	return union[surplus:]
}

// After returns how many ms were paused after a time.
func (ps Pauses) After(ms int64) (paused int64) {
	for _, p := range ps {
		paused += max(p.ToMs-max(p.FromMs, ms), 0)
	}
	return paused
}

// Extend converts a limit on the age of data into one on the wall-clock time since its timestamp. A pause stops
// extending the limit once all data from before it has reached that age. A negative limit means none, and stays.
func (ps Pauses) Extend(limitMs, nowMs int64) int64 {
	for _, p := range slices.Backward(ps) {
		if limitMs < 0 || nowMs-limitMs >= p.ToMs {
			break
		}
		limitMs += min(p.ToMs-p.FromMs, math.MaxInt64-limitMs)
	}
	return limitMs
}

// PausesOf returns the pauses of a topic. That of its last restore lasts until nowMs while the topic has its Mark, after
// which the controller stores it.
func PausesOf(image *metadata.Image, name string, nowMs int64) Pauses {
	topic, exists := image.Topic(name)
	if !exists || restoreConfigs(image).Len() == 0 {
		return nil
	}
	pauses := StoredPauses(image, topic.ID)
	source := SourceOf(image, name)
	if source.StartedAtMs == 0 || !WasRestored(image, name) {
		return pauses
	}
	end := source.StartedAtMs
	if _, restoring := RestoreOf(image, name); restoring {
		end = max(end, nowMs)
	}
	return pauses.With(source.AtMs, end)
}

// StoredPauses returns those that the metadata has for a topic, which may be a deleted one.
func StoredPauses(image *metadata.Image, topic ident.UUID) Pauses {
	pauses, _ := readRestore[Pauses](image, pausesPrefix+topic.String())
	return pauses
}

// WithPauses iterates over the ids that have StoredPauses.
func WithPauses(image *metadata.Image) iter.Seq[ident.UUID] { return idsWith(image, pausesPrefix) }

// Records returns the record that stores the pauses of a topic, or none if there are no pauses.
func (ps Pauses) Records(topic ident.UUID) []metadata.Record {
	if len(ps) == 0 {
		return nil
	}
	return []metadata.Record{restoreRecord(pausesPrefix+topic.String(), encodeRestore(ps))}
}

// PausesRemoval returns the record that removes the pauses of a deleted topic.
func PausesRemoval(topic ident.UUID) *metadata.ConfigRecord {
	return restoreRecord(pausesPrefix+topic.String(), nil)
}
