package records

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/cli/session"
)

func TestARecordMustMeetEveryCondition(t *testing.T) {
	at := func(millis int64) session.TimeFlag { return session.TimeFlag{Time: time.UnixMilli(millis)} }
	header := func(name, value string) kgo.RecordHeader { return kgo.RecordHeader{Key: name, Value: []byte(value)} }
	record := &kgo.Record{Timestamp: time.UnixMilli(10), Headers: []kgo.RecordHeader{header("a", "1"), header("a", "2"), {Key: "null"}}}
	for name, c := range map[string]struct {
		search search
		want   bool
	}{
		"no condition":               {search{}, true},
		"an empty key is not null":   {search{key: []byte{}}, false},
		"nor is an empty header":     {search{headers: []kgo.RecordHeader{header("null", "")}}, false},
		"a repeated header":          {search{headers: []kgo.RecordHeader{header("a", "2"), header("a", "1")}}, true},
		"one of 2 headers":           {search{headers: []kgo.RecordHeader{header("a", "1"), header("b", "1")}}, false},
		"the start is included":      {search{from: at(10), to: at(11)}, true},
		"the end is excluded":        {search{to: at(10)}, false},
		"a header at the wrong time": {search{from: at(11), headers: record.Headers}, false},
	} {
		if got := c.search.matches(record); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestTimesAreAbsoluteOrAgo(t *testing.T) {
	want := time.Date(2026, 1, 31, 12, 0, 0, 0, time.UTC)
	for _, text := range []string{"2026-01-31T13:00:00.0009+01:00", "1769860800000", "90m", "-1h30m"} {
		if got, err := session.ParseTime(text, want.Add(90*time.Minute)); err != nil || !got.Equal(want) {
			t.Errorf("%s: got %v, %v", text, got, err)
		}
	}
}

// The hashes are the check values of CRC-32 and FNV-1a. librdkafka takes the first as unsigned, and Sarama the second as signed.
func TestKeysHashAsInOtherClients(t *testing.T) {
	if got := keyHash("crc32").partition([]byte("123456789"), 997); got != 0xcbf43926%997 {
		t.Errorf("crc32 selects partition %d", got)
	}
	if got := keyHash("fnv1a").partition([]byte("foobar"), 997); got != (1<<32-0xbf9cf968)%997 {
		t.Errorf("fnv1a selects partition %d", got)
	}
}

// keyLog has the records of each partition.
type keyLog map[int32][]*kgo.Record

// write appends 1,000 keys, and then the key "wanted".
func (l keyLog) write(hash keyHash, partitions int) {
	for i := range 1001 {
		key := fmt.Append(nil, "key-", i)
		if i == 1000 {
			key = []byte("wanted")
		}
		l.add(hash.partition(key, partitions), key)
	}
}

func (l keyLog) add(partition int32, key []byte) {
	l[partition] = append(l[partition], &kgo.Record{Partition: partition, Offset: int64(len(l[partition])), Key: key})
}

// search reads 10 records of each open span at a time, and counts the key "wanted".
func (l keyLog) search(hash keyHash) (found int, scope *keyScope) {
	remaining := spans{}
	for partition, records := range l {
		remaining[partition] = span{0, int64(len(records))}
	}
	scope = newKeyScope(hash, []byte("wanted"), len(l))
	for len(remaining.open()) > 0 {
		var fetched []*kgo.Record
		for _, p := range remaining.open() {
			fetched = append(fetched, l[p][remaining[p].next:min(remaining[p].next+10, remaining[p].end)]...)
		}
		scope.observe(remaining.take(fetched), remaining)
		for _, record := range fetched {
			if string(record.Key) == "wanted" {
				found++
			}
		}
	}
	return found, scope
}

func TestAKeySearchSkipsOnlyThePartitionsThatFitThePartitioner(t *testing.T) {
	type writer struct {
		hash       keyHash
		partitions int
	}
	for name, c := range map[string]struct {
		writers []writer
		claimed keyHash
		skipped int
	}{
		"murmur2":             {[]writer{{"murmur2", 6}}, "murmur2", 5},
		"crc32":               {[]writer{{"crc32", 6}}, "crc32", 5},
		"another partitioner": {[]writer{{"fnv1a", 6}}, "murmur2", 0},
		"added partitions":    {[]writer{{"murmur2", 1}, {"murmur2", 3}, {"murmur2", 6}}, "murmur2", 0},
		"doubled partitions":  {[]writer{{"murmur2", 3}, {"murmur2", 6}}, "murmur2", 0},
		"a later partitioner": {[]writer{{"murmur2", 6}, {"crc32", 6}}, "murmur2", 0},
	} {
		log := keyLog{}
		for _, w := range c.writers {
			log.write(w.hash, w.partitions)
		}
		if found, scope := log.search(c.claimed); found != len(c.writers) || len(scope.skipped.open()) != c.skipped {
			t.Errorf("%s: found %d records, and skipped %v", name, found, slices.Sorted(maps.Keys(scope.skipped)))
		}
	}
}

func TestARepeatedKeyConfirmsNoPartition(t *testing.T) {
	log, other := keyLog{}, 1-keyHash("").partition([]byte("wanted"), 2)
	hot := []byte("hot")
	for keyHash("").partition(hot, 2) != other {
		hot = append(hot, '!')
	}
	for range 10 * sampleKeys {
		log.add(other, hot)
	}
	log.add(other, []byte("wanted"))
	log.add(1-other, nil)
	if found, _ := log.search("murmur2"); found != 1 {
		t.Errorf("found %d records", found)
	}
}

func TestProgressIsReportedLessOftenAsAScanAges(t *testing.T) {
	var out strings.Builder
	start := time.UnixMilli(0)
	p := progress{out: &out, total: 200, hints: []string{"A hint."}, started: start, last: start}
	for _, second := range []int64{1, 2, 3, 40, 50} {
		p.update(start.Add(time.Duration(second)*time.Second), spans{0: {second, 100}, 1: {0, 100}, 2: {9, 5}}, 1)
	}
	if want := "Scanned 2 of 200 offsets (1%) in 2s, and printed 1.\nA hint.\nScanned 40 of 200 offsets (20%) in 40s, and printed 1.\n"; out.String() != want {
		t.Errorf("got:\n%s", &out)
	}
}
