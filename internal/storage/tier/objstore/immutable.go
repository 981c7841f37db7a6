package objstore

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"io"
)

// PutImmutable is Put for a key that always gets the same content, and that an earlier attempt may have written.
// A write-once bucket denies the repetition, which is no error if the object has that content.
func PutImmutable(ctx context.Context, store Store, key string, body io.ReaderAt, size int64) error {
	err := store.Put(ctx, key, body, size)
	if errors.Is(err, ErrDenied) && hasContent(ctx, store, key, io.NewSectionReader(body, 0, size)) {
		return nil
	}
	return err
}

// hasContent returns false if either side cannot be read.
func hasContent(ctx context.Context, store Store, key string, content io.Reader) bool {
	object, err := store.Get(ctx, key, 0, -1)
	if err != nil {
		return false
	}
	stored, wanted := sha256.New(), sha256.New()
	_, err = io.Copy(stored, object)
	if errors.Join(err, object.Close()) != nil {
		return false
	}
	_, err = io.Copy(wanted, content)
	return err == nil && bytes.Equal(stored.Sum(nil), wanted.Sum(nil))
}
