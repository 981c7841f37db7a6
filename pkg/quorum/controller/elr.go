package controller

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// Eligible leader replicas (KIP-966 part 1). A leader's high watermark stands while the ISR is smaller than the
// effective min ISR. Whoever leaves the ISR then, or takes it there, holds all that is committed for as long as the ISR
// stays that small: it is eligible, and leads without loss once nobody is in sync any more. So the ISR may become
// empty, and a partition is available again when any of them is back, not only the one that was in sync last.
//
// Three things end it: the ISR reaches the min ISR, so that the high watermark may move; the replica loses records, as
// a machine that dies does with its page cache; the min ISR changes (configs_elr.go).
//
// At level 0 none of it is kept.

// effectiveMinISR is the partition's own: partitions of one topic may differ in their number of replicas. It is the rule
// that the leader goes by (metadata.Partition.EffectiveMinISR), of the partition as it will be.
func (ch *change) effectiveMinISR() int {
	after := metadata.Partition{Replicas: ch.replicas, Adding: ch.adding}
	return after.EffectiveMinISR(ch.minISR)
}

// eligible returns who is after the change, in the order of the replicas, if nobody is elected.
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

// settleELR ends the change with the leader that is elected: who is in sync with it is not eligible besides, and
// nobody is where it may commit on its own. While somebody leads, a damaged replica is not either: it cuts its log to
// be refilled. Without a leader it may be all there is.
func (ch *change) settleELR(leader ident.NodeID) {
	ch.lastKnown = ch.lastKnownLeader(leader)
	if len(ch.isr) >= ch.effectiveMinISR() {
		ch.elr = nil
	}
	ch.elr = slices.DeleteFunc(ch.elr, func(id ident.NodeID) bool {
		return slices.Contains(ch.isr, id) || leader != ident.NoNode && ch.damaged(id)
	})
}

// lastKnownLeader is who led last, kept while nobody leads. In a log from before there were eligible leader replicas it
// is the one that stayed in the ISR.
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
