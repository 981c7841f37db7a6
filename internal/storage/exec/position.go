package exec

import (
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/logposition"
	"github.com/highwater-io/highwater/pkg/replication"
)

// Position describes the end of the log. A corrupt tail is not part of it.
func (p *Partition) Position() logposition.Position {
	end, corrupt := p.log.EndOffset(), int64(0)
	for _, d := range p.log.Damage() {
		if d.To == end {
			end = d.From
		} else {
			corrupt += int64(d.To - d.From)
		}
	}
	return logposition.New(end, corrupt, p.Epochs())
}

// Leaderless reports whether the replica is usable and knows that the leader epoch has no leader. Its position is then
// final for that epoch.
func (p *Partition) Leaderless(epoch ident.Epoch) bool {
	return p.core.Role() == replication.Idle && p.core.LeaderEpoch() == epoch
}
