package nodeapi

import (
	"maps"
	"math"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestARecordHasNoAgeIfItsTimestampIsAbsentOrInTheFuture(t *testing.T) {
	const now, unknown = 100_000, -1
	for timestamp, want := range map[int64]time.Duration{
		40_000: time.Minute, 0: 100 * time.Second, now + 5000: 0,
		now + 5001: unknown, math.MaxInt64: unknown, -1: unknown, math.MinInt64: unknown,
	} {
		if got, known := RecordAge(timestamp, now); known != (want != unknown) || known && got != want {
			t.Errorf("timestamp %d: got %v, %v; want %v", timestamp, got, known, want)
		}
	}
}

func TestAgesAreRequestedOnceInBoundedRequests(t *testing.T) {
	var positions []Position
	want := Ages{}
	for i := range int64(MaxAgesPerRequest + 1) {
		p := Position{string(rune('a' + i%3)), int32(i % 7), i}
		if positions = append(positions, p, p); i%2 == 0 {
			want[p] = time.Duration(i) * time.Second
		}
	}
	got, requests := Ages{}, AgeRequests(positions)
	for _, request := range requests {
		response := kmsg.NewPtrListOffsetsResponse()
		for _, asked := range request.Topics {
			topic := kmsg.ListOffsetsResponseTopic{Topic: asked.Topic}
			for _, p := range asked.Partitions {
				var even []OffsetAge
				for _, offset := range AgesRequested(&p, MaxAgesPerRequest) {
					if offset%2 == 0 {
						even = append(even, OffsetAge{offset, time.Duration(offset) * time.Second})
					}
				}
				result := kmsg.ListOffsetsResponseTopicPartition{Partition: p.Partition}
				SetAges(&result, even)
				topic.Partitions = append(topic.Partitions, result)
			}
			response.Topics = append(response.Topics, topic)
		}
		got.Add(response)
	}
	if len(requests) != 2 || !maps.Equal(got, want) {
		t.Errorf("got %d ages from %d requests, want %d from 2", len(got), len(requests), len(want))
	}
	if offsets := AgesRequested(&requests[0].Topics[0].Partitions[0], 3); len(offsets) != 3 {
		t.Errorf("got %d offsets with a limit of 3", len(offsets))
	}
}

func TestMalformedAgesAreUnknown(t *testing.T) {
	partitions := make([]kmsg.ListOffsetsResponseTopicPartition, 4) // The last is that of an earlier release.
	partitions[0].UnknownTags.Set(tagAges, make([]byte, 17))
	setAgeNumbers(&partitions[1].UnknownTags, []int64{1, -1, 2, math.MaxInt64, 3})
	setAgeNumbers(&partitions[2].UnknownTags, []int64{1, 1})
	partitions[2].ErrorCode = 6
	ages := Ages{}
	if ages.Add(&kmsg.ListOffsetsResponse{Topics: []kmsg.ListOffsetsResponseTopic{{Partitions: partitions}}}); len(ages) > 0 {
		t.Errorf("got %v", ages)
	}
}
