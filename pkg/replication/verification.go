package replication

import "github.com/highwater-io/highwater/pkg/ident"

// verification is a check of the whole log that a reassignment waits for before it removes other replicas.
//
// Invariant LastCopy: a replica can be corrupt without knowing it, and those that are removed may have the only intact
// copy. If the check finds corruption, the replica first repairs itself from them. It then reports the result by
// assigning itself to the directory that it already has.
type verification struct {
	state verificationState
	// reportedAt is the partition epoch of the last report.
	reportedAt int32
}

type verificationState uint8

const (
	notVerifying verificationState = iota
	verifying
	verified
)

// update starts the check when the metadata requests it, and discards its result when the reassignment ends.
func (v *verification) update(partition *partitionState, out *Effects) {
	switch {
	case !partition.Verify:
		v.state = notVerifying
	case v.state == notVerifying:
		v.state = verifying
		out.Verify = true
	}
}

func (v *verification) finish() {
	if v.state == verifying {
		v.state = verified
	}
}

// report returns whether an intact replica should report that it is verified. The controller does not store a report that
// arrives while another target replica is out of sync, so it is repeated in each partition epoch.
func (v *verification) report(partition *partitionState, self ident.NodeID, out *Effects) bool {
	// Without a leader, the ISR can have a broker that has since lost its volume. An assignment would let it lead.
	if v.state != verified || !partition.inISR(self) || partition.Leader == ident.NoNode {
		return false
	}
	if v.reportedAt != partition.PartitionEpoch {
		v.reportedAt = partition.PartitionEpoch
		out.Directory = true
	}
	return true
}
