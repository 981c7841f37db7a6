package helm

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"sigs.k8s.io/yaml"

	"github.com/highwater-io/highwater/test/e2e/cluster"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

var helmPath = flag.String("helm", "", "helm: path of the Helm binary; empty builds the version in hack/tools/helm")

const (
	release         = "highwater"
	packagedVersion = "v0.2.0-test"
)

func chart() string { return fw.Path("charts/highwater") }

// requireHelm builds Helm if necessary and isolates it from the user's settings and plugins.
func requireHelm(ctx context.Context) {
	cache := filepath.Join(fw.Must(os.UserCacheDir()), "highwater", "helm")
	for _, name := range []string{"config", "cache", "data"} {
		GinkgoT().Setenv("HELM_"+strings.ToUpper(name)+"_HOME", filepath.Join(cache, name))
	}
	if *helmPath != "" {
		return
	}
	By("building Helm, which takes several minutes the first time")
	path := filepath.Join(cache, "helm")
	_, err := cluster.Run(ctx, "", "nice", "go", "-C", fw.Path("hack/tools/helm"), "build", "-ldflags", "-s -w", "-o", path, "helm.sh/helm/v4/cmd/helm")
	if err != nil {
		fw.NotRun("cannot build Helm: %v; pass -helm=PATH or use make helm-test", err)
	}
	*helmPath = path
}

func helm(ctx context.Context, args ...string) (string, error) {
	return cluster.Run(ctx, "", *helmPath, args...)
}

// template renders the chart's source without its hooks.
func template(ctx context.Context, args ...string) (string, error) {
	return helm(ctx, append([]string{"template", release, chart(), "--namespace", fw.SystemNamespace, "--no-hooks"}, args...)...)
}

// packageChart returns the path of the chart as make dist packages it.
func packageChart(ctx context.Context, flags ...string) string {
	GinkgoHelper()
	args := []string{"-C", fw.Path("hack/dist"), "run", ".", "chart", "-root", fw.Path("."), "-out", GinkgoT().TempDir(), "-version", packagedVersion}
	return strings.TrimSpace(fw.Must(cluster.Run(ctx, "", "go", append(args, flags...)...)))
}

// baselineChart extracts the chart of the last release, or of $BASELINE.
func baselineChart(ctx context.Context) string {
	GinkgoHelper()
	commit := fw.Must(cluster.Run(ctx, "", "bash", "-ec", `cd "$0"; source hack/baseline.sh; commit_of "${baselines[${#baselines[@]} - 1]}"`, fw.Path(".")))
	commit = strings.TrimSpace(commit)
	archive, err := cluster.Run(ctx, "", "git", "-C", fw.Path("."), "archive", commit+":charts/highwater")
	if err != nil {
		fw.NotRun("commit %s is not in this checkout; use a full clone (git fetch --unshallow)", commit)
	}
	dir := GinkgoT().TempDir()
	fw.Must(cluster.Run(ctx, archive, "tar", "-x", "-C", dir))
	return dir
}

// object is a decoded YAML mapping.
type object = map[string]any

// render returns the chart's objects by kind/namespace/name.
func render(ctx context.Context, args ...string) map[string]object {
	GinkgoHelper()
	return parse(fw.Must(template(ctx, args...)))
}

// kustomizeObjects returns the objects in config/ by kind/namespace/name.
func kustomizeObjects() map[string]object {
	objects := map[string]object{}
	for _, pattern := range []string{"config/crd/bases/*.yaml", "config/prerequisites/*_*.yaml", "config/rbac/*.yaml", "config/manager/manager.yaml"} {
		paths := fw.Must(filepath.Glob(fw.Path(pattern)))
		Expect(paths).NotTo(BeEmpty(), pattern)
		for _, path := range paths {
			maps.Copy(objects, parse(string(fw.Must(os.ReadFile(path)))))
		}
	}
	return objects
}

var documentSeparator = regexp.MustCompile(`(?m)^---\s*$`)

func parse(manifests string) map[string]object {
	objects := map[string]object{}
	for _, document := range documentSeparator.Split(manifests, -1) {
		o := decode(document)
		if len(o) == 0 || o["kind"] == "Kustomization" {
			continue
		}
		metadata, _ := o["metadata"].(object)
		namespace, _ := metadata["namespace"].(string)
		key := fmt.Sprintf("%v/%s/%v", o["kind"], namespace, metadata["name"])
		Expect(objects).NotTo(HaveKey(key))
		objects[key] = o
	}
	return objects
}

func decode(document string) (o object) {
	GinkgoHelper()
	Expect(yaml.Unmarshal([]byte(document), &o)).To(Succeed())
	return o
}

func annotations(o object) object {
	values, _ := o["metadata"].(object)["annotations"].(object)
	return values
}
