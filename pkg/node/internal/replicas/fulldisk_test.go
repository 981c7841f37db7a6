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
	)
	for name, c := range map[string]struct {
		hosted []*metadata.Partition
		want   bool
	}{
		"no replicas":                  {nil, false},
		"other brokers lead":           {[]*metadata.Partition{outOfSync}, false},
		"a partition has no leader":    {[]*metadata.Partition{outOfSync, leaderless}, true},
		"the only in-sync replica":     {[]*metadata.Partition{leadsAlone, outOfSync}, true},
		"another replica could lead":   {[]*metadata.Partition{leadsAlone, leadsOthers}, false},
		"acks=all would wait for this": {[]*metadata.Partition{leaderless, inSync}, false},
	} {
		if got := isLastResort(1, c.hosted); got != c.want {
			t.Errorf("%s: %t, want %t", name, got, c.want)
		}
	}
}
