package nodeapi

import "github.com/highwater-io/highwater/pkg/ident"

// CompactionChanged reports that Report.Compaction has changed. Only the newest is kept.
const CompactionChanged = "CompactionChanged"

// MaxCompactionProblems is the most entries of Report.Compaction. The most severe are listed.
const MaxCompactionProblems = 1000

// Reasons of a CompactionProblem, from the most to the least severe.
const (
	// CompactionFailed: the last run failed, or corrupt records block compaction.
	CompactionFailed = "CompactionFailed"
	// CompactionNoRoom: the volume has no room for a copy of a segment.
	CompactionNoRoom = "CompactionNoRoom"
	// CompactionOverdue: records that are due have been waiting for too long.
	CompactionOverdue = "CompactionOverdue"
	// TombstonesHeld: expired tombstones are kept until the follower Replica has fetched them. Only leaders report it.
	TombstonesHeld = "TombstonesHeld"
)

// CompactionProblem describes a replica on this node whose compaction is overdue or held back.
type CompactionProblem struct {
	TopicID ident.UUID `json:"topicId"`
	Index   int32      `json:"index"`
	Reason  string     `json:"reason"`
	// Replica is the follower of TombstonesHeld, and otherwise this node.
	Replica ident.NodeID `json:"replica"`
	// Message gives the cause. It does not change while the cause lasts.
	Message string `json:"message"`
}

// Partition returns the topic id and the index.
func (p CompactionProblem) Partition() ident.TopicPartition {
	return ident.TopicPartition{Topic: p.TopicID, Index: p.Index}
}
