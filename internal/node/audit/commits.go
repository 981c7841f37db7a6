package audit

import (
	"cmp"
	"hash/maphash"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/membudget"
)

// Limits of the commits that are summarized. One principal gets a share of them. Each further commit gets a line.
const (
	maxCommitters = 4000
	maxPositions  = 50_000
)

// commits separates the progress of consumers that assign their own partitions from offset resets. It is safe for
// concurrent use.
//
// A commit is progress if its connection has recently committed each of its partitions for the group, and no offset
// decreases. Progress is logged by flush, with the latest offset of each partition that has moved.
type commits struct {
	seed maphash.Seed

	mu         sync.Mutex
	committers map[uint64]*committer
	positions  int
	shares     map[wire.Principal]*share
}

// share is what one principal uses of the limits.
type share struct{ committers, positions int64 }

// committer is a connection and a group. Its line counts the commits that have no line of their own.
type committer struct {
	line
	positions map[partition]*position
	share     *share
	active    bool // since the last flush
}

type position struct{ latest, logged int64 }

// progress is a committer's summary.
type progress struct {
	line
	offsets map[partition]int64
}

func newCommits() *commits {
	return &commits{seed: maphash.MakeSeed(), committers: map[uint64]*committer{}, shares: map[wire.Principal]*share{}}
}

// isProgress records a commit, and reports whether it needs no line. l.instance identifies the connection.
func (cs *commits) isProgress(l *line, offsets map[partition]int64) bool {
	key := maphash.Comparable(cs.seed, l.subject)
	cs.mu.Lock()
	defer cs.mu.Unlock()
	c := cs.committers[key]
	if c == nil {
		used := cmp.Or(cs.shares[l.principal], &share{})
		if len(cs.committers) >= maxCommitters || used.committers >= membudget.PrincipalShare(maxCommitters) {
			return false
		}
		used.committers++
		cs.shares[l.principal] = used
		c = &committer{line: l.bounded(), positions: map[partition]*position{}, share: used}
		cs.committers[key] = c
	}
	c.active = true
	advances := true
	for p, offset := range offsets {
		known := c.positions[p]
		advances = advances && known != nil && offset >= known.latest
		if known == nil && cs.positions < maxPositions && c.share.positions < membudget.PrincipalShare(maxPositions) {
			c.positions[partition{strings.Clone(p.topic), p.index}] = &position{}
			cs.positions++
			c.share.positions++
		}
	}
	for p, offset := range offsets {
		if known := c.positions[p]; known != nil {
			if known.latest = offset; !advances {
				known.logged = offset
			}
		}
	}
	if advances {
		c.count++
	}
	return advances
}

// flush returns the progress since the last flush, and forgets the committers that were idle.
func (cs *commits) flush() (summaries []progress) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	maps.DeleteFunc(cs.committers, func(_ uint64, c *committer) bool {
		if !c.active {
			cs.positions -= len(c.positions)
			c.share.committers--
			c.share.positions -= int64(len(c.positions))
			return true
		}
		if c.count > 0 {
			moved := map[partition]int64{}
			for p, known := range c.positions {
				if known.logged != known.latest {
					moved[p], known.logged = known.latest, known.latest
				}
			}
			summaries = append(summaries, progress{c.line, moved})
		}
		c.count, c.active = 0, false
		return false
	})
	maps.DeleteFunc(cs.shares, func(_ wire.Principal, used *share) bool { return used.committers == 0 })
	return summaries
}

func (c *change) detailOffsets() {
	for _, p := range slices.SortedFunc(maps.Keys(c.offsets), func(a, b partition) int {
		return cmp.Or(strings.Compare(a.topic, b.topic), cmp.Compare(a.index, b.index))
	}) {
		c.detail("%s=%d", p, c.offsets[p])
	}
}
