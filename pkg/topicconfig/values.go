package topicconfig

import (
	"fmt"
	"iter"
	"math"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/metadata"
)

const (
	configTypeBoolean = kmsg.ConfigTypeBoolean
	configTypeInt     = kmsg.ConfigTypeInt
	configTypeLong    = kmsg.ConfigTypeLong
	configTypeDouble  = kmsg.ConfigTypeDouble
	configTypeList    = kmsg.ConfigTypeList
)

// Defaults are what a node's own configuration gives where neither the topic nor the cluster sets anything: key to
// value. Nil leaves every key at Kafka's default. Every node of a cluster has the same, since the controller goes by
// them too.
type Defaults map[string]string

// Validate says which of the defaults may not be set, the first by name.
func (d Defaults) Validate() error {
	names := make([]string, 0, len(d))
	for name := range d {
		names = append(names, name)
	}
	slices.Sort(names)
	for _, name := range names {
		if err := Validate(name, d[name]); err != nil {
			return err
		}
	}
	if d.Tiered(Set{}) { // It would turn off the compaction of every topic.
		return fmt.Errorf("%s cannot be a default; set it on topics", RemoteStorageEnable)
	}
	return d.ValidateTogether(Set{})
}

// Get reads what is set for a key; a method value or closure over a metadata image. Nil sets nothing.
type Get func(name string) (value string, ok bool)

// From returns a Get that reads a map.
func From(configs map[string]string) Get {
	return func(name string) (string, bool) {
		value, set := configs[name]
		return value, set
	}
}

// Set is what metadata sets for one topic. The zero value sets nothing.
type Set struct {
	Topic   Get // by the topic itself
	Cluster Get // as the default of all brokers, under the key's Synonym
	Broker  Get // as the default of one broker, under the key's Synonym; it overrides Cluster
}

// In is what an image sets for a topic, without the overrides of any broker.
func In(image *metadata.Image, topic string) Set {
	return Set{
		Topic:   image.Config(metadata.ResourceTopic, topic).Get,
		Cluster: image.Config(metadata.ResourceBroker, metadata.ClusterDefault).Get,
	}
}

// OfCluster reports whether the key's default must come from the metadata log rather than from a node's configuration.
// The controller and the leaders both act on it, and their configurations can differ during a rolling restart (KIP-966).
func OfCluster(name string) bool { return name == MinInsyncReplicas }

// setting is the value that one source gives a key.
type setting struct {
	name, value string
	source      kmsg.ConfigSource
}

// settings lists the values of a key in order of precedence. The last one is Kafka's default.
func (d Defaults) settings(key Key, set Set) iter.Seq[setting] {
	return func(yield func(setting) bool) {
		for _, level := range [...]struct {
			get    Get
			name   string
			source kmsg.ConfigSource
		}{
			{set.Topic, key.Name, kmsg.ConfigSourceDynamicTopicConfig},
			{set.Broker, key.Synonym, kmsg.ConfigSourceDynamicBrokerConfig},
			{set.Cluster, key.Synonym, kmsg.ConfigSourceDynamicDefaultBrokerConfig},
		} {
			if level.get == nil || level.name == "" {
				continue
			}
			if v, ok := level.get(level.name); ok && !yield(setting{level.name, v, level.source}) {
				return
			}
		}
		if v, ok := d[key.Name]; ok && !yield(setting{key.Synonym, v, kmsg.ConfigSourceStaticBrokerConfig}) {
			return
		}
		yield(setting{key.Synonym, key.Default, kmsg.ConfigSourceDefaultConfig})
	}
}

// Value returns the key's value for a topic and its source: the topic, the broker, the cluster, the node's defaults or
// Kafka's.
func (d Defaults) Value(key Key, set Set) (string, kmsg.ConfigSource) {
	for s := range d.settings(key, set) {
		return s.value, s.source
	}
	return key.Default, kmsg.ConfigSourceDefaultConfig
}

// MinISR is how many replicas have to be in sync for writes with acks=all by what is set; a partition that has fewer
// asks for no more than it has (metadata.Partition.EffectiveMinISR). A value that can't be read counts as not set.
func (d Defaults) MinISR(set Set) int {
	key, _ := Lookup(MinInsyncReplicas)
	v, _ := d.valid(key, set)
	return int(asNumber(key.Name, v))
}

// valid is Value where a value that Validate refuses counts as not set; the error is about the first such one.
func (d Defaults) valid(key Key, set Set) (value string, first error) {
	for s := range d.settings(key, set) {
		err := key.check(s.value)
		if err == nil {
			return s.value, first
		}
		if first == nil {
			first = fmt.Errorf("using the default: %w", err)
		}
	}
	return key.Default, first
}

// asNumber reads a value that has passed its check.
func asNumber(name, value string) int64 {
	n, err := parseNumber(value)
	if err != nil {
		panic(fmt.Sprintf("topicconfig: %s passed validation but is not a number: %v", name, err))
	}
	return n
}

// Values are a topic's configs as numbers, for the code that acts on them.
type Values struct {
	Compact, Delete       bool // what cleanup.policy holds
	DeleteRetentionMs     int64
	MaxCompactionLagMs    int64 // math.MaxInt64: no limit
	MinCleanableRatio     float64
	MinCompactionLagMs    int64
	FlushMessages         int64 // 1: before each acknowledgement; math.MaxInt64: never
	FlushMs               int64 // math.MaxInt64: never
	IndexIntervalBytes    int32
	LogAppendTime         bool
	MaxMessageBytes       int32
	MinInsyncReplicas     int32 // as set; what counts is no more than the number of replicas
	RetentionBytes        int64 // -1: no limit
	RetentionMs           int64 // -1: no limit
	SegmentBytes          int32
	SegmentIndexBytes     int32
	SegmentJitterMs       int64
	SegmentMs             int64
	TimestampAfterMaxMs   int64
	UncleanLeaderElection bool
	TimestampBeforeMaxMs  int64 // math.MaxInt64: no limit
	// Compression is the codec that the leader recompresses to: the zero value for compression.type=producer.
	Compression batch.Target
	// RemoteStorage implies Delete and excludes Compact, whatever the cluster's default policy is. It can be set on a node
	// without a bucket. RemoteCopyDisabled is set only together with it.
	RemoteStorage, RemoteCopyDisabled bool
	// LocalRetentionMs and LocalRetentionBytes never exceed the total retention, and equal it unless the topic is tiered and
	// uploads. -1 is no limit.
	LocalRetentionMs, LocalRetentionBytes int64
	// HorizonDelayMs postpones the delete horizons in the topic's batches. It is no config: a broker sets it after a restore.
	HorizonDelayMs int64
	// MaxDecompressedMessageBytes limits each record of a compressed batch.
	MaxDecompressedMessageBytes int32
	// DeadLetterQueue is set if share groups may write dead letters to the topic.
	DeadLetterQueue bool
	// Relay is set if the topic prefers replication through the bucket.
	Relay bool
}

// codecs has the values of compression.type that name a codec.
var codecs = map[string]struct {
	id       batch.Compression
	levelKey string
}{
	"uncompressed": {batch.None, ""},
	"gzip":         {batch.Gzip, CompressionGzipLevel},
	"snappy":       {batch.Snappy, ""},
	"lz4":          {batch.LZ4, CompressionLZ4Level},
	"zstd":         {batch.Zstd, CompressionZstdLevel},
}

// Values returns what holds for a topic. A value that Validate refuses can stand in a metadata log that another
// program wrote; it counts as not set, and the error, which names it, is for the caller to report.
func (d Defaults) Values(set Set) (Values, error) {
	var first error
	text := func(name string) string {
		key, _ := Lookup(name)
		v, err := d.valid(key, set)
		if first == nil {
			first = err
		}
		return v
	}
	number := func(name string) int64 { return asNumber(name, text(name)) }
	small := func(name string) int32 {
		n := number(name)
		if n > math.MaxInt32 {
			panic(fmt.Sprintf("topicconfig: %s passed validation but is %d", name, n))
		}
		return int32(n)
	}
	unclean, _ := parseBool(text(UncleanLeaderElectionEnable))
	ratio, err := parseRatio(text(MinCleanableDirtyRatio))
	if err != nil {
		panic(fmt.Sprintf("topicconfig: %s passed validation but is not a number: %v", MinCleanableDirtyRatio, err))
	}
	policy := SplitList(text(CleanupPolicy))
	var compression batch.Target
	if codec, ok := codecs[strings.TrimSpace(text(CompressionType))]; ok {
		compression = batch.Target{Enabled: true, Codec: codec.id}
		if codec.levelKey != "" {
			compression.Level = int(number(codec.levelKey))
		}
	}
	v := Values{
		Compact:               slices.Contains(policy, "compact"),
		Delete:                slices.Contains(policy, "delete"),
		DeleteRetentionMs:     number(DeleteRetentionMs),
		MaxCompactionLagMs:    number(MaxCompactionLagMs),
		MinCleanableRatio:     ratio,
		MinCompactionLagMs:    number(MinCompactionLagMs),
		FlushMessages:         number(FlushMessages),
		FlushMs:               number(FlushMs),
		LogAppendTime:         strings.TrimSpace(text(MessageTimestampType)) == logAppendTime,
		TimestampAfterMaxMs:   number(MessageTimestampAfterMaxMs),
		IndexIntervalBytes:    small(IndexIntervalBytes),
		MaxMessageBytes:       small(MaxMessageBytes),
		MinInsyncReplicas:     small(MinInsyncReplicas),
		RetentionBytes:        number(RetentionBytes),
		RetentionMs:           number(RetentionMs),
		SegmentBytes:          small(SegmentBytes),
		SegmentIndexBytes:     small(SegmentIndexBytes),
		SegmentJitterMs:       number(SegmentJitterMs),
		SegmentMs:             number(SegmentMs),
		UncleanLeaderElection: unclean,
		TimestampBeforeMaxMs:  number(MessageTimestampBeforeMaxMs),
		Compression:           compression,
		RemoteStorage:         IsTrue(text(RemoteStorageEnable)),
		Relay:                 IsTrue(text(RelayEnable)),
		DeadLetterQueue:       IsTrue(text(DeadLetterQueueEnable)),

		MaxDecompressedMessageBytes: small(MaxDecompressedMessageBytes),
	}
	v.LocalRetentionMs, v.LocalRetentionBytes = v.RetentionMs, v.RetentionBytes
	if v.RemoteStorage {
		v.Compact, v.Delete, v.RemoteCopyDisabled = false, true, IsTrue(text(RemoteLogCopyDisable))
	}
	if v.RemoteStorage && !v.RemoteCopyDisabled {
		v.LocalRetentionMs = localRetention(number(LocalRetentionMs), v.RetentionMs)
		v.LocalRetentionBytes = localRetention(number(LocalRetentionBytes), v.RetentionBytes)
	}
	return v, first
}
