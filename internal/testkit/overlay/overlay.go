// Package overlay compiles edited copies of source files with `go build -overlay`, so that tests can inject bugs and
// delays without switches in product code.
package overlay

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// Edit replaces From, which must occur exactly once in File, with To. File is relative to the module root.
type Edit struct {
	File, From, To string
}

// Write stores the edited files in dir and returns the value for the go command's -overlay flag. The working
// directory must be inside the module.
func Write(dir string, edits ...Edit) (string, error) {
	root, err := moduleRoot()
	if err != nil {
		return "", err
	}
	sources, err := apply(root, edits)
	if err != nil {
		return "", err
	}
	return store(dir, sources)
}

// Build compiles the main package pkg with the edits into dir and returns the path of the program.
func Build(dir, pkg string, edits ...Edit) (string, error) {
	list, err := Write(dir, edits...)
	if err != nil {
		return "", err
	}
	return build(dir, pkg, list)
}

func moduleRoot() (string, error) {
	root, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}").Output()
	if err != nil {
		return "", fmt.Errorf("find the sources: %w; run this from the repository", err)
	}
	return strings.TrimSpace(string(root)), nil
}

// apply returns the edited sources by the paths of their originals.
func apply(root string, edits []Edit) (map[string]string, error) {
	sources := map[string]string{}
	for _, edit := range edits {
		path := filepath.Join(root, edit.File)
		if _, ok := sources[path]; !ok {
			original, err := os.ReadFile(path)
			if err != nil {
				return nil, err
			}
			sources[path] = string(original)
		}
		if n := strings.Count(sources[path], edit.From); n != 1 {
			return nil, fmt.Errorf("%s contains %q %d times instead of once; update the edit", edit.File, edit.From, n)
		}
		sources[path] = strings.Replace(sources[path], edit.From, edit.To, 1)
	}
	return sources, nil
}

func store(dir string, sources map[string]string) (string, error) {
	copies := map[string]string{}
	for original, source := range sources {
		path := filepath.Join(dir, fmt.Sprintf("%d-%s", len(copies), filepath.Base(original)))
		if err := os.WriteFile(path, []byte(source), 0o644); err != nil {
			return "", err
		}
		copies[original] = path
	}
	list, err := json.Marshal(struct{ Replace map[string]string }{copies})
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, "overlay.json")
	return path, os.WriteFile(path, list, 0o644)
}

// build omits debug information, which is slow to link. Stack traces do not need it.
func build(dir, pkg, list string) (string, error) {
	program := filepath.Join(dir, filepath.Base(pkg))
	out, err := exec.Command("go", "build", "-ldflags=-s -w", "-overlay", list, "-o", program, pkg).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("build the edited source: %w\n%s", err, out)
	}
	return program, nil
}
