package source

import (
	"math"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestFetchPassesOnEachRequestedPartitionOnceOrReportsWhyNot(t *testing.T) {
	for name, c := range map[string]struct {
		// Partitions 0 and 1 are requested. used has positions in returned.
		returned, used []int32
		throttleMillis int32
		throttle       time.Duration
		reason         string
	}{
		"complete":                 {returned: []int32{1, 0}, used: []int32{0, 1}},
		"extra":                    {returned: []int32{9, 0, 1}, used: []int32{1, 2}},
		"repeated":                 {returned: []int32{0, 0, 1}, used: []int32{0, 2}},
		"omitted":                  {returned: []int32{1}, used: []int32{0}, reason: nodeapi.MirrorInvalid},
		"replaced by an extra":     {returned: []int32{0, 9}, used: []int32{0}, reason: nodeapi.MirrorInvalid},
		"replaced by a repetition": {returned: []int32{0, 0}, used: []int32{0}, reason: nodeapi.MirrorInvalid},
		"empty":                    {reason: nodeapi.MirrorInvalid},
		"negative throttle time":   {throttleMillis: -1, reason: nodeapi.MirrorInvalid},
		"throttled":                {throttleMillis: 250, throttle: 250 * time.Millisecond},
		"throttled for weeks":      {throttleMillis: math.MaxInt32, throttle: 30 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			for _, id := range []ident.UUID{{}, {1}} { // The response identifies the topic by name, or by id.
				topic := kmsg.FetchResponseTopic{Topic: "orders", TopicID: id}
				for position, index := range c.returned {
					topic.Partitions = append(topic.Partitions, kmsg.FetchResponseTopicPartition{Partition: index, HighWatermark: int64(position)})
				}
				conn := mock{Respond: func(kmsg.Request) kmsg.Response {
					return &kmsg.FetchResponse{ThrottleMillis: c.throttleMillis, Topics: []kmsg.FetchResponseTopic{topic}}
				}}.conn(t, nodeapi.MirrorConfig{})
				var used []int32
				partitions := []Partition{{Topic: "orders", TopicID: id}, {Topic: "orders", TopicID: id, Index: 1}}
				throttle, problem := Fetch(t.Context(), conn, partitions, 1<<20, 0, func(i int, p *kmsg.FetchResponseTopicPartition) {
					if used = append(used, int32(p.HighWatermark)); partitions[i].Index != p.Partition {
						t.Errorf("partition %d got the response for %d", partitions[i].Index, p.Partition)
					}
				})
				if wantProblem(t, problem, c.reason, "omits the partition"); throttle != c.throttle || !slices.Equal(used, c.used) {
					t.Errorf("topic id %v: used %v with a throttle time of %v, want %v and %v", id, used, throttle, c.used, c.throttle)
				}
			}
		})
	}
}
