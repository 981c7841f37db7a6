package importer

import (
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/internal/cli/manifestfile"
)

var manifestExtensions = []string{".yaml", ".yml", ".json"}

// readPaths decodes the objects in files, directories and, for the path "-", stdin.
func readPaths(paths []string, stdin io.Reader, r *report) []object {
	var objects []object
	seen := map[string]bool{}
	for _, path := range paths {
		for _, file := range expand(path, r) {
			if seen[filepath.Clean(file)] {
				continue
			}
			seen[filepath.Clean(file)] = true
			text, err := manifestfile.Read(file, stdin)
			if err != nil {
				r.add(failure, manifestfile.Name(file), "%v", err)
				continue
			}
			objects = append(objects, decode(manifestfile.Name(file), text, r)...)
		}
	}
	return objects
}

// expand returns the manifests below a directory in lexical order, or any other path itself.
func expand(root string, r *report) []string {
	if info, err := os.Stat(root); root == "-" || err != nil || !info.IsDir() {
		return []string{root}
	}
	var files []string
	// The callback reports every error and returns none. Unlike filepath.WalkDir, DirFS follows a root that is a link.
	_ = fs.WalkDir(os.DirFS(root), ".", func(name string, entry fs.DirEntry, err error) error {
		path := filepath.Join(root, name)
		switch {
		case err != nil:
			r.add(failure, path, "%v", manifestfile.WithoutPath(err))
		case name == ".":
		case entry.IsDir() && strings.HasPrefix(entry.Name(), "."):
			r.add(note, path, "hidden directory is not read")
			return fs.SkipDir
		case entry.IsDir():
		case slices.Contains(manifestExtensions, strings.ToLower(filepath.Ext(name))):
			files = append(files, path)
		default:
			r.add(note, path, "not read: the name does not end in .yaml, .yml or .json")
		}
		return nil
	})
	return files
}
