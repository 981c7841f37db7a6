package batch

import (
	"errors"
	"fmt"

	"github.com/highwater-io/highwater/pkg/compression"
)

// MaxDecompressedBytes is the limit on the decompressed records of one batch.
const MaxDecompressedBytes = compression.MaxBytes

// decompress returns all records of a batch in one slice. Errors wrap ErrCorrupt or ErrCompression.
func decompress(batch []byte, h Header) ([]byte, error) {
	if h.Compression() == None {
		return batch[HeaderSize:h.Size()], nil
	}
	s := openScanner(batch, h, compression.Options{})
	defer s.close()
	var plain []byte
	for s.fill() {
		plain = append(plain, s.chunk...)
	}
	return plain, s.err
}

// Uncompressed returns a copy of a batch without compression. An error wraps ErrTooLarge if its records exceed maxBytes.
func Uncompressed(batch []byte, h Header, maxBytes int) ([]byte, error) {
	s := openScanner(batch, h, compression.Options{})
	defer s.close()
	h.Attributes &^= attrCompression
	out := h.appendTo(nil)
	for s.fill() {
		if out = append(out, s.chunk...); len(out)-HeaderSize > maxBytes {
			return nil, fmt.Errorf("batch at offset %d: %w", h.BaseOffset, ErrTooLarge)
		}
	}
	return setLengthAndCRC(out), s.err
}

// codecError classifies an error of a decoder. A limit of a Job does not make a batch corrupt, but no valid batch
// exceeds MaxDecompressedBytes.
func codecError(c Compression, err error) error {
	switch {
	case c > Zstd:
		return fmt.Errorf("%w %d", ErrCompression, c)
	case compression.IsLimit(err) && !errors.Is(err, compression.ErrOverMaxBytes):
		return err
	}
	return fmt.Errorf("%w: %s: %w", ErrCorrupt, c, err)
}
