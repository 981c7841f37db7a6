package fdcache

import (
	"path/filepath"
	"slices"
	"strings"
)

const separator = string(filepath.Separator)

// within reports whether path is dir or lies below it. Both are clean.
func within(path, dir string) bool {
	rest, ok := strings.CutPrefix(path, dir)
	return ok && (rest == "" || strings.HasPrefix(rest, separator))
}

// tree finds the open files at and below a path. Its zero value is an empty root.
type tree struct {
	parent   *tree
	name     string
	children map[string]*tree
	files    []*file
}

// add inserts a file under its path.
func (t *tree) add(f *file) {
	for name := range strings.SplitSeq(f.path, separator) {
		if t.children == nil {
			t.children = map[string]*tree{}
		}
		if t.children[name] == nil {
			t.children[name] = &tree{parent: t, name: name}
		}
		t = t.children[name]
	}
	t.files, f.node = append(t.files, f), t
}

// remove deletes a file if it is in the tree, and prunes the nodes that become empty.
func (t *tree) remove(f *file) {
	node := f.node
	if node == nil {
		return
	}
	f.node = nil
	node.files = slices.DeleteFunc(node.files, func(other *file) bool { return other == f })
	for ; node != t && len(node.files) == 0 && len(node.children) == 0; node = node.parent {
		delete(node.parent.children, node.name)
	}
}

func (t *tree) below(path string) []*file {
	for name := range strings.SplitSeq(path, separator) {
		if t = t.children[name]; t == nil {
			return nil
		}
	}
	return t.appendAll(nil)
}

func (t *tree) appendAll(files []*file) []*file {
	files = append(files, t.files...)
	for _, child := range t.children {
		files = child.appendAll(files)
	}
	return files
}

// rename changes the paths of the files at and below from.
func (t *tree) rename(from, to string) {
	for _, f := range t.below(from) {
		t.remove(f)
		f.path = to + strings.TrimPrefix(f.path, from)
		t.add(f)
	}
}
