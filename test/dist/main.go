// Command dist tests the release as a new user meets it. It runs make dist, verifies every artifact, and then uses
// Highwater outside the checkout: from the archive, and from a clone of a local git URL. Run it from the repository root
// with make dist-test.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/go-logr/logr"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/highwater-io/highwater/internal/testkit/program"
)

const (
	version  = "v0.2.0-test"
	registry = "registry.example/team"
	host     = runtime.GOOS + "/" + runtime.GOARCH
)

// release is the output of make dist.
type release struct {
	checkout, work string
	dir            string // the artifacts
	downloadURL    string // serves dir
	platforms      []string
}

func main() {
	platforms := flag.String("platforms", "", "as PLATFORMS of make dist; must include this machine's")
	flag.Parse()
	ctrllog.SetLogger(logr.Discard())
	selected := strings.Fields(strings.ReplaceAll(*platforms, ",", " "))
	program.Main("dist-test", func(ctx context.Context) error {
		return program.InTempDir("dist", func(dir string) error { return run(ctx, dir, selected) })
	})
}

func run(ctx context.Context, work string, platforms []string) (err error) {
	if len(platforms) == 0 {
		platforms = []string{"darwin/amd64", "darwin/arm64", "linux/amd64", "linux/arm64"}
	}
	if !slices.Contains(platforms, host) {
		return fmt.Errorf("%w: PLATFORMS does not include this machine's, %s", program.ErrNotRun, host)
	}
	r := &release{work: work, platforms: slices.Compact(slices.Sorted(slices.Values(platforms)))}
	if r.checkout, err = os.Getwd(); err != nil {
		return err
	}
	if _, err := output(ctx, r.checkout, nil, "git", "rev-parse", "HEAD"); err != nil {
		return fmt.Errorf("%w: the test needs a git checkout: %w", program.ErrNotRun, err)
	}
	r.dir = filepath.Join(r.work, "dist")
	server := httptest.NewServer(http.FileServer(http.Dir(r.dir)))
	defer server.Close()
	r.downloadURL = server.URL

	for _, step := range []struct {
		name string
		run  func(context.Context) error
	}{
		{"make dist", func(ctx context.Context) error { return r.makeDist(ctx, r.checkout, r.dir) }},
		{"checksums.txt covers every artifact", r.checkSums},
		{"each archive has executables for its platform", r.checkArchives},
		{"the image has the same executables for each Linux platform", r.checkImage},
		{"krew downloads and installs the plugin for each platform", r.checkKrew},
		{"from the archive: highwater dev, a Topic, produce and consume", r.useArchive},
		{"from a clone: make build, highwater dev, a Topic, produce and consume", r.useClone},
		{"the clone reproduces the artifacts", r.checkReproducible},
	} {
		fmt.Println("==", step.name)
		if err := step.run(ctx); errors.Is(err, program.ErrNotRun) {
			return err
		} else if err != nil {
			return fmt.Errorf("%s: %w", step.name, err)
		}
	}
	return nil
}

func (r *release) makeDist(ctx context.Context, source, out string) error {
	return runMake(ctx, source, "dist", "DIST="+out, "VERSION="+version, "REGISTRY="+registry,
		"DOWNLOAD_URL="+r.downloadURL, "PLATFORMS="+strings.Join(r.platforms, ","))
}

func runMake(ctx context.Context, dir string, args ...string) error {
	cmd := exec.CommandContext(ctx, "make", append([]string{"--no-print-directory", "--silent"}, args...)...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, os.Stdout, os.Stderr
	return cmd.Run()
}

// output runs a command in dir with additional environment variables, and returns its trimmed standard output.
func output(ctx context.Context, dir string, env []string, name string, args ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir, cmd.Env, cmd.Stderr = dir, append(os.Environ(), env...), &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s %s: %w\n%s%s", name, strings.Join(args, " "), err, out, &stderr)
	}
	return strings.TrimSpace(string(out)), nil
}
