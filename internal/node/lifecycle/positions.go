package lifecycle

import (
	"context"

	"github.com/highwater-io/highwater/pkg/kafka/logposition"
)

// queuePositionQueries drops the queries if earlier ones are still waiting. The controller repeats a query in every
// heartbeat response until it has the report, which also covers lost heartbeats and controller failover.
func (l *Session) queuePositionQueries(queries []logposition.Query) {
	if len(queries) == 0 {
		return
	}
	select {
	case l.positionQueries <- queries:
	default:
	}
}

// reportPositions reads log positions for the next heartbeat. It has its own goroutine so that a replica whose disk
// hangs can't delay heartbeats.
func (l *Session) reportPositions(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case queries := <-l.positionQueries:
			if reports := l.storage.Positions(queries); len(reports) > 0 {
				l.mu.Lock()
				l.positionReports = reports
				l.mu.Unlock()
				l.Wake()
			}
		}
	}
}
