package log

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"

	"github.com/highwater-io/highwater/internal/storage/log/internal/logfile"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// errIndexWrong reports that an index entry contradicts the batch that it points to, so an index file is corrupt.
var errIndexWrong = errors.New("index does not match the batches")

// lookUp calls look with the segment's file and indexes. After errIndexWrong, it rebuilds the indexes from the batches
// and calls look once more. Index files have no checksum, so look must check each entry that it follows against its
// batch. It may run concurrently with the owner.
func (s *segment) lookUp(size int64, look func(f vfs.File, x *indexes) error) error {
	h, err := s.acquire()
	if err != nil {
		return err
	}
	defer h.release()
	x, err := s.index(size)
	if err != nil {
		return err
	}
	err = look(h.file, x)
	if !errors.Is(err, errIndexWrong) {
		return err
	}
	if x, err = s.scanIndexes(size); err != nil {
		return err
	}
	s.replaceIndex(x)
	err = look(h.file, x)
	if errors.Is(err, errIndexWrong) {
		err = fmt.Errorf("%s: %w: %w", h.file.Name(), batch.ErrCorrupt, err)
	}
	return err
}

// fits reports whether the segment's indexes can hold a batch's offsets. A flipped bit in the base offset, which the
// checksum does not cover, can put them out of range.
func (s *segment) fits(h batch.Header) bool {
	return h.BaseOffset >= s.base && h.LastOffset()-s.base <= math.MaxInt32
}

// locate returns the position of the batch that holds offset o, or of the first one after it; size when there
// is none. base is that batch's base offset.
func (s *segment) locate(size int64, o ident.Offset) (pos int64, base ident.Offset, err error) {
	err = s.lookUp(size, func(f vfs.File, x *indexes) error {
		pos, base, err = s.locateBy(f, x, size, o)
		return err
	})
	return pos, base, err
}

func (s *segment) locateBy(
	f vfs.File, x *indexes, size int64, o ident.Offset,
) (pos int64, base ident.Offset, err error) {
	buf := lookUpBuffers.Get().(*[]byte)
	defer lookUpBuffers.Put(buf)
	r := headerReader{f: f, size: size, buf: *buf, least: s.base}
	if o > s.base {
		pos = x.floor(relative(s.base, o))
	}
	list := s.damage()
	indexed := pos > 0 && skipBad(list, pos) == pos
	for pos = skipBad(list, pos); pos < size; pos, indexed = skipBad(list, pos), false {
		h, err := r.at(pos)
		if indexed && (err != nil || h.BaseOffset > o) {
			return 0, 0, errIndexWrong
		}
		if err != nil {
			return 0, 0, err
		}
		if h.LastOffset() >= o {
			return pos, h.BaseOffset, nil
		}
		pos += int64(h.Size())
	}
	return pos, o, nil
}

// endBefore returns the offset after the last batch before pos, which is a batch boundary, or the segment's base if
// there is none.
func (s *segment) endBefore(size, pos int64) (end ident.Offset, err error) {
	err = s.lookUp(size, func(f vfs.File, x *indexes) error {
		buf := lookUpBuffers.Get().(*[]byte)
		defer lookUpBuffers.Put(buf)
		r := headerReader{f: f, size: pos, buf: *buf}
		end = s.base
		at := x.floorPos(pos - 1)
		list := s.damage()
		indexed := at > 0 && skipBad(list, at) == at
		for at = skipBad(list, at); at < pos; at, indexed = skipBad(list, at), false {
			h, err := r.at(at)
			if err != nil && indexed {
				return errIndexWrong
			}
			if err != nil {
				return err
			}
			end = h.NextOffset()
			at += int64(h.Size())
		}
		return nil
	})
	return end, err
}

// lastIndexed returns the position in the last entry of the index file, 0 if the file is empty, or -1 if it is missing
// or malformed.
func (s *segment) lastIndexed() (int64, error) {
	f, err := s.fsys.OpenFile(s.path(indexSuffix), os.O_RDONLY, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return -1, nil
	}
	if err != nil {
		return -1, err
	}
	defer f.Close()
	size, err := f.Size()
	switch {
	case err != nil || size%offsetEntryBytes != 0:
		return -1, err
	case size == 0:
		return 0, nil
	}
	raw := make([]byte, offsetEntryBytes)
	if err := logfile.ReadFull(f, raw, size-offsetEntryBytes); err != nil {
		return -1, err
	}
	pos := int64(binary.BigEndian.Uint32(raw[4:]))
	if pos == 0 || pos >= s.size {
		return -1, nil
	}
	return pos, nil
}
