package cloud

import (
	"context"
	"crypto/md5"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"sync"
)

const digestChunkBytes = 256 << 10

// upload is the content of a write, which is streamed from its source in 1 request.
type upload struct {
	size     int64
	ifAbsent bool
	// md5 lets the store reject content that was corrupted in transit. No other checksum works with all providers and
	// S3-compatible stores.
	md5 []byte

	mu     sync.Mutex
	source io.ReaderAt
}

func (u *upload) digest(ctx context.Context) error {
	if u.size < 0 {
		return fmt.Errorf("negative size %d", u.size)
	}
	hash, body, buffer := md5.New(), u.body(), make([]byte, min(u.size, digestChunkBytes))
	for left := u.size; left > 0; left -= digestChunkBytes {
		if err := ctx.Err(); err != nil {
			return err
		}
		chunk := buffer[:min(left, digestChunkBytes)]
		if _, err := io.ReadFull(body, chunk); err != nil {
			return err
		}
		hash.Write(chunk)
	}
	u.md5 = hash.Sum(nil)
	return nil
}

func (u *upload) base64MD5() string { return base64.StdEncoding.EncodeToString(u.md5) }

// body returns a reader for 1 attempt.
func (u *upload) body() io.ReadSeeker { return io.NewSectionReader(u, 0, u.size) }

func (u *upload) ReadAt(p []byte, offset int64) (int, error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.source == nil {
		return 0, errors.New("the upload has ended")
	}
	return u.source.ReadAt(p, offset)
}

// release returns the source to its owner. After an early response, net/http may still be reading the request's body.
func (u *upload) release() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.source = nil
}
