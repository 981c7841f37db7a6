package objstore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"syscall"
)

// publishAttempts bounds the race with a Delete that removes the empty directory in which a write is about to publish.
const publishAttempts = 100

// NewDir returns a store that keeps each object in a file below path, and that several processes can share. Like a bucket,
// the directory is not created, and requests fail while it is missing. Unlike in a bucket, "a" and "a/b" cannot both exist.
func NewDir(path string) (Store, error) {
	if path == "" {
		return nil, errors.New("the object store's directory is not specified")
	}
	abs, err := filepath.Abs(path)
	if err != nil {
		return nil, fmt.Errorf("resolving the object store's directory: %w", err)
	}
	return dirStore{abs}, nil
}

type dirStore struct{ path string }

// open starts a request. The root is opened each time to detect its removal, and it confines symbolic links.
func (d dirStore) open(ctx context.Context) (*os.Root, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	root, err := os.OpenRoot(d.path)
	if err != nil {
		return nil, fileError("opening the object store's directory", err)
	}
	return root, nil
}

func (d dirStore) openFor(ctx context.Context, key string) (*os.Root, error) {
	if err := CheckKey(key); err != nil {
		return nil, err
	}
	return d.open(ctx)
}

func (d dirStore) Put(ctx context.Context, key string, body io.ReaderAt, size int64) error {
	return d.write(ctx, key, body, size, (*os.Root).Rename)
}

func (d dirStore) Create(ctx context.Context, key string, data []byte) error {
	return d.write(ctx, key, bytes.NewReader(data), int64(len(data)), func(root *os.Root, temp, key string) error {
		err := root.Link(temp, key)
		if errors.Is(err, fs.ErrExist) {
			return ErrExists
		}
		return err
	})
}

func (d dirStore) write(
	ctx context.Context, key string, body io.ReaderAt, size int64, publish func(root *os.Root, temp, key string) error,
) error {
	if size < 0 {
		return fmt.Errorf("writing %s: negative size %d", key, size)
	}
	root, err := d.openFor(ctx, key)
	if err != nil {
		return err
	}
	defer root.Close()
	temp := tempName()
	defer func() { _ = root.Remove(temp) }()
	if err := writeSynced(root, temp, contextReader{ctx, io.NewSectionReader(body, 0, size)}, size); err != nil {
		return fileError("writing "+key, err)
	}
	for range publishAttempts {
		if err = root.MkdirAll(path.Dir(key), 0o750); err == nil {
			err = publish(root, temp, key)
		}
		if !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrExist) {
			break
		}
	}
	if err == nil {
		err = syncParents(root, key)
	}
	return fileError("writing "+key, err)
}

func writeSynced(root *os.Root, name string, body io.Reader, size int64) error {
	f, err := root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o640)
	if err != nil {
		return err
	}
	if _, err = io.CopyN(f, body, size); errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// syncParents syncs every level, because another process may have created a directory without having synced it yet.
func syncParents(root *os.Root, name string) error {
	for name != "." {
		name = path.Dir(name)
		f, err := root.Open(name)
		if isAbsent(err) {
			continue
		}
		if err != nil {
			return err
		}
		if err := errors.Join(f.Sync(), f.Close()); err != nil {
			return err
		}
	}
	return nil
}

func (d dirStore) Get(ctx context.Context, key string, offset, length int64) (io.ReadCloser, error) {
	if offset < 0 {
		return nil, fmt.Errorf("reading %s: negative offset %d", key, offset)
	}
	root, err := d.openFor(ctx, key)
	if err != nil {
		return nil, err
	}
	defer root.Close()
	f, err := root.Open(key)
	if isAbsent(err) {
		err = ErrNotFound
	}
	if err != nil {
		return nil, fileError("reading "+key, err)
	}
	info, err := f.Stat()
	if err == nil && info.IsDir() {
		err = ErrNotFound
	}
	if err != nil {
		_ = f.Close()
		return nil, fileError("reading "+key, err)
	}
	if rest := max(info.Size()-offset, 0); length < 0 || length > rest {
		length = rest
	}
	return struct {
		io.Reader
		io.Closer
	}{contextReader{ctx, io.NewSectionReader(f, offset, length)}, f}, nil
}

func (d dirStore) Delete(ctx context.Context, key string) error {
	root, err := d.openFor(ctx, key)
	if err != nil {
		return err
	}
	defer root.Close()
	// A directory that is not empty is a prefix of other keys, and no object.
	if err := root.Remove(key); isAbsent(err) || errors.Is(err, syscall.ENOTEMPTY) {
		return nil
	} else if err != nil {
		return fileError("deleting "+key, err)
	}
	// Unlike Remove, Rmdir cannot delete an object that has just taken a directory's name.
	for strings.Contains(key, "/") && syscall.Rmdir(filepath.Join(d.path, path.Dir(key))) == nil {
		key = path.Dir(key)
	}
	return fileError("deleting "+key, syncParents(root, key))
}

func isAbsent(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
}

func fileError(action string, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("%s: %w: %w", action, ErrDenied, err)
	default:
		return fmt.Errorf("%s: %w", action, err)
	}
}

// contextReader fails once its context ends, like the body of an HTTP response.
type contextReader struct {
	ctx context.Context
	r   io.Reader
}

func (c contextReader) Read(p []byte) (int, error) {
	if err := c.ctx.Err(); err != nil {
		return 0, err
	}
	return c.r.Read(p)
}
