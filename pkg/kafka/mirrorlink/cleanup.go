package mirrorlink

import (
	"math"
	"time"

	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// RetentionDelay is how long after its promotion a topic's retention starts. Retention deletes whole segments, so with
// the same limits, a copy with smaller segments loses records that its consumers could still read in the source.
const RetentionDelay = time.Hour

// RetentionStartsAtMs returns when a promoted topic's retention starts, in ms since 1970. It is 0 for any other topic.
func (l Link) RetentionStartsAtMs() int64 {
	if l.State != Promoted {
		return 0
	}
	return l.PromotedAtMs + RetentionDelay.Milliseconds()
}

// Compaction is how the source compacts a topic. The topic's own configs may be those of a Topic object instead.
type Compaction struct {
	// Known is false in a link that release 0.3.0 wrote.
	Known             bool  `json:"known"`
	Enabled           bool  `json:"enabled,omitempty"`
	DeleteRetentionMs int64 `json:"deleteRetentionMs,omitempty"`
	MinLagMs          int64 `json:"minLagMs,omitempty"`
}

// CompactionOf reads the source's configs. It returns the zero value if they lack cleanup.policy.
func CompactionOf(configs map[string]string) Compaction {
	if _, known := configs[topicconfig.CleanupPolicy]; !known {
		return Compaction{}
	}
	v, _ := topicconfig.Defaults(configs).Values(topicconfig.Set{}) // An invalid value counts as unset.
	if !v.Compact {
		return Compaction{Known: true}
	}
	return Compaction{Known: true, Enabled: true, DeleteRetentionMs: v.DeleteRetentionMs, MinLagMs: v.MinCompactionLagMs}
}

// Bound returns configs with which compaction removes no record that the source would keep. A promoted topic has them
// until RetentionStartsAtMs, so that an override can still be removed without a loss.
func (c Compaction) Bound(v topicconfig.Values) topicconfig.Values {
	switch {
	case c.Enabled:
		v.DeleteRetentionMs = max(v.DeleteRetentionMs, c.DeleteRetentionMs)
		v.MinCompactionLagMs = max(v.MinCompactionLagMs, c.MinLagMs)
		v.MaxCompactionLagMs = max(v.MaxCompactionLagMs, v.MinCompactionLagMs)
	case c.Known && v.Compact:
		v.MinCompactionLagMs, v.MaxCompactionLagMs = math.MaxInt64, math.MaxInt64
	}
	return v
}

// Effective returns the configs on which a broker acts. A read-only topic keeps every record that its source keeps: it
// has no retention, because it follows the source's log start, and it is compacted only as the source is. Local retention
// still applies, because it drops only segments that are in the bucket.
func (l Link) Effective(v topicconfig.Values) topicconfig.Values {
	if !l.ReadOnly() {
		return v
	}
	v.RetentionMs, v.RetentionBytes = -1, -1
	switch source := l.Compaction; {
	case !l.State.Copies(): // A forced promotion also leads from a failed comparison to Closing.
		// Records that the source lacks must not replace others. Followers still need to know that the log has been compacted.
		v.MinCompactionLagMs, v.MaxCompactionLagMs = math.MaxInt64, math.MaxInt64
	case source.Known:
		v.Compact = source.Enabled && !v.RemoteStorage
		v = source.Bound(v)
	}
	return v
}
