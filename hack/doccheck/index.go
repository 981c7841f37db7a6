package main

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
)

// indexOf returns the page that must link to a page under docs/: the README.md of its directory, which in turn belongs
// to the directory above. The generated pages have their index next to their directory.
func indexOf(name string) string {
	dir := path.Dir(name)
	switch {
	case dir == "docs/reference":
		return "docs/reference.md"
	case path.Base(name) == "README.md":
		return path.Join(path.Dir(dir), "README.md")
	}
	return path.Join(dir, "README.md")
}

// checkIndexes reports the pages under docs/ that a reader cannot reach through the indexes.
func (m *manual) checkIndexes() error {
	var errs []error
	for _, p := range m.pages {
		if !strings.HasPrefix(p.path, "docs/") {
			continue
		}
		index := m.page(indexOf(p.path))
		listed := slices.ContainsFunc(index.links, func(link string) bool {
			file, _, _ := strings.Cut(link, "#")
			return path.Join(path.Dir(index.path), file) == p.path
		})
		if !listed {
			errs = append(errs, fmt.Errorf("%s: not in the index; add a link to %s", p.path, index.path))
		}
	}
	return errors.Join(errs...)
}
