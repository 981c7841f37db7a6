package admission

import (
	"sync/atomic"

	"github.com/highwater-io/highwater/internal/membudget"
)

// share is what the connections of one principal hold together.
//
// On a gate with several tenants, a request reserves its bytes first in the principal's own pool, which is a smaller
// copy of the gate's, and then in the gate's. A principal's excess requests therefore queue among themselves, and every
// size class of the gate's pool keeps room for others.
type share struct {
	principal string
	pools     [stages]*membudget.Pool // nil if the gate has one tenant
	waiting   [stages]atomic.Int32
	unsent    atomic.Int64

	connections int // guarded by the gate's mutex
}

// charge caps a reservation, so that a principal can still make the largest that the gate allows, one at a time.
func (s *share) charge(stage Stage, n int64) int64 { return min(n, s.pools[stage].Largest()) }

func (s *share) release(stage Stage, n int64) {
	if s.pools[stage] != nil {
		s.pools[stage].Release(s.charge(stage, n))
	}
}

// share returns a principal's share, creating it if needed. The mutex is held.
func (g *Gate) share(principal string) *share {
	s := g.shares[principal]
	if s == nil {
		s = &share{principal: principal}
		if g.multiTenant {
			for stage, pool := range g.pools {
				s.pools[stage] = membudget.NewPool(membudget.PrincipalShare(pool.Capacity()))
			}
		}
		g.shares[principal] = s
	}
	return s
}

// dropIfUnused forgets a share once it has no connections and no reservations, which can outlive their connections.
// Otherwise reconnecting would give a principal a second share. The mutex is held.
func (g *Gate) dropIfUnused(s *share) {
	if s.connections > 0 || g.shares[s.principal] != s {
		return
	}
	for _, pool := range s.pools {
		if pool != nil && pool.Used() > 0 {
			return
		}
	}
	delete(g.shares, s.principal)
}
