package batch

import (
	"encoding/binary"
	"hash/crc32"

	"github.com/highwater-io/highwater/pkg/compression"
)

// reencoding describes a copy of a batch whose records have already been parsed without error.
type reencoding struct {
	// header is the new header. Timestamp deltas are recomputed from its base timestamp.
	header Header
	// keep has a bit for each record to copy.
	keep     []byte
	maxBytes int
}

// apply streams the records of batch into a new batch with the same codec, which overwrites dst.
func (e reencoding) apply(dst, batch []byte, h Header, job *compression.Job) ([]byte, error) {
	s := openScanner(batch, h, compression.Options{Job: job, Recompress: true})
	defer s.close()
	if s.err != nil {
		return nil, s.err
	}
	w, err := compression.NewWriter(e.header.appendTo(dst[:0]), e.maxBytes, compression.Codec(h.Compression()), compression.IsXerial(batch[HeaderSize:]))
	if err != nil {
		return nil, err
	}
	scratch := make([]byte, 0, 4*binary.MaxVarintLen64)
	for s.nextPrefix() {
		if e.keep[s.index/8]>>(s.index%8)&1 == 0 {
			s.skip(s.remaining())
			continue
		}
		prefix := append(scratch[:0], 0) // attributes
		prefix = binary.AppendVarint(prefix, s.timestamp-e.header.BaseTimestamp)
		prefix = binary.AppendVarint(prefix, s.offsetDelta)
		w.Append(binary.AppendVarint(prefix[len(prefix):], int64(len(prefix))+s.remaining()))
		w.Append(prefix)
		s.read(s.remaining(), w.Append)
	}
	out, err := w.Finish()
	switch {
	case s.err != nil:
		return nil, s.err
	case err != nil:
		return nil, err
	}
	return setLengthAndCRC(out), nil
}

func setLengthAndCRC(batch []byte) []byte {
	binary.BigEndian.PutUint32(batch[posLength:], uint32(len(batch)-LogOverhead))
	binary.BigEndian.PutUint32(batch[posCRC:], crc32.Checksum(batch[posAttributes:], castagnoli))
	return batch
}
