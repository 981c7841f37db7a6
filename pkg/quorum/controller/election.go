package controller

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// electedFrom says by what right a leader leads.
type electedFrom int8

const (
	fromNobody  electedFrom = iota // there is no leader
	fromISR                        // it is in sync
	fromELR                        // it left the ISR and holds all that is committed
	fromUnclean                    // it may lack committed records, even if it led last
	afterSurvey                    // there is no leader until the replicas have reported their log positions
)

// elect returns who leads after the change, and by what right. Nothing is changed by it.
func (ch *change) elect() (ident.NodeID, electedFrom) {
	for _, may := range []func(ident.NodeID) bool{ch.lead, ch.leadDamaged} { // a damaged member still has more than anybody outside
		if id := ch.electAmong(ch.isr, may); id != ident.NoNode {
			return id, fromISR
		}
	}
	if len(ch.isr) == 0 {
		if id := ch.electAmong(ch.elr, ch.lead); id != ident.NoNode {
			return id, fromELR
		}
		// A damaged member may lack its log's end, and a whole one that comes back later would be cut to that.
		if id := ch.electAmong(ch.elr, ch.leadDamaged); id != ident.NoNode && !slices.ContainsFunc(ch.elr, ch.online) {
			return id, fromELR
		}
	}
	return ch.electLongestLog()
}

// electAmong returns the member that leads: the preferred replica where it is asked for, who leads already, the heir,
// else the first in the order of the replicas.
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

// install sets the targets to what the election makes of them.
func (ch *change) install(leader ident.NodeID, from electedFrom) {
	switch from {
	case fromELR:
		ch.isr = []ident.NodeID{leader}
		ch.completeReassignment() // to this replica alone: no change of the ISR is going to follow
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
