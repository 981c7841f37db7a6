package controller

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// electedFrom is the group from which a leader was elected.
type electedFrom int8

const (
	fromNobody  electedFrom = iota // there is no leader
	fromISR                        // it is in sync
	fromELR                        // it left the ISR and holds all that is committed
	fromUnclean                    // it may lack committed records, even if it led last
	afterSurvey                    // there is no leader until the replicas have reported their log positions
)

// elect returns the leader after the change, and its group. It modifies nothing.
func (ch *change) elect() (ident.NodeID, electedFrom) {
	for _, may := range []func(ident.NodeID) bool{ch.lead, ch.leadDamaged} { // Even a corrupt member has more than any other replica.
		if id := ch.electAmong(ch.isr, may); id != ident.NoNode {
			return id, fromISR
		}
	}
	if len(ch.isr) == 0 {
		if id := ch.electAmong(ch.elr, ch.lead); id != ident.NoNode {
			return id, fromELR
		}
		// A corrupt member may lack the end of its log. An intact one that returned later would truncate to match it.
		if id := ch.electAmong(ch.elr, ch.leadDamaged); id != ident.NoNode && !slices.ContainsFunc(ch.elr, ch.online) {
			return id, fromELR
		}
	}
	return ch.electLongestLog()
}

// electAmong returns the first member that may lead, in this order: the preferred replica in a preferred election, the
// current leader, the heir, and the other replicas.
func (ch *change) electAmong(members []ident.NodeID, may func(ident.NodeID) bool) ident.NodeID {
	valid := func(id ident.NodeID) bool { return slices.Contains(members, id) && may(id) }
	if ch.election == electPreferred && len(ch.replicas) > 0 && valid(ch.replicas[0]) {
		return ch.replicas[0]
	}
	if slices.Contains(ch.replicas, ch.old.Leader) && valid(ch.old.Leader) {
		return ch.old.Leader
	}
	if slices.Contains(ch.replicas, ch.heir) && valid(ch.heir) {
		return ch.heir
	}
	if i := slices.IndexFunc(ch.replicas, valid); i >= 0 {
		return ch.replicas[i]
	}
	return ident.NoNode
}

// install applies the result of the election to the desired state.
func (ch *change) install(leader ident.NodeID, from electedFrom) {
	switch from {
	case fromELR:
		ch.isr = []ident.NodeID{leader}
		ch.completeReassignment() // If this replica is the whole target, no AlterPartition will follow.
	case fromUnclean: // the partition is RECOVERING until its leader reports otherwise (KAFKA-18940)
		ch.isr = []ident.NodeID{leader}
		ch.elr = nil
		ch.recovery = metadata.Recovering
		if !ch.online(leader) && !ch.damaged(leader) {
			ch.setDirectory(leader, ch.dir(leader))
		}
	case fromNobody, fromISR, afterSurvey:
	}
	ch.settleELR(leader)
}
