package simulator

import (
	"maps"
	"slices"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

// The invariants of retention, DeleteRecords and compaction:
//
//	Deletions    an acknowledged log start holds on every replica that can be elected, also after a restart
//	Compaction   only replaced records and tombstones are removed, no deleted key returns, and all replicas give one table
//	Damage       a log is corrupt only after a fault, and no follower truncates below its leader's corruption
//	Survival     a committed record that is intact on any replica returns to all: no log start passes it without a decision,
//	             no repair discards it, and no corruption remains once the faults end

// unknownEntry stands for a record that a log has deleted, in a partition with unclean elections. It may belong to any
// history, so it matches every record.
var unknownEntry = isrEntry{epoch: -1, before: -1}

func (e isrEntry) matches(other isrEntry) bool {
	return e == other || e == unknownEntry || other == unknownEntry
}

// committedAs reports whether a value may be the committed one at an offset.
func (c *isrChecker) committedAs(o ident.Offset, value string) bool {
	return int(o) < len(c.truth) && (c.truth[o].value == value || c.truth[o] == unknownEntry)
}

// deleted: success is reported when the log starts there and will after a crash, and never beyond what is committed.
func (c *isrChecker) deleted(r *isrReplica, d replication.Deletion, before ident.Offset) {
	if d.Code != replication.None {
		return
	}
	n := r.n
	c.s.counts.Deletions++
	current := c.counts(n.epochOf(c.p)) && !c.rebase
	if before > d.LowWatermark || d.LowWatermark > r.part.Log().DurableStartOffset() || current && int(before) > len(c.truth) {
		c.s.fail("Deletions: node %d said that all below %d is deleted, its low watermark is %d, its log starts at %d, and durably at %d; committed are %d records",
			n.id, before, d.LowWatermark, r.part.Log().StartOffset(), r.part.Log().DurableStartOffset(), len(c.truth))
	}
	c.toldStart[n.id] = max(c.toldStart[n.id], before)
	if n.epochOf(c.p) >= c.startFloor {
		c.ackedStart = max(c.ackedStart, before)
	}
}

// lowered: a checkpointed log start moves back only after an unclean election, whose leader reuses the offsets.
func (c *isrChecker) lowered(r *isrReplica) {
	if c.startFloor > 0 {
		c.toldStart[r.n.id] = min(c.toldStart[r.n.id], r.n.points[c.p.index].logStart)
	}
}

// keepsDeletions checks a member of the ISR or ELR.
func (c *isrChecker) keepsDeletions(r *isrReplica) {
	if start := r.part.Log().StartOffset(); start < c.ackedStart {
		c.s.fail("Deletions: node %d can be elected for partition %d with log start %d, but %d was acknowledged", r.n.id, c.p.index, start, c.ackedStart)
	}
}

// intact checks that a log reports no corruption that the schedule has not caused.
func (c *isrChecker) intact(r *isrReplica) {
	if damage := r.part.Log().Damage(); len(damage) > 0 && c.s.counts.Rots == 0 {
		c.s.fail("Damage: node %d reports corruption in partition %d, but no bit was flipped: %v", r.n.id, c.p.index, damage)
	}
}

func (c *isrChecker) decide(start ident.Offset) { c.decidedStart = max(c.decidedStart, start) }

func (c *isrChecker) startsAsDecided(r *isrReplica) {
	if start := r.part.Log().StartOffset(); start > c.decidedStart {
		c.s.fail("Survival: node %d starts partition %d at %d, but only the records below %d were deleted", r.n.id, c.p.index, start, c.decidedStart)
	}
}

// discarded checks that a repair has removed no intact record, unless compaction has left it no choice.
func (c *isrChecker) discarded(r *isrReplica, offsets log.Refill) {
	rot := c.p.rotOf(r.n)
	if rot != nil && !c.s.compact(c.p) && offsets.To > rot.offsets.To {
		c.s.fail("Survival: node %d discards offsets %d to %d, of which only %v are corrupt", r.n.id, offsets.From, offsets.To-1, rot.offsets)
	}
}

// recoverable checks at the end of a schedule that a full recovery would find every log as it is.
func (c *isrChecker) recoverable() {
	for _, r := range c.replicas() {
		l := r.part.Log()
		cfg := log.Config{Settings: l.Settings(), StartOffset: l.DurableStartOffset(), CleanOffset: l.CleanOffset()}
		again, recovery, err := log.Open(r.n.fs.CrashClone(nil, 100), c.p.dir(), cfg)
		if err != nil || again.Damaged() || again.EndOffset() != l.EndOffset() || again.StartOffset() < cfg.StartOffset {
			c.s.fail("Damage: node %d would not recover offsets %d to %d of partition %d: %v %v", r.n.id, cfg.StartOffset, l.EndOffset(), c.p.index, recovery.Repairs, err)
		}
	}
}

// followed checks a follower after a response of its leader, before which it ended at end.
func (c *isrChecker) followed(r *isrReplica, end ident.Offset, leader replication.LeaderLog) {
	if now := r.end(); now < end && now < leader.CorruptBelow && r.part.Core().Corruption() == (replication.CorruptionChanged{}) {
		c.s.fail("Damage: node %d truncated from %d to %d for a leader that is corrupt below %d", r.n.id, end, now, leader.CorruptBelow)
	}
}

// gap fills in the records up to an offset that a log does not hold. Compaction may have removed them, if they are
// tombstones or a later committed record has their key.
func (c *isrChecker) gap(n *isrNode, l *isrLog, upTo ident.Offset) {
	for o := ident.Offset(len(l.entries)); o < upTo && c.s.compact(c.p); o = ident.Offset(len(l.entries)) {
		if c.p.unclean {
			l.entries = append(l.entries, unknownEntry)
			continue
		}
		if int(o) >= len(c.truth) {
			c.s.fail("Compaction: node %d: no record at %d, and committed are %d records", n.id, o, len(c.truth))
			return
		}
		if c.s.txns != nil {
			c.s.txns.observe(c.p, n, o, false)
		} else if !c.compactable(o) {
			c.s.fail("Compaction: node %d: the record %v at %d is gone, the last one of its key", n.id, c.truth[o], o)
			return
		}
		c.s.counts.Gone++
		l.entries = append(l.entries, c.truth[o])
	}
}

// compactable reports whether a committed record is a tombstone, or a later one has its key.
func (c *isrChecker) compactable(o ident.Offset) bool {
	value := c.truth[o].value
	return c.last[string(c.s.keyOf(c.p, value))] > o || c.s.isTombstone(c.p, value)
}

// highestStart is the highest log start of the running replicas.
func (c *isrChecker) highestStart() (start ident.Offset) {
	for _, r := range c.replicas() {
		start = max(start, r.part.Log().StartOffset())
	}
	return start
}

// table returns the offset of the last value of each key that is not deleted, as a consumer finds it from an offset on.
// ok is false if the log cannot be read or holds a record that is not committed.
func (c *isrChecker) table(r *isrReplica, from ident.Offset) (table map[string]ident.Offset, ok bool) {
	table = map[string]ident.Offset{}
	data, err := r.bytesFrom(from)
	for err == nil && len(data) > 0 {
		var one []byte
		var h batch.Header
		if one, data, h, err = batch.Next(data); err != nil {
			break
		}
		for rec, err := range batch.Records(one) {
			switch {
			case err == nil && rec.Offset < from:
			case err != nil || !c.committedAs(rec.Offset, c.s.valueOf(c.p, h, rec)):
				return nil, false
			case rec.Value == nil:
				delete(table, string(rec.Key))
			default:
				table[string(rec.Key)] = rec.Offset
			}
		}
	}
	return table, err == nil
}

// sameTables checks replicas that are in sync and at rest: each gives the table of the committed records. It returns
// false if a log cannot be compared yet.
func (c *isrChecker) sameTables() bool {
	from, want := c.highestStart(), map[string]ident.Offset{}
	for key, o := range c.last {
		if o >= from && !c.s.isTombstone(c.p, c.truth[o].value) {
			want[key] = o
		}
	}
	for i, r := range c.replicas() {
		got, ok := c.table(r, from)
		if !ok {
			return false
		}
		if c.floor >= 0 { // the elected log may lack both a record and the one that replaced it, but the replicas must agree
			if i > 0 && !maps.Equal(got, want) {
				c.s.fail("Compaction: node %d has the table %v after an unclean election, and another replica has %v", r.n.id, got, want)
			}
			want = got
			continue
		}
		for _, key := range slices.Sorted(maps.Keys(c.last)) {
			at, has := got[key]
			if wantAt, wanted := want[key]; has && !wanted {
				c.s.fail("Compaction: node %d: the deleted key %s is back, with the value at %d", r.n.id, key, at)
			} else if wanted && (!has || at != wantAt) {
				c.s.fail("Compaction: node %d: the last record of a key, %v at %d, is gone", r.n.id, c.truth[wantAt], wantAt)
			}
		}
	}
	return true
}
