package objstore

import (
	"crypto/rand"
	"io/fs"
	"os"
	"strings"
	"time"
)

// tempPrefix starts the names of incomplete files. No valid key has a backslash, so listings skip them.
const tempPrefix = `.incomplete\`

// abandonedAfter is the time without a write after which an incomplete file counts as left by a killed process. It is short
// because such a file has records that no erasure finds. Removing a live one only fails its write.
const abandonedAfter = 3 * time.Minute

func tempName() string { return tempPrefix + rand.Text() }

// removeAbandoned runs with each listing, because even an idle broker lists. After an error, the next one tries again.
func removeAbandoned(root *os.Root) {
	entries, _ := fs.ReadDir(root.FS(), ".")
	for _, entry := range entries {
		if !strings.HasPrefix(entry.Name(), tempPrefix) {
			continue
		}
		info, err := entry.Info()
		if err != nil || time.Since(info.ModTime()) <= abandonedAfter {
			continue
		}
		if now, err := fileSystemTime(root); err == nil && now.Sub(info.ModTime()) > abandonedAfter {
			_ = root.Remove(entry.Name())
		}
	}
}

// fileSystemTime returns the time of a new file, because a network file system has its own clock.
func fileSystemTime(root *os.Root) (time.Time, error) {
	name := tempName()
	if err := root.WriteFile(name, nil, 0o640); err != nil {
		return time.Time{}, err
	}
	defer func() { _ = root.Remove(name) }()
	info, err := root.Stat(name)
	if err != nil {
		return time.Time{}, err
	}
	return info.ModTime(), nil
}
