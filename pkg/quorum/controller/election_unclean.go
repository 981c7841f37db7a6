package controller

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/logposition"
)

// electLongestLog decides the elections that can lose records: those that the topic or a request allows, and the one
// that the return of the last known leader triggers.
func (ch *change) electLongestLog() (ident.NodeID, electedFrom) {
	if ch.designated != ident.NoNode {
		return ch.designated, fromUnclean
	}
	favorite := ch.lastKnownCandidate()
	if favorite == ident.NoNode && ch.election != electUnclean {
		return ident.NoNode, fromNobody
	}
	if favorite == ident.NoNode && len(ch.isr) == 0 {
		favorite = ch.electAmong(ch.elr, ch.leadDamaged)
	}
	candidates := ch.candidates(favorite)
	if len(candidates) == 0 {
		return ident.NoNode, fromNobody
	}
	if ch.awaitsPositions(candidates) {
		return ident.NoNode, afterSurvey
	}
	first := candidates[0]
	if first.ID == favorite && !first.Known {
		return favorite, fromUnclean // it once had every committed record, and no report shows that it lost any
	}
	if ch.election != electUnclean {
		// Nothing allows discarding the last leader's records. A higher last epoch is not enough: it may belong to
		// uncommitted records of an earlier leader that has not truncated them yet.
		if len(first.Epochs) == 0 && first.End > 0 {
			return first.ID, fromUnclean // its records are all deleted, so no other log can be shown to continue it
		}
		candidates = slices.DeleteFunc(candidates, func(c logposition.Candidate) bool {
			return !c.Known || first.CommonEnd(c.Position) < first.End
		})
	}
	logposition.Rank(candidates)
	return candidates[0].ID, fromUnclean
}

// candidates returns the live replicas in the order that decides between equal or unknown positions: the favorite, intact
// replicas, corrupt ones, and those that lost their directory.
func (ch *change) candidates(favorite ident.NodeID) []logposition.Candidate {
	var candidates []logposition.Candidate
	isFavorite := func(id ident.NodeID) bool { return id == favorite }
	for _, matches := range []func(ident.NodeID) bool{isFavorite, ch.lead, ch.leadDamaged, ch.alive} {
		for _, id := range ch.replicas {
			if matches(id) && !slices.ContainsFunc(candidates, func(c logposition.Candidate) bool { return c.ID == id }) {
				candidates = append(candidates, ch.controller.position(ch.tp, ch.old, id))
			}
		}
	}
	return candidates
}

// lastKnownCandidate returns the last leader if it may lead (KAFKA-19522) and no replica is known to hold every committed
// record. A preferred election never loses records, so it has no such candidate.
func (ch *change) lastKnownCandidate() ident.NodeID {
	known := ch.old.LastKnownELR
	if !ch.keepsELR || ch.election == electPreferred || len(ch.isr) > 0 || len(ch.elr) > 0 || len(known) != 1 || !slices.Contains(ch.replicas, known[0]) {
		return ident.NoNode
	}
	if id := known[0]; ch.lead(id) || ch.leadDamaged(id) {
		return id
	}
	return ident.NoNode
}
