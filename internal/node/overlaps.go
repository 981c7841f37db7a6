package node

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/printable"
	"github.com/highwater-io/highwater/pkg/kafka/activity"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// overlapInterval bounds how long a connection outlasts its previous password, and how often a User's status can change.
const overlapInterval = 2 * time.Second

// followOverlaps expires previous passwords, and reports their use to the operator, until ctx ends.
func (n *Node) followOverlaps(ctx context.Context) {
	if n.broker.authenticator == nil {
		return
	}
	loop.Every(ctx, overlapInterval, func() {
		overlaps := n.broker.authenticator.CheckOverlaps()
		var old []activity.Connection
		if len(overlaps) > 0 {
			old = n.broker.meter.Connections(activity.ConnectionFilter{OldPassword: true}, func(string) bool { return false }).Connections
		}
		n.metrics.authentications.ObserveOldPasswords(len(old))
		if n.facts.SetOverlaps(overlapReport(overlaps, old)) {
			n.facts.Add(nodeapi.Fact{Kind: nodeapi.OverlapsChanged, Time: n.clock.Wall().UTC(), Replica: n.cfg.NodeID})
		}
	})
}

// overlapReport adds the connections with an old password to the overlaps of their users.
func overlapReport(overlaps map[string]*nodeapi.PasswordOverlap, old []activity.Connection) (report []nodeapi.PasswordOverlap) {
	for _, c := range old {
		if o := overlaps[strings.TrimPrefix(c.Principal, "User:")]; o != nil {
			o.Add(1, nodeapi.OverlapClient{ID: fmt.Sprintf("%.100s", printable.Escape(c.ID)), Host: c.Host})
		}
	}
	for _, user := range slices.Sorted(maps.Keys(overlaps))[:min(len(overlaps), nodeapi.MaxOverlaps)] {
		report = append(report, *overlaps[user])
	}
	return report
}
