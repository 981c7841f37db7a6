package records

import (
	"errors"
	"hash/crc32"
	"hash/fnv"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// stickyBytes is how much data without keys goes to one partition before the next, like batch.size in the Java client.
const stickyBytes = 16 << 10

// keyHash is the value of --partitioner: how a client library maps a key to a partition. The zero value is murmur2.
type keyHash string

var keyHashNames = []string{"murmur2", "crc32", "fnv1a"}

const keyHashUsers = "murmur2 (Java, franz-go), crc32 (librdkafka) or fnv1a (Sarama)"

var (
	murmur2 = kgo.StickyKeyPartitioner(nil).ForTopic("")
	fnv1a   = kgo.SaramaCompatHasher(func(key []byte) uint32 {
		h := fnv.New32a()
		h.Write(key)
		return h.Sum32()
	})
)

// partition returns the partition of a key that is not null.
func (h keyHash) partition(key []byte, count int) int32 {
	switch h {
	case "crc32":
		return int32(crc32.ChecksumIEEE(key) % uint32(count))
	case "fnv1a":
		return int32(fnv1a(key, count))
	}
	return int32(murmur2.Partition(&kgo.Record{Key: key}, count))
}

func (h *keyHash) Set(name string) error {
	if !slices.Contains(keyHashNames, name) {
		return errors.New("use " + keyHashUsers)
	}
	*h = keyHash(name)
	return nil
}

func (h *keyHash) String() string { return string(*h) }

func (*keyHash) Type() string { return "hash" }

// partitioner chooses partitions as the Java client does. It runs before the client buffers a record, so that the
// partition of a record that is never acknowledged is known.
type partitioner struct {
	hash     keyHash
	selected int32 // the value of --partition
	keep     bool  // records have their partitions already
	sticky   int   // modulo the number of partitions, where records without a key go
	written  int   // bytes that have gone there
}

func (p *partitioner) choose(record *kgo.Record, partitions kadm.PartitionDetails) int32 {
	count := len(partitions)
	switch {
	case p.keep:
		return record.Partition
	case p.selected != unset:
		return p.selected
	case record.Key != nil:
		return p.hash.partition(record.Key, count)
	case p.written >= stickyBytes:
		p.sticky, p.written = p.sticky+1, 0
	}
	p.written += len(record.Value)
	for tried := 0; tried < count && partitions[int32(p.sticky%count)].Leader < 0; tried++ {
		p.sticky++
	}
	return int32(p.sticky % count)
}
