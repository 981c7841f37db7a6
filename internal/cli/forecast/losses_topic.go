package forecast

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/loss"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// topicState is a Kafka topic with its effective configs.
type topicState struct {
	*metadata.Topic
	config topicconfig.Values
}

func (l *losses) compareTopic(before, after topicState, observed Observed) {
	name, was, is := after.Name, before.config, after.config
	all := loss.Topic("topic "+name, was, is)
	// One loss per topic counts each byte once.
	if i := slices.IndexFunc(all, func(found loss.Loss) bool { return found.Reason == RecordsDeleted }); i >= 0 {
		l.addDeletion(all[i], before, is, observed)
	}
	var replicas, minISR decrease
	for index, from := range before.Partitions() {
		if to, exists := after.Partition(index); exists {
			replicas.note(len(from.Target()), len(to.Target()))
			minISR.note(min(int(was.MinInsyncReplicas), len(from.Target())), min(int(is.MinInsyncReplicas), len(to.Target())))
		}
	}
	l.add(replicas.partitions > 0, DurabilityLowered, "the replication factor of topic %s falls %s", name, replicas)
	l.add(minISR.partitions > 0, DurabilityLowered, "the min ISR of topic %s falls %s", name, minISR)
	l.addAll(slices.DeleteFunc(all, func(found loss.Loss) bool {
		return found.Reason == RecordsDeleted || found.Config == topicconfig.MinInsyncReplicas
	}))
}

// compareRacks reports partitions that keep their number of replicas, but in fewer racks.
func (l *losses) compareRacks(old, image *metadata.Image, before, after *metadata.Topic) {
	racksOf := func(image *metadata.Image, replicas []ident.NodeID) sets.Set[string] {
		racks := sets.New[string]()
		for _, id := range replicas {
			racks.Insert(RackOf(image, int32(id)))
		}
		return racks
	}
	var racks decrease
	for index, from := range before.Partitions() {
		if to, exists := after.Partition(index); exists && !slices.Equal(from.Replicas, to.Replicas) && len(to.Target()) >= len(from.Target()) {
			if was, is := racksOf(old, from.Target()), racksOf(image, to.Target()); !was.Has("") && !is.Has("") {
				racks.note(len(was), len(is))
			}
		}
	}
	l.add(racks.partitions > 0, DurabilityLowered, "the number of racks that hold topic %s falls %s", after.Name, racks)
}

// addDeletion adds the size to a loss of records. Without their timestamps and keys, only a size limit spares any.
func (l *losses) addDeletion(found loss.Loss, before topicState, is topicconfig.Values, observed Observed) {
	sizeOf, spared := observed.localBytes, int64(0)
	if before.config.RemoteStorage {
		sizeOf = observed.bytesInBothTiers
	}
	switch {
	case found.Config == topicconfig.RemoteStorageEnable:
		sizeOf = observed.remoteBytes
	case before.config.RemoteStorage && !is.RemoteStorage:
		found.Message += ", and those that only the bucket has"
	case found.Config == topicconfig.RetentionBytes:
		spared = is.RetentionBytes
	}
	l.all = append(l.all, Notice{Object: l.object, Reason: found.Reason, Message: found.Message, Bytes: bytesAbove(before.Topic, sizeOf, spared)})
}

// bytesAbove sums what each partition holds beyond a size. It returns nil if a size is unknown.
func bytesAbove(topic *metadata.Topic, sizeOf func(cluster.PartitionRef) (int64, bool), limit int64) *int64 {
	var sum int64
	for index := range topic.Partitions() {
		size, known := sizeOf(cluster.PartitionRef{Topic: topic.Name, Index: index})
		if !known {
			return nil
		}
		sum += max(0, size-limit)
	}
	return &sum
}

func (o Observed) localBytes(ref cluster.PartitionRef) (bytes int64, known bool) {
	bytes, known = o.Sizes[ref]
	return bytes, known
}

// remoteBytes is unknown until the leader has read the manifest.
func (o Observed) remoteBytes(ref cluster.PartitionRef) (bytes int64, known bool) {
	uploads, reported := o.Uploads[ref]
	return uploads.RemoteBytes, reported && uploads.UploadedEnd >= 0
}

func (o Observed) bytesInBothTiers(ref cluster.PartitionRef) (bytes int64, known bool) {
	bytes, known = o.remoteBytes(ref)
	return bytes + o.Uploads[ref].PendingBytes, known
}

// decrease counts the partitions in which a number falls, and keeps the one in which it ends lowest.
type decrease struct{ partitions, from, to int }

func (d *decrease) note(from, to int) {
	if to >= from {
		return
	}
	if d.partitions++; d.partitions == 1 || to < d.to {
		d.from, d.to = from, to
	}
}

func (d decrease) String() string {
	return fmt.Sprintf("from %d to %d in %s", d.from, d.to, Count(d.partitions, "partition"))
}
