package abortindex

import (
	"errors"
	"os"

	"github.com/highwater-io/highwater/internal/storage/log/internal/logfile"
	"github.com/highwater-io/highwater/internal/storage/vfs"
)

// Writer writes the replacement of an index under a temporary name. It creates its file with the first write. The
// caller ends with Install, with Finish and Adopt, or with Discard.
type Writer struct {
	target *Index
	suffix string
	index  summary
	file   vfs.File
	buf    []byte
}

// NewWriter returns a writer whose file has an additional suffix. A replay and a compaction can run concurrently, so
// their suffixes must differ.
func (x *Index) NewWriter(suffix string) Writer { return Writer{target: x, suffix: suffix} }

// Empty reports whether no entry was added.
func (w *Writer) Empty() bool { return len(w.index.blocks) == 0 }

// Stored reports whether the writer has created its file.
func (w *Writer) Stored() bool { return w.index.stored }

func (w *Writer) path() string { return w.target.path() + w.suffix }

// Add appends an entry. Markers must rise.
func (w *Writer) Add(c Transaction) error {
	w.buf = w.index.encode(w.buf, c)
	if len(w.buf) < BlockBytes {
		return nil
	}
	return w.flush()
}

func (w *Writer) flush() (err error) {
	if w.file == nil {
		w.index.stored = true
		w.file, err = w.target.fsys.OpenFile(w.path(), os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o644)
		if err != nil {
			return err
		}
	}
	_, err = w.file.WriteAt(w.buf, w.index.blocks.bytes()-int64(len(w.buf)))
	w.buf = w.buf[:0]
	return err
}

// Finish makes the file's content durable, even if it is empty.
func (w *Writer) Finish() error {
	if err := w.flush(); err != nil {
		return err
	}
	f := w.file
	w.file = nil
	return errors.Join(f.Sync(), f.Close())
}

// Discard ignores errors, because the next compaction or start removes what is left.
func (w *Writer) Discard() {
	if w.file != nil {
		_ = w.file.Close()
		w.file = nil
	}
	if w.index.stored {
		_ = logfile.RemoveIfThere(w.target.fsys, w.path())
	}
	w.index = summary{}
}

// CopyTrusted starts a stale index's replacement with the entries that stay.
func (w *Writer) CopyTrusted() error {
	if x := w.target; x.stale {
		return x.each(x.blocks, w.Add)
	}
	return nil
}

// Install makes the result of a replay the segment's index. The caller syncs the directory.
func (w *Writer) Install() (err error) {
	x := w.target
	if len(w.index.blocks) > 0 {
		if err = w.Finish(); err == nil {
			err = x.fsys.Rename(w.path(), x.path())
		}
	} else if x.stored {
		err = logfile.RemoveIfThere(x.fsys, x.path())
	}
	if err == nil {
		x.Adopt(w)
		w.index = summary{}
	}
	return err
}

// Adopt takes over the entries of a finished writer, whose file the caller renames.
func (x *Index) Adopt(w *Writer) { x.summary = w.index }
