package simulator

import (
	"errors"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
)

var errCrashed = errors.New("the broker has crashed")

// trioDisk is the volume of one replica.
type trioDisk struct {
	mem *vfs.Mem
	// logStart stands for log-start-offset-checkpoint.
	logStart ident.Offset
	// crash is the one that is armed, or nil.
	crash *trioCrash
	// remains is what a crash has left. From then until the restart, every write fails. lossy is set if data may be missing.
	remains *vfs.Mem
	lossy   bool
}

// trioCrash strikes some file operations after the first one on a path that contains trigger.
type trioCrash struct {
	trigger string
	after   int
	strike  func()
}

func (d *trioDisk) operate(op, path string) error {
	if op == "read" { // A crash here would leave the same as one at the next write.
		return nil
	}
	if c := d.crash; c != nil && strings.Contains(path, c.trigger) {
		if c.trigger, c.after = "", c.after-1; c.after < 0 {
			d.crash = nil
			c.strike()
		}
	}
	if d.remains != nil {
		return errCrashed
	}
	return nil
}

// kill stops a replica where it is. 100 percent is a process crash, and less is a power loss. The next settle restarts it.
func (c *trio) kill(id ident.NodeID, d Dice, keepUnsyncedPercent int) {
	disk := &c.disks[id]
	disk.remains, disk.lossy = disk.mem.CrashClone(d.Rand, keepUnsyncedPercent), keepUnsyncedPercent < 100
}

// replaceVolume gives a replica an empty disk.
func (c *trio) replaceVolume(id ident.NodeID) {
	c.disks[id] = trioDisk{remains: vfs.NewMem(), lossy: true}
	c.recoverFromCrash(id)
}

// lastInISR reports whether the loss of a replica's data would force an unclean election.
func (c *trio) lastInISR(id ident.NodeID) bool { return slices.Equal(c.meta.ISR, []ident.NodeID{id}) }

func (c *trio) recoverFromCrash(id ident.NodeID) {
	disk := &c.disks[id]
	if disk.lossy || !c.lastInISR(id) {
		c.meta.ISR = slices.DeleteFunc(slices.Clone(c.meta.ISR), func(member ident.NodeID) bool { return member == id })
	}
	c.w.Trace("%s restarts replica %d after a crash, lossy: %t", c.name, id, disk.lossy)
	disk.mem = disk.remains
	c.restarts[id]++
	c.open(id, log.Config{StartOffset: disk.logStart}, 0)
	switch {
	case id != c.meta.Leader:
		c.publish()
	case len(c.meta.ISR) > 0:
		c.elect(c.meta.ISR[0])
	default:
		c.elect(id)
	}
}
