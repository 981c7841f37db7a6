package kafkaapi

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/kafka/coordinatortopic"
	"github.com/highwater-io/highwater/pkg/share"
	"github.com/highwater-io/highwater/pkg/topicconfig"
	"github.com/highwater-io/highwater/pkg/topicconfig/suspension"
)

// redriveTarget reveals to a topic's writers how many groups read it, but not the names that they may not describe.
func (h *queryHandler) redriveTarget(req *wire.Request, r share.Redrive) (share.Target, error) {
	image := h.image()
	if !mayUseTopic(req, wire.OpWrite, r.Topic) {
		return share.Target{}, kerr.TopicAuthorizationFailed
	} else if _, exists := image.Topic(r.Topic); !exists {
		return share.Target{}, kerr.UnknownTopicOrPartition
	}
	values, _ := suspension.Values(h.topicDefaults, topicconfig.In(image, r.Topic)) // an invalid value yields its default
	target := share.Target{Compacted: values.Compact, MaxMessageBytes: values.MaxMessageBytes}
	if offsets, exists := image.Topic(coordinatortopic.Offsets); exists {
		target.Shards = offsets.NumPartitions()
	}
	// The queue is left out only for a client that may describe it, which could otherwise test guessed names.
	hasQueue := req.Permits(wire.OpDescribe, groupResource(r.Queue))
	for index := range int32(target.Shards) {
		_ = h.groups.DoPartition(index, func(s *group.Shard, _ group.Time) { // Searched omits a shard that is elsewhere or loading.
			target.Searched = append(target.Searched, index)
			for id := range s.Readers(r.Topic) {
				switch {
				case id == r.Queue && hasQueue:
				case len(target.Readers) < share.MaxNamedReaders && req.Permits(wire.OpDescribe, groupResource(id)):
					target.Readers = append(target.Readers, id)
				default:
					target.Unnamed++
				}
			}
		})
	}
	return target, nil
}
