package flux

import (
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fluxcd/cli-utils/pkg/kstatus/polling"
	"github.com/fluxcd/cli-utils/pkg/object"
	"github.com/fluxcd/pkg/ssa"
	"github.com/fluxcd/pkg/ssa/utils"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/highwater-io/highwater/internal/testkit/wait"
)

const (
	fluxGroup     = "kustomize.toolkit.fluxcd.io"
	fluxNamespace = "flux-system"
)

// kustomization reconciles commits as kustomize-controller does for a Kustomization with prune and wait.
type kustomization struct {
	t       *testing.T
	name    string
	manager *ssa.ResourceManager
	// inventory has the objects of the last commit.
	inventory []*unstructured.Unstructured
}

func newKustomization(t *testing.T, c client.Client, name string) *kustomization {
	poller := polling.NewStatusPoller(c, c.RESTMapper(), polling.Options{})
	return &kustomization{t: t, name: name, manager: ssa.NewResourceManager(c, poller, ssa.Owner{Field: "kustomize-controller", Group: fluxGroup})}
}

func waitOptions() ssa.WaitOptions {
	return ssa.WaitOptions{Interval: 200 * time.Millisecond, Timeout: wait.Scaled(3 * time.Minute), FailFast: true}
}

// sync applies a commit, prunes the objects that only the previous one had, and returns the action for each object.
func (k *kustomization) sync(commit ...*unstructured.Unstructured) map[string]ssa.Action {
	k.t.Helper()
	g, ctx := NewWithT(k.t), k.t.Context()
	k.manager.SetOwnerLabels(commit, k.name, fluxNamespace)
	options := ssa.DefaultApplyOptions()
	options.WaitInterval, options.WaitTimeout = waitOptions().Interval, waitOptions().Timeout
	applied, err := k.manager.ApplyAllStaged(ctx, commit, options)
	g.Expect(err).NotTo(HaveOccurred())

	kept := object.UnstructuredSetToObjMetadataSet(commit)
	stale := slices.DeleteFunc(k.inventory, func(o *unstructured.Unstructured) bool { return kept.Contains(object.UnstructuredToObjMetadata(o)) })
	pruned, err := k.manager.DeleteAll(ctx, stale, ssa.DeleteOptions{
		PropagationPolicy: metav1.DeletePropagationBackground,
		Inclusions:        k.manager.GetOwnerLabels(k.name, fluxNamespace),
		Exclusions:        map[string]string{fluxGroup + "/prune": "disabled", fluxGroup + "/reconcile": "disabled"},
	})
	g.Expect(err).NotTo(HaveOccurred())
	k.inventory = slices.Clone(commit)

	actions := map[string]ssa.Action{}
	for _, entry := range slices.Concat(applied.Entries, pruned.Entries) {
		actions[entry.Subject] = entry.Action
	}
	stale = slices.DeleteFunc(stale, func(o *unstructured.Unstructured) bool { return actions[utils.FmtUnstructured(o)] != ssa.DeletedAction })
	g.Expect(k.manager.WaitForTermination(stale, waitOptions())).To(Succeed())
	return actions
}

// health waits until every object of the last commit is current, or one has failed.
func (k *kustomization) health() error { return k.manager.Wait(k.inventory, waitOptions()) }

// parse returns the objects of YAML documents.
func parse(t *testing.T, documents ...string) []*unstructured.Unstructured {
	t.Helper()
	objects, err := utils.ReadObjects(strings.NewReader(strings.Join(documents, "\n---\n")))
	NewWithT(t).Expect(err).NotTo(HaveOccurred())
	return objects
}

func configDir(name string) string { return filepath.Join("..", "..", "config", name) }

// build renders a directory of config/.
func build(t *testing.T, name string) []*unstructured.Unstructured {
	t.Helper()
	return parse(t, kubectl(t, "kustomize", configDir(name)))
}

func kubectl(t *testing.T, args ...string) string {
	t.Helper()
	var stderr strings.Builder
	cmd := exec.CommandContext(t.Context(), filepath.Join(binaries(t), "kubectl"), args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	NewWithT(t).Expect(err).NotTo(HaveOccurred(), stderr.String())
	return string(out)
}
