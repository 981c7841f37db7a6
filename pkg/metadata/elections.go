package metadata

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
)

// ElectionKind says by what right a leader was elected.
type ElectionKind uint8

// The kinds. By the last two records may have been lost that were acknowledged (KAFKA-18940).
const (
	ElectedInSync    ElectionKind = iota // it was in the ISR, or joined it with the same record
	ElectedEligible                      // it was in the ELR
	ElectedLastKnown                     // it led last, with nobody in sync or eligible
	ElectedUnclean                       // it was out of sync
)

// String names the kind as metrics do.
func (k ElectionKind) String() string {
	return [...]string{"isr", "elr", "last_known", "unclean"}[k]
}

// Lossy says whether records may have been lost.
func (k ElectionKind) Lossy() bool { return k >= ElectedLastKnown }

// Election is a leader that a record gave a partition.
type Election struct {
	Partition   ident.TopicPartition
	Leader      ident.NodeID
	LeaderEpoch ident.Epoch
	Kind        ElectionKind
}

// Elections returns the elections among the replayed records, in their order: also those that a later record of the delta
// hides. A snapshot tells of none. The first leader of a partition is not elected.
func (d *Delta) Elections() []Election { return d.elections }

// noteElection looks at one change.
func (d *Delta) noteElection(id ident.TopicPartition, old, next *Partition) {
	if next.Leader == old.Leader || next.Leader == ident.NoNode || d.filling {
		return
	}
	e := Election{Partition: id, Leader: next.Leader, LeaderEpoch: next.LeaderEpoch}
	switch {
	// Without an ELR, the last in-sync replica stays in the ISR even if it returns with an empty volume.
	case slices.Contains(old.ISR, e.Leader) && (next.RecoveryState != Recovering || old.RecoveryState == Recovering):
	case slices.Contains(old.ELR, e.Leader) && next.RecoveryState == old.RecoveryState:
		e.Kind = ElectedEligible
	case next.RecoveryState != Recovering:
	case slices.Equal(old.LastKnownELR, []ident.NodeID{e.Leader}):
		e.Kind = ElectedLastKnown
	default:
		e.Kind = ElectedUnclean
	}
	d.elections = append(d.elections, e)
}
