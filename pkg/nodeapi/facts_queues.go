package nodeapi

import "github.com/highwater-io/highwater/pkg/ident"

// QueuesChanged reports that Report.Queues has changed in more than its messages. Only the newest is kept.
const QueuesChanged = "QueuesChanged"

// Limits of Report.Queues: the most entries, and the bytes at which a group id and a message are cut.
const (
	MaxBlockedQueues     = 1000
	MaxQueueGroupBytes   = 200
	MaxQueueMessageBytes = 512
)

// BlockedQueue describes a partition that this node leads, and in which a share group has been held up for some time.
// Of several such groups, it names the first in lexical order.
type BlockedQueue struct {
	TopicID ident.UUID `json:"topicId"`
	Index   int32      `json:"index"`
	// Group is a client's text, and may have any characters.
	Group string `json:"group"`
	// Offset is negative if the group's state is not loaded.
	Offset ident.Offset `json:"offset"`
	// Reason is that of the Topic's condition QueueBlocked, and Message has the cause and the remedy.
	Reason  string `json:"reason"`
	Message string `json:"message"`
	// Others counts the other groups that are held up in the partition.
	Others int `json:"others,omitempty"`
}

// Partition returns the topic id and the index.
func (q BlockedQueue) Partition() ident.TopicPartition {
	return ident.TopicPartition{Topic: q.TopicID, Index: q.Index}
}
