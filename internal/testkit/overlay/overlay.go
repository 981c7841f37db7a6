// Package overlay compiles edited copies of source files with `go build -overlay`, so that tests can inject bugs and
// delays without switches in product code.
package overlay

import (
	"bytes"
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
	root, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}").Output()
	if err != nil {
		return "", fmt.Errorf("find the sources: %w; run this from the repository", err)
	}
	copies := map[string]string{}
	for i, edit := range edits {
		original := filepath.Join(strings.TrimSpace(string(root)), edit.File)
		current := original
		if earlier, ok := copies[original]; ok {
			current = earlier
		}
		source, err := os.ReadFile(current)
		if err != nil {
			return "", err
		}
		if n := bytes.Count(source, []byte(edit.From)); n != 1 {
			return "", fmt.Errorf("%s contains %q %d times instead of once; update the edit", edit.File, edit.From, n)
		}
		copies[original] = filepath.Join(dir, fmt.Sprintf("%d-%s", i, filepath.Base(edit.File)))
		if err := os.WriteFile(copies[original], bytes.Replace(source, []byte(edit.From), []byte(edit.To), 1), 0o644); err != nil {
			return "", err
		}
	}
	list, err := json.Marshal(struct{ Replace map[string]string }{copies})
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, "overlay.json")
	return path, os.WriteFile(path, list, 0o644)
}

// Build compiles the main package pkg with the edits into dir and returns the path of the program.
func Build(dir, pkg string, edits ...Edit) (string, error) {
	list, err := Write(dir, edits...)
	if err != nil {
		return "", err
	}
	program := filepath.Join(dir, filepath.Base(pkg))
	if out, err := exec.Command("go", "build", "-overlay", list, "-o", program, pkg).CombinedOutput(); err != nil {
		return "", fmt.Errorf("build the edited source: %w\n%s", err, out)
	}
	return program, nil
}
