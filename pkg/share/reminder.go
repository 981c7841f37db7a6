package share

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
)

// Reminder lists partitions in which a group's stored state has records that wait for their dead letters. The coordinator
// sends it to their leader as an InitializeShareGroupState request, because the group may have no member whose fetch would
// load the state.
type Reminder struct {
	Group string
	// Owner is the principal that pays for the memory.
	Owner      string
	Partitions []ident.TopicPartition
}

// ownerTag is the tagged field of the request that has Reminder.Owner.
const ownerTag = 10_000

// HasLetters reports whether any record waits for its dead letter.
func (s State) HasLetters() bool {
	return slices.ContainsFunc(s.Ranges, func(r Range) bool { return r.Status == Archiving })
}

// Request returns the message that carries r.
func (r Reminder) Request() *kmsg.InitializeShareGroupStateRequest {
	request := &kmsg.InitializeShareGroupStateRequest{GroupID: r.Group}
	request.UnknownTags.Set(ownerTag, []byte(r.Owner))
	for _, id := range r.Partitions {
		request.Topics = append(request.Topics, kmsg.InitializeShareGroupStateRequestTopic{
			TopicID: id.Topic, Partitions: []kmsg.InitializeShareGroupStateRequestTopicPartition{{Partition: id.Index}},
		})
	}
	return request
}

// ParseReminder reverses Reminder.Request.
func ParseReminder(request *kmsg.InitializeShareGroupStateRequest) Reminder {
	r := Reminder{Group: request.GroupID}
	request.UnknownTags.Each(func(tag uint32, value []byte) {
		if tag == ownerTag {
			r.Owner = string(value)
		}
	})
	for _, t := range request.Topics {
		for _, p := range t.Partitions {
			r.Partitions = append(r.Partitions, ident.TopicPartition{Topic: t.TopicID, Index: p.Partition})
		}
	}
	return r
}
