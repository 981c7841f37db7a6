package admission

import (
	"sync/atomic"

	"github.com/highwater-io/highwater/pkg/membudget"
)

// share is what the connections of one principal hold together.
//
// On a gate with several tenants, a request reserves its bytes first in the principal's own pool, which is a smaller
// copy of the gate's, and then in the gate's. A principal's excess requests therefore queue among themselves, and every
// size class of the gate's pool keeps room for others.
//
// Each account keeps its share alive, and so does each reservation, which can outlive its connection. Otherwise
// reconnecting would give a principal a second share.
type share struct {
	pools   [stages]*membudget.Pool // nil if the gate has one tenant
	waiting [stages]atomic.Int32
	unsent  atomic.Int64

	connections int // guarded by the gate's mutex
}

// charge caps a reservation, so that a principal can still make the largest that the gate allows, one at a time.
func (s *share) charge(stage Stage, n int64) int64 { return min(n, s.pools[stage].Largest()) }

func (g *Gate) newShare() *share {
	s := &share{}
	if g.multiTenant {
		for stage, pool := range g.pools {
			s.pools[stage] = membudget.NewPool(membudget.PrincipalShare(pool.Capacity()))
		}
	}
	return s
}
