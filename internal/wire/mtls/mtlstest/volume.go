package mtlstest

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// WriteVolume replaces the files in dir as the kubelet updates a Secret volume: it writes a new subdirectory, swaps the
// link ..data, links each file, and removes the previous subdirectory.
func WriteVolume(dir string, files map[string][]byte) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	version, err := os.MkdirTemp(dir, "..version")
	if err != nil {
		return err
	}
	for name, content := range files {
		if err := os.WriteFile(filepath.Join(version, name), content, 0o600); err != nil {
			return err
		}
	}
	data := filepath.Join(dir, "..data")
	previous, _ := os.Readlink(data) // empty for a new volume
	if err := errors.Join(os.Symlink(filepath.Base(version), data+"_tmp"), os.Rename(data+"_tmp", data)); err != nil {
		return err
	}
	for name := range files {
		if err := os.Symlink(filepath.Join("..data", name), filepath.Join(dir, name)); err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
	}
	if previous == "" {
		return nil
	}
	return os.RemoveAll(filepath.Join(dir, previous))
}
