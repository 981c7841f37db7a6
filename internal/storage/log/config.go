package log

import (
	"fmt"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/membudget"
)

// Config of one log. The zero value of every field is usable.
type Config struct {
	Settings

	// ProducerBudget bounds the memory of producer state; nil means no limit.
	ProducerBudget *ProducerBudget

	// WallMillis returns the wall clock in ms since 1970, for decisions that cannot use record timestamps. It may be
	// nil.
	WallMillis func() int64
	// HostClockError, unless nil, returns how wrong the clock may be that dates the files.
	HostClockError func() time.Duration

	// Files caches the open files of sealed segments, and can be shared by logs. If it is nil, the log gets its own.
	Files *Files

	// ChoresApart specifies that the owner runs background maintenance (BeginChores). Otherwise each call runs the
	// maintenance that it causes.
	ChoresApart bool
	// VerifyTimestampsApart specifies that the owner calls VerifyTimestamps outside its lock. Records that have not
	// been verified then count as recent. Otherwise retention and compaction read them as needed.
	VerifyTimestampsApart bool

	// StartOffset is the last known log start: the DurableStartOffset in log-start-offset-checkpoint. The log begins
	// there unless its files contradict that or record a later start. An empty directory begins there.
	StartOffset ident.Offset
	// RecoveryPoint is the offset up to which the log was flushed, from recovery-point-offset-checkpoint. Segments
	// entirely below it are not scanned after a crash.
	RecoveryPoint ident.Offset
	// CleanOffset is the offset up to which the log was compacted, from cleaner-offset-checkpoint. 0 is always safe:
	// the log is then compacted from its start.
	CleanOffset ident.Offset
	// LowerCheckpoints, unless nil, durably lowers this log's checkpointed recovery point and clean offset to at most
	// recoveryPoint, and its log start to at most logStart. The log calls it when a checkpoint proves wrong, and before
	// a truncation. After a crash, a higher recovery point would make a torn write of the next records look like
	// corruption, a higher start would hide them, and a higher clean offset would count them as compacted.
	LowerCheckpoints func(recoveryPoint, logStart ident.Offset) error
	// LowerCleanOffset, unless nil, durably lowers this log's checkpointed clean offset. The log calls it before it gains
	// records below that offset which may not be compacted.
	LowerCleanOffset func(ident.Offset) error
	// CleanShutdown specifies that the data directory had a clean shutdown marker, so nothing is scanned.
	CleanShutdown bool
	// KeepIntactRecords specifies that only the end of the log can be torn, so that recovery records any earlier fault as
	// corruption, even above RecoveryPoint. Set it unless the host may have crashed and the recovery point is known.
	// CleanShutdown implies it.
	KeepIntactRecords bool
	// CoordinatorLog specifies that the log's producers have no sequence numbers, so that compaction removes them from
	// the batches of finished transactions. Kafka's group coordinator would take any offset with a producer id for a
	// pending one.
	CoordinatorLog bool
	// IndexAborts makes Open read all batch headers and rebuild the abort indexes, once per log. It is for a log that
	// may hold transactions which an earlier release has copied, without an index, from Apache Kafka.
	IndexAborts bool
	// Progress, unless nil, is called during recovery with the bytes read since its last call. If it returns an error,
	// Open fails with it and leaves the records unchanged.
	Progress func(bytes int64) error
	// StopOnCorruption makes Open fail with ErrCorrupt on any corruption that a torn write cannot explain, and makes
	// the log reject gaps between batches. It is for the metadata log, which is never compacted, and whose flushed
	// records a vote relies on.
	StopOnCorruption bool
}

func (c Config) withDefaults() (Config, error) {
	var err error
	c.Settings, err = c.Settings.withDefaults()
	if err != nil {
		return c, err
	}
	if c.Files == nil {
		c.Files = NewFiles(defaultOpenFiles, defaultIndexBytes)
	}
	if c.StartOffset < 0 || c.RecoveryPoint < 0 || c.CleanOffset < 0 {
		return c, fmt.Errorf("start offset %d, recovery point %d, clean offset %d: want 0 or more",
			c.StartOffset, c.RecoveryPoint, c.CleanOffset)
	}
	return c, nil
}

// Recovery describes the faults that Open found and repaired. The zero value means that there were none.
type Recovery struct {
	// Scanned is how many bytes of batches were read and checked.
	Scanned int64
	// CutBytes of a torn write were removed from the end, after CutAt.
	CutBytes int64
	CutAt    ident.Offset
	// RemovedSegments are the base offsets of the segments that were removed together with the torn write.
	RemovedSegments []ident.Offset
	// RebuiltIndexes are base offsets of segments whose indexes were missing or wrong.
	RebuiltIndexes []ident.Offset
	// Repairs describes each repair, for log messages.
	Repairs []string
}

// Repaired reports whether Open found any fault.
func (r Recovery) Repaired() bool { return len(r.Repairs) > 0 }

func (r *Recovery) note(format string, args ...any) {
	r.Repairs = append(r.Repairs, fmt.Sprintf(format, args...))
}

// ProducerBudget bounds the producer state of all logs that share its Quota. All fields are required. The functions
// are called by the log's owner and must not block.
type ProducerBudget struct {
	Quota *membudget.Quota
	// Exceeded requests a call of Producers.Evict on the logs with the most producers. Until then the Quota is
	// overdrawn. Beyond an overdraft of 1/8, as during recovery, a log that grows evicts its own producers.
	Exceeded func()
	// Evicted reports how many producers were evicted.
	Evicted func(producers int)
}
