package nodeapi

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A ListOffsets request for a partition's latest offset can also ask for the lag in time of positions in it. In the request,
// tagAges has the offsets. In the response, it has pairs of an offset and an age in ms, and omits the offsets whose age is
// unknown. Apache Kafka and earlier releases ignore the tag, so all their ages are unknown. Each number is an int64.
const tagAges = tagVisibleEnd + 1

const (
	// MaxAgesPerRequest limits the offsets that a broker looks up for one request.
	MaxAgesPerRequest = 5000
	// maxClockSkew is how far in the future a timestamp may be and still count as the present.
	maxClockSkew = 5 * time.Second
	maxAgeMillis = math.MaxInt64 / int64(time.Millisecond)
)

// Position is the first offset of a partition that a group has not processed.
type Position struct {
	Topic     string
	Partition int32
	Offset    int64
}

// Ages has the lag in time of positions: the age, by the leader's clock, of the first record that a group there has yet to
// process, or 0 if there is none. A position is missing if that is unknown.
type Ages map[Position]time.Duration

// RecordAge returns the age of a record, and false if its timestamp is absent or in the future.
func RecordAge(timestampMs, nowMs int64) (time.Duration, bool) {
	if timestampMs < 0 || timestampMs > nowMs+maxClockSkew.Milliseconds() {
		return 0, false
	}
	return time.Duration(max(nowMs-timestampMs, 0)) * time.Millisecond, true
}

// Add stores the ages in a response to one of AgeRequests.
func (a Ages) Add(response *kmsg.ListOffsetsResponse) {
	for _, t := range response.Topics {
		for _, p := range t.Partitions {
			for pair := range slices.Chunk(ageNumbers(&p.UnknownTags, 2*MaxAgesPerRequest), 2) {
				if p.ErrorCode == 0 && len(pair) == 2 && pair[1] >= 0 && pair[1] <= maxAgeMillis {
					a[Position{t.Topic, p.Partition, pair[0]}] = time.Duration(pair[1]) * time.Millisecond
				}
			}
		}
	}
}

// AgeRequests returns the requests for the ages of positions, which may have duplicates. It reorders its argument.
func AgeRequests(positions []Position) (requests []*kmsg.ListOffsetsRequest) {
	slices.SortFunc(positions, func(a, b Position) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Offset, b.Offset))
	})
	for rest := range slices.Chunk(slices.Compact(positions), MaxAgesPerRequest) {
		request := kmsg.NewPtrListOffsetsRequest()
		for len(rest) > 0 {
			first, offsets := rest[0], []int64(nil)
			for ; len(rest) > 0 && rest[0].Topic == first.Topic && rest[0].Partition == first.Partition; rest = rest[1:] {
				offsets = append(offsets, rest[0].Offset)
			}
			if n := len(request.Topics); n == 0 || request.Topics[n-1].Topic != first.Topic {
				request.Topics = append(request.Topics, kmsg.ListOffsetsRequestTopic{Topic: first.Topic})
			}
			p := kmsg.NewListOffsetsRequestTopicPartition()
			p.Partition, p.Timestamp = first.Partition, -1 // the latest offset
			setAgeNumbers(&p.UnknownTags, offsets)
			topic := &request.Topics[len(request.Topics)-1]
			topic.Partitions = append(topic.Partitions, p)
		}
		requests = append(requests, request)
	}
	return requests
}

// AgesRequested returns at most limit of the offsets that AgeRequests added to a partition.
func AgesRequested(p *kmsg.ListOffsetsRequestTopicPartition, limit int) []int64 {
	return ageNumbers(&p.UnknownTags, limit)
}

// OffsetAge is the lag in time at an offset.
type OffsetAge struct {
	Offset int64
	Age    time.Duration
}

// SetAges adds the known ages of a partition to a response.
func SetAges(p *kmsg.ListOffsetsResponseTopicPartition, ages []OffsetAge) {
	numbers := make([]int64, 0, 2*len(ages))
	for _, a := range ages {
		numbers = append(numbers, a.Offset, a.Age.Milliseconds())
	}
	setAgeNumbers(&p.UnknownTags, numbers)
}

func setAgeNumbers(tags *kmsg.Tags, numbers []int64) {
	value := make([]byte, 0, 8*len(numbers))
	for _, n := range numbers {
		value = binary.BigEndian.AppendUint64(value, uint64(n)) //nolint:gosec // two's complement
	}
	tags.Set(tagAges, value)
}

// ageNumbers treats a malformed value as absent.
func ageNumbers(tags *kmsg.Tags, limit int) (numbers []int64) {
	tags.Each(func(tag uint32, value []byte) {
		for ; tag == tagAges && len(value) > 0 && len(value)%8 == 0 && len(numbers) < limit; value = value[8:] {
			numbers = append(numbers, int64(binary.BigEndian.Uint64(value))) //nolint:gosec // two's complement
		}
	})
	return numbers
}
