package testenv

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// NodeDir is a directory with highwater-node: HIGHWATER_BIN, as make test sets it, else the one that is given, into which
// it is built.
func NodeDir(dir string) (string, error) {
	if there := os.Getenv("HIGHWATER_BIN"); there != "" {
		return there, nil
	}
	command := exec.Command("go", "build", "-o", filepath.Join(dir, "highwater-node"), "./cmd/node")
	command.Dir, command.Env = Root(), append(os.Environ(), "CGO_ENABLED=0")
	if out, err := command.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build the node: %w: %s", err, out)
	}
	return dir, nil
}
