package nodeapi

import "github.com/highwater-io/highwater/pkg/ident"

// ReplicasPath is the route that returns a Broker. The optional query parameters topic, index, leaderless=true and
// overdue=true narrow the response. The last selects the replicas with an overdue transaction.
const ReplicasPath = "/replicas"

// MaxEpochs limits Replica.Epochs.
const MaxEpochs = 16

// Roles of a replica that the plugin distinguishes. The others are Idle (no leader) and Gone.
const (
	RoleLeader   = "Leader"
	RoleFollower = "Follower"
	RoleFailed   = "Failed"
)

// Broker is the state of a broker's replicas as it sees them, which can differ from the committed metadata.
type Broker struct {
	// DirOffline means that the broker cannot use its data directory.
	DirOffline bool `json:"dirOffline,omitempty"`
	// Replicas has the open replicas, ordered by topic and index.
	Replicas []Replica `json:"replicas"`
}

// Replica is the state of one replica at one instant.
type Replica struct {
	Topic   string     `json:"topic"`
	TopicID ident.UUID `json:"topicId"`
	Index   int32      `json:"index"`
	Role    string     `json:"role"`

	// The metadata that the replica acts on. MinISR is the effective value.
	Leader         ident.NodeID   `json:"leader"`
	LeaderEpoch    ident.Epoch    `json:"leaderEpoch"`
	PartitionEpoch int32          `json:"partitionEpoch"`
	Replicas       []ident.NodeID `json:"replicas"`
	ISR            []ident.NodeID `json:"isr"`
	MinISR         int            `json:"minISR"`

	LogStartOffset ident.Offset `json:"logStartOffset"`
	HighWatermark  ident.Offset `json:"highWatermark"`
	LogEndOffset   ident.Offset `json:"logEndOffset"`
	Bytes          int64        `json:"bytes"`
	Compacted      bool         `json:"compacted,omitempty"`
	Corrupt        bool         `json:"corrupt,omitempty"`
	// CorruptTail counts the unreadable offsets at the end of the log, and CorruptOffsets the other ones.
	CorruptTail    int64 `json:"corruptTail,omitempty"`
	CorruptOffsets int64 `json:"corruptOffsets,omitempty"`
	// Lost has the corrupt offsets that no replica or bucket had in a leader's last search, as LimitRanges returns them.
	Lost []OffsetRange `json:"lost,omitempty"`
	// Epochs has the last MaxEpochs leader epochs of the log, oldest first.
	Epochs []EpochStart `json:"epochs,omitempty"`

	// LastStableOffset is nil if the broker's release does not report it.
	LastStableOffset *ident.Offset `json:"lastStableOffset,omitempty"`
	// Transaction is the one that determines the last stable offset, or nil.
	Transaction *Transaction `json:"transaction,omitempty"`

	// Tier is set for a tiered partition, whose Bytes count only the local segments.
	Tier *ReplicaTier `json:"tier,omitempty"`

	// Followers is set on a leader.
	Followers []Follower `json:"followers,omitempty"`
	// PendingISRMillis is for how long the leader has waited for the controller to commit an ISR change, or 0.
	PendingISRMillis int64 `json:"pendingISRMillis,omitempty"`
}

// ReplicaTier describes where the records of a tiered replica are.
type ReplicaTier struct {
	// LocalStartOffset is the first offset on the broker's volume.
	LocalStartOffset ident.Offset `json:"localStartOffset"`
	// UploadedEnd is the offset below which the replica knows all records to be in the bucket.
	UploadedEnd ident.Offset `json:"uploadedEnd"`
	// TailBytes is how much a new replica would copy from this one.
	TailBytes int64 `json:"tailBytes"`
}

// Transaction is a transaction that has records in a replica, but no marker below the high watermark.
type Transaction struct {
	ProducerID    int64        `json:"producerId"`
	ProducerEpoch int16        `json:"producerEpoch"`
	FirstOffset   ident.Offset `json:"firstOffset"`
	// CoordinatorEpoch is that of the producer's last marker, or -1.
	CoordinatorEpoch int32 `json:"coordinatorEpoch"`
	// Marked is set if its marker is appended, and only waits to be replicated.
	Marked bool `json:"marked,omitempty"`
	// Overdue is set if the transaction should have ended. A follower sets it only if its leader lacks the transaction.
	Overdue *Overdue `json:"overdue,omitempty"`
}

// Overdue is the finding of a broker that has asked the coordinators about a transaction.
type Overdue struct {
	// Reason and Message are those of the Partition's condition TransactionOverdue.
	Reason  string `json:"reason"`
	Message string `json:"message"`
	// TransactionalID is empty if it is unknown. Clients choose it.
	TransactionalID string `json:"transactionalId,omitempty"`
}

// EpochStart is the first offset of a leader epoch.
type EpochStart struct {
	Epoch  ident.Epoch  `json:"epoch"`
	Offset ident.Offset `json:"offset"`
}

// Follower is a leader's view of a follower.
type Follower struct {
	ID ident.NodeID `json:"id"`
	// LogEndOffset is the follower's last fetch offset, or -1 if it has not fetched from this leader.
	LogEndOffset ident.Offset `json:"logEndOffset"`
	// LagMillis is the time since the follower was last caught up, or -1 if it never was under this leader.
	LagMillis int64 `json:"lagMillis"`
}
