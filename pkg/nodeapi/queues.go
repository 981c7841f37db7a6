package nodeapi

import (
	"encoding/json"

	"github.com/highwater-io/highwater/pkg/ident"
)

// QueuesPath is the route that returns a QueueList. The optional query parameter group selects one share group.
const QueuesPath = "/queues"

// QueueList has the windows that a broker has loaded. A partition without one has no locks.
type QueueList struct {
	Queues []Queue `json:"queues"`
	// Truncated is set if the rest did not fit into the response.
	Truncated bool `json:"truncated,omitempty"`
}

// MaxQueueListBytes limits the entries of a QueueList. One with short names takes about 150 bytes.
const MaxQueueListBytes = 4 << 20

// SelectQueues returns the windows of a group, or of all if group is empty.
func SelectQueues(all []Queue, group string) QueueList {
	list, size := QueueList{Queues: []Queue{}}, 0
	for _, q := range all {
		if group != "" && q.Group != group {
			continue
		}
		encoded, _ := json.Marshal(q) // Escaping can make a group's id 6 times as long.
		if size += len(encoded) + len(","); size > MaxQueueListBytes {
			list.Truncated = true
			break
		}
		list.Queues = append(list.Queues, q)
	}
	return list
}

// Queue is a share group's window in a partition that the broker leads.
type Queue struct {
	Group   string     `json:"group"`
	Topic   string     `json:"topic"`
	TopicID ident.UUID `json:"topicId"`
	Index   int32      `json:"index"`
	// Start is the first offset that is not finished, and End follows the last that was delivered. Both are -1 until the
	// state is loaded.
	Start ident.Offset `json:"start"`
	End   ident.Offset `json:"end"`
	// Locked records are with a member, and Archiving ones wait for their dead letters.
	Locked    int `json:"locked"`
	Archiving int `json:"archiving"`
	// Blocked is nil while the queue makes progress.
	Blocked *QueueBlock `json:"blocked,omitempty"`
}

// QueueBlock is what has held up a Queue for some time.
type QueueBlock struct {
	Reason string       `json:"reason"`
	Offset ident.Offset `json:"offset"`
	// Message has the cause and the remedy. It does not repeat the group, partition or offset.
	Message string `json:"message"`
}

// The reasons of a QueueBlock.
const (
	// QueueRecordHeld: the window is full, because its first record stays locked.
	QueueRecordHeld = "RecordHeld"
	// QueueRecordUnreadable: the next record is corrupt, or only in a bucket that does not return it.
	QueueRecordUnreadable = "RecordUnreadable"
	// QueueDeadLetterFailing: a dead letter cannot be stored.
	QueueDeadLetterFailing = "DeadLetterFailing"
	// QueueStateUnavailable: the leader cannot load or store the group's state.
	QueueStateUnavailable = "StateUnavailable"
)
