package node

import (
	"fmt"
	"io/fs"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/storage/vfs"
)

// scarceFS fails with EMFILE while too many of its files are open.
type scarceFS struct {
	vfs.FS
	free, refused atomic.Int32
}

type scarceFile struct {
	vfs.File
	free *atomic.Int32
}

func (s *scarceFS) OpenFile(name string, flag int, perm fs.FileMode) (vfs.File, error) {
	if s.free.Add(-1) < 0 {
		s.free.Add(1)
		s.refused.Add(1)
		return nil, &fs.PathError{Op: vfs.OpOpen, Path: name, Err: syscall.EMFILE}
	}
	f, err := s.FS.OpenFile(name, flag, perm)
	if err != nil {
		s.free.Add(1)
		return nil, err
	}
	return scarceFile{f, &s.free}, nil
}

func (f scarceFile) Close() error {
	defer f.free.Add(1)
	return f.File.Close()
}

func TestBrokerServesMorePartitionsThanItHasFileDescriptors(t *testing.T) {
	t.Parallel()
	const descriptors, partitions, rounds = 4, 12, 3
	c, disk := emptyCluster(t), &scarceFS{FS: vfs.OS()}
	disk.free.Store(descriptors)
	c.prepare(1, 1)
	c.nodes[0].disk = disk
	c.startAll()
	c.waitReady(1000, 0)
	c.createTopic("wide", partitions, 1, nil)
	client := c.client(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0))
	for round := range rounds {
		var records []*kgo.Record
		for partition := range int32(partitions) {
			records = append(records, &kgo.Record{Topic: "wide", Partition: partition, Value: fmt.Appendf(nil, "record-%d", round)})
		}
		if err := client.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	if err := c.stop(0); err != nil {
		t.Fatal(err)
	}
	if free, refused := disk.free.Load(), disk.refused.Load(); free != descriptors || refused == 0 {
		t.Errorf("%d of %d descriptors are free after a shutdown, and %d opens were refused", free, descriptors, refused)
	}
	c.start(0)
	c.waitReady(0)
	c.consume("wide", rounds)
}
