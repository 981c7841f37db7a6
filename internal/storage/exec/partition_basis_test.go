package exec

import (
	"maps"
	"strings"
	"testing"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

func newCompactedRig(t *testing.T, self ident.NodeID) *rig {
	r := newRig(t, self, true)
	r.cfg.Log.Settings = log.Settings{SegmentBytes: 1 << 20, Compaction: log.Compaction{Enabled: true}}
	r.open()
	return r
}

// write appends a batch for each "key=value". An empty value is a tombstone.
func (r *rig) write(pairs ...string) {
	for _, pair := range pairs {
		key, text, _ := strings.Cut(pair, "=")
		var value []byte
		if text != "" {
			value = []byte(text)
		}
		r.produce(1, batch.NewBuilder(0, 0, 1).Append([]byte(key), value).Build())
	}
}

// writeAndCompact runs 2 compactions, which also removes tombstones.
func (r *rig) writeAndCompact(pairs ...string) {
	r.t.Helper()
	for i, pairs := range [][]string{pairs, {"filler=1"}} {
		r.write(pairs...)
		if err := r.Log().Roll(); err != nil {
			r.t.Fatal(err)
		}
		if _, err := r.Log().Flush(); err != nil {
			r.t.Fatal(err)
		}
		c, err := r.Log().BeginClean(int64(1000*(i+1)), r.Log().EndOffset(), log.CleanOptions{Map: log.NewOffsetMap(0)})
		if err != nil {
			r.t.Fatal(err)
		}
		for more := true; more && err == nil; {
			if more, err = c.Step(); err == nil {
				err = r.Log().CommitClean(c)
			}
		}
		if done, err := r.Log().EndClean(c, err); !done {
			r.t.Fatalf("compaction: %v", err)
		}
	}
}

func (r *rig) table() map[string]string {
	r.t.Helper()
	table := map[string]string{}
	for o := r.Log().StartOffset(); o < r.Log().EndOffset(); {
		one, _, h, err := batch.Next(r.bytes(o))
		if err != nil {
			r.t.Fatal(err)
		}
		for record, err := range batch.Records(one) {
			if err != nil {
				r.t.Fatal(err)
			}
			if table[string(record.Key)] = string(record.Value); record.Value == nil {
				delete(table, string(record.Key))
			}
		}
		o = h.NextOffset()
	}
	return table
}

func TestCopyOfACompactedLogAgreesWithTheNextLeader(t *testing.T) {
	shared := []string{"a=1", "b=1", "c=1"}
	lost := []string{"b=2", "x=1", "x=1", "x=1", "x=1", "x="}
	for name, c := range map[string]struct {
		copied ident.Offset // the follower's log end, at least
		next   func(leader *rig)
		resets bool
	}{
		"complete copy, and the replacement of a key is lost": {copied: 10, resets: true, next: func(l *rig) { l.role(1, 4, 1) }},
		"partial copy, and the replacement of a key is lost":  {copied: 3, resets: true, next: func(l *rig) { l.role(1, 4, 1) }},
		"partial copy, and a key is deleted at a reused offset": {copied: 1, resets: true, next: func(l *rig) {
			l.role(1, 4, 1)
			l.writeAndCompact("a=")
		}},
		"partial copy, and a clean election": {copied: 3, next: func(l *rig) {
			l.writeAndCompact(lost...)
			l.role(1, 4, 1)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			first, next, follower := newCompactedRig(t, 1), newCompactedRig(t, 1), newCompactedRig(t, 2)
			for _, leader := range []*rig{first, next} {
				leader.role(1, 3, 1)
				leader.write(shared...)
			}
			first.writeAndCompact(lost...)
			follower.role(1, 3, 1)
			for follower.Log().EndOffset() < c.copied {
				pullAtMost(1, follower, first)
			}
			follower.open()
			c.next(next)
			follower.role(1, 4, 1)
			reset := false
			for range 10 {
				pull(follower, next)
				reset = reset || follower.Log().EndOffset() == 0
			}
			if got, want := follower.table(), next.table(); !maps.Equal(got, want) || reset != c.resets {
				t.Fatalf("the follower has %v and the leader %v; emptied its log: %v", got, want, reset)
			}
		})
	}
}
