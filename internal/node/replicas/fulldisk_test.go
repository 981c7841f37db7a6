package replicas

import (
	"testing"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestFullBrokerIsUnfencedOnlyAsALastResort(t *testing.T) {
	var (
		leadsAlone  = &metadata.Partition{Leader: 1, ISR: []ident.NodeID{1}}
		leadsOthers = &metadata.Partition{Leader: 1, ISR: []ident.NodeID{1, 2}}
		inSync      = &metadata.Partition{Leader: 2, ISR: []ident.NodeID{2, 1}}
		outOfSync   = &metadata.Partition{Leader: 2, ISR: []ident.NodeID{2, 3}}
		leaderless  = &metadata.Partition{Leader: ident.NoNode}
		eligible    = &metadata.Partition{Leader: ident.NoNode, ELR: []ident.NodeID{2, 1}}
		lastInSync  = &metadata.Partition{Leader: ident.NoNode, ISR: []ident.NodeID{1}}
		awaitsELR   = &metadata.Partition{Leader: ident.NoNode, ELR: []ident.NodeID{2}}
		awaitsISR   = &metadata.Partition{Leader: ident.NoNode, ISR: []ident.NodeID{2}}
	)
	for name, c := range map[string]struct {
		hosted []*metadata.Partition
		want   bool
	}{
		"no replicas":                  {nil, false},
		"other brokers lead":           {[]*metadata.Partition{outOfSync}, false},
		"a partition has no leader":    {[]*metadata.Partition{outOfSync, leaderless}, true},
		"an eligible leader replica":   {[]*metadata.Partition{eligible}, true},
		"the last in-sync replica":     {[]*metadata.Partition{lastInSync}, true},
		"it would lose records":        {[]*metadata.Partition{awaitsELR, awaitsISR}, false},
		"the only in-sync replica":     {[]*metadata.Partition{leadsAlone, outOfSync}, true},
		"another replica could lead":   {[]*metadata.Partition{leadsAlone, leadsOthers}, false},
		"acks=all would wait for this": {[]*metadata.Partition{leaderless, inSync}, false},
	} {
		if got := isLastResort(1, c.hosted); got != c.want {
			t.Errorf("%s: %t, want %t", name, got, c.want)
		}
	}
}
