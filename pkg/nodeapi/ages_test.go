package nodeapi

import (
	"errors"
	"io"
	"maps"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestARecordHasNoAgeIfItsTimestampIsAbsentOrInTheFuture(t *testing.T) {
	const now, unknown = 100_000, -1
	for timestamp, want := range map[int64]time.Duration{
		40_000: time.Minute, 0: 100 * time.Second, now + 5000: time.Millisecond,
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
		p := Position{string(rune('a' + i%3)), int32(i % 7), Cursor{i, i%4 == 0}}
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
				for _, o := range AgesRequested(&p, MaxAgesPerRequest) {
					even = append(even, OffsetAge{o.Cursor, time.Duration(o.Offset) * time.Second, AgeGap(-o.Offset % 2)})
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

func TestRequestsKeepTheOrderOfUrgency(t *testing.T) {
	positions := []Position{{Topic: "z", Offset: 9}, {Topic: "z", Offset: 9}}
	for offset := range int64(MaxAgesPerRequest) {
		positions = append(positions, Position{Topic: "a", Offset: offset})
	}
	requests := AgeRequests(positions)
	got := slices.Concat(AgesRequested(&requests[0].Topics[1].Partitions[0], 1), AgesRequested(&requests[0].Topics[0].Partitions[0], 1),
		AgesRequested(&requests[1].Topics[0].Partitions[0], 2))
	if want := []RankedOffset{{Offset: 9}, {Rank: 2}, {Offset: MaxAgesPerRequest - 1, Rank: MaxAgesPerRequest + 1}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestEachUnknownAgeHasAReason(t *testing.T) {
	partitions := []kmsg.ListOffsetsResponseTopicPartition{{}, {Partition: 1}, {Partition: 2, ErrorCode: kerr.NotLeaderForPartition.Code}}
	SetAges(&partitions[0], []OffsetAge{{Offset: 5, Gap: AgeInBucket}})
	reasons := AgeErrors{}
	reasons.Add(&kmsg.ListOffsetsResponse{Topics: []kmsg.ListOffsetsResponseTopic{{Topic: "t", Partitions: partitions}}})
	reasons.AddFailure(AgeRequests([]Position{{"t", 3, Cursor{Offset: 5}}})[0], io.EOF)
	for partition, want := range []error{ageGapErrors[AgeInBucket], errAgeUnsupported, kerr.NotLeaderForPartition, io.EOF, errAgeUnreported} {
		if got := reasons.Of(Position{"t", int32(partition), Cursor{Offset: 5}}); !errors.Is(got, want) {
			t.Errorf("partition %d: got %v, want %v", partition, got, want)
		}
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
