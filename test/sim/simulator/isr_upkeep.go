package simulator

import (
	"fmt"
	"hash/fnv"
	"strconv"
	"strings"
	"time"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

// Each isrKeyWindow consecutive values of the producers share isrKeys keys. The keys then fall out of use, so a deleted one
// stays deleted.
const (
	isrKeys      = 3
	isrKeyWindow = 32
)

// compact says whether the partition's topic is compacted.
func (s *isrSim) compact(p *isrPartition) bool {
	if s.txns != nil && p == s.txns.outputs[0] {
		return false
	}
	return s.plan.traits[traitCompact] && (!p.unclean || s.plan.seesaw)
}

// shortened reports whether retention, DeleteRecords or compaction may remove records of a partition.
func (s *isrSim) shortened(p *isrPartition) bool { return !p.unclean || s.plan.seesaw }

// deletable reports whether retention and DeleteRecords may remove records of a partition.
func (s *isrSim) deletable(p *isrPartition) bool {
	return s.shortened(p) && p.newMachine == nil && (s.txns == nil || s.plan.traits[traitDeletes])
}

func hashValue(value string) uint32 {
	h := fnv.New32a()
	h.Write([]byte(value))
	return h.Sum32()
}

// keyOf is the key of a record, which follows from its value; nil where the topic is not compacted.
func (s *isrSim) keyOf(p *isrPartition, value string) []byte {
	if !s.compact(p) {
		return nil
	}
	if p.newMachine != nil {
		key, _ := splitRecord(value)
		return key
	}
	producer, number, _ := strings.Cut(value, "-")
	n, _ := strconv.Atoi(number)
	return fmt.Appendf(nil, "key-%s-%d-%d", producer, n/isrKeyWindow, hashValue(value)%isrKeys)
}

// isTombstone reports whether the record of a value deletes its key.
func (s *isrSim) isTombstone(p *isrPartition, value string) bool {
	if p.newMachine != nil {
		_, content := splitRecord(value)
		return len(content) == 0
	}
	return s.compact(p) && hashValue(value)/isrKeys%3 == 0
}

// appendValue adds the record of a value to a batch. A tombstone carries the value in a header.
func (s *isrSim) appendValue(b *batch.Builder, p *isrPartition, value string) {
	if s.isTombstone(p, value) {
		b.AppendAt(int64(s.w.Now())/1e6, s.keyOf(p, value), nil, batch.RecordHeader{Key: "value", Value: []byte(value)})
	} else {
		b.Append(s.keyOf(p, value), []byte(value))
	}
}

// valueOf is what the checker remembers of a record.
func (s *isrSim) valueOf(p *isrPartition, h batch.Header, r batch.Record) string {
	switch {
	case s.txns != nil:
		return joinBatchRecord(h, r)
	case p.newMachine != nil:
		return joinRecord(r)
	case r.Value == nil && len(r.Headers) > 0:
		return string(r.Headers[0].Value)
	}
	return string(r.Value)
}

// logSettings returns the settings of a partition's logs.
func (s *isrSim) logSettings(p *isrPartition) log.Settings {
	settings := log.Settings{SegmentBytes: 1024, SegmentMs: 2000, SegmentJitterMs: 500, Compaction: log.Compaction{Enabled: s.compact(p), DeleteRetentionMs: 100}}
	if p.newMachine != nil {
		settings.SegmentBytes, settings.Compaction.DeleteRetentionMs = 4096, (24 * time.Hour).Milliseconds()
	}
	return settings
}

// nextUpkeep has a log compacted, or records deleted, now and then while the time of faults lasts.
func (s *isrSim) nextUpkeep() {
	compact, deletes := s.plan.traits[traitCompact], s.plan.traits[traitDeletes]
	if !compact && !deletes {
		return
	}
	s.w.After(s.w.Between(50*time.Millisecond, 500*time.Millisecond), func() {
		if !s.faults {
			return
		}
		p := s.parts[s.w.IntN(len(s.parts))]
		if compact && s.w.Chance(700) {
			for _, n := range s.nodes {
				if r := n.replica(p); r != nil && s.compact(p) && s.w.Chance(700) {
					r.compact()
				}
			}
		} else if deletes && s.deletable(p) {
			s.deleteRecords(p, false)
		}
		s.nextUpkeep()
	})
}

// replica is the node's replica if it can be asked for something now.
func (n *isrNode) replica(p *isrPartition) *isrReplica {
	r := n.replicas[p.index]
	if !n.up || n.paused || r == nil || r.leaving != nil {
		return nil
	}
	return r
}

// compact compacts a log, of which other things may come between the parts.
func (r *isrReplica) compact() {
	n := r.n
	if n.broken {
		return
	}
	if f, ok := r.part.Flusher().BeginSealed(n.now()); ok { // only what is flushed is compacted
		r.part.Flusher().End(n.now(), f, f.Sync())
		r.settle()
	}
	c, err := r.part.Compactor().BeginClean(n.now(), int64(n.s.w.Now())/1e6, log.CleanOptions{Map: log.NewOffsetMap(1 << 12)})
	r.settle()
	if err != nil || c == nil {
		return
	}
	r.compactStep(c)
}

// compactStep runs the next step of a compaction, and commits it a little later.
func (r *isrReplica) compactStep(c *log.Clean) {
	n := r.n
	n.after(n.dice.Between(0, 10*time.Millisecond), func() {
		more, err := false, log.ErrCleanStopped
		if n.replicas[r.p.index] == r && r.leaving == nil { // else its directory may be another replica's
			more, err = c.Step()
		}
		n.after(n.dice.Between(0, 10*time.Millisecond), func() {
			defer r.worked()
			if more {
				if err = r.part.Compactor().CommitClean(n.now(), c); err == nil {
					r.compactStep(c)
					return
				}
			}
			if done, err := r.part.Compactor().EndClean(n.now(), c, err); !done {
				n.s.w.Trace("node %d gives a compaction up: %v", n.id, fmt.Sprint(err))
				return
			}
			n.s.counts.Compactions++
			n.s.counts.TombstonesHeld += int(c.Stats.HeldTombstones)
			n.s.w.Trace("node %d has compacted partition %d up to %d: %d of %d records are gone, tombstones below %d",
				n.id, r.p.index, c.Stats.To, c.Stats.Removed, c.Stats.Records, r.part.Log().TombstonesRemovedBelow())
		})
	})
}

// deleteRecords asks whoever is thought to lead to delete some of the oldest records, or all that are committed.
func (s *isrSim) deleteRecords(p *isrPartition, all bool) {
	r := s.nodes[s.guessLeader(p, s.w.Dice)-1].replica(p)
	if r == nil {
		return
	}
	start, end := r.part.Log().StartOffset(), r.end()
	before := start + ident.Offset(s.w.IntN(int(end-start)/4+2)) // at times beyond the high watermark
	if all {
		before = r.part.HighWatermark()
	}
	r.token++
	r.deletes[r.token] = before
	p.check.decide(before)
	s.w.Trace("node %d is asked to delete what is below %d of partition %d", r.n.id, before, p.index)
	r.part.DeleteRecords(r.n.now(), replication.DeleteRecords{Token: r.token, Before: before, Timeout: 700 * time.Millisecond})
	r.settle()
}

// seesaw crashes the 2 replicas of a partition in turns, so that each is elected without the other's records. The leader
// of the second turn deletes its records, which moves its log start past the divergence.
func (s *isrSim) seesaw(p *isrPartition, turn int) {
	const downtime = isrSession + 1200*time.Millisecond
	if turn == 3 || !s.faults || !s.mayFail() {
		return
	}
	if n := s.nodes[s.plan.replicas[p.index][turn%2]-1]; n.up {
		s.counts.Kills++
		n.kill()
		n.restartAfter(downtime)
	}
	s.w.After(s.w.Between(isrSession+300*time.Millisecond, downtime-200*time.Millisecond), func() {
		if s.faults && turn == 1 {
			s.deleteRecords(p, true)
		}
	})
	s.w.After(downtime, func() { s.seesaw(p, turn+1) })
}
