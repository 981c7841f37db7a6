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
	path string
	mode fs.FileMode // only the type and the owner's execute bit, which git preserves
	sum  [sha256.Size]byte
}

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
		sources = append(sources, source{path, mode & (fs.ModeType | 0o100), sha256.Sum256(content)})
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

// hash identifies the sources that a result of the suite depends on.
func (s suite) hash(sources []source) string {
	h := sha256.New()
	for _, f := range sources {
		if s.dependsOn(f.path) {
			fmt.Fprintf(h, "%q %o %x\n", f.path, f.mode, f.sum)
		}
	}
	return fmt.Sprintf("%x", h.Sum(nil))
}

// changed returns the sorted paths of the suite's sources that were added, modified or removed.
func (s suite) changed(before, after []source) []string {
	count := map[source]int{}
	for _, f := range slices.Concat(before, after) {
		count[f]++
	}
	paths := map[string]bool{}
	for f, n := range count {
		if n == 1 && s.dependsOn(f.path) {
			paths[f.path] = true
		}
	}
	return slices.Sorted(maps.Keys(paths))
}

func (s suite) dependsOn(path string) bool {
	return !isDoc(path) || hasPrefix(path, s.docs)
}

func isDoc(path string) bool {
	return strings.HasPrefix(path, "docs/") || strings.HasSuffix(path, ".md") && !strings.Contains(path, "/testdata/")
}
