package nodeapi

import (
	"cmp"
	"encoding/binary"
	"errors"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A ListOffsets request for a partition's latest offset can also ask for the lag in time of positions in it. In the request,
// tagAges has pairs of a Cursor and its rank. In the response, it has pairs of a Cursor and either an age in ms or an
// AgeGap. Apache Kafka and earlier releases ignore the tag, so all their ages are unknown. Each number is an int64.
const (
	// MaxAgesPerRequest limits the offsets that a broker looks up for one request.
	MaxAgesPerRequest = 5000
	// maxClockSkew is how far in the future a timestamp may be and still count as the present.
	maxClockSkew = 5 * time.Second
	maxAgeMillis = math.MaxInt64 / int64(time.Millisecond)
)

// Cursor is the first offset that a group has not processed.
type Cursor struct {
	Offset int64
	// Uncommitted is set if the group is known to receive the records of open and aborted transactions.
	Uncommitted bool
}

// number encodes Uncommitted as the complement of the offset, which must not be negative.
func (c Cursor) number() int64 {
	if c.Uncommitted {
		return ^c.Offset
	}
	return c.Offset
}

func cursorOf(number int64) Cursor { return Cursor{max(number, ^number), number < 0} }

// Position is a Cursor in a partition.
type Position struct {
	Topic     string
	Partition int32
	Cursor
}

// Ages has the lag in time of positions: the age, by the leader's clock, of the first record that a group there has yet to
// process, or 0 if there is none. A position is missing if that is unknown.
type Ages map[Position]time.Duration

// AtEnd reports whether a group at a position is known to have no record left. Its lag is then 0, even if markers or
// aborted records follow that Tail.Lag counts.
func (a Ages) AtEnd(p Position) bool {
	age, known := a[p]
	return known && age == 0
}

// RecordAge returns the age of a record, which is never 0, and false if its timestamp is absent or in the future.
func RecordAge(timestampMs, nowMs int64) (time.Duration, bool) {
	if timestampMs < 0 || timestampMs > nowMs+maxClockSkew.Milliseconds() {
		return 0, false
	}
	return time.Duration(max(nowMs-timestampMs, 1)) * time.Millisecond, true
}

// Add stores the ages in a response to one of AgeRequests.
func (a Ages) Add(response *kmsg.ListOffsetsResponse) {
	for _, t := range response.Topics {
		for _, p := range t.Partitions {
			for pair := range slices.Chunk(ageNumbers(&p.UnknownTags, 2*MaxAgesPerRequest), 2) {
				if p.ErrorCode == 0 && len(pair) == 2 && pair[1] >= 0 && pair[1] <= maxAgeMillis {
					a[Position{t.Topic, p.Partition, cursorOf(pair[0])}] = time.Duration(pair[1]) * time.Millisecond
				}
			}
		}
	}
}

// AgeRequests returns the requests for the ages of positions, which may have duplicates. A broker that runs out of time
// omits the last positions.
func AgeRequests(positions []Position) (requests []*kmsg.ListOffsetsRequest) {
	ranks := map[Position]int64{}
	for i, p := range slices.Backward(positions) {
		ranks[p] = int64(i)
	}
	ranked := slices.SortedFunc(maps.Keys(ranks), func(a, b Position) int { return cmp.Compare(ranks[a], ranks[b]) })
	for rest := range slices.Chunk(ranked, MaxAgesPerRequest) {
		slices.SortStableFunc(rest, func(a, b Position) int {
			return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
		})
		request := kmsg.NewPtrListOffsetsRequest()
		for len(rest) > 0 {
			first, numbers := rest[0], []int64(nil)
			for ; len(rest) > 0 && rest[0].Topic == first.Topic && rest[0].Partition == first.Partition; rest = rest[1:] {
				numbers = append(numbers, rest[0].number(), ranks[rest[0]])
			}
			if n := len(request.Topics); n == 0 || request.Topics[n-1].Topic != first.Topic {
				request.Topics = append(request.Topics, kmsg.ListOffsetsRequestTopic{Topic: first.Topic})
			}
			p := kmsg.NewListOffsetsRequestTopicPartition()
			p.Partition, p.Timestamp = first.Partition, -1 // the latest offset
			setAgeNumbers(&p.UnknownTags, numbers)
			topic := &request.Topics[len(request.Topics)-1]
			topic.Partitions = append(topic.Partitions, p)
		}
		requests = append(requests, request)
	}
	return requests
}

// RankedOffset is an offset whose age is requested. A broker looks up those with the lowest Rank first.
type RankedOffset struct {
	Cursor
	Rank int64
}

// AgesRequested returns at most limit of the offsets that AgeRequests added to a partition.
func AgesRequested(p *kmsg.ListOffsetsRequestTopicPartition, limit int) (offsets []RankedOffset) {
	for numbers := ageNumbers(&p.UnknownTags, 2*limit); len(numbers) >= 2; numbers = numbers[2:] {
		offsets = append(offsets, RankedOffset{cursorOf(numbers[0]), numbers[1]})
	}
	return offsets
}

// AgeGap is a leader's reason for an unknown age. The zero value means that the age is known.
type AgeGap int64

// The values of AgeGap.
const (
	AgeBeyondLimit AgeGap = -1 - iota
	AgeWithoutTimestamp
	AgeInBucket
	AgeUnreadable
)

// OffsetAge is the lag in time at an offset.
type OffsetAge struct {
	Cursor
	Age time.Duration
	Gap AgeGap
}

// SetAges adds the ages of a partition to a response.
func SetAges(p *kmsg.ListOffsetsResponseTopicPartition, ages []OffsetAge) {
	numbers := make([]int64, 0, 2*len(ages))
	for _, a := range ages {
		numbers = append(numbers, a.number(), cmp.Or(int64(a.Gap), a.Age.Milliseconds()))
	}
	setAgeNumbers(&p.UnknownTags, numbers)
}

var (
	errAgeUnsupported = errors.New("the leader's release does not report it; upgrade the ReplicaSet")
	errAgeUnreported  = errors.New("no leader reported it")
	ageGapErrors      = map[AgeGap]error{
		AgeBeyondLimit:      errors.New("the leader reached a limit on lookups; name a group, or try again"),
		AgeWithoutTimestamp: errors.New("the record's timestamp is absent or in the future"),
		AgeInBucket:         errors.New("the leader has not read it from the bucket yet; try again, or see in the status whether the bucket is reachable"),
		AgeUnreadable:       errors.New("the leader failed to read the record"),
	}
)

// AgeErrors has the reasons why ages are unknown.
type AgeErrors map[Position]error

// everyOffset is the key of an error that concerns a whole partition.
var everyOffset = Cursor{Offset: -1}

// Add stores the reasons in a response to one of AgeRequests.
func (e AgeErrors) Add(response *kmsg.ListOffsetsResponse) {
	for _, t := range response.Topics {
		for _, p := range t.Partitions {
			numbers := ageNumbers(&p.UnknownTags, 2*MaxAgesPerRequest)
			if p.ErrorCode != 0 || len(numbers) == 0 {
				e[Position{t.Topic, p.Partition, everyOffset}] = cmp.Or(kerr.ErrorForCode(p.ErrorCode), errAgeUnsupported)
			}
			for ; len(numbers) >= 2; numbers = numbers[2:] {
				if err := ageGapErrors[AgeGap(numbers[1])]; err != nil {
					e[Position{t.Topic, p.Partition, cursorOf(numbers[0])}] = err
				}
			}
		}
	}
}

// AddFailure stores the error of a request that has no response.
func (e AgeErrors) AddFailure(request *kmsg.ListOffsetsRequest, err error) {
	for _, t := range request.Topics {
		for _, p := range t.Partitions {
			e[Position{t.Topic, p.Partition, everyOffset}] = err
		}
	}
}

// Of returns the reason for a position that has no age.
func (e AgeErrors) Of(p Position) error {
	return cmp.Or(e[p], e[Position{p.Topic, p.Partition, everyOffset}], errAgeUnreported)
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
