package migration

import (
	"fmt"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/disruption"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/moves"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

const (
	// usablePercent is how full a volume may become. The rest is for the file system, the metadata log, compaction and
	// the records that arrive during the copy.
	usablePercent = 80
	// snapshotsKept counts the 2 metadata snapshots that a node always keeps, and the one that it writes.
	snapshotsKept = 3
)

// usage is how much each node stores and may store.
type usage struct {
	snap observed.Snapshot
	// partitions is nil if a broker does not report sizes.
	partitions map[cluster.PartitionRef]moves.Size
	// stored includes the replicas that are being added. Of a tiered replica it has only the tail, because a broker drops the
	// uploaded segments before its volume is fuller than usablePercent.
	stored map[int32]int64
}

func snapshotBytes(image *metadata.Image) (n int64) {
	var encoded []byte
	for record := range image.Records() {
		encoded = metadata.Encode(encoded[:0], record)
		n += int64(len(encoded))
	}
	return n
}

func measure(snap observed.Snapshot, view disruption.View, partitions map[cluster.PartitionRef]moves.Size, snapshotBytes int64) usage {
	u := usage{snap: snap, partitions: partitions, stored: map[int32]int64{}}
	for _, node := range snap.Nodes {
		u.stored[node.ID] = snapshotsKept * snapshotBytes
		for _, r := range view.Hosted(ident.NodeID(node.ID)) {
			u.stored[node.ID] += partitions[observed.RefOf(r)].CopiedBytes
		}
	}
	return u
}

func usable(volumeBytes int64) int64 { return volumeBytes / 100 * usablePercent }

// free returns how much more a broker can store, both on its current volume and on one of the spec's size.
func (u usage) free(broker int32) int64 {
	current := specs.ClaimCapacity(u.snap.Claims[broker].PersistentVolumeClaim)
	return usable(min(current.Value(), u.snap.RS.Spec.Storage.Size.Value())) - u.stored[broker]
}

// overflow describes the node among these whose data exceeds its new volume the most, or returns "" if all fit.
func (u usage) overflow(ids []int32) (obstacle string) {
	var worst int64
	for _, id := range ids {
		node, _ := u.snap.Node(id)
		if node.Role.HoldsData() && u.partitions == nil && u.snap.State.Image.NumTopics() > 0 {
			return "the partitions' sizes are unknown"
		}
		size, stored := specs.ClaimSize(u.snap.RS, node), u.stored[id]
		excess := stored - usable(size.Value())
		if excess <= worst {
			continue
		}
		enough := formatSize((stored/usablePercent + 1) * 100)
		remedy := "set storage.size to at least " + enough + ", lower the topics' retention, or add brokers and rebalance"
		if node.Role == hwv1alpha1.RoleVoter {
			remedy = "set quorum.storage.size to at least " + enough
		}
		worst, obstacle = excess, fmt.Sprintf("node %d stores %s, which is more than %d%% of %s: %s", id, formatSize(stored), usablePercent, size.String(), remedy)
	}
	return obstacle
}

// formatSize rounds up to a coarse quantity, so that a message rarely changes as partitions grow.
func formatSize(bytes int64) string {
	if bytes > 10<<30 {
		return fmt.Sprintf("%dGi", (bytes+1<<30-1)>>30)
	}
	return fmt.Sprintf("%dMi", (max(bytes, 0)+1<<20-1)>>20)
}
