package controller

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/placement/failover"
)

// heirs chooses new leaders for those of the partitions that a broker leads, so that the other brokers' leader counts
// become as even as the ISRs allow. The result only ranks the replicas that an election accepts anyway, so it cannot
// affect safety. It takes one pass over all partitions, unless the broker leads none that another can take.
func (s *state) heirs(leaving ident.NodeID, partitions []ident.TopicPartition) map[ident.TopicPartition]ident.NodeID {
	if leaving == ident.NoNode {
		return nil
	}
	var ids []ident.NodeID
	position := map[ident.NodeID]int{}
	orphans, indexes := map[ident.UUID][]failover.Orphan{}, map[ident.UUID][]int32{}
	for _, tp := range partitions {
		_, p := s.partition(tp)
		if p.Leader != leaving {
			continue
		}
		var orphan failover.Orphan
		for _, id := range s.heirCandidates(p) {
			if _, known := position[id]; !known {
				position[id], ids = len(ids), append(ids, id)
			}
			orphan.Candidates = append(orphan.Candidates, position[id])
		}
		if len(orphan.Candidates) > 0 {
			orphans[tp.Topic], indexes[tp.Topic] = append(orphans[tp.Topic], orphan), append(indexes[tp.Topic], tp.Index)
		}
	}
	if len(orphans) == 0 {
		return nil
	}
	leaders := make([]int, len(ids))
	var topics []failover.Topic
	for topic := range s.image.Topics() {
		var inTopic []int
		if len(orphans[topic.ID]) > 0 {
			inTopic = make([]int, len(ids))
			topics = append(topics, failover.Topic{Leaders: inTopic, Orphans: orphans[topic.ID]})
		}
		for _, p := range topic.Partitions() {
			if b, candidate := position[p.Leader]; candidate {
				if leaders[b]++; inTopic != nil {
					inTopic[b]++
				}
			}
		}
	}
	for b, id := range ids {
		// A broker that has just restarted leads little, but is about to get its own partitions back; see balanceDelay.
		if s.controller.justRegistered(id) {
			leaders[b] = max(leaders[b], s.footprint.load[id].Leaders)
		}
	}
	failover.Elect(leaders, topics)
	heirs := map[ident.TopicPartition]ident.NodeID{}
	for topic, elected := range orphans {
		for i, orphan := range elected {
			heirs[ident.TopicPartition{Topic: topic, Index: indexes[topic][i]}] = ids[orphan.Leader]
		}
	}
	return heirs
}

// heirCandidates returns the intact in-sync followers that would not have to give the leadership up again soon, if
// there are any. A slow broker would, as would a replica that is being removed, and any but the preferred one.
func (s *state) heirCandidates(p *metadata.Partition) []ident.NodeID {
	candidates := slices.DeleteFunc(slices.Clone(p.Replicas), func(id ident.NodeID) bool {
		return id == p.Leader || !slices.Contains(p.ISR, id) || !s.active(id) || !s.directoryOnline(id, p)
	})
	for _, transient := range []func(ident.NodeID) bool{
		s.controller.slow,
		func(id ident.NodeID) bool { return slices.Contains(p.Removing, id) },
		func(id ident.NodeID) bool { return id != preferred(p) },
	} {
		if slices.ContainsFunc(candidates, func(id ident.NodeID) bool { return !transient(id) }) {
			candidates = slices.DeleteFunc(candidates, transient)
		}
	}
	return candidates
}

// favor makes an election prefer the partition's heir, if it has one.
func (ch *change) favor(heirs map[ident.TopicPartition]ident.NodeID) {
	if heir, chosen := heirs[ch.tp]; chosen {
		ch.heir = heir
	}
}
