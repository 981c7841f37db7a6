package simulator

import (
	"slices"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

const (
	noProducer    = -1
	tierProducers = 2
)

// tierRecord is a record or a transaction marker. A tombstone has an empty value.
type tierRecord struct {
	key, value          string
	timestamp, producer int64
	marker, commit      bool
	// bytes is the size of the batch that begins with it, or 0.
	bytes int64
}

// tierBranch is a history, by offset. It has nil for records that its leader had deleted before its election.
type tierBranch []*tierRecord

// tierAck is a batch that a client has sent.
type tierAck struct {
	epoch ident.Epoch
	end   ident.Offset
	atMs  int64
}

// tierModel is what the clients have written, and what they may expect.
type tierModel struct {
	// branches has the history of each leader epoch of the source.
	branches map[ident.Epoch]tierBranch
	written  int
	// offered is indexed by the token less 1.
	offered, acknowledged []tierAck
	// Producers below firstProducer write no more. An unclean election may have changed the outcome of the doubtful ones' transactions.
	firstProducer int64
	doubtful      map[int64]bool
	// outcomes is keyed by the first record of a transaction.
	outcomes map[*tierRecord]bool
	// sent has the producers' batches, keyed by their first record.
	sent map[*tierRecord][]byte

	retention log.Limits
	// mayDelete is the highest log start that a client or a config has called for, and deleted the last that was acknowledged.
	mayDelete ident.Offset
	deleted   tierAck
	// everUntiered is set once the topic has lacked remote.storage.enable. disabling is set from its removal until every broker knows
	// that it is back. Meanwhile the records that a tiered manifest has listed, which end at tieredEnd, may be deleted.
	everUntiered, disabling bool
	tieredEnd               ident.Offset
	// complete has the latest Status.CompleteAtMs.
	complete tierAck
}

func newTierModel() tierModel {
	return tierModel{branches: map[ident.Epoch]tierBranch{}, doubtful: map[int64]bool{}, outcomes: map[*tierRecord]bool{}, sent: map[*tierRecord][]byte{}}
}

func (m *tierModel) noteComplete(epoch ident.Epoch, atMs int64) {
	if atMs > m.complete.atMs {
		m.complete = tierAck{epoch: epoch, atMs: atMs}
	}
}

// noteLeader begins the branch of a replica that has just started to serve.
func (s *tierSim) noteLeader(c *tierCluster, p *exec.Partition) {
	m, epoch, end := &s.model, p.Core().LeaderEpoch(), p.Log().EndOffset()
	if _, known := m.branches[epoch]; known || c.config.restore != nil || p.Core().Role() != replication.Leader {
		return
	}
	branch := make(tierBranch, end)
	for ; end > p.Log().StartOffset(); end-- { // A recovering leader has repeated markers.
		written, _ := p.EpochAt(end - 1)
		if _, served := m.branches[written]; served {
			break
		}
		branch[end-1] = s.localRecord(p, end-1)
		s.counts.RepeatedMarkers++
	}
	if parent, known := p.EpochAt(end - 1); known && copy(branch[:end], m.branches[parent]) < int(end) {
		s.fail("OneHistory: the leader of epoch %d has offset %d in epoch %d, which never reached it", epoch, end-1, parent)
	}
	for offset := end; int(offset) < len(branch); offset++ {
		r := branch[offset]
		if !r.marker || !m.doubtful[r.producer] && m.outcome(branch[:offset], r.producer, r.commit) != r.commit {
			s.fail("OneOutcome: the leader of epoch %d has added %+v at offset %d", epoch, *r, offset)
		}
		written, _ := p.EpochAt(offset) // That leader may have crashed before it served.
		m.branches[written] = slices.Clone(branch[:offset+1])
	}
	m.branches[epoch] = branch
	s.w.Trace("epoch %d serves from %d to %d, locally from %d", epoch, p.StartOffset(), end, p.Log().StartOffset())
	if p.Core().Metadata().Recovering {
		for offset, r := range branch {
			if _, ended := branch.visible(offset); !ended {
				if at := ident.Offset(offset); !m.everUntiered && at >= p.StartOffset() && c.lists(epoch, at) {
					s.fail("OneOutcome: the uploaded transaction at offset %d has no marker in epoch %d", offset, epoch)
				}
				m.doubtful[r.producer] = true
			}
		}
		m.firstProducer += tierProducers
	}
}

func (s *tierSim) noteAcknowledgements(id ident.NodeID, out *exec.Output) {
	m := &s.model
	for _, done := range out.Completed {
		if ack := m.offered[done.Token-1]; done.Code == replication.None {
			ack.atMs = s.wallMillis()
			m.acknowledged = append(m.acknowledged, ack)
		}
	}
	for _, done := range out.Deleted {
		if epoch := s.source.replicas[id].Core().LeaderEpoch(); done.Code == replication.None && epoch >= m.deleted.epoch {
			s.counts.Deletions++
			m.deleted = tierAck{epoch: epoch, end: done.LowWatermark}
		}
	}
}

// visible reports whether a read_committed consumer receives a record, and whether that is decided.
func (b tierBranch) visible(offset int) (visible, decided bool) {
	r := b[offset]
	if r == nil || r.marker || r.producer == noProducer {
		return r != nil && !r.marker, true
	}
	i := slices.IndexFunc(b[offset:], func(later *tierRecord) bool { return later != nil && later.marker && later.producer == r.producer })
	return i >= 0 && b[offset+i].commit, i >= 0
}

// has reports whether the branch has the same record before an offset as another, as far as it knows.
func (b tierBranch) has(other tierBranch, end ident.Offset) bool {
	return int(end) <= len(b) && (end == 0 || b[end-1] == nil || b[end-1] == other[end-1])
}

// retainedFrom returns the highest log start that retention allows after a start.
func (b tierBranch) retainedFrom(start ident.Offset, limits log.Limits, nowMs int64) ident.Offset {
	from := int(start)
	for offset, bytes := len(b)-1, int64(0); limits.Bytes >= 0 && offset > from && b[offset] != nil; offset-- {
		if bytes += b[offset].bytes; bytes >= limits.Bytes {
			from = offset
		}
	}
	for limits.Ms >= 0 && from < len(b) && (b[from] == nil || nowMs-b[from].timestamp > limits.Ms) {
		from++
	}
	return ident.Offset(from)
}

// outcome returns that of a producer's open transaction. Like a coordinator, it gives every leader the same one.
func (m *tierModel) outcome(b tierBranch, producer int64, commit bool) bool {
	var first *tierRecord
	for _, r := range slices.Backward(b) {
		if r != nil && r.producer == producer {
			if r.marker {
				break
			}
			first = r
		}
	}
	if _, decided := m.outcomes[first]; !decided || first == nil {
		m.outcomes[first] = commit
	}
	return m.outcomes[first]
}

// mayStartAt reports whether a deletion or retention explains a log start.
func (s *tierSim) mayStartAt(start ident.Offset) bool {
	m := &s.model
	if m.disabling {
		m.mayDelete = max(m.mayDelete, m.tieredEnd)
	}
	if start > m.mayDelete {
		s.counts.Expirations++
		for epoch := range s.source.meta.LeaderEpoch + 1 {
			m.mayDelete = m.branches[epoch].retainedFrom(m.mayDelete, m.retention, s.wallMillis())
		}
	}
	return start <= m.mayDelete
}
