package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// source is a file that git does not ignore, whether or not it is committed.
type source struct {
	path    string
	mode    fs.FileMode // only the type and the owner's execute bit, which git preserves
	sum     [sha256.Size]byte
	imports []string // of a Go file
}

func (f source) fingerprint() string { return fmt.Sprintf("%q %o %x", f.path, f.mode, f.sum) }

// readSources returns the sources below root, sorted by path.
func readSources(ctx context.Context, root string) ([]source, error) {
	var stderr strings.Builder
	git := exec.CommandContext(ctx, "git", "-C", root, "ls-files", "-z", "--cached", "--others", "--exclude-standard")
	git.Stderr = &stderr
	// Otherwise Ctrl-C could kill git before it cancels ctx.
	git.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	out, err := git.Output()
	if ctx.Err() != nil {
		return nil, errors.New("interrupted; run the command again to resume")
	}
	if err != nil {
		return nil, fmt.Errorf("list the sources with git: %w", errors.Join(err, errors.New(strings.TrimSpace(stderr.String()))))
	}
	paths := strings.FieldsFunc(string(out), func(r rune) bool { return r == 0 })
	slices.Sort(paths)
	var sources []source
	for _, path := range slices.Compact(paths) {
		mode, content, err := readFile(filepath.Join(root, path))
		if errors.Is(err, fs.ErrNotExist) { // deleted, but still in the index
			continue
		}
		if err != nil {
			return nil, err
		}
		f := source{path: path, mode: mode & (fs.ModeType | 0o100), sum: sha256.Sum256(content)}
		if filepath.Ext(path) == ".go" {
			f.imports = importsOf(content)
		}
		sources = append(sources, f)
	}
	return sources, nil
}

// readFile returns the target of a symbolic link as its content.
func readFile(path string) (fs.FileMode, []byte, error) {
	info, err := os.Lstat(path)
	if err != nil {
		return 0, nil, err
	}
	if info.Mode().Type() == fs.ModeSymlink {
		target, err := os.Readlink(path)
		return info.Mode(), []byte(target), err
	}
	content, err := os.ReadFile(path)
	return info.Mode(), content, err
}

// hash identifies the suite's command and inputs.
func (s suite) hash(sources []source) string {
	h := sha256.New()
	fmt.Fprintf(h, "%q\n", s.makeArgs())
	for _, f := range s.inputs(sources) {
		fmt.Fprintln(h, f.fingerprint())
	}
	return fmt.Sprintf("%x", h.Sum(nil))
}

// changed returns the sorted paths of the suite's inputs that were added, modified or removed.
func (s suite) changed(before, after []source) []string {
	differing := map[string]string{}
	for _, f := range s.inputs(before) {
		differing[f.path] = f.fingerprint()
	}
	for _, f := range s.inputs(after) {
		if differing[f.path] == f.fingerprint() {
			delete(differing, f.path)
		} else {
			differing[f.path] = f.fingerprint()
		}
	}
	return slices.Sorted(maps.Keys(differing))
}
