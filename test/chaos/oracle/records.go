package oracle

import (
	"fmt"
	"maps"
	"slices"
)

// This file decides whether a read_committed consumer got exactly what was committed. It imports only the standard
// library, so that it cannot share a mistake with the product.

// Record is a record at its offset. A tombstone has an empty value.
type Record struct {
	Offset     int64
	Key, Value string
}

// Log is the model of a partition, built only from what clients were acknowledged. It holds for every copy.
type Log struct {
	// Start is the highest offset of an acknowledged DeleteRecords.
	Start int64
	// Records are the committed records, in any order. Aborted and open transactions have none.
	Records []Record
	// Compacted allows the absence of a record whose key has a later one. Tombstones do not expire.
	Compacted bool
	// Groups are the committed offsets.
	Groups map[string]int64
}

// Clone returns a copy that later changes do not affect.
func (l *Log) Clone() Log {
	return Log{l.Start, slices.Clone(l.Records), l.Compacted, maps.Clone(l.Groups)}
}

// View is what a consumer got from one copy of a partition.
type View struct {
	// End is the last stable offset.
	End         int64
	LeaderEpoch int32
	Records     []Record
	Groups      map[string]int64
}

// Kind classifies a Difference.
type Kind string

// The kinds of differences.
const (
	Lost        Kind = "lost"              // committed, but absent below the end
	Exposed     Kind = "exposed"           // never committed at that offset
	Disordered  Kind = "out of order"      // repeated, or after a higher offset
	Resurrected Kind = "resurrected"       // back after compaction had removed it
	Behind      Kind = "beyond the end"    // committed, but the copy ends earlier
	Undeleted   Kind = "below the start"   // readable after DeleteRecords
	WrongOffset Kind = "at a wrong offset" // a group
)

// Final reports whether the difference is wrong even in a copy that lags.
func (k Kind) Final() bool { return k != Behind && k != Undeleted && k != WrongOffset }

// Difference summarizes the deviations of one kind.
type Difference struct {
	Kind   Kind
	Detail string
}

func (d Difference) String() string { return string(d.Kind) + ": " + d.Detail }

// Compare returns the differences between the model and a view. Only records in a reported range may be missing, and
// no report excuses any other difference. earlier is a previous view of the same copy, or the zero View.
func (l *Log) Compare(view, earlier View, reported []Range) (differences []Difference) {
	found := map[Kind][]Record{}
	committed, got, had := setOf(l.Records), setOf(view.Records), setOf(earlier.Records)
	for i, r := range view.Records {
		switch {
		case i > 0 && r.Offset <= view.Records[i-1].Offset:
			found[Disordered] = append(found[Disordered], r)
		case !committed[r]:
			found[Exposed] = append(found[Exposed], r)
		case r.Offset < l.Start:
			found[Undeleted] = append(found[Undeleted], r)
		// Each replica compacts its own log, so another leader may still have a replaced value.
		case l.Compacted && view.LeaderEpoch == earlier.LeaderEpoch && r.Offset < earlier.End && !had[r]:
			found[Resurrected] = append(found[Resurrected], r)
		}
	}
	for _, r := range l.Required() {
		_, excused := Find(reported, r.Offset)
		switch {
		case got[r] || excused:
		case r.Offset >= view.End:
			found[Behind] = append(found[Behind], r)
		default:
			found[Lost] = append(found[Lost], r)
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(found)) {
		records := found[kind]
		first, last := records[0], records[len(records)-1]
		differences = append(differences, Difference{kind, fmt.Sprintf("%d records from offset %d (%s=%.40q) to %d",
			len(records), first.Offset, first.Key, first.Value, last.Offset)})
	}
	if !maps.Equal(view.Groups, l.Groups) {
		detail := fmt.Sprintf("the groups have %v, but committed %v", view.Groups, l.Groups)
		differences = append(differences, Difference{WrongOffset, detail})
	}
	return differences
}

// Required returns the records that neither DeleteRecords nor compaction may have removed.
func (l *Log) Required() []Record {
	latest := map[string]int64{}
	for _, r := range l.Records {
		latest[r.Key] = max(latest[r.Key], r.Offset)
	}
	return slices.DeleteFunc(slices.Clone(l.Records), func(r Record) bool {
		return r.Offset < l.Start || l.Compacted && r.Offset < latest[r.Key]
	})
}

// End returns the offset after the last committed record.
func (l *Log) End() (end int64) {
	for _, r := range l.Records {
		end = max(end, r.Offset+1)
	}
	return end
}

func setOf(records []Record) map[Record]bool {
	set := make(map[Record]bool, len(records))
	for _, r := range records {
		set[r] = true
	}
	return set
}
