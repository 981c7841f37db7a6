package simulator

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/logposition"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/quorum/controller"
)

// reportPositions responds to the controller's queries with an immediate heartbeat.
func (n *isrNode) reportPositions(queries []logposition.Query) {
	var reports []logposition.Report
	for _, q := range queries {
		for _, r := range n.replicas {
			if r == nil || r.leaving != nil || r.p.id != q.Partition || !r.part.Leaderless(q.LeaderEpoch) {
				continue
			}
			position := r.part.Position()
			n.s.w.Trace("node %d reports epoch %d and end %d for partition %d", n.id, position.LastEpoch(), position.End, r.p.index)
			r.p.check.reported(n, position)
			reports = append(reports, logposition.Report{Query: q, Position: position})
		}
	}
	if len(reports) > 0 {
		n.sendHeartbeat(reports...)
	}
}

// reported compares a position with the last record that the checker read from the log.
func (c *isrChecker) reported(n *isrNode, position logposition.Position) {
	l := c.logs[n.id]
	if l == nil || c.s.shortened(c.p) || len(position.Epochs) == 0 {
		return // the records of other partitions may be compacted or corrupt
	}
	if end := len(l.entries); end != int(position.End) || l.entries[end-1].epoch != position.LastEpoch() {
		c.s.fail("LongestLog: node %d reports epoch %d and end %d for partition %d, which does not match its last record", n.id, position.LastEpoch(), position.End, c.p.index)
	}
}

// positionWatch checks an active controller's unclean elections against the reports that were delivered to it.
type positionWatch struct {
	appended   *metadata.Image                        // at the previous check
	leaderless map[ident.TopicPartition]ident.Instant // since when
	reports    map[heardReplica]heardPosition
}

type heardReplica struct {
	logposition.Query
	id          ident.NodeID
	brokerEpoch int64
}

type heardPosition struct {
	logposition.Position
	at ident.Instant
}

func (w *positionWatch) heard(c *isrController, heartbeat *kmsg.BrokerHeartbeatRequest) {
	reports, _ := logposition.Reports(heartbeat)
	for _, r := range reports {
		if w.reports == nil {
			w.reports = map[heardReplica]heardPosition{}
		}
		w.reports[heardReplica{r.Query, ident.NodeID(heartbeat.BrokerID), heartbeat.BrokerEpoch}] = heardPosition{r.Position, c.n.now()}
	}
}

// decided checks the elections since the previous call.
func (w *positionWatch) decided(c *isrController) {
	before, image := w.appended, c.x.Appended()
	if !c.x.Core().Active() || before == image {
		return
	}
	if w.appended = image; before == nil {
		before, w.leaderless = image, map[ident.TopicPartition]ident.Instant{}
	}
	for _, p := range c.n.s.parts {
		old, existed := before.Partition(p.id)
		now, exists := image.Partition(p.id)
		if !existed || !exists {
			continue
		}
		if _, ok := w.leaderless[p.id]; !ok {
			w.leaderless[p.id] = c.n.now()
		}
		if now.Leader == ident.NoNode {
			continue
		}
		if now.RecoveryState == metadata.Recovering && !slices.Contains(old.ISR, now.Leader) && !slices.Contains(old.ELR, now.Leader) {
			w.elected(c, p, old, now)
		}
		delete(w.leaderless, p.id)
	}
}

// elected checks that the controller had every live replica's position or waited for it, and that none is ahead.
func (w *positionWatch) elected(c *isrController, p *isrPartition, old, now *metadata.Partition) {
	s := c.n.s
	position := func(id ident.NodeID) (heardPosition, bool) {
		b, _ := w.appended.Broker(id)
		r, ok := w.reports[heardReplica{logposition.Query{Partition: p.id, LeaderEpoch: old.LeaderEpoch}, id, b.Epoch}]
		return r, ok
	}
	leader, leaderReported := position(now.Leader)
	for _, id := range now.Replicas {
		// A live member of the old ISR was not elected because it lost its directory.
		if b, ok := w.appended.Broker(id); id == now.Leader || !ok || !b.Active() || slices.Contains(old.ISR, id) {
			continue
		}
		other, reported := position(id)
		if waited := c.n.now().Sub(w.leaderless[p.id]); (!reported || !leaderReported) && waited < controller.PositionTimeout {
			s.fail("LongestLog: node %d leads partition %d after %v without a comparison with node %d", now.Leader, p.index, waited, id)
		}
		// The controller forgets a report when its survey ends.
		current := func(r heardPosition) bool { return c.n.now().Sub(r.at) < controller.PositionTimeout }
		if !reported || !leaderReported || !current(leader) || !current(other) || lostIn(old, id) || other.Corrupt > 0 {
			continue
		}
		if leader.End != other.End {
			s.counts.LogsCompared++
		}
		// Without permission for unclean elections, the last leader keeps the records that a later epoch contradicts.
		laterEpoch := p.unclean && other.LastEpoch() > leader.LastEpoch()
		if len(leader.Epochs) == 0 && leader.End > 0 && (!p.unclean || leader.End > other.End) {
			continue // it has deleted all its records
		}
		if laterEpoch || other.LastEpoch() == leader.LastEpoch() && other.End > leader.End {
			s.fail("LongestLog: node %d leads partition %d with epoch %d and end %d, but node %d reported epoch %d and end %d",
				now.Leader, p.index, leader.LastEpoch(), leader.End, id, other.LastEpoch(), other.End)
		}
	}
}
