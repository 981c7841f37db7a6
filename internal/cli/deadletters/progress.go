package deadletters

import (
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/pkg/group"
)

// span is a range of offsets that excludes its end.
type span struct{ start, end int64 }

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
		added = span{min(added.start, s[last].start), max(added.end, s[last].end)}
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

// metadataPrefix precedes the distances between the bounds of the spans, as varints in base64.
const metadataPrefix = "redriven:"

func (s settled) encode() (offset int64, metadata string) {
	var distances []byte
	previous := s.first()
	for _, x := range s {
		if x.start > 0 {
			distances = binary.AppendUvarint(binary.AppendUvarint(distances, uint64(x.start-previous)), uint64(x.end-x.start))
			previous = x.end
		}
	}
	return s.first(), metadataPrefix + base64.RawStdEncoding.EncodeToString(distances)
}

// decodeSettled ignores what it cannot trust, so that letters are offered again instead of being hidden. That includes
// offsets beyond the log's end, which are from before a restore or an unclean election.
func decodeSettled(offset int64, metadata string, logEnd int64) settled {
	if offset < 0 || offset > logEnd {
		return nil
	}
	s := settled{}.with(span{0, offset})
	text, found := strings.CutPrefix(metadata, metadataPrefix)
	distances, err := base64.RawStdEncoding.DecodeString(text)
	if !found || err != nil {
		return s
	}
	next := func() bool {
		distance, n := binary.Uvarint(distances)
		if n <= 0 || distance > uint64(logEnd-offset) {
			return false
		}
		offset, distances = offset+int64(distance), distances[n:]
		return true
	}
	for next() {
		start := offset
		if !next() {
			break
		}
		s = s.with(span{start, offset})
	}
	return s
}

// progress is by partition of the dead-letter topic.
type progress map[int32]settled

var errScattered = errors.New("the selected letters are too scattered among the others to record which are redriven; " +
	"select a range of time, or redrive the older ones first")

// after returns the partitions of some letters as they are once those are redriven.
func (p progress) after(letters []Letter) (progress, error) {
	changed := progress{}
	for _, l := range letters {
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

// delimit sets what each letter of a partition settles. The letters ascend, and are all that the queue has below end that
// are not settled. Bridging the records of other queues and the offsets without records keeps the spans few.
func delimit(letters []Letter, end int64) {
	var previous *Letter
	for i := range letters {
		l := &letters[i]
		if l.Redriven {
			continue
		}
		if l.settles = (span{0, end}); previous != nil {
			previous.settles.end, l.settles.start = l.ID.Offset, previous.ID.Offset+1
		}
		previous = l
	}
}
