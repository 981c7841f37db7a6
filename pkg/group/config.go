package group

import (
	"time"
	"unicode/utf16"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/coordinatortopic"
)

// OffsetsTopic is the compacted topic that stores groups and their offsets.
const OffsetsTopic = coordinatortopic.Offsets

// Limits on what clients can store. docs/limits.md lists the errors.
const (
	// MaxIDBytes limits group, member and instance ids.
	MaxIDBytes = 1024
	// MaxMembers limits the members of a group.
	MaxMembers = 5000
	// MaxChangeBytes limits the metadata and assignments of a group's members, and the records of one offset commit.
	MaxChangeBytes = 8 << 20
	// MaxEmbeddedEntries limits the topics and partitions in a classic member's subscription or assignment, where the
	// coordinator has to decode it.
	MaxEmbeddedEntries = 100_000
	// MaxOffsetMetadataBytes is Kafka's default offset.metadata.max.bytes. Despite the name, both count UTF-16 units.
	MaxOffsetMetadataBytes = 4096
)

// Timing holds the coordinator's durations.
type Timing struct {
	// MinSessionTimeout and MaxSessionTimeout bound what a classic member may request.
	MinSessionTimeout, MaxSessionTimeout time.Duration
	// InitialRebalanceDelay is how long an empty classic group waits for further members.
	InitialRebalanceDelay time.Duration
	// SessionTimeout and HeartbeatInterval apply to members that use the consumer protocol.
	SessionTimeout, HeartbeatInterval time.Duration
	// OffsetRetention is how long unused offsets are kept. They are checked once per RetentionCheckInterval.
	OffsetRetention, RetentionCheckInterval time.Duration
}

// Sessions returns what a group has instead of Timing.SessionTimeout and Timing.HeartbeatInterval, if it has configs.
type Sessions func(group string) (timeout, heartbeat time.Duration, own bool)

// DefaultTiming returns Kafka's defaults.
func DefaultTiming() Timing {
	return Timing{
		MinSessionTimeout: 6 * time.Second, MaxSessionTimeout: 30 * time.Minute, InitialRebalanceDelay: 3 * time.Second,
		SessionTimeout: 45 * time.Second, HeartbeatInterval: 5 * time.Second,
		OffsetRetention: 7 * 24 * time.Hour, RetentionCheckInterval: 10 * time.Minute,
	}
}

// Config holds the dependencies of a Shard. All fields but Tenants and Observe are required.
type Config struct {
	Timing Timing
	// Memory and Tenants are shared by the shards of a node. Without Tenants, a principal's share applies to each
	// shard.
	Memory  Memory
	Tenants *Tenants
	// NewID returns a random UUID for a member id.
	NewID func() ident.UUID
	// Observe receives events for logs and metrics. It must not call the shard.
	Observe func(Event)
}

// Memory counts bytes against a capacity.
type Memory interface {
	TryAcquire(bytes int64) bool
	// Overdraw counts bytes even if they do not fit.
	Overdraw(bytes int64)
	Release(bytes int64)
}

// EventKind classifies an Event.
type EventKind int

// The kinds of events.
const (
	// Rebalanced: a classic group has a new assignment, or a consumer group has a new target assignment.
	Rebalanced EventKind = iota
	// MemberExpired: a member was removed because it missed a deadline.
	MemberExpired
	// Migrated: a group with members changed its protocol.
	Migrated
	// OffsetsExpired: offsets were deleted because of their age or because their topic is gone.
	OffsetsExpired
	// LimitReached: a request was rejected, or partitions stay unassigned, because of a limit.
	LimitReached
	// RecordSkipped: a stored record could not be decoded.
	RecordSkipped
)

// Event is something that an administrator may want to know about a group.
type Event struct {
	Kind           EventKind
	Group, Message string
}

// Time is one reading of both clocks. Deadlines use the monotonic clock, and only offset retention uses the wall clock.
type Time struct {
	Monotonic  ident.Instant
	WallMillis int64
	// UncertainMillis is how much earlier than WallMillis it may be; see package clustertime.
	UncertainMillis int64
}

// passedMillis is the time for expiry.
func (t Time) passedMillis() int64 { return t.WallMillis - t.UncertainMillis }

// Client identifies the sender of a request.
type Client struct {
	ID, Host string
	// Principal is charged for the groups that the client creates, and for matching their regular expressions.
	Principal string
	// CanDescribe limits the topics that a regular expression matches. nil allows all.
	CanDescribe func(topic string) bool
}

// Reply receives the outcome of a request, exactly once: a response, or an error that applies to the whole request.
type Reply[T any] func(*T, *kerr.Error)

// PartitionFor returns the partition of OffsetsTopic that stores a group. It uses Java's String.hashCode, as Kafka
// does.
func PartitionFor(group string, partitions int32) int32 {
	var hash int32
	for _, unit := range javaChars(group) {
		hash = 31*hash + int32(unit)
	}
	if hash < 0 {
		hash = max(-hash, 0) // the smallest int32 has no positive counterpart
	}
	return hash % partitions
}

func javaChars(s string) []uint16 { return utf16.Encode([]rune(s)) }
