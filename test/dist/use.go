package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/highwater-io/highwater/internal/testkit/program"
	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/test/devcluster"
)

// firstSession is what a new user types while highwater dev runs.
const firstSession = `
eval "$(highwater dev env)"
kubectl highwater version
kubectl apply -f config/samples/replicaset.yaml -f config/samples/topics
kubectl wait hwrs/logs hwt/payments --for=condition=Ready --timeout="$TIMEOUT"
printf 'first\nsecond\n' | kubectl highwater produce payments
kubectl highwater consume payments
`

func (r *release) useArchive(ctx context.Context) error {
	dir := r.unpacked(host)
	// The dry run validates the manifests against the API server, and prints the images that it would run.
	script := firstSession + `kubectl apply --server-side --force-conflicts --dry-run=server --validate=strict \
  -f "$ARTIFACTS/prerequisites.yaml" -f "$ARTIFACTS/install.yaml" \
  -o 'jsonpath={range .items[*].spec.template.spec.containers[*]}{.image} {.env[0].value}{end}'`
	image := registry + "/highwater:" + version
	return r.use(ctx, dir, dir, script, version, "first", "second", image+" "+image)
}

func (r *release) clone() string { return filepath.Join(r.work, "clone") }

func (r *release) useClone(ctx context.Context) error {
	if _, err := output(ctx, r.work, nil, "git", "clone", "--quiet", "file://"+r.checkout, r.clone()); err != nil {
		return err
	}
	if err := runMake(ctx, r.clone(), "build"); err != nil {
		return err
	}
	return r.use(ctx, r.clone(), filepath.Join(r.clone(), "bin"), firstSession, "first", "second")
}

// use starts highwater dev from bin and runs script, both in dir. The script must print the wanted lines.
func (r *release) use(ctx context.Context, dir, bin, script string, want ...string) error {
	if err := os.Chdir(dir); err != nil {
		return err
	}
	state, err := os.MkdirTemp(r.work, "cluster-")
	if err != nil {
		return err
	}
	cluster, err := devcluster.Start(ctx, devcluster.Options{Bin: bin, Dir: state, Out: os.Stdout})
	if err != nil {
		return err
	}
	defer cluster.Stop()
	timeout := wait.Scaled(3 * time.Minute)
	ctx, cancel := context.WithTimeout(ctx, 2*timeout)
	defer cancel()
	out, err := output(ctx, dir, []string{
		"PATH=" + bin + ":" + os.Getenv("PATH"), "HIGHWATER_DEV_DIR=" + state, "KUBECONFIG=" + os.DevNull,
		"TIMEOUT=" + timeout.String(), "ARTIFACTS=" + r.dir,
	}, "bash", "-euo", "pipefail", "-c", script)
	if err != nil {
		return err
	}
	fmt.Println(out)
	for _, line := range want {
		if !slices.Contains(strings.Split(out, "\n"), line) {
			err = errors.Join(err, fmt.Errorf("the output has no line %q", line))
		}
	}
	return err
}

func (r *release) checkReproducible(ctx context.Context) error {
	changes, err := output(ctx, r.checkout, nil, "git", "status", "--porcelain")
	if err != nil {
		return err
	}
	if changes != "" {
		return fmt.Errorf("%w: the clone lacks the checkout's uncommitted changes; commit them", program.ErrNotRun)
	}
	again := filepath.Join(r.work, "dist-again")
	if err := r.makeDist(ctx, r.clone(), again); err != nil {
		return err
	}
	return sameContent(filepath.Join(again, "checksums.txt"), filepath.Join(r.dir, "checksums.txt"))
}
