package log

import (
	"fmt"

	"github.com/highwater-io/highwater/internal/storage/log/internal/logfile"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
)

// verifyGap checks the last batch before pos, for a read whose first offset is in no batch. Compaction leaves such gaps, but
// so does a flipped bit that lowers the offsets of that batch. The reader would then skip its records without receiving
// the bytes that reveal the corruption.
func (s *segment) verifyGap(size, pos int64) error {
	return s.lookUp(size, func(f vfs.File, x *indexes) error {
		buf := lookUpBuffers.Get().(*[]byte)
		defer lookUpBuffers.Put(buf)
		r := headerReader{f: f, size: pos, buf: *buf, least: s.base}
		// The checksum does not cover the base offset, so the walk includes the batch before, which it must not overlap.
		at, list := x.floorPos(x.floorPos(pos-1)-1), s.damage()
		indexed := at > 0 && skipBad(list, at) == at
		for at = skipBad(list, at); at < pos; indexed = false {
			h, err := r.at(at)
			if err != nil && indexed {
				return errIndexWrong
			}
			if err != nil {
				return err
			}
			next := skipBad(list, at+int64(h.Size()))
			if next >= pos {
				return verifyChecksum(f, at, h, *buf)
			}
			at = next
		}
		return nil
	})
}

// verifyChecksum reads the batch at pos through buf, whatever its size.
func verifyChecksum(f vfs.File, pos int64, h batch.Header, buf []byte) error {
	var crc uint32
	for at, end := pos+batch.CRCStart, pos+int64(h.Size()); at < end; at += int64(len(buf)) {
		part := buf[:min(int64(len(buf)), end-at)]
		if err := logfile.ReadFull(f, part, at); err != nil {
			return err
		}
		crc = batch.UpdateCRC(crc, part)
	}
	if err := batch.CheckCRC(crc, h); err != nil {
		return fmt.Errorf("%s at %d: %w", f.Name(), pos, err)
	}
	return nil
}
