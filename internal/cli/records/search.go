package records

import (
	"bytes"
	"maps"
	"slices"
	"time"

	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/cli/session"
)

// searchFlags select records by their content.
var searchFlags = []string{"key", "key-base64", "header", "from-timestamp", "to-timestamp"}

// search selects the records that consume prints. The zero value selects all.
//
// Brokers know neither how producers choose partitions nor how late a record can be written, so a search reads every
// partition to its end unless the user supplies that knowledge in partitioner or lateness.
type search struct {
	key      []byte // nil for any key
	headers  []kgo.RecordHeader
	from, to session.TimeFlag

	partitioner keyHash
	lateness    time.Duration
	// hasLateness distinguishes --max-lateness=0 from its absence.
	hasLateness bool

	keyText     string
	headerTexts []string
}

func (s *search) addFlags(flags *pflag.FlagSet) {
	flags.StringVarP(&s.keyText, "key", "k", "", "print only records with exactly this key")
	flags.BytesBase64Var(&s.key, "key-base64", nil, "like --key, for a binary key")
	flags.StringArrayVarP(&s.headerTexts, "header", "H", nil, "print only records with this header, as NAME=VALUE; repeat it to require several")
	flags.Var(&s.from, "from-timestamp", "print only records from this time on: "+session.TimeForms)
	flags.Var(&s.to, "to-timestamp", "print only records before this time")
	flags.Var(&s.partitioner, "partitioner", "with --key, read only its partition, because all producers use this hash: "+keyHashUsers)
	flags.DurationVar(&s.lateness, "max-lateness", 0, "with --to-timestamp, stop reading a partition at the first record that is this much newer")
}

// complete checks the flags, and parses those that are text.
func (s *search) complete(isSet func(flag string) bool) (err error) {
	if s.headers, err = parseHeaders(s.headerTexts); err != nil {
		return session.Usagef("%w", err)
	}
	if isSet("key") {
		s.key = []byte(s.keyText)
	}
	s.hasLateness = isSet("max-lateness")
	switch {
	case s.active() && (isSet("group") || isSet("queue")):
		return session.Usagef("a group would lose the records that do not match, so --%s cannot be combined with --group or --queue",
			searchFlags[slices.IndexFunc(searchFlags, isSet)])
	case !s.to.IsZero() && !s.from.Before(s.to.Time):
		return session.Usagef("--from-timestamp (%s) must be before --to-timestamp (%s)", &s.from, &s.to)
	case !s.to.IsZero() && isSet("follow"):
		return session.Usagef("--follow has no end, so it cannot be combined with --to-timestamp")
	case s.hasLateness && (s.to.IsZero() || s.lateness < 0):
		return session.Usagef("--max-lateness needs --to-timestamp, and a duration such as 5m")
	case s.partitioner != "" && len(s.key) == 0:
		return session.Usagef("--partitioner needs a --key that is not empty")
	case s.partitioner != "" && (isSet("partition") || isSet("follow")):
		return session.Usagef("--partitioner cannot be combined with --partition or --follow")
	}
	return nil
}

func (s *search) active() bool {
	return s.key != nil || len(s.headers) > 0 || !s.from.IsZero() || !s.to.IsZero()
}

// matches checks the timestamp of every record, because a partition is not sorted by time.
func (s *search) matches(record *kgo.Record) bool {
	lacks := func(wanted kgo.RecordHeader) bool {
		return !slices.ContainsFunc(record.Headers, func(h kgo.RecordHeader) bool { return h.Key == wanted.Key && sameData(h.Value, wanted.Value) })
	}
	return (s.key == nil || sameData(record.Key, s.key)) && !slices.ContainsFunc(s.headers, lacks) &&
		(s.from.IsZero() || !record.Timestamp.Before(s.from.Time)) && (s.to.IsZero() || record.Timestamp.Before(s.to.Time))
}

// sameData distinguishes null from empty, as Kafka does.
func sameData(a, b []byte) bool { return (a == nil) == (b == nil) && bytes.Equal(a, b) }

// sampleKeys is the number of distinct keys that confirm how a partition was written. A key that was placed by another
// hash or partition count fits the current one with a probability of about 1/2 at most.
const sampleKeys = 32

// keyScope narrows a search to the partition that its key hashes to.
//
// Records from before partitions were added are at the start of a log, and so are those of a partitioner that has always
// been in use. Every partition is therefore read until sampleKeys keys in it hash to it. One key that does not disproves
// --partitioner, and all partitions are then read to their ends.
type keyScope struct {
	hash       keyHash
	partitions int
	home       int32
	samples    map[int32]map[string]bool
	// skipped has the unread parts of the partitions whose samples are complete.
	skipped spans
	// misplaced is the first record that is not in the partition of its key.
	misplaced *kgo.Record
}

func newKeyScope(hash keyHash, key []byte, partitions int) *keyScope {
	return &keyScope{hash: hash, partitions: partitions, home: hash.partition(key, partitions), samples: map[int32]map[string]bool{}, skipped: spans{}}
}

// observe checks the records that were just taken from remaining. It closes the spans that cannot have the key, or
// reopens all that it has closed and returns their partitions.
func (k *keyScope) observe(records []*kgo.Record, remaining spans) (reopened []int32) {
	if k.misplaced != nil {
		return nil
	}
	for _, record := range records {
		switch p := record.Partition; {
		case len(record.Key) == 0: // librdkafka spreads empty keys like null ones.
		case k.hash.partition(record.Key, k.partitions) != p:
			maps.Copy(remaining, k.skipped)
			k.misplaced, reopened, k.skipped = record, k.skipped.open(), nil
			return reopened
		case p == k.home, len(k.samples[p]) == sampleKeys:
		case k.samples[p] == nil:
			k.samples[p] = map[string]bool{string(record.Key): true}
		default:
			k.samples[p][string(record.Key)] = true
		}
	}
	for p, keys := range k.samples {
		if s := remaining[p]; len(keys) == sampleKeys {
			k.skipped[p], remaining[p] = s, span{s.next, min(s.next, s.end)}
			delete(k.samples, p)
		}
	}
	return nil
}
