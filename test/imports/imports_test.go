// Package imports holds the architecture as a test: which package may know which.
package imports

import (
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

const module = "github.com/highwater-io/highwater/"

type listedPackage struct {
	ImportPath string
	Imports    []string
	Deps       []string
}

const root = "../.."

// readSourceDirectories makes the cached result of a test depend on the source tree. Go's test cache does not see what
// a subprocess reads, but it records the name, size and modification time of each entry of a directory that the test reads.
func readSourceDirectories(t *testing.T) {
	t.Helper()
	err := filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		switch {
		case errors.Is(err, fs.ErrNotExist): // Other tests remove their output concurrently.
			return nil
		case err == nil && entry.IsDir() && path != root && strings.HasPrefix(entry.Name(), "."):
			return fs.SkipDir
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

func list(t *testing.T) []listedPackage {
	t.Helper()
	readSourceDirectories(t)
	command := exec.Command("go", "list", "-deps=false", "-json=ImportPath,Imports,Deps", "./...")
	command.Dir = root
	out, err := command.Output()
	if err != nil {
		var exit *exec.ExitError
		if errors.As(err, &exit) {
			t.Fatalf("go list: %v\n%s", err, exit.Stderr)
		}
		t.Fatalf("go list: %v", err)
	}
	var packages []listedPackage
	for decoder := json.NewDecoder(strings.NewReader(string(out))); ; {
		var p listedPackage
		if err := decoder.Decode(&p); errors.Is(err, io.EOF) {
			return packages
		} else if err != nil {
			t.Fatalf("go list output: %v", err)
		}
		packages = append(packages, p)
	}
}

// within says whether path is prefix or lies below it.
func within(path, prefix string) bool {
	prefix = strings.TrimSuffix(prefix, "/")
	return path == prefix || strings.HasPrefix(path, prefix+"/")
}

func TestTheNodeNeverLinksAKubernetesClient(t *testing.T) {
	found := false
	for _, p := range list(t) {
		path := strings.TrimPrefix(p.ImportPath, module)
		if path != "cmd/node" && !strings.HasPrefix(path, "pkg/") || path == "pkg/highwatertest" {
			continue
		}
		found = found || path == "cmd/node"
		for _, dep := range p.Deps {
			if strings.HasPrefix(dep, "k8s.io/client-go") || strings.HasPrefix(dep, "sigs.k8s.io/controller-runtime") {
				t.Errorf("%s links %s: data pods hold no Kubernetes credentials and no client", path, dep)
				break
			}
		}
	}
	if !found {
		t.Fatal("cmd/node is not there")
	}
}

func TestOnlyTheDevCommandAndTestsImportTheLocalCluster(t *testing.T) {
	for _, p := range list(t) {
		path := strings.TrimPrefix(p.ImportPath, module)
		if within(path, "internal/localkube") || within(path, "cmd/highwater") || within(path, "test") || path == "pkg/highwatertest" {
			continue
		}
		for _, imported := range p.Imports {
			ours := strings.TrimPrefix(imported, module)
			// internal/testkit/testenv is for TestMain functions, whose imports are not listed here.
			if within(ours, "internal/testkit/testenv") || within(ours, "internal/localkube") && path != "internal/testkit/testenv" {
				t.Errorf("%s imports %s, which belongs to the local cluster", path, ours)
			}
		}
	}
}

// The cores are pure: what they may not import keeps them replayable from a seed.
func TestCoresImportNothingThatMovesByItself(t *testing.T) {
	forbidden := map[string]bool{"os": true, "net": true, "sync": true, "math/rand": true, "net/http": true, "io/fs": true, "sync/atomic": true, "context": true}
	for _, p := range list(t) {
		path := strings.TrimPrefix(p.ImportPath, module)
		switch {
		case within(path, "pkg/quorum/raft"), within(path, "pkg/quorum/controller"), within(path, "pkg/replication"), path == "pkg/replication/autoflush", path == "pkg/mirror", path == "pkg/share", path == "pkg/membudget/ledger", path == "pkg/epoch", path == "pkg/kafka/logposition", path == "pkg/metadata":
			for _, imported := range p.Imports {
				if forbidden[imported] {
					t.Errorf("%s imports %s", path, imported)
				}
			}
		}
	}
}
