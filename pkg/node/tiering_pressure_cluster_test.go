package node

import (
	"fmt"
	"testing"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/vfs"
)

// smallVolumes starts brokers that each have a volume of 12 MiB.
func smallVolumes(t *testing.T, brokers int) *tieredCluster {
	t.Helper()
	c := prepareTiered(t, brokers, nil)
	disks := map[ident.NodeID]*vfs.Mem{}
	for id := range ident.NodeID(brokers) {
		disks[id] = vfs.NewMem()
		c.nodes[id].disk = disks[id]
	}
	c.run()
	for id, disk := range disks {
		disk.SetCapacity(c.nodes[id].config.DataDir, 12<<20)
	}
	return c
}

func (c *tieredCluster) awaitFree(id ident.NodeID, bytes int64) {
	c.t.Helper()
	c.eventually("the volume has room", func() error {
		if space, err := vfs.SpaceOf(c.nodes[id].disk, c.nodes[id].config.DataDir); err != nil || space.FreeBytes < bytes {
			return fmt.Errorf("broker %d: %+v, %w", id, space, err)
		}
		return nil
	})
}

func TestIdleActiveSegmentIsUploadedAndDroppedUnderDiskPressure(t *testing.T) {
	t.Parallel()
	c := smallVolumes(t, 2)
	c.createWithConfigs("orders", []int32{0, 1}, "segment.bytes", "1073741824")
	c.inSync("orders", 2)
	c.fill(c.producer(), "orders", 0, 1100)
	c.configure("orders", "remote.storage.enable", "true")
	c.awaitFree(0, 10<<20)
	c.awaitFree(1, 10<<20)
	c.expect("orders", 0, 1100)
}

func TestBrokerDropsUploadedSegmentsBeforeItsVolumeIsFull(t *testing.T) {
	t.Parallel()
	c := smallVolumes(t, 1)
	// The oldest segment is larger than both the later segment.bytes and the space that the volume lacks.
	c.createWithConfigs("orders", []int32{0}, "segment.bytes", "6291456")
	producer := c.producer()
	c.fill(producer, "orders", 0, 700)
	c.configure("orders", "remote.storage.enable", "true", "segment.bytes", "1048576")
	for i := 700; i < 3000; i += 100 {
		c.fill(producer, "orders", i, i+100)
		c.awaitFree(0, 2<<20)
	}
	c.expect("orders", 0, 3000)
}
