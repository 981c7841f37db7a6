package relay

import "github.com/highwater-io/highwater/pkg/ident"

// Backlog notices a follower that the relay cannot keep up with, because the store is slow or the producers are fast. Its records
// then travel directly until it has caught up, so it stays in the ISR. The zero value has no backlog.
type Backlog struct {
	growing bool
	since   ident.Instant
}

// Responded records a response to the follower, and reports whether it may be relayed. leavesRecords is set if a size limit
// has kept records out of it.
func (b *Backlog) Responded(now ident.Instant, leavesRecords bool) (keepsUp bool) {
	if !b.growing || !leavesRecords {
		*b = Backlog{leavesRecords, now}
	}
	return now.Sub(b.since) <= Timeout
}
