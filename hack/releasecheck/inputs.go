package main

import (
	"go/parser"
	"go/token"
	"path"
	"slices"
	"strings"
)

const modulePrefix = "github.com/highwater-io/highwater/"

// importsOf returns the directories of this module that a Go file imports, whatever its build tags.
func importsOf(content []byte) (dirs []string) {
	// A file with a syntax error fails the suites that use it, so its partial result is enough.
	file, _ := parser.ParseFile(token.NewFileSet(), "", content, parser.ImportsOnly)
	for _, spec := range file.Imports {
		if dir, ok := strings.CutPrefix(strings.Trim(spec.Path.Value, "\"`"), modulePrefix); ok {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

// inputs returns the sources that a result of the suite depends on. It omits only files that are known to be unused,
// so every script, manifest and module file is an input of every suite.
func (s suite) inputs(sources []source) []source {
	used := s.usedPackages(sources)
	return slices.DeleteFunc(slices.Clone(sources), func(f source) bool {
		owner, _, isTestdata := strings.Cut(f.path, "/testdata/")
		switch {
		case isDoc(f.path):
			return !hasPrefix(f.path, s.docs)
		case s.packages == nil:
			return false
		case isTestdata:
			return !used[owner]
		case path.Ext(f.path) == ".go":
			return !used[path.Dir(f.path)] || s.skipsTest(f.path)
		}
		return false
	})
}

// usedPackages returns the directories of the suite's packages and of all that they import.
func (s suite) usedPackages(sources []source) map[string]bool {
	imports := map[string][]string{}
	for _, f := range sources {
		if dir := path.Dir(f.path); !s.skipsTest(f.path) {
			imports[dir] = append(imports[dir], f.imports...)
		}
	}
	used := map[string]bool{}
	for queue := slices.Clone(s.packages); len(queue) > 0; queue = queue[1:] {
		if dir := queue[0]; !used[dir] {
			used[dir] = true
			queue = append(queue, imports[dir]...)
		}
	}
	return used
}

// skipsTest reports whether the file is a test of a package that the suite at most imports.
func (s suite) skipsTest(file string) bool {
	return strings.HasSuffix(file, "_test.go") && !slices.Contains(s.packages, path.Dir(file))
}

func isDoc(file string) bool {
	return strings.HasPrefix(file, "docs/") || path.Ext(file) == ".md" && !strings.Contains(file, "/testdata/")
}
