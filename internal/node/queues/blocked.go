package queues

import (
	"slices"
	"strings"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// Blocked returns the partitions with a blocked queue as of the last check, for the operator.
func (m *monitor) Blocked() []nodeapi.BlockedQueue { return blockedOf(m.Queues()) }

// publish stores a report, and notifies if other queues are blocked than before. An error's text can vary with each
// attempt, so a new message alone does not count.
func (s *Service) publish(report []nodeapi.Queue) {
	before := *s.report.Swap(&report)
	same := slices.EqualFunc(blockedOf(before), blockedOf(report), func(a, b nodeapi.BlockedQueue) bool {
		a.Message = b.Message
		return a == b
	})
	if !same && s.o.Notify != nil {
		s.o.Notify(nodeapi.Fact{Kind: nodeapi.QueuesChanged, Time: s.o.Clock.Wall().UTC(), Replica: s.o.NodeID})
	}
}

func blockedOf(report []nodeapi.Queue) (blocked []nodeapi.BlockedQueue) {
	positions := map[ident.TopicPartition]int{}
	for _, q := range report {
		id := ident.TopicPartition{Topic: q.TopicID, Index: q.Index}
		switch i, listed := positions[id]; {
		case q.Blocked == nil:
		case listed:
			blocked[i].Others++
		case len(blocked) < nodeapi.MaxBlockedQueues:
			positions[id] = len(blocked)
			blocked = append(blocked, nodeapi.BlockedQueue{
				TopicID: q.TopicID, Index: q.Index, Group: shorten(q.Group, nodeapi.MaxQueueGroupBytes),
				Offset: q.Blocked.Offset, Reason: q.Blocked.Reason,
				Message: shorten(q.Blocked.Message, nodeapi.MaxQueueMessageBytes),
			})
		}
	}
	return blocked
}

func shorten(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	return strings.ToValidUTF8(text[:limit], "") + "..."
}
