package txn

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/coordinatortopic"
)

// Topic is the compacted topic that stores transactional ids. group.PartitionFor selects an id's partition.
const Topic = coordinatortopic.Transactions

// Limits on what clients can store.
const (
	// MaxIDBytes limits a transactional id.
	MaxIDBytes = 1024
	// MaxPartitions limits the partitions of one transaction. Each record repeats them all.
	MaxPartitions = 20_000
	// MaxRecordBytes limits a transaction's record, which takes 4 bytes per partition besides the topics' names. It leaves
	// room for the record to grow when the transaction ends, also under the max.message.bytes of a topic that Kafka created.
	MaxRecordBytes = 512 << 10
)

// Time is one reading of both clocks. Timeouts use the monotonic clock, and the expiry of ids the wall clock.
type Time struct {
	Monotonic  ident.Instant
	WallMillis int64
	// UncertainMillis is how much earlier than WallMillis it may be; see package clustertime.
	UncertainMillis int64
}

// passedMillis is the time for expiry.
func (t Time) passedMillis() int64 { return t.WallMillis - t.UncertainMillis }

// Reply receives the outcome of a request, exactly once: a response or an error.
type Reply[T any] = func(*T, *kerr.Error)

// Version is a level of the feature transaction.version, or the protocol of a request or a marker.
type Version int16

const (
	// TV0 is the original protocol, in which a producer keeps its epoch from one transaction to the next.
	TV0 Version = 0
	// TV1 differs from TV0 only in that records have tagged fields.
	TV1 Version = 1
	// TV2 raises the producer's epoch whenever a transaction ends, so that a delayed request cannot affect the next one.
	TV2 Version = 2
)

// Settings can change while a shard runs.
type Settings struct {
	// Level is the cluster's transaction.version.
	Level Version
	// MaxTimeout is transaction.max.timeout.ms. Lowering it affects a producer at its next Init.
	MaxTimeout time.Duration
	// IDExpiration is transactional.id.expiration.ms.
	IDExpiration time.Duration
}

// Config holds the dependencies of a Shard. All but MarkerWait are required, and none may call the shard.
type Config struct {
	Memory Memory
	// NewProducerID returns an id that no producer has had, or false if none is available without waiting.
	NewProducerID func() (int64, bool)
	// Observe receives events for logs and metrics.
	Observe func(kind EventKind, transactionalID string)
	// MarkerWait is how long AddPartitions waits for the markers of the previous transaction before it responds with
	// CONCURRENT_TRANSACTIONS. Unless it is 0, the wait grows to up to 500 ms where markers usually take longer.
	MarkerWait time.Duration
}

// Memory accounts the state of a node's shards to the principals that own it. The empty owner stands for records that
// name none, and for uncommitted writes.
type Memory interface {
	// Fits reports whether an owner may take more bytes.
	Fits(owner string, bytes int64, purpose Purpose) bool
	// Charge adds bytes for ids and for open transactions. They can be negative, and need not fit.
	Charge(owner string, ids, open int64)
}

// Purpose is what memory is needed for. Open transactions free theirs when they end, and ids only after days, so the former
// should still fit when the latter no longer do.
type Purpose uint8

const (
	// NewID is an id in addition to everything that is charged.
	NewID Purpose = iota
	// NewIDLater is an id once all open transactions have ended.
	NewIDLater
	// NewTransaction is the first partitions of a transaction.
	NewTransaction
	// MorePartitions is the growth of an open transaction.
	MorePartitions
)

// EventKind classifies what Config.Observe receives.
type EventKind int

// The kinds of events.
const (
	// Committed: all markers of a committed transaction are written.
	Committed EventKind = iota
	// Aborted: all markers of an aborted transaction are written.
	Aborted
	// TimedOut: a transaction is being aborted because it exceeded its timeout.
	TimedOut
	// Expired: an unused id was deleted.
	Expired
	// MemoryExhausted: a request was rejected because its owner has no memory left.
	MemoryExhausted
	// TooManyPartitions: a request was rejected because of MaxPartitions or MaxRecordBytes.
	TooManyPartitions
)
