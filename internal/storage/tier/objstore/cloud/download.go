package cloud

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"strings"

	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
)

// maxObjectBytes exceeds every object. It keeps the end of a range within what servers parse exactly.
const maxObjectBytes = 1 << 50

// byteRange extends to the end of the object if count is 0.
type byteRange struct{ offset, count int64 }

// header is the value of Range, or empty for the entire object.
func (r byteRange) header() string {
	switch {
	case r.count > 0:
		return fmt.Sprintf("bytes=%d-%d", r.offset, r.offset+r.count-1)
	case r.offset > 0:
		return fmt.Sprintf("bytes=%d-", r.offset)
	default:
		return ""
	}
}

func (s *store) Get(ctx context.Context, key string, offset, length int64) (io.ReadCloser, error) {
	if err := objstore.CheckKey(key); err != nil {
		return nil, err
	}
	if offset < 0 {
		return nil, fmt.Errorf("reading %.200q: negative offset %d", key, offset)
	}
	// HTTP has no empty range, and a read of 0 bytes must still report a missing object.
	r := byteRange{min(offset, maxObjectBytes), max(length, 1)}
	if length < 0 || length > maxObjectBytes {
		r.count, length = 0, math.MaxInt64
	}
	var result io.ReadCloser
	err := s.retry(ctx, "reading", key, func(b bucket) error {
		body, contentRange, err := b.get(forDownload(ctx), key, r)
		if err != nil && describe(err).status == http.StatusRequestedRangeNotSatisfiable {
			result = http.NoBody
			return nil
		}
		if err != nil {
			return err
		}
		if (r.offset > 0 || contentRange != "") && !strings.HasPrefix(contentRange, fmt.Sprintf("bytes %d-", r.offset)) {
			_ = body.Close()
			return &failure{text: "the store did not return the requested range"}
		}
		result = download{ctx, key, io.LimitReader(body, length), body}
		return nil
	})
	return result, err
}

// download is a response's body. It does not resume after an error, since the caller knows which part it still needs.
type download struct {
	ctx  context.Context
	key  string
	body io.Reader
	io.Closer
}

func (d download) Read(p []byte) (int, error) {
	n, err := d.body.Read(p)
	// A server can react to a cancellation by ending a chunked response cleanly.
	if err != nil && (!errors.Is(err, io.EOF) || d.ctx.Err() != nil) {
		// This also hides io.ErrUnexpectedEOF, which a decoder would take for a truncated object.
		err = fmt.Errorf("reading %.200q: %w", d.key, describeIn(d.ctx, err))
	}
	return n, err
}
