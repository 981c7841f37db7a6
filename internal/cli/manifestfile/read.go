package manifestfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"unicode/utf8"

	"github.com/highwater-io/highwater/internal/textfile"
)

// maxFileBytes holds about 30,000 KafkaTopics as kubectl exports them.
const maxFileBytes = 64 << 20

// Name returns how messages refer to a path.
func Name(path string) string {
	if path == "-" {
		return "stdin"
	}
	return path
}

// Read returns the content of a file, or of stdin for the path "-", as UTF-8. Its errors omit the path.
func Read(path string, stdin io.Reader) ([]byte, error) {
	in := stdin
	if path != "-" {
		file, err := os.Open(path)
		if err != nil {
			return nil, WithoutPath(err)
		}
		defer file.Close()
		in = file
	}
	data, err := io.ReadAll(io.LimitReader(in, maxFileBytes+1))
	if err != nil {
		return nil, WithoutPath(err)
	}
	if len(data) > maxFileBytes {
		return nil, fmt.Errorf("larger than %d MiB; split it into several files", maxFileBytes>>20)
	}
	return toUTF8(data)
}

// toUTF8 rejects binary files, and also removes the byte order marks within concatenated files.
func toUTF8(data []byte) ([]byte, error) {
	data = textfile.Decode(data)
	if !utf8.Valid(data) || bytes.IndexByte(data, 0) >= 0 {
		return nil, errors.New("not UTF-8 or UTF-16 text; save the file as UTF-8")
	}
	return bytes.ReplaceAll(data, []byte("\n\ufeff"), []byte("\n")), nil
}

// WithoutPath returns the cause of a file system error.
func WithoutPath(err error) error {
	if pathErr, ok := errors.AsType[*fs.PathError](err); ok {
		return pathErr.Err
	}
	return err
}
