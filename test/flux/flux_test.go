package flux

import (
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/fluxcd/pkg/ssa"
	"github.com/fluxcd/pkg/ssa/utils"
	"github.com/go-logr/logr"
	. "github.com/onsi/gomega"
	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"
	"sigs.k8s.io/controller-runtime/pkg/log"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/localkube/assets"
	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/pkg/highwatertest"
)

// binaries returns the directory with the API server and kubectl.
func binaries(t *testing.T) string {
	t.Helper()
	dir, err := assets.Dir(t.Context(), os.Stderr)
	NewWithT(t).Expect(err).NotTo(HaveOccurred())
	return dir
}

func startHighwater(t *testing.T) *highwatertest.Cluster {
	g := NewWithT(t)
	log.SetLogger(logr.Discard())
	timeout := wait.Scaled(2 * time.Minute)
	env := &envtest.Environment{BinaryAssetsDirectory: binaries(t), ControlPlaneStartTimeout: timeout, ControlPlaneStopTimeout: timeout}
	_, err := env.Start()
	g.Expect(err).NotTo(HaveOccurred())
	t.Cleanup(func() { g.Expect(env.Stop()).To(Succeed()) })
	cluster, err := highwatertest.Start(t.Context(), env, highwatertest.Options{})
	g.Expect(err).NotTo(HaveOccurred())
	t.Cleanup(cluster.Stop)
	return cluster
}

func TestGuardsOptOutOfPruning(t *testing.T) {
	for _, dir := range []string{"prerequisites", "crd"} {
		g, objects := NewWithT(t), build(t, dir)
		g.Expect(objects).NotTo(BeEmpty())
		for _, o := range objects {
			g.Expect(o.GetAnnotations()).To(And(
				HaveKeyWithValue("argocd.argoproj.io/sync-options", "Prune=false,Delete=false"),
				HaveKeyWithValue("argocd.argoproj.io/compare-options", "IgnoreExtraneous"),
				HaveKeyWithValue(fluxGroup+"/prune", "disabled"),
			), "%s in config/%s", utils.FmtUnstructured(o), dir)
		}
	}
}

// The files of an application's repository.
type files struct {
	// replicaSet and topic are further fields of those specs.
	replicaSet, topic string
	withoutTopic      bool
}

func (f files) commit(t *testing.T) []*unstructured.Unstructured {
	document := func(kind, name, spec string) string {
		return fmt.Sprintf("apiVersion: %s\nkind: %s\nmetadata: {namespace: shop, name: %s}\nspec: {%s}", hwv1alpha1.GroupVersion, kind, name, spec)
	}
	const ref = "replicaSetRef: {name: logs}, "
	documents := []string{
		document("ReplicaSet", "logs", "replicas: 1, quorum: {voters: 1}, storage: {size: 1Gi}, updateStrategy: {minReadySeconds: 0}, "+f.replicaSet),
		document("Partition", "audit", ref+"replicationFactor: 1"),
		document("User", "app", ref+"authentication: {type: Password}, acls: [{resource: {type: Topic, name: orders}, operations: [Read]}]"),
	}
	if !f.withoutTopic {
		documents = append(documents, document("Topic", "orders", ref+"partitions: 2, replicationFactor: 1, "+f.topic))
	}
	return parse(t, documents...)
}

// The steps share a cluster, and each starts from the state that the previous one has left.
func TestFlux(t *testing.T) {
	cluster := startHighwater(t)
	c, ctx := cluster.Client(), t.Context()
	shop := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "shop"}}
	logs := &hwv1alpha1.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "logs"}}
	orders := &hwv1alpha1.Topic{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "orders"}}
	platform, app := newKustomization(t, c, "platform"), newKustomization(t, c, "app")

	g := NewWithT(t)
	g.SetDefaultEventuallyTimeout(wait.Scaled(time.Minute))
	g.SetDefaultEventuallyPollingInterval(100 * time.Millisecond)
	refresh := func() {
		t.Helper()
		for _, o := range []client.Object{logs, orders} {
			g.Expect(c.Get(ctx, client.ObjectKeyFromObject(o), o)).To(Succeed())
		}
	}
	deploy := func(f files) {
		t.Helper()
		app.sync(f.commit(t)...)
		g.Expect(app.health()).To(Succeed())
		refresh()
	}

	t.Log("One commit with all kinds becomes healthy, and does not drift.")
	g.Expect(c.Create(ctx, shop)).To(Succeed())
	guards, roles := build(t, "prerequisites"), build(t, "cli")
	platform.sync(slices.Concat(guards, roles)...)
	g.Expect(platform.health()).To(Succeed())
	deploy(files{})
	g.Expect(app.sync(files{}.commit(t)...)).To(And(HaveLen(4), HaveEach(ssa.UnchangedAction)))
	clusterID, topicID := logs.Status.ClusterID, orders.Status.TopicID
	g.Expect([]string{clusterID, topicID}).NotTo(ContainElement(BeEmpty()))

	t.Log("The revert of a harmful commit applies.")
	secured := func() bool { return meta.IsStatusConditionTrue(logs.Status.Conditions, hwv1alpha1.ReplicaSetSecured) }
	const open = "clientAccess: Open, authorization: {mode: Audit}, listeners: [{name: anonymous, port: 9092, tls: false, authentication: [None]}, " +
		"{name: apps, port: 9096, tls: true, authentication: [ScramSHA512]}]"
	deploy(files{replicaSet: open, topic: "retention: {time: 1h}"})
	g.Expect(secured()).To(BeFalse())
	g.Expect(orders.Status.Config).To(HaveKeyWithValue("retention.ms", "3600000"))
	deploy(files{})
	g.Expect(secured()).To(BeTrue())
	g.Expect(orders.Status.Config).NotTo(HaveKeyWithValue("retention.ms", "3600000"))

	t.Log("A revert that would delete records fails the health check, until the owner confirms it.")
	deploy(files{topic: "retention: {time: 30d}"})
	app.sync(files{}.commit(t)...)
	g.Expect(app.health()).To(MatchError(ContainSubstring("Topic/shop/orders status: 'Failed'")))
	refresh()
	g.Expect(orders.Status.Config).To(HaveKeyWithValue("retention.ms", "2592000000"))
	deploy(files{topic: "retention: {time: 7d}"})
	deploy(files{})

	t.Log("Pruning a Topic keeps its topic.")
	g.Expect(app.sync(files{withoutTopic: true}.commit(t)...)).To(HaveKeyWithValue("Topic/shop/orders", ssa.DeletedAction))
	g.Expect(app.health()).To(Succeed())
	deploy(files{})
	g.Expect(orders.Status.TopicID).To(Equal(topicID))

	t.Log("Pruning the whole application keeps the volumes, and pruning the installation keeps their guards.")
	g.Expect(app.sync()).To(And(HaveLen(4), HaveEach(ssa.DeletedAction)))
	actions := platform.sync()
	for _, guard := range guards {
		g.Expect(actions).To(HaveKeyWithValue(utils.FmtUnstructured(guard), ssa.SkippedAction))
	}
	g.Expect(actions).To(HaveKeyWithValue(utils.FmtUnstructured(roles[0]), ssa.DeletedAction))
	g.Eventually(c.Delete).WithArguments(ctx, shop, client.DryRunAll).Should(MatchError(ContainSubstring("retained volumes")))

	t.Log("The revert brings the same cluster back.")
	deploy(files{})
	g.Expect([]string{logs.Status.ClusterID, orders.Status.TopicID}).To(Equal([]string{clusterID, topicID}))

	t.Log("An administrator can still uninstall the guards.")
	app.sync()
	kubectl(t, "--kubeconfig", cluster.Kubeconfig(), "delete", "--wait=false", "-k", configDir("prerequisites"))
	var policies admissionv1.ValidatingAdmissionPolicyList
	g.Expect(c.List(ctx, &policies)).To(Succeed())
	g.Expect(policies.Items).NotTo(ContainElement(HaveField("Name", HavePrefix("highwater-"))))
}
