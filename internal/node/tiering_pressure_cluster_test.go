package node

import (
	"fmt"
	"testing"

	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
)

// smallVolumes starts brokers that each have a volume of 12 MiB.
func smallVolumes(t *testing.T, brokers int) *tieredCluster {
	t.Helper()
	c := prepareTiered(t, brokers, nil)
	for id := range ident.NodeID(brokers) {
		n, disk := c.nodes[id], vfs.NewMem()
		disk.SetCapacity(n.config.DataDir, 12<<20)
		n.disk = disk
	}
	return c.run()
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
	c.fill(c.producer(), "orders", 0, 1000)
	c.configure("orders", "remote.storage.enable", "true")
	c.awaitFree(0, 10<<20)
	c.awaitFree(1, 10<<20)
	c.expect("orders", 0, 1000)
}

// Each broker comes under pressure at another time, because only one of them also has an untiered topic.
func TestLargeSegmentBytesFillsNoReplicaOfATieredTopic(t *testing.T) {
	t.Parallel()
	c := smallVolumes(t, 2)
	c.createOn("plain", 0)
	c.createWithConfigs("orders", []int32{0, 1}, "remote.storage.enable", "true", "segment.bytes", "1073741824")
	c.inSync("orders", 2)
	producer := c.producer()
	c.fill(producer, "plain", 0, 300)
	for i := 0; i < 2500; i += 50 {
		c.fill(producer, "orders", i, i+50)
		c.awaitFree(0, 2<<20)
		c.awaitFree(1, 2<<20)
	}
	c.expect("orders", 0, 2500)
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
