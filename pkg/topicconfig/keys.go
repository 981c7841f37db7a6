package topicconfig

import (
	"math"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The names of the keys, as in Kafka.
const (
	CleanupPolicy               = "cleanup.policy"
	CompressionGzipLevel        = "compression.gzip.level"
	CompressionLZ4Level         = "compression.lz4.level"
	CompressionType             = "compression.type"
	CompressionZstdLevel        = "compression.zstd.level"
	DeadLetterQueueEnable       = "errors.deadletterqueue.group.enable"
	DeleteRetentionMs           = "delete.retention.ms"
	FileDeleteDelayMs           = "file.delete.delay.ms"
	FlushMessages               = "flush.messages"
	FlushMs                     = "flush.ms"
	FollowerThrottledReplicas   = "follower.replication.throttled.replicas"
	IndexIntervalBytes          = "index.interval.bytes"
	LeaderThrottledReplicas     = "leader.replication.throttled.replicas"
	LocalRetentionBytes         = "local.retention.bytes"
	LocalRetentionMs            = "local.retention.ms"
	MaxCompactionLagMs          = "max.compaction.lag.ms"
	MaxDecompressedMessageBytes = "max.decompressed.message.bytes"
	MaxMessageBytes             = "max.message.bytes"
	MessageTimestampAfterMaxMs  = "message.timestamp.after.max.ms"
	MessageTimestampBeforeMaxMs = "message.timestamp.before.max.ms"
	MessageTimestampType        = "message.timestamp.type"
	MinCleanableDirtyRatio      = "min.cleanable.dirty.ratio"
	MinCompactionLagMs          = "min.compaction.lag.ms"
	MinInsyncReplicas           = "min.insync.replicas"
	Preallocate                 = "preallocate"
	RemoteCopyLagBytes          = "remote.copy.lag.bytes"
	RemoteCopyLagMs             = "remote.copy.lag.ms"
	RemoteLogCopyDisable        = "remote.log.copy.disable"
	RemoteLogDeleteOnDisable    = "remote.log.delete.on.disable"
	RemoteStorageEnable         = "remote.storage.enable"
	RetentionBytes              = "retention.bytes"
	RetentionMs                 = "retention.ms"
	SegmentBytes                = "segment.bytes"
	SegmentIndexBytes           = "segment.index.bytes"
	SegmentJitterMs             = "segment.jitter.ms"
	SegmentMs                   = "segment.ms"
	UncleanLeaderElectionEnable = "unclean.leader.election.enable"
)

// RelayEnable is the only key that Kafka lacks.
const RelayEnable = "highwater.relay.enable"

// The values of message.timestamp.type.
const (
	createTime    = "CreateTime"
	logAppendTime = "LogAppendTime"
)

// producerCodec is the value of compression.type that disables recompression.
const producerCodec = "producer"

const undelayedUploads = "a tiered topic's segments are uploaded as soon as they are rolled"

// A Key is one topic config.
type Key struct {
	Name    string
	Type    kmsg.ConfigType
	Default string // Kafka's default, as text
	Synonym string // the broker config that gives the default in Kafka; DescribeConfigs names it. Empty if there is none.
	Doc     string
	// NoEffect is the reason why every value is ignored, or empty.
	NoEffect string

	min, max int64    // of ConfigTypeInt and ConfigTypeLong, inclusive
	maxRatio float64  // of ConfigTypeDouble, inclusive; the least is 0
	only     []string // of ConfigTypeString and each member of ConfigTypeList: what is accepted

	// synonymUnset is set if Kafka's broker config has no default of its own. DescribeConfigs then lists the default
	// only below a broker config that overrides it.
	synonymUnset bool
	// rule, if set, is checked after the type and range. It returns the problem with a value, or "".
	rule func(value string) string
}

// table is sorted by name.
var table = []Key{
	{
		Name: CleanupPolicy, Type: kmsg.ConfigTypeList, Default: "delete", Synonym: "log.cleanup.policy", only: []string{"delete", "compact"},
		Doc: "How old records are removed. \"delete\" removes segments by retention time or size. \"compact\" keeps the latest record for each key; it rejects new records without a key and removes existing ones. Both can be set.",
	},
	{
		Name: CompressionGzipLevel, Type: kmsg.ConfigTypeInt, Default: "-1", Synonym: "compression.gzip.level", min: -1, max: 9, rule: gzipLevel,
		Doc: "Level at which the leader recompresses to gzip: 1 to 9, or -1 for the default, 6.",
	},
	{
		Name: CompressionLZ4Level, Type: kmsg.ConfigTypeInt, Default: "9", Synonym: "compression.lz4.level", min: 1, max: 17,
		Doc: "Level at which the leader recompresses to lz4: 1 to 17. As in Kafka, the default, 9, selects the fast compressor.",
	},
	{
		Name: CompressionType, Type: kmsg.ConfigTypeString, Default: "producer", Synonym: "compression.type",
		only: []string{"uncompressed", "zstd", "lz4", "snappy", "gzip", producerCodec},
		Doc:  "Codec of stored batches: uncompressed, gzip, snappy, lz4 or zstd. The leader recompresses batches that arrive in another codec. With \"producer\", batches keep the producer's codec.",
	},
	{
		Name: CompressionZstdLevel, Type: kmsg.ConfigTypeInt, Default: "3", Synonym: "compression.zstd.level", min: -131072, max: 22,
		Doc: "Level at which the leader recompresses to zstd: -131072 to 22.",
	},
	{
		Name: DeleteRetentionMs, Type: kmsg.ConfigTypeLong, Default: "86400000", Synonym: "log.cleaner.delete.retention.ms", min: 0, max: math.MaxInt64,
		Doc: "Time in milliseconds that a tombstone (a record with a null value) is kept after compaction removes the earlier records for its key. A consumer that takes longer to read the whole log can miss deletions.",
	},
	{
		Name: DeadLetterQueueEnable, Type: kmsg.ConfigTypeBoolean, Default: "false",
		Doc: "Allows share groups to write the records that they cannot deliver to this topic.",
	},
	{
		Name: FileDeleteDelayMs, Type: kmsg.ConfigTypeLong, Default: "60000", Synonym: "log.segment.delete.delay.ms", min: 0, max: math.MaxInt64,
		NoEffect: "the files of deleted segments are removed without a delay",
		Doc:      "Has no effect. Files of deleted segments are removed without a delay, and reads in progress still complete.",
	},
	{
		Name: FlushMessages, Type: kmsg.ConfigTypeLong, Default: "9223372036854775807", Synonym: "log.flush.interval.messages", min: 1, max: math.MaxInt64,
		Doc: "With 1, each replica fsyncs a record before acknowledging it (flush: Always). A larger value triggers a background fsync after that many records, without delaying acknowledgements (flush: PageCache). If it is unset, the ReplicaSet's defaults.flush applies.",
	},
	{
		Name: FlushMs, Type: kmsg.ConfigTypeLong, Default: "9223372036854775807", Synonym: "log.flush.interval.ms", synonymUnset: true, min: 0, max: math.MaxInt64,
		Doc: "Time in milliseconds after which unflushed records trigger a background fsync, without delaying acknowledgements. By default, the operating system decides when to flush.",
	},
	{
		Name: FollowerThrottledReplicas, Type: kmsg.ConfigTypeList, rule: throttledReplicaList,
		Doc: "Replicas that fetch at no more than follower.replication.throttled.rate while out of sync: a list of partition:broker pairs, or * for all.",
	},
	{
		Name: RelayEnable, Type: kmsg.ConfigTypeBoolean, Default: "false",
		Doc: "Sends records to followers in other zones through the cluster's bucket, which avoids the charge for traffic between zones and adds about 300 ms to acks=all. Needs spec.tieredStorage and spec.rack in the ReplicaSet. Kafka lacks this config, so it is described only where it is set.",
	},
	{
		Name: IndexIntervalBytes, Type: kmsg.ConfigTypeInt, Default: "4096", Synonym: "log.index.interval.bytes", min: 0, max: math.MaxInt32,
		Doc: "Bytes of log data between two index entries. A change applies from the next segment.",
	},
	{
		Name: LeaderThrottledReplicas, Type: kmsg.ConfigTypeList, rule: throttledReplicaList,
		Doc: "Replicas that, as leaders, serve out-of-sync followers at no more than leader.replication.throttled.rate: a list of partition:broker pairs, or * for all.",
	},
	{
		Name: LocalRetentionBytes, Type: kmsg.ConfigTypeLong, Default: "-2", Synonym: "log.local.retention.bytes", min: -2, max: math.MaxInt64,
		Doc: "Log size in bytes per partition above which brokers delete their oldest uploaded segments of a tiered topic. -2 means retention.bytes, which it must not exceed, and -1 means no limit. Ignored unless remote.storage.enable is true.",
	},
	{
		Name: LocalRetentionMs, Type: kmsg.ConfigTypeLong, Default: "-2", Synonym: "log.local.retention.ms", min: -2, max: math.MaxInt64,
		Doc: "Time in milliseconds that brokers keep an uploaded segment of a tiered topic after its newest record. -2 means retention.ms, which it must not exceed, and -1 means no limit. Ignored unless remote.storage.enable is true.",
	},
	{
		// Kafka's default for a topic, and that of the broker config that it comes from, is the largest number.
		Name: MaxCompactionLagMs, Type: kmsg.ConfigTypeLong, Default: "9223372036854775807", Synonym: "log.cleaner.max.compaction.lag.ms", min: 1, max: math.MaxInt64,
		Doc: "Time in milliseconds after which a record is compacted regardless of min.cleanable.dirty.ratio. The active segment is rolled if necessary. Defaults to no limit.",
	},
	{
		// Kafka's maximum is its default. Earlier releases accepted any positive value for the broker config.
		Name: MaxDecompressedMessageBytes, Type: kmsg.ConfigTypeInt, Default: "2147483639",
		Synonym: MaxDecompressedMessageBytes, min: 1, max: math.MaxInt32,
		Doc: "Maximum size in bytes of one record in a compressed batch that a producer sends, after decompression. " +
			"Lowering it does not affect stored records.",
	},
	{
		Name: MaxMessageBytes, Type: kmsg.ConfigTypeInt, Default: "1048588", Synonym: "message.max.bytes", min: 0, max: math.MaxInt32,
		Doc: "Maximum size of a record batch in bytes.",
	},
	{
		Name: MessageTimestampAfterMaxMs, Type: kmsg.ConfigTypeLong, Default: "3600000", Synonym: "log.message.timestamp.after.max.ms", min: 0, max: math.MaxInt64,
		Doc: "Maximum time in milliseconds that a record's timestamp can be ahead of the cluster's time. Ignored if message.timestamp.type is LogAppendTime.",
	},
	{
		Name: MessageTimestampBeforeMaxMs, Type: kmsg.ConfigTypeLong, Default: "9223372036854775807", Synonym: "log.message.timestamp.before.max.ms", min: 0, max: math.MaxInt64,
		Doc: "Maximum time in milliseconds that a record's timestamp can be behind the cluster's time. Ignored if message.timestamp.type is LogAppendTime.",
	},
	{
		Name: MessageTimestampType, Type: kmsg.ConfigTypeString, Default: createTime, Synonym: "log.message.timestamp.type", only: []string{createTime, logAppendTime},
		Doc: "Source of record timestamps: the producer (\"CreateTime\") or the cluster's time at append (\"LogAppendTime\").",
	},
	{
		Name: MinCleanableDirtyRatio, Type: kmsg.ConfigTypeDouble, Default: "0.5", Synonym: "log.cleaner.min.cleanable.ratio", maxRatio: 1,
		Doc: "Fraction of the log, from 0 to 1, that must be uncompacted before compaction runs. A lower value uses less disk space and more I/O.",
	},
	{
		Name: MinCompactionLagMs, Type: kmsg.ConfigTypeLong, Default: "0", Synonym: "log.cleaner.min.compaction.lag.ms", min: 0, max: math.MaxInt64,
		Doc: "Minimum time in milliseconds before compaction can remove a record. Must not exceed max.compaction.lag.ms.",
	},
	{
		Name: MinInsyncReplicas, Type: kmsg.ConfigTypeInt, Default: "1", Synonym: "min.insync.replicas", min: 1, max: math.MaxInt32,
		Doc: "Minimum ISR size for writes with acks=all. The effective value is capped at the replication factor.",
	},
	{
		Name: Preallocate, Type: kmsg.ConfigTypeBoolean, Default: "false", Synonym: "log.preallocate",
		NoEffect: "segment files grow as they are written",
		Doc:      "Has no effect: segment files grow as they are written.",
	},
	{
		Name: RemoteCopyLagBytes, Type: kmsg.ConfigTypeLong, Default: "-1", Synonym: "log.remote.copy.lag.bytes",
		min: -1, max: math.MaxInt64, NoEffect: undelayedUploads,
		Doc: "Has no effect: " + undelayedUploads + ".",
	},
	{
		Name: RemoteCopyLagMs, Type: kmsg.ConfigTypeLong, Default: "0", Synonym: "log.remote.copy.lag.ms",
		min: -1, max: math.MaxInt64, NoEffect: undelayedUploads,
		Doc: "Has no effect: " + undelayedUploads + ".",
	},
	{
		Name: RemoteLogCopyDisable, Type: kmsg.ConfigTypeBoolean, Default: "false",
		Doc: "Stops the uploads of a tiered topic. Its records in the bucket remain readable until retention deletes them. local.retention.ms and local.retention.bytes must then be -2 or equal the total retention.",
	},
	{
		Name: RemoteLogDeleteOnDisable, Type: kmsg.ConfigTypeBoolean, Default: "false",
		Doc: "Allows remote.storage.enable to change from true to false, which deletes the records that are only in the bucket.",
	},
	{
		Name: RemoteStorageEnable, Type: kmsg.ConfigTypeBoolean, Default: "false",
		Doc: "Uploads the topic to the cluster's bucket, so that brokers keep only the local retention. Needs spec.tieredStorage in the ReplicaSet and cleanup.policy=delete. Turning it off needs remote.log.delete.on.disable=true.",
	},
	{
		Name: RetentionBytes, Type: kmsg.ConfigTypeLong, Default: "-1", Synonym: "log.retention.bytes", min: -1, max: math.MaxInt64,
		Doc: "Log size in bytes per partition above which the oldest segments are deleted. -1 means no limit.",
	},
	{
		Name: RetentionMs, Type: kmsg.ConfigTypeLong, Default: "604800000", Synonym: "log.retention.ms", synonymUnset: true, min: -1, max: math.MaxInt64,
		Doc: "Time in milliseconds that a segment is kept after its newest record. -1 means no limit.",
	},
	{
		// KIP-1030 raised the minimum to 1 MiB.
		Name: SegmentBytes, Type: kmsg.ConfigTypeInt, Default: "1073741824", Synonym: "log.segment.bytes", min: 1 << 20, max: math.MaxInt32,
		Doc: "Size in bytes at which the active segment is rolled. Retention deletes whole segments. If the topic does not set it, brokers use smaller segments to fit a small volume or retention.bytes. For a tiered topic, the volume also limits a size that is set.",
	},
	{
		Name: SegmentIndexBytes, Type: kmsg.ConfigTypeInt, Default: "10485760", Synonym: "log.index.size.max.bytes", min: 4, max: math.MaxInt32,
		Doc: "Size in bytes of the offset index at which the active segment is rolled.",
	},
	{
		Name: SegmentJitterMs, Type: kmsg.ConfigTypeLong, Default: "0", Synonym: "log.roll.jitter.ms", synonymUnset: true, min: 0, max: math.MaxInt64,
		Doc: "Upper bound in milliseconds of a random amount that each segment subtracts from segment.ms, so that segments do not all roll simultaneously.",
	},
	{
		Name: SegmentMs, Type: kmsg.ConfigTypeLong, Default: "604800000", Synonym: "log.roll.ms", synonymUnset: true, min: 1, max: math.MaxInt64,
		Doc: "Maximum time in milliseconds between a segment's first and last record. A later record starts a new segment.",
	},
	{
		Name: UncleanLeaderElectionEnable, Type: kmsg.ConfigTypeBoolean, Default: "false", Synonym: "unclean.leader.election.enable",
		Doc: "Allows an out-of-sync replica to become leader when no in-sync or eligible replica is available. This can lose acknowledged records.",
	},
}

// Keys returns the table, sorted by name. The caller must not change it.
func Keys() []Key { return table }

// Lookup returns the key of that name, and false when this engine has none.
func Lookup(name string) (Key, bool) {
	i, ok := slices.BinarySearchFunc(table, name, func(k Key, name string) int { return strings.Compare(k.Name, name) })
	if !ok {
		return Key{}, false
	}
	return table[i], true
}
