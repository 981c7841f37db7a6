package simulator

import (
	"time"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
)

// mirrorSide is one cluster of a mirror. Its controller's decisions reach all replicas at the same instant.
type mirrorSide struct {
	trio
	s    *mirrorSim
	link mirrorlink.Link
}

func newMirrorSide(s *mirrorSim, name string) *mirrorSide {
	c := &mirrorSide{s: s, trio: trio{scene: &s.scene, name: name}}
	c.settings = log.Settings{SegmentBytes: 1 << 10, IndexBytes: log.MinIndexBytes, IndexIntervalBytes: 200, Compaction: log.Compaction{
		Enabled: s.plan.traits[traitCompact], DeleteRetentionMs: time.Hour.Milliseconds(),
	}}
	c.apply = func(_ ident.NodeID, p *exec.Partition) {
		p.Mirror().SetState(c.link.State)
		p.ApplyMetadata(s.w.Now(), c.meta)
	}
	c.start(0, 0, 1, 2)
	return c
}

// relink changes the link, which starts a leader epoch.
func (c *mirrorSide) relink(state mirrorlink.State) {
	c.w.Trace("%s enters %s", c.name, string(state))
	if c.link.State = state; state == mirrorlink.Seeding {
		c.link.SeededAtMs = c.wallMillis()
	}
	c.elect(c.meta.Leader)
}

func (c *mirrorSide) compact(id ident.NodeID) {
	if c.trio.compact(id) {
		c.s.counts.Compactions++
	}
}
