package simulator

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/replication"
)

// isrAlter is a node's side of AlterPartition: all proposals that wait in one request, one request at a time.
type isrAlter struct {
	waiting map[int]replication.Proposal // by partition
	busy    bool
	number  uint64 // names the request under way
	// lateUntil: the next request arrives then, and those after it are lost while lost says so (keepBack).
	lateUntil ident.Instant
	lost      func() bool
}

// propose queues a proposal. One that was not sent yet gives way to it.
func (n *isrNode) propose(p *isrPartition, proposal replication.Proposal) {
	n.s.w.Trace("node %d proposes %v for partition %d at le %d pe %d", n.id, proposal.ISR, p.index, proposal.LeaderEpoch, proposal.PartitionEpoch)
	p.check.proposed(proposal)
	n.s.spring(n, p, proposal)
	n.alter.waiting[p.index] = proposal
	n.after(0, n.sendAlter)
}

// sendAlter sends what waits. An answer or a time-out ends it; what was sent may arrive later all the same.
func (n *isrNode) sendAlter() {
	if n.alter.busy || len(n.alter.waiting) == 0 {
		return
	}
	batch := n.alter.waiting
	n.alter.waiting, n.alter.busy = map[int]replication.Proposal{}, true
	req := kmsg.NewPtrAlterPartitionRequest()
	req.Version, req.BrokerID, req.BrokerEpoch = 3, int32(n.id), n.brokerEpoch
	for i, p := range n.s.parts {
		proposal, ok := batch[i]
		if !ok {
			continue
		}
		topic, part := kmsg.NewAlterPartitionRequestTopic(), kmsg.NewAlterPartitionRequestTopicPartition()
		topic.TopicID, part.Partition = p.id.Topic, p.id.Index
		part.LeaderEpoch, part.PartitionEpoch = int32(proposal.LeaderEpoch), proposal.PartitionEpoch
		for _, m := range proposal.ISR {
			member := kmsg.NewAlterPartitionRequestTopicPartitionNewEpochISR()
			member.BrokerID, member.BrokerEpoch = int32(m.ID), m.BrokerEpoch
			part.NewEpochISR = append(part.NewEpochISR, member)
		}
		topic.Partitions = append(topic.Partitions, part)
		req.Topics = append(req.Topics, topic)
	}
	n.alter.number++
	number := n.alter.number
	done := func(answer func(*isrPartition) replication.AlterPartitionDone) {
		if n.alter.number != number || !n.alter.busy {
			return
		}
		n.alter.busy = false
		for i, p := range n.s.parts {
			proposal, ok := batch[i]
			r := n.replicas[i]
			if !ok || r == nil || r.leaving != nil {
				continue
			}
			d := answer(p)
			d.LeaderEpoch, d.PartitionEpoch = proposal.LeaderEpoch, proposal.PartitionEpoch
			n.s.w.Trace("node %d: proposal for partition %d answered %d", n.id, i, int(d.Code))
			if d.Code != replication.None && d.Code != replication.RequestTimedOut {
				n.s.counts.Refusals++
			}
			r.part.AlterPartitionDone(n.now(), d)
			r.settle()
		}
		n.sendAlter()
	}
	n.sendRequest(req, func(r kmsg.Response) {
		done(func(p *isrPartition) replication.AlterPartitionDone {
			return alterAnswer(r.(*kmsg.AlterPartitionResponse), p.id)
		})
	})
	n.after(time.Second, func() {
		done(func(*isrPartition) replication.AlterPartitionDone {
			return replication.AlterPartitionDone{Code: replication.RequestTimedOut}
		})
	})
}

func (n *isrNode) sendRequest(req kmsg.Request, answer func(kmsg.Response)) {
	late := n.alter.lateUntil
	switch n.alter.lateUntil = 0; {
	case late > 0:
		n.s.w.At(late, func() { n.ask(req, answer) })
	case n.alter.lost == nil || !n.s.faults || !n.alter.lost():
		n.ask(req, answer)
	}
}

func alterAnswer(resp *kmsg.AlterPartitionResponse, id ident.TopicPartition) replication.AlterPartitionDone {
	if resp.ErrorCode != 0 {
		return replication.AlterPartitionDone{Code: replication.Code(resp.ErrorCode)}
	}
	i := slices.IndexFunc(resp.Topics, func(t kmsg.AlterPartitionResponseTopic) bool {
		return t.TopidID == id.Topic && t.Partitions[0].Partition == id.Index
	})
	if i < 0 {
		return replication.AlterPartitionDone{Code: replication.UnknownServerError}
	}
	p := &resp.Topics[i].Partitions[0]
	d := replication.AlterPartitionDone{
		Code: replication.Code(p.ErrorCode), NowLeader: ident.NodeID(p.LeaderID), NowLeaderEpoch: ident.Epoch(p.LeaderEpoch),
		NowPartitionEpoch: p.PartitionEpoch, NowRecovering: p.LeaderRecoveryState == metadata.Recovering,
	}
	for _, id := range p.ISR {
		d.NowISR = append(d.NowISR, ident.NodeID(id))
	}
	return d
}
