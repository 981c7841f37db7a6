package security

import (
	"context"
	"fmt"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/pki"
	"github.com/highwater-io/highwater/controllers/specs"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

// These specs have the upstream CRDs but no controller for them, and write what OpenShift would.
var _ = Describe("A listener's routes", Ordered, label, Label("routes"), fw.NeedsLocal, func() {
	const tlsRoutes = "gateway.networking.k8s.io_tlsroutes.yaml"
	f := routeFixture{fw.NewCluster(fw.Setup{})}
	names := []string{"logs-9094", "logs-9094-0", "logs-9094-1", "logs-9094-2"}
	admit := func(ctx context.Context, name, status string) {
		host := name + ".apps.test"
		f.kubectl(ctx, "patch", "route", name, "--type=merge", "-p", fmt.Sprintf(`{"spec": {"host": %q}}`, host))
		f.kubectl(ctx, "patch", "route", name, "--type=merge", "--subresource=status", "-p", fmt.Sprintf(
			`{"status": {"ingress": [{"host": %q, "routerName": "default", "conditions": [{"type": "Admitted", "status": %q}]}]}}`, host, status))
	}

	It("wait for their CRD, while the ReplicaSet runs without publishing the listener", func(ctx SpecContext) {
		f.create(ctx, 0)
		Expect(f.awaitProblem(ctx, "CRD").Status.Listeners[0].Bootstrap).To(BeEmpty())
		Expect(f.Events(ctx, hwv1alpha1.EventSpecNotApplied)).To(ContainElement(HaveField("Note", fw.Mention(hwv1alpha1.ReasonRouteNotAccepted))))
	})

	It("use the version of TLSRoute that the cluster serves", func(ctx SpecContext) {
		old := upstreamCRDs(ctx, "old-gateway", "config/crd/experimental/"+tlsRoutes)
		f.install(ctx, old)
		Eventually(ctx, f.fields("tlsroutes", ".metadata.name")).Should(Equal(names))
		f.kubectl(ctx, "delete", "-f", old)
		f.install(ctx, upstreamCRDs(ctx, "gateway", "config/crd/standard/"+tlsRoutes))
		f.kubectl(ctx, "api-resources") // This refreshes kubectl's cache.
		Eventually(ctx, f.fields("tlsroutes", ".metadata.name")).Should(Equal(names))
	})

	It("change their kind, and leave a foreign route alone", func(ctx SpecContext) {
		f.install(ctx, upstreamCRDs(ctx, "openshift", "route/v1/zz_generated.crd-manifests/routes.crd.yaml"))
		fw.Must(f.KubectlWithInput(ctx, "apiVersion: route.openshift.io/v1\nkind: Route\nmetadata: {name: logs-9094-0}\nspec: {to: {name: other}}",
			"-n", f.Namespace, "create", "-f", "-"))
		f.editListener(ctx, func(l *hwv1alpha1.Listener) { l.Type, l.ParentRefs = hwv1alpha1.ListenerRoute, nil })
		Eventually(ctx, f.ReplicaSet).Should(fw.HaveFalse(hwv1alpha1.ReplicaSetReady).WithReason(hwv1alpha1.ReasonNameTaken))
		Expect(f.fields("tlsroutes", ".metadata.name")(ctx)).To(BeEmpty())
		Expect(f.fields("routes", ".spec.to.name")(ctx)).To(ContainElement("other"))
		f.kubectl(ctx, "delete", "route", names[1])
		Eventually(ctx, f.fields("routes", ".spec.host")).Should(ContainElements("kafka-0.example.test", "kafka-bootstrap.example.test"))
	})

	It("pass generated hosts to the brokers and their certificates", func(ctx SpecContext) {
		f.editListener(ctx, func(l *hwv1alpha1.Listener) { l.Advertised = nil })
		Eventually(ctx, f.ReplicaSet).Should(HaveField("Status.ObservedGeneration", f.ReplicaSet(ctx).Generation))
		f.kubectl(ctx, "delete", "routes", "--all", "--wait=false")
		Eventually(ctx, f.fields("routes", ".spec.to.name")).Should(Equal(names))
		for _, name := range names {
			admit(ctx, name, "True")
		}
		Expect(f.awaitSettled(ctx)).To(Equal("logs-9094.apps.test:443"))
		Expect(f.NodePods(ctx)[1].Annotations).To(HaveKeyWithValue(specs.AdvertisedAnnotation(9094), "logs-9094-1.apps.test:443"))
		Eventually(ctx, func() []string {
			return fw.Must(pki.ParseKeyPair(readSecret(ctx, f.Cluster, "logs-1-tls").Data)).Certificate().DNSNames
		}).Should(ContainElements("logs-9094.apps.test", "logs-9094-1.apps.test"))
	})

	It("are repaired after an edit, and end readiness when one is rejected", func(ctx SpecContext) {
		f.kubectl(ctx, "patch", "route", names[0], "--type=merge", "-p", `{"spec": {"tls": {"termination": "edge"}}}`)
		admit(ctx, names[2], "False")
		Expect(f.awaitProblem(ctx, names[2])).To(fw.HaveFalse(hwv1alpha1.ReplicaSetReady))
		Expect(f.fields("routes", ".spec.tls.termination")(ctx)).To(HaveEach("passthrough"))
	})

	It("stay during hibernation, and are deleted with their listener", func(ctx SpecContext) {
		before := f.fields("routes", ".metadata.resourceVersion")(ctx)
		editReplicaSet(ctx, f.Cluster, func(s *hwv1alpha1.ReplicaSetSpec) { s.Hibernate = true })
		Eventually(ctx, f.ReplicaSet).Should(HaveField("Status.Progress", hwv1alpha1.ReasonHibernated))
		Expect(f.fields("routes", ".metadata.resourceVersion")(ctx)).To(Equal(before))
		editReplicaSet(ctx, f.Cluster, func(s *hwv1alpha1.ReplicaSetSpec) {
			s.Listeners = &[]hwv1alpha1.Listener{{Name: "tls", Port: hwv1alpha1.DefaultPort, TLS: true}}
		})
		Eventually(ctx, f.fields("routes", ".metadata.name")).Should(BeEmpty())
	})
})
