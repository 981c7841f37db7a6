package exec

import (
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

// Output is the work that a Partition has for its caller. Drain moves it into one that the caller owns and reuses.
type Output struct {
	// Completed has the results of produces, in the order in which to respond.
	Completed []Produced
	// Deleted has the results of DeleteRecords. The caller responds once log-start-offset-checkpoint has the new start.
	Deleted []replication.Deletion
	// LogStart is set if log.DurableStartOffset has moved, and HighWatermark if that has. Both are to be checkpointed.
	LogStart, HighWatermark bool
	// Wake has the delayed fetches that are to be evaluated again.
	Wake []replication.Token
	// Proposal is the latest ISR change to send to the controller. The caller passes the response to AlterPartitionDone.
	Proposal *replication.Proposal
	// Fetcher is set if NextFetch has changed.
	Fetcher bool
	// Directory is set if the core's DirectoryAssignment has changed.
	Directory bool
	Facts     []replication.Fact

	// Flush requests Flusher.Begin. With SharedFlush, the caller may call Flusher.BeginShared instead.
	Flush, SharedFlush bool
	// Chores requests Maintenance.BeginChores.
	Chores bool
	// Scrub requests Scrubber.Begin, because segments are suspect.
	Scrub bool
	// Evict requests Tiers.EvictConfirmed, because the archiver has confirmed an eviction.
	Evict bool

	// Refused is the reason why fetched records were not appended: the leader or the network has corrupted them.
	Refused error
	// Damage has the corrupt ranges that were found since the last Drain. They request Repairer.Begin.
	Damage []log.Damage
	// Discarded has the offsets that were removed to be replicated again.
	Discarded *log.Refill
	// Repaired is set if the log has become intact again.
	Repaired bool
	// Failed is the disk error that takes the log directory offline. It is reported once.
	Failed error
}

// Produced is the result of one produce.
type Produced struct {
	Token    replication.Token
	Code     replication.Code
	Base     ident.Offset // -1 if nothing was appended
	LogStart ident.Offset
	// LogAppendTime is when the leader appended the records, in ms since 1970, or -1 if they keep the producer's time.
	LogAppendTime int64
	// Message explains why the records were rejected.
	Message string
}
