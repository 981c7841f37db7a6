package assets

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func noConda(context.Context, string, ...string) error {
	return errors.New("no micromamba in this test")
}

func TestOldestReleaseIsTheCharts(t *testing.T) {
	chart, err := os.ReadFile("../../../charts/highwater/Chart.yaml")
	if err != nil {
		t.Fatal(err)
	}
	if want := fmt.Sprintf(`kubeVersion: ">=1.%d.0-0"`, oldestMinor); !strings.Contains(string(chart), want) {
		t.Errorf("Chart.yaml lacks %s: change oldestMinor with it", want)
	}
}

func TestOnlySupportedReleasesParse(t *testing.T) {
	for release, want := range map[string]uint{"oldest": 31, "1.31": 31, "1.33": 33, "newest": newestMinor} {
		if got, err := parseMinor(release); err != nil || got != want {
			t.Errorf("%s: got %d, %v, want %d", release, got, err, want)
		}
	}
	for _, release := range []string{"", "31", "1.30", "1.99", "2.31", "v1.31", "1.31.4", "../1.31"} {
		if _, err := parseMinor(release); err == nil || !strings.Contains(err.Error(), "use 1.31 to") {
			t.Errorf("%q: got %v, want an error with the supported releases", release, err)
		}
	}
}

func TestOlderReleaseIsInstalledOnceFromCondaForge(t *testing.T) {
	var installed []string
	f := finder{root: t.TempDir(), progress: io.Discard, conda: func(_ context.Context, prefix string, packages ...string) error {
		installed = append(installed, packages...)
		fill(t, filepath.Join(prefix, "bin"))
		return nil
	}}
	fill(t, filepath.Join(f.root, KubernetesVersion))
	for range 2 {
		dir, err := f.older(t.Context(), 31)
		if err != nil {
			t.Fatal(err)
		}
		for name, source := range map[string]string{"etcd": KubernetesVersion, "kube-apiserver": "conda-1.31/env/bin"} {
			if got, err := os.Readlink(filepath.Join(dir, name)); err != nil || got != filepath.Join(f.root, source, name) {
				t.Errorf("%s links to %s, %v; want the one in %s", name, got, err, source)
			}
		}
	}
	if want := []string{"kubernetes-server=1.31", "kubernetes-client=1.31"}; !slices.Equal(installed, want) {
		t.Errorf("installed %v, want %v", installed, want)
	}
}

func TestOlderReleaseIsDownloadedWithoutMicromamba(t *testing.T) {
	f := finder{root: t.TempDir(), indexURL: archiveServer(t, false, names).URL + "/index", conda: noConda, progress: io.Discard}
	if dir, err := f.older(t.Context(), 31); err != nil || missingIn(dir) != "" {
		t.Fatalf("older(31) = %q, %v", dir, err)
	}
	if dir, ok := f.cached(); ok {
		t.Errorf("%s is taken for the newest release", dir)
	}
	// The index has 1.32 and 1.36, and neither is a substitute.
	_, err := f.older(t.Context(), 33)
	if err == nil || !strings.Contains(err.Error(), "no micromamba") || !strings.Contains(err.Error(), "no suitable release") {
		t.Errorf("older(33) = %v, want the errors of both sources", err)
	}
}

func TestInterruptedInstallationIsNotAMissingRelease(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	f := finder{root: t.TempDir(), progress: io.Discard, conda: func(context.Context, string, ...string) error {
		cancel()
		return errors.New("signal: interrupt")
	}}
	if _, err := f.older(ctx, 31); !errors.Is(err, context.Canceled) || strings.Contains(err.Error(), "found no") {
		t.Errorf("got %v, want only the cancellation", err)
	}
}
