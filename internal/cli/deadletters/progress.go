package deadletters

import (
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/pkg/group"
)

// span is a range of offsets that excludes its end.
type span struct {
	start, end int64
	// lastMillis is the timestamp of the letter at end-1, or 0 if it is unknown.
	lastMillis int64
}

// settled has the offsets of one partition of the dead-letter topic that have no letter left to redrive. Its spans
// ascend, and do not touch.
//
// It is stored as a committed offset, which is the end of a span from 0. The commit's metadata has the other spans.
type settled []span

// search returns the first span that ends at or after an offset.
func (s settled) search(offset int64) int {
	i, _ := slices.BinarySearchFunc(s, offset, func(x span, offset int64) int { return cmp.Compare(x.end, offset) })
	return i
}

func (s settled) contains(offset int64) bool {
	i := s.search(offset + 1)
	return i < len(s) && s[i].start <= offset
}

// with may modify s.
func (s settled) with(added span) settled {
	if added.start >= added.end {
		return s
	}
	first := s.search(added.start)
	last := first
	for ; last < len(s) && s[last].start <= added.end; last++ {
		if added.start = min(added.start, s[last].start); s[last].end > added.end {
			added.end, added.lastMillis = s[last].end, s[last].lastMillis
		}
	}
	return slices.Replace(s, first, last, added)
}

// first returns the lowest offset that is not settled.
func (s settled) first() int64 {
	if len(s) > 0 && s[0].start == 0 {
		return s[0].end
	}
	return 0
}

// last returns the highest span, or an empty one.
func (s settled) last() span {
	if len(s) == 0 {
		return span{}
	}
	return s[len(s)-1]
}

// metadataPrefix precedes varints in base64: the committed offset, the timestamp of the last settled letter, and the distances
// between the bounds of the spans.
const metadataPrefix = "redriven:"

func (s settled) encode() (offset int64, metadata string) {
	previous := s.first()
	numbers := binary.AppendUvarint(binary.AppendUvarint(nil, uint64(previous)), uint64(s.last().lastMillis))
	for _, x := range s {
		if x.start > 0 {
			numbers = binary.AppendUvarint(binary.AppendUvarint(numbers, uint64(x.start-previous)), uint64(x.end-x.start))
			previous = x.end
		}
	}
	return s.first(), metadataPrefix + base64.RawStdEncoding.EncodeToString(numbers)
}

// decodeSettled ignores what it cannot trust, so that letters are offered again instead of being hidden:
//
//   - A restore and a Mirror lower the offset to the end of their log, but keep the metadata. Only the offset is valid then.
//   - If anything is settled beyond the log's end, the log was truncated, and may have new letters at any offset.
func decodeSettled(offset int64, metadata string, logEnd int64) settled {
	if offset < 0 || offset > logEnd {
		return nil
	}
	s, numbers := settled{}.with(span{end: offset}), decodeNumbers(metadata)
	if len(numbers) < 2 || len(numbers)%2 != 0 || numbers[0] != uint64(offset) {
		return s
	}
	for pair := range slices.Chunk(numbers[2:], 2) {
		gap, length, room := pair[0], pair[1], uint64(logEnd-offset)
		if gap > room || length > room-gap {
			return nil
		}
		start := offset + int64(gap)
		offset = start + int64(length)
		s = s.with(span{start: start, end: offset})
	}
	if len(s) > 0 {
		s[len(s)-1].lastMillis = int64(numbers[1])
	}
	return s
}

// decodeNumbers returns nil for metadata that encode has not written.
func decodeNumbers(metadata string) (numbers []uint64) {
	text, found := strings.CutPrefix(metadata, metadataPrefix)
	rest, err := base64.RawStdEncoding.DecodeString(text)
	if !found || err != nil {
		return nil
	}
	for len(rest) > 0 {
		number, n := binary.Uvarint(rest)
		if n <= 0 {
			return nil
		}
		numbers, rest = append(numbers, number), rest[n:]
	}
	return numbers
}

// progress is by partition of the dead-letter topic.
type progress map[int32]settled

// lastLetters returns the places of the records that dropDiverged needs.
func (p progress) lastLetters(topic string) (places []Place) {
	for index, s := range p {
		if last := s.last(); last.lastMillis != 0 {
			places = append(places, Place{topic, index, last.end - 1})
		}
	}
	return places
}

// dropDiverged forgets each partition whose last settled letter has been replaced by another record, because the log was
// truncated and has grown again. A letter that retention or compaction has deleted proves nothing.
func (p progress) dropDiverged(lastLetters map[Place]*kgo.Record) {
	for place, record := range lastLetters {
		if record.Timestamp.UnixMilli() != p[place.Partition].last().lastMillis {
			delete(p, place.Partition)
		}
	}
}

var errScattered = errors.New("the selected letters are too scattered among the others to record which are redriven; " +
	"select a range of time, or redrive the older ones first")

// after returns the partitions of some letters as they are once those are redriven.
func (p progress) after(letters []Letter) (progress, error) {
	changed := progress{}
	for _, l := range letters {
		if l.isArchived() {
			continue
		}
		s, copied := changed[l.ID.Partition]
		if !copied {
			s = slices.Clone(p[l.ID.Partition])
		}
		changed[l.ID.Partition] = s.with(l.settles)
	}
	for _, s := range changed {
		if _, metadata := s.encode(); len(metadata) > group.MaxOffsetMetadataBytes {
			return nil, errScattered
		}
	}
	return changed, nil
}

// delimit sets what each letter of a partition settles. The letters ascend, and omit none that is not settled. Bridging the
// preceding records of other queues and the offsets without records keeps the spans few. A span ends with a letter, whose
// timestamp dropDiverged can check.
func delimit(letters []Letter) {
	var start int64
	for i := range letters {
		if l := &letters[i]; !l.Redriven {
			l.settles = span{start, l.ID.Offset + 1, l.Time.UnixMilli()}
			start = l.settles.end
		}
	}
}
