package controller

import (
	"slices"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/logposition"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// PositionTimeout is how long an unclean election waits for replicas to report their log positions. It counts the
// running time of one active controller.
const PositionTimeout = 5 * time.Second

// A survey collects the log positions for one unclean election. Heartbeat responses carry the queries and the following
// heartbeats the reports. Nothing is written to the metadata log: a new controller starts its own surveys.
type survey struct {
	deadline ident.Instant
	reports  map[ident.NodeID]positionReport
}

// A positionReport holds while both epochs do. A restart can shorten the log, and a leader can extend it.
type positionReport struct {
	brokerEpoch int64
	leaderEpoch ident.Epoch
	position    logposition.Position
}

// position returns the valid report of a replica, if there is one.
func (c *Controller) position(tp ident.TopicPartition, p *metadata.Partition, id ident.NodeID) logposition.Candidate {
	if v, s := c.surveys[tp], c.sessions[id]; v != nil && s != nil {
		if r, ok := v.reports[id]; ok && r.brokerEpoch == s.epoch && r.leaderEpoch == p.LeaderEpoch {
			return logposition.Candidate{ID: id, Known: true, Position: r.position}
		}
	}
	return logposition.Candidate{ID: id}
}

// startSurvey does nothing if the partition has one, so that brokers that come and go can't postpone the deadline.
func (c *Controller) startSurvey(tp ident.TopicPartition) {
	if c.surveys[tp] == nil {
		c.surveys[tp] = &survey{deadline: c.now.Add(PositionTimeout), reports: map[ident.NodeID]positionReport{}}
		c.nextSurvey = min(c.nextSurvey, c.surveys[tp].deadline)
	}
}

// awaitsPositions reports whether an election among the candidates must wait. Besides them it waits for brokers that
// are starting, because after an outage the first broker to open its logs is often the one with the shortest.
func (ch *change) awaitsPositions(candidates []logposition.Candidate) bool {
	c := ch.controller
	if v := c.surveys[ch.tp]; v != nil && c.now >= v.deadline {
		return false
	}
	for _, id := range ch.replicas {
		s := c.sessions[id]
		if s == nil || s.neverReports {
			continue
		}
		i := slices.IndexFunc(candidates, func(other logposition.Candidate) bool { return other.ID == id })
		if i >= 0 && !candidates[i].Known && len(candidates) > 1 || i < 0 && s.starting && !s.stopping && !c.expired(id) {
			return true
		}
	}
	return false
}

// acceptReports stores a heartbeat's reports and holds the elections that they complete.
func (t *tx) acceptReports(id ident.NodeID, reports []logposition.Report) {
	c := t.c
	var reported []ident.TopicPartition
	for _, r := range reports {
		p, ok := t.state().image.Partition(r.Partition)
		v := c.surveys[r.Partition]
		if !ok || v == nil || p.Leader != ident.NoNode || p.LeaderEpoch != r.LeaderEpoch || !slices.Contains(p.Replicas, id) {
			continue
		}
		v.reports[id] = positionReport{c.sessions[id].epoch, r.LeaderEpoch, r.Position}
		reported = append(reported, r.Partition)
	}
	slices.SortFunc(reported, ident.TopicPartition.Compare)
	t.reconsider(slices.Compact(reported))
}

// queries returns the positions that the broker has yet to report, in a deterministic order.
func (c *Controller) queries(id ident.NodeID) []logposition.Query {
	var queries []logposition.Query
	for tp := range c.surveys {
		p, ok := c.appended.image.Partition(tp)
		if ok && p.Leader == ident.NoNode && slices.Contains(p.Replicas, id) && !c.position(tp, p, id).Known {
			queries = append(queries, logposition.Query{Partition: tp, LeaderEpoch: p.LeaderEpoch})
		}
	}
	slices.SortFunc(queries, func(a, b logposition.Query) int { return a.Partition.Compare(b.Partition) })
	return queries
}

// stopAwaiting has the surveyed partitions reconsidered, because a broker that they may wait for will not report.
func (c *Controller) stopAwaiting() { c.unsettled = c.unsettled || len(c.surveys) > 0 }

// extendSurveys excludes a stall of the controller from the deadlines, because reports may be waiting in socket buffers.
func (c *Controller) extendSurveys(stall time.Duration) {
	for _, v := range c.surveys {
		v.deadline = v.deadline.Add(stall)
	}
}

// endSurveys holds the elections whose deadline has passed, with the positions that are known.
func (c *Controller) endSurveys() (decisions []Decision) {
	if c.now < c.nextSurvey {
		return nil
	}
	c.stopAwaiting()
	decisions = c.settle()
	c.nextSurvey = ident.Never
	for tp, v := range c.surveys {
		if c.now >= v.deadline {
			delete(c.surveys, tp)
		} else {
			c.nextSurvey = min(c.nextSurvey, v.deadline)
		}
	}
	return decisions
}
