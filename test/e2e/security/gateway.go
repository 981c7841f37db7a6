package security

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"sync"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kgo"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/procs"
	"github.com/highwater-io/highwater/internal/testkit/testaddr"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
	"github.com/highwater-io/highwater/test/workload"
)

// Traefik runs next to the suite, in the control plane's network namespace, which has routes to the pods.
var _ = Describe("A client behind a Gateway", Ordered, label, Label("gateway"), fw.NeedsMachine, func() {
	f := &gatewayFixture{routeFixture: routeFixture{fw.NewCluster(fw.Setup{})}}
	BeforeAll(func(ctx SpecContext) {
		f.startTraefik(ctx)
		f.create(ctx, hwv1alpha1.PortNumber(f.address.Port()))
	})

	It("produces and consumes during a scale-up and a rolling update", f.operateUnderTraffic)

	It("is reported as cut off while the Gateway rejects the hosts, and follows new ones", func(ctx SpecContext) {
		f.editListener(ctx, func(l *hwv1alpha1.Listener) { l.Advertised.Host = "kafka-{nodeId}.mistyped.test" })
		Expect(f.awaitProblem(ctx, "NoMatchingListenerHostname")).To(fw.HaveFalse(hwv1alpha1.ReplicaSetReady))
		f.editListener(ctx, func(l *hwv1alpha1.Listener) { l.Advertised.Host = "new-{nodeId}.example.test" })
		options := []kgo.Opt{kgo.SeedBrokers(f.awaitSettled(ctx)), f.dialer(ctx)}
		Eventually(ctx, func() ([]*kgo.Record, error) { return workload.ReadPartition(ctx, fw.Topic, 0, options...) }).ShouldNot(BeEmpty())
	})

	It("has no route to a removed broker", func(ctx SpecContext) {
		f.EditPartition(ctx, fw.Topic, func(s *hwv1alpha1.PartitionSpec) { s.Assignment = []int32{0, 1, 2} })
		editReplicaSet(ctx, f.Cluster, func(s *hwv1alpha1.ReplicaSetSpec) { s.Replicas = 3 })
		Eventually(ctx, f.fields("tlsroutes", ".metadata.name")).Should(HaveLen(4))
		f.awaitSettled(ctx)
	})

	It("is reported as unreachable without DNS records, and when the proxy is down", func(ctx SpecContext) {
		awaitProblem := func(matcher OmegaMatcher) {
			Eventually(ctx, f.ReplicaSet).WithTimeout(fw.Seconds(180)).Should(HaveField("Status.Listeners", ConsistOf(HaveField("ConnectionProblem", matcher))))
		}
		awaitProblem(ContainSubstring("does not resolve"))
		f.resolveInOperator(ctx, "new-bootstrap.example.test", "new-0.example.test", "new-1.example.test", "new-2.example.test")
		awaitProblem(BeEmpty())
		f.stopTraefik()
		awaitProblem(MatchRegexp("4 of 4 addresses.*refused"))
		Expect(f.Events(ctx, hwv1alpha1.EventRouteUnreachable)).To(ContainElement(HaveField("Note", fw.Mention("refused"))))
		Expect(f.ReplicaSet(ctx)).To(fw.HaveTrue(hwv1alpha1.ReplicaSetReady))
	})

	It("is reported as cut off when the Gateway is deleted", func(ctx SpecContext) {
		f.kubectl(ctx, "delete", "gateway", "edge")
		f.awaitProblem(ctx, "does not exist")
		// The previous spec restarts the operator, which keeps the conditions until it has read the metadata.
		Eventually(ctx, f.ReplicaSet).Should(fw.HaveFalse(hwv1alpha1.ReplicaSetReady))
	})
})

const gatewayManifests = `
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: {name: traefik}
spec: {controllerName: traefik.io/gateway-controller}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: edge}
spec:
  gatewayClassName: traefik
  listeners:
  - {name: kafka, port: %d, protocol: TLS, hostname: "*.example.test", tls: {mode: Passthrough}}
`

type gatewayFixture struct {
	routeFixture
	address     netip.AddrPort
	stopTraefik func()
}

func (f *gatewayFixture) startTraefik(ctx context.Context) {
	path, err := exec.LookPath("traefik")
	if err != nil {
		fw.NotRun("traefik is not on the PATH; conda-forge has version 3.7 in the package traefik")
	}
	crds := upstreamCRDs(ctx, "gateway", "config/crd/standard")
	f.DeferDelete("-f", crds)
	f.install(ctx, crds)
	// Pods reach this network namespace at the address of the API server.
	own := fw.Must(f.Kubectl(ctx, "-n", "default", "get", "endpointslice", "kubernetes", "-o", "jsonpath={.endpoints[0].addresses[0]}"))
	f.address = netip.AddrPortFrom(netip.MustParseAddr(own), netip.MustParseAddrPort(testaddr.Free(GinkgoTB())).Port())
	fw.Must(f.KubectlWithInput(ctx, fmt.Sprintf(gatewayManifests, f.address.Port()), "-n", f.Namespace, "apply", "-f", "-"))
	process := fw.Must(procs.Start(procs.Spec{
		Path: path, Dir: GinkgoT().TempDir(), Env: []string{"KUBECONFIG=" + f.Kubeconfig()}, Stdout: os.Stdout, Stderr: os.Stderr,
		Args: []string{
			"--global.checkNewVersion=false", "--global.sendAnonymousUsage=false", "--log.noColor",
			"--providers.kubernetesGateway", "--entryPoints.kafka.address=" + f.address.String(),
		},
	}))
	f.stopTraefik = sync.OnceFunc(func() { process.Stop(10 * time.Second) })
	DeferCleanup(f.stopTraefik)
}

// resolveInOperator restarts the operator with hosts that resolve to the Gateway.
func (f *gatewayFixture) resolveInOperator(ctx context.Context, hosts ...string) {
	setAliases := func(ctx context.Context, aliases ...corev1.HostAlias) {
		patch := fmt.Sprintf(`{"spec": {"template": {"spec": {"hostAliases": %s}}}}`, fw.Must(json.Marshal(aliases)))
		fw.Must(f.Kubectl(ctx, "-n", fw.SystemNamespace, "patch", "deployment", fw.OperatorName, "--type=merge", "-p", patch))
		fw.Must(f.Kubectl(ctx, "-n", fw.SystemNamespace, "rollout", "status", "deployment", fw.OperatorName))
	}
	setAliases(ctx, corev1.HostAlias{IP: f.address.Addr().String(), Hostnames: hosts})
	DeferCleanup(func(ctx context.Context) { setAliases(ctx) })
}

// dialer resolves every host to the Gateway, as a wildcard DNS record would, and verifies the broker's certificate for it.
func (f *gatewayFixture) dialer(ctx context.Context) kgo.Opt {
	trust := clientTLS(ctx, f.Cluster)
	return kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		host, port, err := net.SplitHostPort(address)
		if err != nil {
			return nil, err
		}
		dialer := tls.Dialer{NetDialer: &net.Dialer{Timeout: fw.Seconds(10)}, Config: trust.Clone()}
		dialer.Config.ServerName = host
		return dialer.DialContext(ctx, network, net.JoinHostPort(f.address.Addr().String(), port))
	})
}

func (f *gatewayFixture) operateUnderTraffic(ctx context.Context) {
	seeds, dialer := []string{f.awaitSettled(ctx)}, f.dialer(ctx)
	producer := workload.Run(fw.Must(workload.NewClient(seeds, dialer)), workload.Config{Topic: fw.Topic, Interval: 5 * time.Millisecond})
	DeferCleanup(producer.Abort)
	consumer := fw.Must(workload.StartConsumerWith(fw.Topic, kgo.SeedBrokers(seeds...), dialer))
	DeferCleanup(consumer.Close)
	awaitTraffic := func() {
		acked, _ := producer.Acked()
		Eventually(ctx, consumer.Next).Should(BeNumerically(">", acked+100))
	}
	awaitTraffic()

	By("adding a broker, which becomes the leader")
	editReplicaSet(ctx, f.Cluster, func(s *hwv1alpha1.ReplicaSetSpec) { s.Replicas = 4 })
	f.awaitSettled(ctx)
	_, followers := f.Leader(ctx, fw.Topic)
	f.EditPartition(ctx, fw.Topic, func(s *hwv1alpha1.PartitionSpec) {
		s.ReplicationFactor = nil
		s.Assignment = append([]int32{3}, followers...)
	})
	Eventually(ctx, f.Partition).WithArguments(fw.Topic).Should(HaveField("Status.Leader", HaveValue(BeEquivalentTo(3))))
	awaitTraffic()

	By("restarting all brokers")
	pods := f.NodePods(ctx)
	editReplicaSet(ctx, f.Cluster, func(s *hwv1alpha1.ReplicaSetSpec) { s.RestartedAt = new(metav1.Now()) })
	for _, pod := range pods {
		f.AwaitReplaced(ctx, pod)
	}
	f.awaitSettled(ctx)
	awaitTraffic()

	Expect(producer.Stop(ctx)).To(Succeed())
	report := fw.Must(producer.VerifyWith(ctx, kgo.SeedBrokers(seeds...), dialer))
	fw.Logf("%s", report)
	Expect(errors.Join(report.Err(), report.Failed)).To(Succeed())
	stored := fw.Must(workload.ReadPartition(ctx, fw.Topic, 0, kgo.SeedBrokers(seeds...), dialer))
	Eventually(ctx, consumer.Next).Should(BeEquivalentTo(len(stored)))
	fw.Must(consumer.Stop(stored))
}
