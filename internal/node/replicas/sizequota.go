package replicas

import (
	"fmt"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/kafka/tenantlimit"
	"github.com/highwater-io/highwater/pkg/replication"
)

// segmentsPerQuota is the number of segments in a quota. Only sealed segments are compacted or deleted.
const segmentsPerQuota = 8

// sizeQuota keeps a replica of a tenant's topic within its size limit without deleting records. The zero value is no limit.
type sizeQuota tenantlimit.Quota

// capacity leaves room for a sealed segment under the smallest limits.
func (q sizeQuota) capacity() int64 { return max(q.Bytes, 2*config.MinSegmentBytes) }

// rejects reports whether a log of a size has no room for a batch. Tombstones are how a client frees space in a
// compacted log, so they may exceed the quota, but not without bound.
func (q sizeQuota) rejects(size int64, tombstones bool) bool {
	if tombstones {
		size /= 2
	}
	return q.RejectsWrites && size >= q.capacity()
}

// stopsWrites reports whether a replica leads a partition that is full. The caller holds the replica's lock.
func (q sizeQuota) stopsWrites(p *exec.Partition) bool {
	return p.Core().Role() == replication.Leader && q.rejects(p.Log().Size(), false)
}

// fit adjusts the settings of a log of a size, so that superseded records do not keep it full.
func (q sizeQuota) fit(settings log.Settings, size int64) log.Settings {
	if q.Bytes == 0 {
		return settings
	}
	settings.SegmentBytes = min(settings.SegmentBytes, max(q.Bytes/segmentsPerQuota, config.MinSegmentBytes))
	if q.RejectsWrites && size >= q.capacity()/4*3 {
		settings.Compaction.MinDirtyRatio = 0
	}
	if q.rejects(size, false) { // No write will seal the active segment.
		settings.Compaction.MaxLagMs = max(settings.Compaction.MinLagMs, 1)
	}
	return settings
}

// check returns the error for a batch that a leader's log has no room for. The code is retriable, because compaction,
// retention, DeleteRecords or a higher limit can make room. The caller holds the replica's lock.
func (q sizeQuota) check(l *log.Log, records batch.Validated) (replication.Code, string) {
	if !q.RejectsWrites || len(records.Bytes()) == 0 {
		return replication.None, ""
	}
	size := l.Size()
	if q.rejects(size, false) {
		_ = l.SetSettings(q.fit(l.Settings(), size)) // The settings were valid. The next retention check relaxes them.
	}
	if !q.rejects(size, l.Compacted() && records.OnlyTombstones()) {
		return replication.None, ""
	}
	if h := records.Header(); h.HasProducer() {
		// The retry of a stored batch needs no room. If it failed, the application would send the records again.
		if _, duplicate, _ := l.Producers().Check(h); duplicate {
			return replication.None, ""
		}
	}
	return replication.KafkaStorageError, fmt.Sprintf("the partition has reached its tenant's size limit of %d bytes; "+
		"delete records or keys, or have the tenant's maxRetentionSize raised", q.Bytes)
}
