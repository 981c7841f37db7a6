package fetchstream

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

// A replica repairs corrupt records with a consumer's Fetch that has the tag copyRequested. A broker that ignores the tag
// serves it only as the leader, and only up to the high watermark.
const (
	copyRequested uint32 = 10_050 + iota
	copyLacksBelow
	tombstonesPurgedBelow
)

// SetCopyRequested marks a request as that of a repair.
func SetCopyRequested(tags *kmsg.Tags) { set(tags, copyRequested, int64(1)) }

// CopyRequested returns whether SetCopyRequested was called.
func CopyRequested(tags *kmsg.Tags) bool {
	_, ok := get(tags, copyRequested)
	return ok
}

// CopyDescription is what a source reports in the partition of its response to a repair.
type CopyDescription struct {
	// LacksBelow is where the source's intact records resume, or 0 if it has the requested offset.
	LacksBelow ident.Offset
	// The other fields describe the source's compaction, if DescribesCompaction is set.
	DescribesCompaction       bool
	RemovedBelow, PurgedBelow ident.Offset
	Basis                     replication.EpochEnd
}

// SetCopyDescription adds d to a response.
func SetCopyDescription(tags *kmsg.Tags, d CopyDescription) {
	if d.LacksBelow > 0 {
		set(tags, copyLacksBelow, d.LacksBelow)
	}
	if d.DescribesCompaction {
		set(tags, tombstonesRemovedBelow, d.RemovedBelow)
		set(tags, tombstonesPurgedBelow, d.PurgedBelow)
		SetCompactionBasis(tags, d.Basis)
	}
}

// DescribedCopy returns what SetCopyDescription added.
func DescribedCopy(tags *kmsg.Tags) (d CopyDescription) {
	d.LacksBelow, _ = get(tags, copyLacksBelow)
	d.RemovedBelow, _ = get(tags, tombstonesRemovedBelow)
	d.PurgedBelow, d.DescribesCompaction = get(tags, tombstonesPurgedBelow)
	d.Basis = CompactionBasis(tags)
	return d
}
