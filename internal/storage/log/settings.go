package log

import (
	"fmt"
	"math"
)

// MinIndexBytes is the smallest Settings.IndexBytes: one entry.
const MinIndexBytes = offsetEntryBytes

// Settings are the topic configs that may change while a log is open. The zero value of every field is usable.
type Settings struct {
	// SegmentBytes is the size beyond which the next append starts a new segment; 0 is 1 GiB (segment.bytes).
	SegmentBytes int64
	// SegmentMs is the age beyond which the next append starts a new segment; 0 is no limit (segment.ms). The age is
	// the appended timestamp minus that of the segment's first batch. If that batch has none, it is the time for which
	// the segment has been open, by Config.WallMillis.
	SegmentMs int64
	// SegmentJitterMs is the most by which a segment rolls earlier than SegmentMs, so that logs which were created
	// together do not roll simultaneously (segment.jitter.ms).
	SegmentJitterMs int64
	// IndexIntervalBytes is how much log lies between two index entries; 0 is 4096 (index.interval.bytes). A change
	// counts from the next segment on.
	IndexIntervalBytes int64
	// IndexBytes bounds the offset index of a segment; 0 is 10 MiB (segment.index.bytes).
	IndexBytes int64
	// Compaction is off in the zero value.
	Compaction Compaction
	// LogAppendTime gives records the time at which the leader appends them, by Config.WallMillis, instead of the
	// producer's (message.timestamp.type).
	LogAppendTime bool
}

func (s Settings) withDefaults() (Settings, error) {
	setDefault(&s.SegmentBytes, 1<<30)
	setDefault(&s.IndexIntervalBytes, 4096)
	setDefault(&s.IndexBytes, 10<<20)
	switch {
	case s.SegmentBytes < 0 || s.SegmentBytes > math.MaxInt32:
		return s, fmt.Errorf("segment size of %d bytes: want 1 to %d", s.SegmentBytes, math.MaxInt32)
	case s.SegmentMs < 0 || s.SegmentJitterMs < 0:
		return s, fmt.Errorf("segment age %d ms, jitter %d ms: want 0 or more", s.SegmentMs, s.SegmentJitterMs)
	case s.IndexIntervalBytes < 0 || s.IndexBytes < MinIndexBytes:
		return s, fmt.Errorf("index interval %d, index size %d: want positive", s.IndexIntervalBytes, s.IndexBytes)
	}
	return s, s.Compaction.validate()
}

func setDefault(v *int64, to int64) {
	if *v == 0 {
		*v = to
	}
}

// Compaction holds a log's compaction settings.
type Compaction struct {
	// Enabled is set if cleanup.policy includes compact.
	Enabled bool
	// DeleteRetentionMs is how long a tombstone stays after the run that removed its key's values
	// (delete.retention.ms).
	DeleteRetentionMs int64
	// HorizonDelayMs postpones the delete horizons that batches already have, by the time that they spent in a backup.
	HorizonDelayMs int64
	// MinDirtyRatio is the dirty share of the log, from 0 to 1, at which a run is due (min.cleanable.dirty.ratio).
	MinDirtyRatio float64
	// MinLagMs is how long every record stays (min.compaction.lag.ms, KIP-58).
	MinLagMs int64
	// MaxLagMs is how long a record may stay dirty, regardless of the ratio; 0 is no limit (max.compaction.lag.ms,
	// KIP-354).
	MaxLagMs int64
}

func (c Compaction) validate() error {
	if c.DeleteRetentionMs < 0 || c.MinDirtyRatio < 0 || c.MinDirtyRatio > 1 || c.MinLagMs < 0 || c.MaxLagMs < 0 {
		return fmt.Errorf("compaction settings %+v: want 0 or more, and a ratio of at most 1", c)
	}
	return nil
}
