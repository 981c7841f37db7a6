package assets

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/util/version"
)

// oldestMinor is the oldest supported release. TestOldestReleaseIsTheCharts compares it with the chart's kubeVersion.
const oldestMinor = 31

var newestMinor = version.MustParseSemantic(KubernetesVersion).Minor()

// DirOf is like Dir for one supported minor release: "1.33", "oldest" or "newest". It ignores KUBEBUILDER_ASSETS.
// An older release is never built. It comes from the cache, from conda-forge if micromamba is in PATH, or from
// setup-envtest's archive.
func DirOf(ctx context.Context, release string, progress io.Writer) (string, error) {
	minor, err := parseMinor(release)
	if err != nil {
		return "", err
	}
	f, err := newFinder(progress)
	if err != nil {
		return "", err
	}
	if minor == newestMinor {
		return f.dir(ctx)
	}
	return f.older(ctx, minor)
}

func parseMinor(release string) (uint, error) {
	switch release {
	case "oldest":
		return oldestMinor, nil
	case "newest":
		return newestMinor, nil
	}
	digits, ok := strings.CutPrefix(release, "1.")
	minor, err := strconv.ParseUint(digits, 10, 16)
	if !ok || err != nil || minor < oldestMinor || uint(minor) > newestMinor {
		return 0, fmt.Errorf("%q is not a supported Kubernetes release: use 1.%d to 1.%d, oldest or newest", release, oldestMinor, newestMinor)
	}
	return uint(minor), nil
}

func (f finder) older(ctx context.Context, minor uint) (string, error) {
	// The name must not start with downloadPrefix, or Dir would return this release as the newest.
	release := fmt.Sprintf("1.%d", minor)
	out := filepath.Join(f.root, release)
	if missingIn(out) == "" {
		return out, nil
	}
	// The lock is the release's own, because installing takes the cache's lock to find etcd.
	unlock, err := lockDir(ctx, filepath.Join(f.root, "conda-"+release), f.progress)
	if err != nil {
		return "", err
	}
	defer unlock()
	if missingIn(out) == "" { // another process was faster
		return out, nil
	}
	fmt.Fprintf(f.progress, "no Kubernetes %s in %s: trying conda-forge, then setup-envtest's archive\n", release, f.root)
	condaErr := f.install(ctx, release, out)
	if condaErr == nil {
		return out, nil
	}
	if ctx.Err() != nil {
		return "", ctx.Err()
	}
	if _, err := f.download(ctx, minor, minor, func(string) string { return release }); err != nil {
		if ctx.Err() != nil {
			return "", ctx.Err()
		}
		// hack/kube-versions.sh reports NOT RUN for this message only.
		return "", fmt.Errorf("found no Kubernetes %s: put %s into %s\nconda-forge: %w\nsetup-envtest's archive: %w",
			release, strings.Join(names, ", "), out, condaErr, err)
	}
	return out, nil
}

// install links out to conda-forge's kube-apiserver and kubectl. etcd is the newest release's, because conda-forge has
// only etcd 3.4.
func (f finder) install(ctx context.Context, release, out string) error {
	prefix := filepath.Join(f.root, "conda-"+release, "env")
	if err := errors.Join(os.RemoveAll(prefix), os.RemoveAll(out)); err != nil {
		return err
	}
	if err := f.conda(ctx, prefix, "kubernetes-server="+release, "kubernetes-client="+release); err != nil {
		return err
	}
	newest, err := f.dir(ctx)
	if err != nil {
		return err
	}
	if err := os.Mkdir(out, 0o755); err != nil {
		return err
	}
	for _, name := range names {
		source := filepath.Join(prefix, "bin")
		if name == "etcd" {
			source = newest
		}
		if err := os.Symlink(filepath.Join(source, name), filepath.Join(out, name)); err != nil {
			return err
		}
	}
	if missing := missingIn(out); missing != "" {
		return fmt.Errorf("the packages contain no %s", missing)
	}
	return nil
}

// micromamba installs conda-forge's packages into prefix, without the kubelet and the libraries that they depend on.
func micromamba(ctx context.Context, prefix string, packages ...string) error {
	args := []string{"create", "--yes", "--quiet", "--no-deps", "--override-channels", "--channel", "conda-forge", "--prefix", prefix}
	if output, err := exec.CommandContext(ctx, "micromamba", append(args, packages...)...).CombinedOutput(); err != nil {
		return errors.New(strings.TrimSpace(fmt.Sprintf("%v\n%s", err, lastLines(string(output), 10))))
	}
	return nil
}
