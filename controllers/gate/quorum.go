package gate

import (
	"fmt"
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
)

func (g *Gate) votes(id ident.NodeID) bool {
	return slices.ContainsFunc(g.cluster.Voters, func(v Voter) bool { return v.ID == id })
}

func (g *Gate) majority() int { return len(g.cluster.Voters)/2 + 1 }

// soleVoter is true only if the spec has one voter too. A quorum that is growing will soon tolerate a loss.
func (g *Gate) soleVoter() bool { return len(g.cluster.Voters) == 1 && g.cluster.WantedVoters == 1 }

// caughtUp counts the caught-up voters that remain after some nodes have been stopped.
func (g *Gate) caughtUp(stopped []ident.NodeID) (n int) {
	for _, v := range g.cluster.Voters {
		if v.CaughtUp && g.remains(v.ID, stopped) {
			n++
		}
	}
	return n
}

func (g *Gate) quorumObstacle(id ident.NodeID, stopped []ident.NodeID) string {
	switch {
	case slices.Contains(g.cluster.ChangingVoters, id):
		return "a change of the voter set is in progress"
	case !g.votes(id) || g.soleVoter():
		return ""
	}
	left := g.caughtUp(stopped)
	if left >= g.majority() {
		return ""
	}
	text := fmt.Sprintf("the metadata quorum would have %d caught-up voters and needs %d", left, g.majority())
	for _, v := range g.cluster.Voters {
		if !slices.Contains(stopped, v.ID) && (!v.CaughtUp || !g.remains(v.ID, nil)) {
			text += fmt.Sprintf("; voter %d is down or behind", v.ID)
		}
	}
	return text
}
