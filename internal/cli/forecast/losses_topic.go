package forecast

import (
	"fmt"
	"math"

	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// topicState is a Kafka topic with its effective configs.
type topicState struct {
	*metadata.Topic
	config topicconfig.Values
}

// limit returns a retention limit that is in force, or math.MaxInt64.
func (t topicState) limit(value int64) int64 {
	if !t.config.Delete || value < 0 {
		return math.MaxInt64
	}
	return value
}

func (l *losses) compareTopic(before, after topicState, observed Observed) {
	name, was, is := after.Name, before.config, after.config
	untiered, sizeOf := was.RemoteStorage && !is.RemoteStorage, observed.localBytes
	if was.RemoteStorage {
		sizeOf = observed.bytesInBothTiers
	}
	// One loss per topic counts each byte once. Without the records' timestamps and keys, only a size limit spares any.
	deletes := func(spared int64, format string, args ...any) {
		if untiered {
			spared, format = 0, format+", and those that only the bucket has"
		}
		l.add(true, RecordsDeleted, format, args...)
		l.all[len(l.all)-1].Bytes = bytesAbove(before.Topic, sizeOf, spared)
	}
	switch age, size := after.limit(is.RetentionMs), after.limit(is.RetentionBytes); {
	case age < before.limit(was.RetentionMs):
		deletes(0, "topic %s loses the records that are older than %s", name, period(age))
	case is.Compact && !was.Compact:
		deletes(0, "topic %s loses all records but the latest of each key", name)
	case size < before.limit(was.RetentionBytes):
		deletes(size, "topic %s loses the oldest records of each partition that exceeds %d bytes", name, size)
	case untiered:
		l.add(true, RecordsDeleted, "topic %s loses the records that only the bucket has", name)
		l.all[len(l.all)-1].Bytes = bytesAbove(before.Topic, observed.remoteBytes, 0)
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
	l.add(was.FlushMessages == 1 && is.FlushMessages != 1, DurabilityLowered, "the replicas of topic %s acknowledge records before fsync", name)
	l.add(is.UncleanLeaderElection && !was.UncleanLeaderElection, DurabilityLowered, "topic %s allows unclean elections, which lose acknowledged records", name)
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

// period writes milliseconds in the largest unit that divides them.
func period(ms int64) string {
	for _, unit := range []struct {
		name string
		ms   int64
	}{{"d", 86_400_000}, {"h", 3_600_000}, {"m", 60_000}, {"s", 1000}} {
		if ms > 0 && ms%unit.ms == 0 {
			return fmt.Sprint(ms/unit.ms, unit.name)
		}
	}
	return fmt.Sprint(ms, "ms")
}
