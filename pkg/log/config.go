package log

import (
	"fmt"

	"github.com/highwater-io/highwater/internal/membudget"
	"github.com/highwater-io/highwater/pkg/ident"
)

// Config of one log. The zero value of every field is usable.
type Config struct {
	Settings

	// ProducerExpirationMs is how long an idle producer is remembered; 0 is a day (producer.id.expiration.ms).
	ProducerExpirationMs int64
	// ProducerBudget bounds the memory of producer state; nil means no limit.
	ProducerBudget *ProducerBudget

	// WallMillis is the calendar's time in ms since 1970, for what can't go by the records' own timestamps; nil when
	// that is not wanted.
	WallMillis func() int64

	// Files holds the open files of sealed segments, for all logs that share it; nil is one of the log's own.
	Files *Files

	// ChoresApart says that the owner runs the chores (BeginChores); else every call does those that it leaves.
	ChoresApart bool
	// VerifyTimestampsApart specifies that the owner calls VerifyTimestamps outside its lock. Records that have not been
	// verified then count as recent. Otherwise retention and compaction read them as needed.
	VerifyTimestampsApart bool

	// StartOffset is the log start that was last known, from log-start-offset-checkpoint, which has what
	// DurableStartOffset said. The log begins there or at its first segment, whichever is later; where the files show
	// that it can't be right, the log begins where they say. An empty directory begins there.
	StartOffset ident.Offset
	// RecoveryPoint is the offset up to which the log was flushed, from recovery-point-offset-checkpoint. What
	// lies below it in whole segments is not scanned after a crash.
	RecoveryPoint ident.Offset
	// CleanOffset is the offset up to which the log was compacted, from cleaner-offset-checkpoint. 0 is right for
	// every log: it is then compacted from its start.
	CleanOffset ident.Offset
	// LowerCheckpoints, unless nil, makes sure durably that no recovery point and no cleaner's offset above the one
	// offset and no log start above the other is written down for this log. The log calls it before it is truncated,
	// for after a crash a higher recovery point would call damaged what is torn of the records that come next, a higher
	// start would hide them, and a higher cleaner's offset would call them compacted; and where what was written down
	// proves wrong.
	LowerCheckpoints func(recoveryPoint, logStart ident.Offset) error
	// CleanShutdown says that the directory's mark of a clean shutdown was found: nothing is scanned.
	CleanShutdown bool
	// CoordinatorLog specifies that the log's producers have no sequence numbers, so that compaction removes them from the
	// batches of finished transactions. Kafka's group coordinator would take any offset with a producer id for a pending one.
	CoordinatorLog bool
	// IndexAborts makes Open read all batch headers and rebuild the abort indexes, once per log. It is for a log that may hold
	// transactions which an earlier release has copied, without an index, from Apache Kafka.
	IndexAborts bool
	// Progress is told while a log is recovered of the bytes that were read since the last time. An error that it
	// returns ends Open with it; the records stay as they were found. Nil asks for nothing.
	Progress func(bytes int64) error
	// StopOnCorruption makes Open fail with ErrCorrupt when what is wrong can't be a write that was torn by a
	// crash, instead of cutting the log there, and refuse gaps between batches. For the metadata log, where a vote
	// rests on what was flushed, and which is never compacted.
	StopOnCorruption bool
	// ServeDamaged breaks a rule on purpose, for the tests of the tests: Read looks at no damage.
	ServeDamaged bool
}

func (c Config) withDefaults() (Config, error) {
	var err error
	if c.Settings, err = c.Settings.withDefaults(); err != nil {
		return c, err
	}
	setDefault(&c.ProducerExpirationMs, 24*60*60*1000)
	if c.Files == nil {
		c.Files = NewFiles(defaultOpenFiles, defaultIndexBytes)
	}
	if c.StartOffset < 0 || c.RecoveryPoint < 0 || c.CleanOffset < 0 {
		return c, fmt.Errorf("start offset %d, recovery point %d, clean offset %d: want 0 or more", c.StartOffset, c.RecoveryPoint, c.CleanOffset)
	}
	return c, nil
}

// Recovery says what Open found and repaired. Its zero value is: nothing was wrong.
type Recovery struct {
	// Scanned is how many bytes of batches were read and checked.
	Scanned int64
	// CutBytes were removed from the end, behind CutAt: a write that a crash tore.
	CutBytes int64
	CutAt    ident.Offset
	// RemovedSegments are base offsets of segments that were removed whole with what was cut.
	RemovedSegments []ident.Offset
	// RebuiltIndexes are base offsets of segments whose indexes were missing or wrong.
	RebuiltIndexes []ident.Offset
	// Repairs tells all of it in words, for the node's log.
	Repairs []string
}

// Repaired says whether anything was wrong.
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
