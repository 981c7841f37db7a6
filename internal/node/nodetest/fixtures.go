package nodetest

import (
	"encoding/binary"
	"time"

	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// TopicRecords creates a topic whose only replicas are on broker 0, unless change modifies the partitions.
func TopicRecords(name string, id ident.UUID, partitions int32, change func(*metadata.PartitionRecord)) []metadata.Record {
	records := []metadata.Record{&metadata.TopicRecord{Name: name, TopicID: id}}
	for i := range partitions {
		p := &metadata.PartitionRecord{
			PartitionID: i, TopicID: id, Replicas: []ident.NodeID{0}, ISR: []ident.NodeID{0}, Leader: 0, LeaderEpoch: 1, PartitionEpoch: 1,
			Directories: []ident.UUID{UUID(9, 0)},
		}
		if change != nil {
			change(p)
		}
		records = append(records, p)
	}
	return records
}

// UUID returns a distinct id for each kind and node.
func UUID(kind byte, id ident.NodeID) ident.UUID { return ident.UUID{0: kind, 14: 1, 15: byte(id)} }

// WithNode1 gives a partition a second replica, in sync, on node 1.
func WithNode1(p *metadata.PartitionRecord) {
	p.Replicas, p.ISR = []ident.NodeID{0, 1}, []ident.NodeID{0, 1}
	p.Directories = append(p.Directories, UUID(9, 1))
}

// OrdersID is the id of the topic orders.
var OrdersID = ident.UUID{0: 3, 15: 1}

// MutatingOps are the vfs operations that modify a directory.
var MutatingOps = map[string]bool{
	vfs.OpCreate: true, vfs.OpWrite: true, vfs.OpTruncate: true, vfs.OpSync: true, vfs.OpSyncDir: true,
	vfs.OpBack: true, vfs.OpRemove: true, vfs.OpRename: true, vfs.OpMkdir: true,
}

// FirstBatchOf returns an idempotent producer's first batch.
func FirstBatchOf(producer int64) *batch.Builder {
	return batch.NewBuilder(0, -1, 1000).Producer(producer, 0, 0).Append(nil, []byte("v"))
}

// BatchHiding returns a batch whose header understates the timestamp of its second record.
func BatchHiding(timestamp time.Time) []byte {
	raw := batch.NewBuilder(0, -1, 1000).Append(nil, nil).AppendAt(timestamp.UnixMilli(), nil, nil).Build()
	binary.BigEndian.PutUint64(raw[35:], 1000)
	binary.BigEndian.PutUint32(raw[17:], batch.UpdateCRC(0, raw[batch.CRCStart:]))
	return raw
}
