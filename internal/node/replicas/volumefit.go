package replicas

import (
	"math"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/tier/archive"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// Retention deletes only whole segments, so Kafka's default segment of 1 GiB fills a small volume before anything can
// be deleted. The functions here scale the defaults to the volume; docs/storage.md lists the results.
const (

	// segmentsPerReplica is the number of segments in a replica's equal share of the volume.
	segmentsPerReplica = 16
	// minReplicaShares leaves room for replicas that are assigned later.
	minReplicaShares = 4
	// segmentsPerRetention is the number of segments in retention.bytes.
	segmentsPerRetention = 4
)

// volumeSegmentBytes returns the segment size at which all active segments together fill a small part of the volume.
func volumeSegmentBytes(volumeBytes, replicas int64) int64 {
	return max(volumeBytes/max(replicas, minReplicaShares)/segmentsPerReplica, config.MinSegmentBytes)
}

// fitSegmentBytes returns the segment size for a topic with neither segment.bytes nor a dynamic log.segment.bytes.
func fitSegmentBytes(values topicconfig.Values, volumeBytes, replicas int64) int64 {
	size := min(int64(values.SegmentBytes), volumeSegmentBytes(volumeBytes, replicas))
	if values.Delete && values.RetentionBytes >= 0 {
		size = min(size, values.RetentionBytes/segmentsPerRetention)
	}
	if values.RemoteStorage { // A new replica copies at least the active segment.
		size = min(size, archive.DefaultObjectBytes)
		if values.LocalRetentionBytes >= 0 {
			size = min(size, values.LocalRetentionBytes/segmentsPerRetention)
		}
	}
	return max(size, config.MinSegmentBytes)
}

// fittedLogSettings is logSettings with the segment size scaled to the volume. Apply it only to an open log:
// recovery judges the recovery point by the segment size, and existing segments may be larger.
func (t *topicSettings) fittedLogSettings(set topicconfig.Set, values topicconfig.Values) log.Settings {
	settings := logSettings(values)
	key, _ := topicconfig.Lookup(topicconfig.SegmentBytes)
	_, source := t.env.Config.TopicDefaults.Value(key, set)
	if source == kmsg.ConfigSourceDefaultConfig || source == kmsg.ConfigSourceStaticBrokerConfig {
		settings.SegmentBytes = fitSegmentBytes(values, t.volumeBytes.Load(), t.hosted.count.Load())
	} else if values.RemoteStorage {
		// No replica can drop records before the leader has sealed and uploaded them. A follower cannot ask for that,
		// so the active segments must fit the volume whatever the topic sets.
		settings.SegmentBytes = min(settings.SegmentBytes, volumeSegmentBytes(t.volumeBytes.Load(), t.hosted.count.Load()))
	}
	return settings
}

// logSettings converts a topic's configs to the settings of its logs.
func logSettings(values topicconfig.Values) log.Settings {
	maxLag := values.MaxCompactionLagMs
	if maxLag == math.MaxInt64 {
		maxLag = 0
	}
	return log.Settings{
		SegmentBytes:    int64(values.SegmentBytes),
		SegmentMs:       values.SegmentMs,
		SegmentJitterMs: values.SegmentJitterMs,
		IndexBytes:      max(int64(values.SegmentIndexBytes), log.MinIndexBytes),
		LogAppendTime:   values.LogAppendTime,
		Compaction: log.Compaction{
			Enabled:           values.Compact,
			DeleteRetentionMs: values.DeleteRetentionMs,
			HorizonDelayMs:    values.HorizonDelayMs,
			MinDirtyRatio:     values.MinCleanableRatio,
			MinLagMs:          values.MinCompactionLagMs,
			MaxLagMs:          maxLag,
		},
		IndexIntervalBytes: max(int64(values.IndexIntervalBytes), 1), // with 0 every batch gets an entry, as with 1
	}
}
