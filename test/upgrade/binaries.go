package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/highwater-io/highwater/test/devcluster"
)

// build is one version of Highwater.
type build struct {
	bin     string // directory of the binaries
	config  string // directory with crd and rbac
	version string
}

func (u *upgrade) readVersions(ctx context.Context) error {
	for _, b := range []*build{&u.old, &u.new} {
		out, err := exec.CommandContext(ctx, filepath.Join(b.bin, "highwater"), "version").Output()
		if err != nil {
			return fmt.Errorf("read the version in %s: %w", b.bin, err)
		}
		b.version = strings.TrimSpace(string(out))
	}
	if u.old.version == u.new.version {
		return fmt.Errorf("-old-bin and -new-bin both have version %s; run make upgrade-test", u.old.version)
	}
	return nil
}

const nodeBinary = "highwater-node"

// install copies a binary of a build to a directory. Running processes keep theirs, and the next start uses this one.
func install(b *build, name, dir string) error {
	binary, err := os.ReadFile(filepath.Join(b.bin, name))
	if err != nil {
		return err
	}
	path := filepath.Join(dir, name)
	if err := errors.Join(os.MkdirAll(dir, 0o755), os.WriteFile(path+".new", binary, 0o755)); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}

// nodesRun checks the version that the running nodes export.
func (u *upgrade) nodesRun(ctx context.Context, version string, ids ...int32) error {
	for _, id := range ids {
		metrics, err := u.Metrics(ctx, devcluster.SamplePod(id))
		if err != nil {
			return err
		}
		if !strings.Contains(metrics, fmt.Sprintf("highwater_build_info{version=%q}", version)) {
			return fmt.Errorf("node %d does not run version %s", id, version)
		}
	}
	return nil
}

var operatorStart = regexp.MustCompile(`msg=highwater-operator version=(\S+)`)

// operatorRuns checks the version that the operator logged at its latest start.
func (u *upgrade) operatorRuns(version string) error {
	log, err := os.ReadFile(filepath.Join(u.Dir, "logs", "operator.log"))
	if err != nil {
		return err
	}
	if starts := operatorStart.FindAllSubmatch(log, -1); len(starts) == 0 || string(starts[len(starts)-1][1]) != version {
		return fmt.Errorf("the operator does not run version %s", version)
	}
	return nil
}
