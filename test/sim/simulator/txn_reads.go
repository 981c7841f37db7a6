package simulator

import (
	"encoding/binary"
	"slices"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// The invariants of read_committed consumers and of compaction:
//
//	AbortedRead  a consumer receives only records whose transactions commit
//	LostRead     a consumer skips, and compaction removes, a committed record only if a later committed one has its key

// txnObservation is a record that a node has delivered or omitted. A replica that has restarted can act on a marker that is not
// committed yet, so the verdict waits until the ledger has the outcomes of all records below horizon.
type txnObservation struct {
	node            ident.NodeID
	offset, horizon ident.Offset
	delivered       bool
}

func (s *txnSim) observe(p *isrPartition, n *isrNode, offset ident.Offset, delivered bool) {
	l := &s.ledgers[p.index]
	if int(offset) >= len(l.records) {
		s.fail("ConsistentRead: node %d serves offset %d of partition %d, but only %d records are committed", n.id, offset, p.index, len(l.records))
		return
	}
	if a := l.records[offset].attempt; delivered && a != nil && !a.requested && !l.records[offset].repeated && p != s.offsets {
		s.fail("AbortedRead: node %d delivers offset %d of partition %d, but no commit of transaction %d was requested", n.id, offset, p.index, a.number)
	}
	l.observations = append(l.observations, txnObservation{n.id, offset, ident.Offset(len(l.records)), delivered})
	s.judgeObservations(p)
}

func (s *txnSim) judgeObservations(p *isrPartition) {
	l := &s.ledgers[p.index]
	for ; len(l.observations) > 0 && (len(l.open) == 0 || l.open[0] >= l.observations[0].horizon); l.observations = l.observations[1:] {
		o := l.observations[0]
		r := l.records[o.offset]
		replaces := func(later txnRecord) bool { return later.outcome == txnCommitted && later.key == r.key }
		switch {
		case o.delivered && r.outcome != txnCommitted:
			s.fail("AbortedRead: node %d delivered offset %d of partition %d, which is %s", o.node, o.offset, p.index, r.outcome)
		case !o.delivered && r.outcome == txnCommitted && (!s.compact(p) || !slices.ContainsFunc(l.records[o.offset+1:o.horizon], replaces)):
			s.fail("LostRead: node %d omitted offset %d of partition %d, which is committed", o.node, o.offset, p.index)
		}
	}
}

// read filters a Fetch response as Kafka's consumers do: a producer's transactional batches are skipped from the first offset of
// a listed transaction to the producer's next abort marker. It returns the consumer's next offset.
func (s *txnSim) read(p *isrPartition, n *isrNode, from ident.Offset, records []byte, aborted []log.AbortedTransaction) (next ident.Offset) {
	aborted = slices.Clone(aborted)
	skipping := map[int64]bool{}
	omit := func(below ident.Offset) {
		for ; next < below; next++ {
			s.observe(p, n, next, false)
		}
	}
	for next = from; len(records) > 0 && s.violation() == ""; {
		one, rest, h, err := batch.Next(records)
		if records = rest; err != nil {
			s.fail("ConsistentRead: node %d serves a malformed batch of partition %d: %v", n.id, p.index, err)
			break
		}
		aborted = slices.DeleteFunc(aborted, func(a log.AbortedTransaction) bool {
			skipping[a.ProducerID] = skipping[a.ProducerID] || a.First <= h.LastOffset()
			return a.First <= h.LastOffset()
		})
		for r, err := range batch.Records(one) {
			switch {
			case err != nil:
				s.fail("ConsistentRead: node %d serves a malformed record of partition %d: %v", n.id, p.index, err)
			case h.IsControl():
				skipping[h.ProducerID] = skipping[h.ProducerID] && binary.BigEndian.Uint16(r.Key[2:]) != 0
			case h.IsTransactional() && skipping[h.ProducerID]:
				s.tally.Filtered++
			case r.Offset >= next:
				omit(r.Offset)
				s.tally.Delivered++
				s.observe(p, n, r.Offset, true)
				next++
			}
		}
		omit(h.NextOffset())
	}
	return next
}

// readAll reads every replica of a partition, and the copy that a new replica would make of it. Unlike the replica, the copy
// knows only the transactions that the remaining batches show.
func (s *txnSim) readAll(p *isrPartition) {
	for _, r := range p.check.replicas() {
		s.readLog(p, r.n, r.part.Log())
		if copied, err := r.copyLog(); err != nil {
			s.fail("ConsistentRead: partition %d cannot be copied from node %d: %v", p.index, r.n.id, err)
		} else {
			s.readLog(p, r.n, copied)
		}
	}
}

// copyLog returns a log on another disk that has followed the replica from its log start.
func (r *isrReplica) copyLog() (*log.Log, error) {
	l := r.part.Log()
	records, err := r.bytesFrom(l.StartOffset())
	if err != nil {
		return nil, err
	}
	copied, _, err := log.Open(vfs.NewMem(), r.p.dir(), log.Config{Settings: l.Settings(), StartOffset: l.StartOffset()})
	if err == nil && len(records) > 0 {
		_, err = copied.AppendAsFollower(records)
	}
	return copied, err
}

// readLog reads all of a log whose transactions have ended, in small chunks.
func (s *txnSim) readLog(p *isrPartition, n *isrNode, l *log.Log) {
	end := l.EndOffset()
	if stable := l.LastStableOffset(end); stable != end {
		s.fail("StableOffsetAdvances: a transaction stays open at offset %d of partition %d from node %d", stable, p.index, n.id)
	}
	for from := l.StartOffset(); from < end && s.violation() == ""; {
		chunk, aborted, err := l.ReadCommitted(from, 1+s.dice.IntN(2000), end, true)
		var records []byte
		if err == nil {
			records, err = chunk.AppendTo(nil)
			chunk.Release()
		}
		if err != nil || len(records) == 0 {
			s.fail("LostRead: node %d returns nothing at offset %d of partition %d, which ends at %d: %v", n.id, from, p.index, end, err)
		}
		from = s.read(p, n, from, records, aborted)
	}
}
