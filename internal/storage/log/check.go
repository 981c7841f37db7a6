package log

import (
	"errors"
	"fmt"
	"io"
	"math"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// A checker reads a segment's batches in order, and verifies each one's offsets, leader epoch and checksum. After an
// invalid batch, it continues at the next valid one.
type checker struct {
	f    vfsFile
	base ident.Offset // of the segment
	size int64        // bytes from here on are not part of the log
	// limit is the next segment's base. For the last segment, it is the offset at which it was closed, or noOffset.
	limit ident.Offset
	// flushedAt is an offset at which a batch of the last segment ends, or 0. No gap can span it.
	flushedAt ident.Offset
	// Compaction leaves gaps between batches. noGaps is set if this log can have none, and gaps if it is known to have
	// some. If neither is set, a gap is accepted only when the next batch confirms it.
	noGaps, gaps bool
	// epochAt returns an offset's leader epoch from a source other than the batches. It is nil if there is none.
	epochAt func(ident.Offset) (ident.Epoch, bool)

	// following is the leader epoch that the segment's last batch cannot exceed, or UnknownEpoch. See epochBehind.
	following ident.Epoch
	// start is the log start. The epochs of deleted batches are not compared with any other: a follower of an earlier
	// version could append batches of a lower epoch after them.
	start ident.Offset

	pos   int64        // of the batch that step checks next
	next  ident.Offset // the offset expected at pos
	epoch ident.Epoch  // of the batch before

	buf   []byte
	bufAt int64
	bufN  int
}

const checkBytes = 256 << 10

// step checks the batch at pos, which must be below size, and advances. If the batch is invalid, it returns a corrupt
// range instead of a header; the range's to is noOffset if its end cannot be determined. err reports an I/O error.
func (c *checker) step() (h batch.Header, corrupt *bad, err error) {
	h, wrong, err := c.check(c.pos, c.next)
	switch {
	case err != nil:
		return h, nil, err
	case wrong == nil && h.BaseOffset > c.next && c.noGaps:
		// This batch is valid, but batches before it are missing.
		cause := fmt.Errorf("%w: base offset is %d, expected %d", batch.ErrCorrupt, h.BaseOffset, c.next)
		corrupt = &bad{c.pos, c.pos, c.next, h.BaseOffset, cause}
		c.next = h.BaseOffset
		return h, corrupt, nil
	case wrong == nil:
		c.gaps = c.gaps || h.BaseOffset > c.next
		c.pos, c.next, c.epoch = c.pos+int64(h.Size()), h.NextOffset(), h.LeaderEpoch
		return h, nil, nil
	}
	corrupt = &bad{pos: c.pos, from: c.next, err: wrong}
	corrupt.end, corrupt.to, err = c.resync()
	if err != nil {
		return h, nil, err
	}
	c.pos, c.next = corrupt.end, corrupt.to
	return h, corrupt, nil
}

// check verifies one batch. wrong reports invalid content, and err a failed read.
func (c *checker) check(pos int64, expected ident.Offset) (h batch.Header, wrong, err error) {
	h, wrong, err = c.header(pos)
	if wrong != nil || err != nil {
		return h, wrong, err
	}
	switch {
	case h.BaseOffset < expected:
		wrong = fmt.Errorf("%w: base offset is %d, expected %d", batch.ErrCorrupt, h.BaseOffset, expected)
	case c.limit >= 0 && h.NextOffset() > c.limit:
		wrong = fmt.Errorf("%w: offsets reach %d, but the log continued or was closed at %d",
			batch.ErrCorrupt, h.LastOffset(), c.limit)
	case h.LastOffset()-c.base > math.MaxInt32:
		wrong = fmt.Errorf("%w: offset %d does not fit in segment %d", batch.ErrCorrupt, h.LastOffset(), c.base)
	case h.LeaderEpoch < c.epoch && expected > c.start:
		wrong = fmt.Errorf("%w: leader epoch is %d, after %d", batch.ErrCorrupt, h.LeaderEpoch, c.epoch)
	default:
		wrong, err = c.checksum(pos, h)
		if wrong == nil && err == nil && h.BaseOffset > expected {
			wrong, err = c.checkJump(pos, h, expected)
		}
		if wrong == nil && err == nil && h.NextOffset() > c.start {
			wrong, err = c.checkEpoch(pos, h)
		}
	}
	return h, wrong, err
}

// checkJump distinguishes a corrupt base offset, which the checksum does not cover, from missing batches: only a
// correct offset is continued by the next batch. The last batch may follow a gap only in a log that is known to have
// gaps.
func (c *checker) checkJump(pos int64, h batch.Header, expected ident.Offset) (wrong, err error) {
	right := c.gaps || c.limit >= 0 && (!c.noGaps || h.NextOffset() == c.limit)
	if after := pos + int64(h.Size()); after < c.size {
		next, unreadable, err := c.header(after)
		switch {
		case err != nil:
			return nil, err
		case unreadable != nil:
			right = c.gaps || c.noGaps
		default:
			right = next.BaseOffset == h.NextOffset() || next.BaseOffset > h.NextOffset() && !c.noGaps
		}
	}
	if right && (expected >= c.flushedAt || h.NextOffset() <= c.flushedAt) {
		return nil, nil
	}
	return fmt.Errorf("%w: base offset is %d, expected %d, and nothing confirms the gap",
		batch.ErrCorrupt, h.BaseOffset, expected), nil
}

// checkEpoch verifies the leader epoch, which the checksum does not cover. An epoch that is too high would make all
// later batches look invalid.
func (c *checker) checkEpoch(pos int64, h batch.Header) (wrong, err error) {
	if c.epochAt != nil {
		if e, ok := c.epochAt(max(h.BaseOffset, c.start)); ok && e != h.LeaderEpoch {
			return fmt.Errorf("%w: leader epoch is %d, but offset %d belongs to epoch %d",
				batch.ErrCorrupt, h.LeaderEpoch, h.BaseOffset, e), nil
		} else if ok {
			return nil, nil
		}
	}
	if h.LeaderEpoch == c.epoch {
		return nil, nil
	}
	following := c.following
	if after := pos + int64(h.Size()); after < c.size {
		next, wrong, err := c.header(after)
		if err != nil || wrong != nil || next.BaseOffset < h.NextOffset() {
			return nil, err
		}
		following = next.LeaderEpoch
	}
	// An epoch may fall after deleted batches, but a flipped bit looks the same unless the next batch confirms it.
	if h.LeaderEpoch < c.epoch && (following < max(h.LeaderEpoch, 0) || following >= c.epoch) {
		return fmt.Errorf("%w: leader epoch is %d, after %d", batch.ErrCorrupt, h.LeaderEpoch, c.epoch), nil
	}
	previous := c.epoch
	if h.BaseOffset <= c.start {
		previous = ident.UnknownEpoch
	}
	if following >= max(previous, 0) && following < h.LeaderEpoch {
		return fmt.Errorf("%w: leader epoch is %d, the next batch's is %d",
			batch.ErrCorrupt, h.LeaderEpoch, following), nil
	}
	return nil, nil
}

func (c *checker) header(pos int64) (h batch.Header, wrong, err error) {
	if err := c.fill(pos, batch.HeaderSize); err != nil {
		return h, nil, err
	}
	h, wrong = batch.ParseHeader(c.buf[pos-c.bufAt : c.bufN])
	if wrong == nil && int64(h.Size()) > c.size-pos {
		wrong = fmt.Errorf("%w: %d of %d bytes", batch.ErrTruncated, c.size-pos, h.Size())
	}
	return h, wrong, nil
}

// checksum reads a batch in pieces, so that a corrupt length cannot cause a large allocation.
func (c *checker) checksum(pos int64, h batch.Header) (wrong, err error) {
	crc := uint32(0)
	for at, end := pos+batch.CRCStart, pos+int64(h.Size()); at < end; {
		if err := c.fill(at, 1); err != nil {
			return nil, err
		}
		part := c.buf[at-c.bufAt : min(int64(c.bufN), end-c.bufAt)]
		crc = batch.UpdateCRC(crc, part)
		at += int64(len(part))
	}
	return batch.CheckCRC(crc, h), nil
}

// fill buffers n bytes from pos, or fewer at the end of the file.
func (c *checker) fill(pos int64, n int) error {
	n = int(min(int64(n), c.size-pos))
	if pos >= c.bufAt && pos+int64(n) <= c.bufAt+int64(c.bufN) {
		return nil
	}
	if c.buf == nil {
		c.buf = make([]byte, min(checkBytes, max(c.size, batch.HeaderSize)))
	}
	c.bufN = 0
	want := int(min(int64(len(c.buf)), c.size-pos))
	got, err := c.f.ReadAt(c.buf[:want], pos)
	if got < want {
		if err == nil || errors.Is(err, io.EOF) {
			err = io.ErrUnexpectedEOF
		}
		return fmt.Errorf("read %s at %d: %w", c.f.Name(), pos, err)
	}
	c.bufAt, c.bufN = pos, want
	return nil
}

// resync skips the corruption at pos. It returns the position and base offset of the next valid batch, or the end of
// the segment.
func (c *checker) resync() (int64, ident.Offset, error) {
	end := noOffset
	if h, wrong, err := c.header(c.pos); err != nil {
		return 0, 0, err
	} else if wrong == nil {
		// Usually the length in the header is intact, and leads to the next batch.
		expected := c.next
		if h.BaseOffset == c.next && h.NumRecords == h.LastOffsetDelta+1 {
			expected = h.NextOffset()
		}
		if after := c.pos + int64(h.Size()); after < c.size {
			if next, ok, err := c.follows(after, expected); err != nil || ok {
				return after, next.BaseOffset, err
			}
		} else if expected > c.next {
			end = expected
		}
	}
	const magicAt = 16
	for pos := c.pos + 1; c.size-pos >= batch.HeaderSize; pos++ {
		if err := c.fill(pos, batch.HeaderSize); err != nil {
			return 0, 0, err
		}
		if c.buf[pos-c.bufAt+magicAt] != batch.Magic {
			continue
		}
		if next, ok, err := c.follows(pos, c.next); err != nil || ok {
			return pos, next.BaseOffset, err
		}
	}
	if c.limit >= 0 {
		end = c.limit
	}
	return c.size, end, nil
}

// follows reports whether a valid batch at pos can belong to this log after the corruption. A record's value can
// contain batches of other logs.
func (c *checker) follows(pos int64, expected ident.Offset) (batch.Header, bool, error) {
	const furthest = 1 << 31 // the largest span of a segment's offsets
	h, wrong, err := c.header(pos)
	if err != nil || wrong != nil || h.BaseOffset < c.next || h.BaseOffset-c.next > furthest {
		return h, false, err
	}
	_, wrong, err = c.check(pos, expected)
	return h, err == nil && wrong == nil, err
}
