package cli

import (
	"context"
	"fmt"
	"io"
	"net"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/localkube"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

const (
	// ballastBytes is the size of a topic config that makes metadata records and snapshots large.
	ballastBytes = 30_000
	// narrowBytes is how much a narrow link delivers per connection: enough to offer a snapshot, but not to send it.
	narrowBytes = ballastBytes / 2
)

var _ = Describe("Inspecting a snapshot install", Ordered, Label("cli", "cli-inspect", "cli-snapshot"), fw.NeedsLocal, func() {
	f := newInspection()

	It("shows the install until it completes", fw.Limit(10*time.Minute), func(ctx SpecContext) {
		const broker = 2
		f.createBallast(ctx)
		f.awaitHealthy(ctx)
		for _, voter := range f.ReplicaSet(ctx).Status.Quorum.Voters {
			proxy := narrowLink(fw.Must(f.Local.Address(ctx, voter, "controller")))
			Expect(f.Local.Network.Fault(ctx, localkube.FaultRequest{
				Action: "via", From: fw.PodName(broker), To: fw.PodName(voter), Listener: "CONTROLLER", Via: proxy,
			})).To(Succeed())
		}

		By("changing metadata until the broker is behind the start of the log")
		kafka := fw.Must(kgo.NewClient(kgo.SeedBrokers(fw.Must(f.Local.Address(ctx, 0, "external")))))
		defer kafka.Close()
		admin, retention := kadm.NewClient(kafka), 1<<30
		Eventually(ctx, func(g Gomega) {
			retention++
			config := kadm.AlterConfig{Name: "retention.ms", Value: new(fmt.Sprintf("%0*d", ballastBytes, retention))}
			g.Expect(admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{config}, "ballast")).To(HaveEach(HaveField("Err", Succeed())))
			g.Expect(f.NodeStatus(ctx, broker).SnapshotInstall).NotTo(BeNil())
		}).Within(fw.Seconds(180)).Should(Succeed())

		f.awaitISR(ctx, 0, 1)
		Eventually(ctx, f.status).Should(And(HaveField("Notes", BeEmpty()), HaveField("Nodes", ContainElement(And(
			HaveField("Broker", hwv1alpha1.NodeFenced), HaveField("Metadata", "Installing"), HaveField("PodState", "NotReady"))))))
		progress := mask{`snapshot \d+-\d+.*`, "snapshot <id and progress>"}
		stall := mask{`, with no progress since [^;]+`, ""}
		Eventually(ctx, f.run).WithArguments("status").Should(matchGolden("snapshot-status", append(statusMasks, progress, stall)...))
		Expect(f.orders(ctx).Problems).To(ConsistOf("Broker 2 is installing a metadata snapshot."))

		Expect(f.Local.Network.Fault(ctx, localkube.FaultRequest{Action: "heal", From: fw.PodName(broker), To: "*", Listener: "CONTROLLER"})).To(Succeed())
		f.awaitHealthy(ctx)
		Expect(f.NodeStatus(ctx, broker).LastSnapshotInstall).NotTo(BeNil())
	})
})

// createBallast creates a topic on broker 0. It has no object, so the operator leaves its configs alone.
func (f *inspection) createBallast(ctx context.Context) {
	kafka := fw.Must(kgo.NewClient(kgo.SeedBrokers(fw.Must(f.Local.Seeds(ctx))...)))
	defer kafka.Close()
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = []kmsg.CreateTopicsRequestTopic{{
		Topic: "ballast", NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{0}}},
	}}
	Expect(request.RequestWith(ctx, kafka)).To(HaveField("Topics", ConsistOf(HaveField("ErrorCode", BeZero()))))
}

// narrowLink starts a proxy to target that stops forwarding a connection's responses after narrowBytes.
func narrowLink(target string) (address string) {
	ctx := fw.Background()
	listener := fw.Must(net.Listen("tcp", "127.0.0.1:0"))
	DeferCleanup(listener.Close)
	relay := func(client net.Conn) {
		defer client.Close()
		server, err := net.Dial("tcp", target)
		if err != nil {
			return
		}
		defer server.Close()
		defer context.AfterFunc(ctx, func() { client.Close() })()
		go func() { _, _ = io.CopyN(client, server, narrowBytes) }()
		_, _ = io.Copy(server, client)
	}
	go func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			go relay(client)
		}
	}()
	return listener.Addr().String()
}
