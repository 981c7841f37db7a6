package controller

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// Mutant names a rule that a Controller breaks on purpose. The simulator sets one to see that it is caught; its zero
// value, the only one outside of that, breaks none.
type Mutant string

// These switches are public API; write a new mutant as an overlay in test/sim.
const (
	// MutateMemberEpoch: a proposed member may have another broker epoch than its registration.
	MutateMemberEpoch Mutant = "member-epoch"
	// MutateLeaderEpoch: a proposal may be of an earlier leadership of whoever leads now. (With each leader epoch comes a
	// partition epoch: looking at that alone refuses it too.)
	MutateLeaderEpoch Mutant = "leader-epoch"
	// MutatePartitionEpoch: a proposal may be of an earlier partition epoch.
	MutatePartitionEpoch Mutant = "partition-epoch"
	// MutateFencedMember: a proposed member may be fenced or shutting down.
	MutateFencedMember Mutant = "fenced-member"
	// MutateKeepLeaderEpoch: the leader epoch stays when a replica leaves and the leader does not.
	MutateKeepLeaderEpoch Mutant = "keep-leader-epoch"
	// MutateStaleSession: a heartbeat of an earlier registration renews the session of the present one.
	MutateStaleSession Mutant = "stale-session"
	// MutateUncleanRestart: a node that may have lost records stays eligible to lead.
	MutateUncleanRestart Mutant = "unclean-restart"
	// MutateUnmarkedUnclean: an unclean election looks like any other.
	MutateUnmarkedUnclean Mutant = "unmarked-unclean"
	// MutateRemoveFirst: a reassignment takes the old replicas away before the new ones are in sync.
	MutateRemoveFirst Mutant = "remove-first"
	// MutateGiveUpThin: a reassignment is given up though too few would be left that hold what is acknowledged.
	MutateGiveUpThin Mutant = "give-up-thin"
)

// mutatedCheck is checkProposal without the check that the mutant omits.
func (s *state) mutatedCheck(
	p *metadata.Partition, sender ident.NodeID, proposal kmsg.AlterPartitionRequestTopicPartition, members []member,
) *kerr.Error {
	switch s.mutant {
	case MutateLeaderEpoch:
		proposal.LeaderEpoch = max(proposal.LeaderEpoch, int32(p.LeaderEpoch))
		fallthrough
	case MutatePartitionEpoch:
		proposal.PartitionEpoch = max(proposal.PartitionEpoch, p.PartitionEpoch)
	case MutateMemberEpoch:
		members = slices.Clone(members)
		for i := range members {
			members[i].epoch = -1
		}
	}
	code := s.checkProposal(p, sender, &proposal, members)
	if s.mutant == MutateFencedMember && code != nil && code.Code == kerr.IneligibleReplica.Code &&
		!slices.ContainsFunc(members, func(m member) bool { return !s.holdsLog(p, m) }) {
		return nil
	}
	return code
}

// mutateRecord removes the part of a partition change that the mutant omits.
func (ch *change) mutateRecord(r *metadata.PartitionChangeRecord, from electedFrom) {
	switch {
	case ch.mutant == MutateKeepLeaderEpoch && r.Leader == ch.old.Leader:
		r.Leader = metadata.NoLeaderChange
	case ch.mutant == MutateUnmarkedUnclean && from == fromUnclean:
		r.LeaderRecoveryState = metadata.NoLeaderRecoveryChanged
	}
}
