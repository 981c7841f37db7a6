package main

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

const checksumsName = "checksums.txt"

// output is the directory of the artifacts.
type output struct {
	dir  string
	sums map[string]string // SHA-256 by file name
}

func newOutput(dir string) *output { return &output{dir: dir, sums: map[string]string{}} }

func (o *output) path(name string) string { return filepath.Join(o.dir, name) }

// write creates an artifact, or leaves none if it fails.
func (o *output) write(name string, content func(io.Writer) error) error {
	progress("writing %s", name)
	if err := os.MkdirAll(o.dir, 0o755); err != nil {
		return err
	}
	f, err := os.Create(o.path(name))
	if err != nil {
		return err
	}
	sum := sha256.New()
	if err := errors.Join(content(io.MultiWriter(f, sum)), f.Close()); err != nil {
		return errors.Join(fmt.Errorf("write %s: %w", name, err), os.Remove(f.Name()))
	}
	o.sums[name] = hex.EncodeToString(sum.Sum(nil))
	return nil
}

func (o *output) writeBytes(name string, data []byte) error {
	return o.write(name, func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	})
}

// writeChecksums lists what was written so far, in the format of sha256sum.
func (o *output) writeChecksums() error {
	var list []byte
	for _, name := range slices.Sorted(maps.Keys(o.sums)) {
		list = fmt.Appendf(list, "%s  %s\n", o.sums[name], name)
	}
	return o.writeBytes(checksumsName, list)
}

// removePrevious deletes the artifacts that the previous build listed, and nothing else in the directory.
func (o *output) removePrevious() error {
	list, err := os.ReadFile(o.path(checksumsName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	for line := range strings.Lines(string(list)) {
		_, name, _ := strings.Cut(strings.TrimSpace(line), "  ")
		if name != installName && name != prerequisitesName && !strings.Contains(name, product) || name != filepath.Base(name) {
			continue
		}
		if err := os.Remove(o.path(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return os.Remove(o.path(checksumsName))
}
