package controller

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// Eligible leader replicas, or ELR (KIP-966 part 1). A leader does not advance its high watermark while the ISR is below
// min ISR. A replica whose departure leaves the ISR below min ISR therefore has every committed record for as long as the
// ISR stays that small. It is eligible: if the ISR becomes empty, it can lead without data loss. The partition is then
// available again when any eligible replica returns, not only the last member of the ISR.
//
// Eligibility ends when the ISR reaches min ISR, when the replica may have lost records in an unclean shutdown, or when
// min ISR changes (configs_elr.go). With eligible.leader.replicas.version 0, the controller keeps no ELR.

// effectiveMinISR applies the leader's rule, metadata.Partition.EffectiveMinISR, to the desired replicas.
func (ch *change) effectiveMinISR() int {
	after := metadata.Partition{Replicas: ch.replicas, Adding: ch.adding}
	return after.EffectiveMinISR(ch.minISR)
}

// eligible returns the ELR after the change but before any election, in the order of the replicas.
func (ch *change) eligible() []ident.NodeID {
	if !ch.keepsELR || len(ch.isr) >= ch.effectiveMinISR() {
		return nil
	}
	var elr []ident.NodeID
	for _, id := range ch.replicas {
		was := slices.Contains(ch.old.ELR, id) || slices.Contains(ch.old.ISR, id)
		if was && id != ch.unclean && !slices.Contains(ch.isr, id) {
			elr = append(elr, id)
		}
	}
	return elr
}

// settleELR updates the ELR after the election. It excludes the members of the ISR, and is empty if the leader can commit.
// While there is a leader, it also excludes corrupt replicas, which may discard a corrupt tail. Without a leader,
// they may have the only copies.
func (ch *change) settleELR(leader ident.NodeID) {
	ch.lastKnown = ch.lastKnownLeader(leader)
	if len(ch.isr) >= ch.effectiveMinISR() {
		ch.elr = nil
	}
	ch.elr = slices.DeleteFunc(ch.elr, func(id ident.NodeID) bool {
		return slices.Contains(ch.isr, id) || leader != ident.NoNode && ch.damaged(id)
	})
}

// lastKnownLeader returns the previous leader while the partition has none. In metadata from before the ELR, that is the
// replica that stayed in the ISR.
func (ch *change) lastKnownLeader(leader ident.NodeID) []ident.NodeID {
	known := ch.old.LastKnownELR
	switch {
	case !ch.keepsELR || leader != ident.NoNode:
		return nil
	case ch.old.Leader != ident.NoNode:
		known = []ident.NodeID{ch.old.Leader}
	case len(known) == 0 && len(ch.isr) == 0 && len(ch.old.ISR) == 1:
		known = ch.old.ISR
	}
	if len(known) == 1 && !slices.Contains(ch.replicas, known[0]) {
		return nil
	}
	return known
}

// dropsBelowMinISR reports whether the change removes a replica that has all committed records, in the ISR or the ELR,
// and leaves fewer such replicas than min ISR. Fewer than min ISR host crashes could then lose acknowledged records. A
// topic that allows unclean elections accepts that risk. Kafka permits such a change; KAFKA-14424 has what it rejects.
func (ch *change) dropsBelowMinISR() bool {
	if ch.election == electUnclean {
		return false
	}
	intact, drops := 0, false
	for _, id := range slices.Concat(ch.old.ISR, ch.old.ELR) {
		switch {
		case !slices.Contains(ch.replicas, id):
			drops = true
		case !ch.damaged(id):
			intact++
		}
	}
	return drops && intact < ch.effectiveMinISR()
}

// losesCleanLeader reports whether the change empties the ISR and either leaves a partition without its leader, or removes
// the last replicas that could lead without data loss. Unlike dropsBelowMinISR, it applies even if unclean elections are
// allowed.
func (ch *change) losesCleanLeader() bool {
	if len(ch.isr) > 0 {
		return false
	}
	ch.elr = ch.eligible()
	leader, from := ch.elect()
	switch {
	case leader != ident.NoNode, from == afterSurvey && ch.keepsELR: // Without ELR, the ISR cannot be empty during a survey.
		return false
	case !ch.keepsELR || ch.old.Leader != ident.NoNode:
		return true
	case len(ch.elr) > 0:
		return false
	}
	return len(ch.old.ISR) > 0 || len(ch.old.ELR) > 0 || len(ch.lastKnownLeader(leader)) < len(ch.old.LastKnownELR)
}
