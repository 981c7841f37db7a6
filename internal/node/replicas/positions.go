package replicas

import "github.com/highwater-io/highwater/pkg/kafka/logposition"

// Positions responds to the controller's queries. It omits replicas that are not open or have not applied the leader
// epoch; the controller repeats those queries. It waits for a replica whose disk hangs.
func (m *Manager) Positions(queries []logposition.Query) []logposition.Report {
	var reports []logposition.Report
	for _, q := range queries {
		r, ok := m.hosted.get(q.Partition)
		if !ok {
			continue
		}
		r.mu.Lock()
		if !r.closed && r.partition.Leaderless(q.LeaderEpoch) {
			reports = append(reports, logposition.Report{Query: q, Position: r.partition.Position()})
		}
		r.mu.Unlock()
	}
	return reports
}
