package removal

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"path/filepath"
	"reflect"
	"slices"

	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
)

// noteFiles are 2 copies of the note, which is in the directory of a deleted topic's replica once its log is flushed and
// closed. No other replica can repair it. Release 0.5.0 reads and writes only the first.
var noteFiles = []string{"deleted-replica.json", "deleted-replica-copy.json"}

// Kept is the content of the note.
type Kept struct {
	// The offsets replace those in the checkpoint files, which belong to the next topic with the same name.
	HighWatermark ident.Offset `json:"highWatermark"`
	RecoveryPoint ident.Offset `json:"recoveryPoint"`
	LogStart      ident.Offset `json:"logStart"`
	CleanOffset   ident.Offset `json:"cleanOffset,omitempty"`

	Bytes int64 `json:"bytes"`
	// Suspect is set if the log may lack records that it has acknowledged.
	Suspect bool `json:"suspect,omitempty"`
	// Open has the ids of the producers with an open transaction.
	Open []int64 `json:"open,omitempty"`
	// Checksum covers the other fields, and the names and sizes of the segments. It is 0 in a note of release 0.5.0.
	Checksum uint32 `json:"checksum"`
}

func (k Kept) checksum(segments []byte) uint32 {
	return crc32.ChecksumIEEE(fmt.Append(slices.Clip(segments), k.HighWatermark, k.RecoveryPoint, k.LogStart, k.CleanOffset, k.Bytes, k.Suspect, k.Open))
}

func (k Kept) describes(segments []byte) bool {
	return k.Checksum == 0 || k.Checksum == k.checksum(segments)
}

// listSegments returns the names and sizes of a directory's segments as text.
func listSegments(fsys vfs.FS, dir string) (list []byte, err error) {
	entries, err := fsys.ReadDir(dir)
	for _, entry := range entries {
		if filepath.Ext(entry.Name()) != ".log" {
			continue
		}
		info, err := fsys.Stat(filepath.Join(dir, entry.Name()))
		if err != nil {
			return nil, err
		}
		list = fmt.Appendln(list, entry.Name(), info.Size())
	}
	return list, err
}

func writeNote(fsys vfs.FS, dir string, kept Kept) error {
	data, err := json.Marshal(kept)
	if err != nil {
		return err
	}
	// The sync of the directory for the first file covers the name of the second.
	if err := vfs.WriteFile(fsys, filepath.Join(dir, noteFiles[1]), data, true); err != nil {
		return err
	}
	return vfs.WriteFileAtomic(fsys, filepath.Join(dir, noteFiles[0]), data)
}

// readNote returns the copy that describes the segments. If neither does although they agree, the segments have changed.
func readNote(fsys vfs.FS, dir string) (kept Kept, changed bool, err error) {
	segments, err := listSegments(fsys, dir)
	if err != nil {
		return Kept{}, false, err
	}
	var copies []Kept
	for _, name := range noteFiles {
		var kept Kept
		if data, err := vfs.ReadFile(fsys, filepath.Join(dir, name)); err != nil || json.Unmarshal(data, &kept) != nil {
			continue
		}
		if kept.describes(segments) {
			return kept, false, nil
		}
		copies = append(copies, kept)
	}
	if len(copies) < len(noteFiles) || !reflect.DeepEqual(copies[0], copies[1]) {
		return Kept{}, false, fmt.Errorf("%s and %s are missing or corrupt", noteFiles[0], noteFiles[1])
	}
	return copies[0], true, nil
}

func hasNote(fsys vfs.FS, dir string) bool {
	return slices.ContainsFunc(noteFiles, func(name string) bool {
		_, err := fsys.Stat(filepath.Join(dir, name))
		return err == nil
	})
}

func removeNote(fsys vfs.FS, dir string) error {
	for _, name := range noteFiles {
		if err := fsys.Remove(filepath.Join(dir, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}
