package security

import (
	"context"
	_ "embed"
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/test/e2e/cluster"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

// crdModules has a name and a Go module on each line. They are not in go.mod, where they would affect other versions.
//
//go:embed testdata/crd-modules.txt
var crdModules string

// upstreamCRDs returns a path in one of crdModules.
func upstreamCRDs(ctx context.Context, name, path string) string {
	GinkgoHelper()
	fields := strings.Fields(crdModules)
	module := fields[slices.Index(fields, name)+1]
	output, err := cluster.Run(ctx, "", "go", "-C", "/", "mod", "download", "-json", module)
	if err != nil {
		fw.NotRun("cannot download %s: %v", module, err)
	}
	var downloaded struct{ Dir string }
	Expect(json.Unmarshal([]byte(output), &downloaded)).To(Succeed())
	return filepath.Join(downloaded.Dir, path)
}

// routeFixture has a ReplicaSet whose only listener is routed.
type routeFixture struct{ *fw.Cluster }

func (f routeFixture) create(ctx context.Context, port hwv1alpha1.PortNumber) {
	rs := newReplicaSet(f.Cluster)
	rs.Spec.Listeners = &[]hwv1alpha1.Listener{{
		Name: "outside", Port: 9094, Type: hwv1alpha1.ListenerTLSRoute, TLS: true,
		ParentRefs: []hwv1alpha1.RouteParent{{Name: "edge"}},
		Advertised: &hwv1alpha1.AdvertisedAddress{Host: "kafka-{nodeId}.example.test", Port: port},
	}}
	start(ctx, f.Cluster, rs)
}

func (f routeFixture) kubectl(ctx context.Context, args ...string) string {
	GinkgoHelper()
	return fw.Must(f.Kubectl(ctx, append([]string{"-n", f.Namespace}, args...)...))
}

func (f routeFixture) install(ctx context.Context, crds string) {
	GinkgoHelper()
	f.kubectl(ctx, "apply", "--server-side", "-f", crds)
	Eventually(ctx, func() error { // kubectl fails while a CRD has no conditions.
		_, err := f.Kubectl(ctx, "wait", "--for=condition=Established", "crd", "--all")
		return err
	}).Should(Succeed())
}

// fields returns a function that reads one field of all objects of a kind.
func (f routeFixture) fields(kind, path string) func(context.Context) []string {
	return func(ctx context.Context) []string {
		return strings.Fields(f.kubectl(ctx, "get", kind, "-o", "jsonpath={.items[*]"+path+"}"))
	}
}

func (f routeFixture) editListener(ctx context.Context, edit func(*hwv1alpha1.Listener)) {
	GinkgoHelper()
	editReplicaSet(ctx, f.Cluster, func(s *hwv1alpha1.ReplicaSetSpec) { edit(&s.DeclaredListeners()[0]) })
}

// awaitProblem returns the ReplicaSet once its listener has a routeProblem with the text.
func (f routeFixture) awaitProblem(ctx context.Context, text string) *hwv1alpha1.ReplicaSet {
	GinkgoHelper()
	Eventually(ctx, f.ReplicaSet).Should(HaveField("Status.Listeners", ConsistOf(HaveField("RouteProblem", ContainSubstring(text)))))
	return f.ReplicaSet(ctx)
}

// awaitSettled returns the bootstrap address once the spec is in force.
func (f routeFixture) awaitSettled(ctx context.Context) string {
	GinkgoHelper()
	Eventually(ctx, f.ReplicaSet).Should(And(
		HaveField("Status.ObservedGeneration", f.ReplicaSet(ctx).Generation),
		HaveField("Status.Listeners", ConsistOf(HaveField("State", hwv1alpha1.ListenerReady))),
		fw.HaveTrue(hwv1alpha1.ReplicaSetReady), fw.HaveFalse(hwv1alpha1.ReplicaSetProgressing)))
	return f.ReplicaSet(ctx).Status.Listeners[0].Bootstrap
}
