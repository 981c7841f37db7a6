// Package checkout locates the source tree and the node's executable for tests. It must not import Kubernetes'
// packages, which take seconds to link into each test binary.
package checkout

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// Root is the directory of the checkout, found from the test's working directory, since -trimpath leaves no other
// trace of it.
func Root() string {
	start, err := os.Getwd()
	if err != nil {
		panic(err)
	}
	for dir := start; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "PROJECT")); err == nil {
			return dir
		}
	}
	panic(start + " is not within the checkout")
}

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
