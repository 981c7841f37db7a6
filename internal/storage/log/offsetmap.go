package log

import (
	"crypto/sha256"
	"encoding/binary"
	"math/bits"

	"github.com/highwater-io/highwater/pkg/ident"
)

// OffsetMap maps each key of a compaction's dirty section to its last offset. It stays within its memory limit, except
// for a brief 50% more while it grows. It stores 16 bytes of each key's SHA-256, so a collision would lose the older
// record. With 10^12 keys in one log, the probability is below 10^-14, and no way to construct a collision is known,
// unlike for the MD5 in Kafka's map. It is not safe for concurrent use.
type OffsetMap struct {
	slots    []slot
	used     int
	maxSlots int
}

// slot stores its offset plus 1, so that 0 marks a free slot.
type slot struct {
	hash   keyHash
	offset int64
}

type keyHash [2]uint64

const (
	slotBytes = 24
	minSlots  = 1 << 10
)

// NewOffsetMap creates a map that uses at most maxBytes, or 24 KiB if that is more (log.cleaner.dedupe.buffer.size).
func NewOffsetMap(maxBytes int64) *OffsetMap {
	return &OffsetMap{maxSlots: int(max(minSlots, maxBytes/slotBytes))}
}

// Capacity is how many keys it can hold.
func (m *OffsetMap) Capacity() int { return m.maxSlots / 4 * 3 }

// reset empties the map and shrinks it to its initial size, because compaction is rare and the next run may be small.
func (m *OffsetMap) reset() {
	m.used = 0
	if len(m.slots) != minSlots {
		m.slots = nil
		return
	}
	clear(m.slots)
}

// fits reports whether the map has room for more keys.
func (m *OffsetMap) fits(keys int) bool { return m.used+keys <= m.Capacity() }

// put records a key's offset. Offsets must rise.
func (m *OffsetMap) put(h keyHash, o ident.Offset) {
	if m.used >= len(m.slots)/4*3 {
		m.grow()
	}
	s := find(m.slots, h)
	if s.offset == 0 {
		m.used++
	}
	s.hash, s.offset = h, int64(o)+1
}

// latest returns the last offset that was put for the key.
func (m *OffsetMap) latest(key []byte) (ident.Offset, bool) {
	if m.used == 0 {
		return 0, false
	}
	s := find(m.slots, hashKey(key))
	return ident.Offset(s.offset - 1), s.offset != 0
}

func (m *OffsetMap) grow() {
	old := m.slots
	m.slots = make([]slot, min(m.maxSlots, max(minSlots, 2*len(old))))
	for _, s := range old {
		if s.offset != 0 {
			*find(m.slots, s.hash) = s
		}
	}
}

// find returns the slot of a hash, or the free one that it would get. At least a quarter of the slots are free.
func find(slots []slot, h keyHash) *slot {
	i, _ := bits.Mul64(h[0], uint64(len(slots)))
	for {
		s := &slots[i]
		if s.offset == 0 || s.hash == h {
			return s
		}
		i++
		if i == uint64(len(slots)) {
			i = 0
		}
	}
}

func hashKey(key []byte) keyHash {
	sum := sha256.Sum256(key)
	return keyHash{binary.BigEndian.Uint64(sum[:]), binary.BigEndian.Uint64(sum[8:])}
}
