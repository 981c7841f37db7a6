package security

import (
	"context"
	"io"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/onsi/gomega/gbytes"
	"github.com/onsi/gomega/gexec"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/localkube"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

const electObjects = `
apiVersion: replication.highwater.dev/v1alpha1
kind: Partition
metadata: {name: ledger}
spec: {replicaSetRef: {name: logs}, assignment: [0, 1, 2], minInSyncReplicas: 1}
---
apiVersion: replication.highwater.dev/v1alpha1
kind: User
metadata: {name: app}
spec:
  replicaSetRef: {name: logs}
  authentication: {type: Certificate}
  acls: [{resource: {type: Topic, name: ledger}, operations: [Read, Write]}]
---
apiVersion: replication.highwater.dev/v1alpha1
kind: User
metadata: {name: admin}
spec:
  replicaSetRef: {name: logs}
  authentication: {type: Certificate}
  acls: [{resource: {type: Cluster}, operations: [Alter]}]
`

var _ = Describe("electing a leader with the plugin, under mutual TLS and ACLs", Ordered, label, pluginLabel, Label("elect"), fw.NeedsLocal, func() {
	c := fw.NewCluster(fw.Setup{})
	t := newTerminal(c)
	limit := fw.Limit(5 * time.Minute)
	run := func(ctx context.Context, args string) string {
		return t.Script(ctx, "kubectl highwater "+args+" -n "+c.Namespace+" </dev/null")
	}
	ledger := func(ctx context.Context) hwv1alpha1.PartitionStatus { return c.Partition(ctx, "ledger").Status }
	reported := func(id int32, end, lost int64) hwv1alpha1.CandidateStatus {
		return hwv1alpha1.CandidateStatus{ID: id, State: hwv1alpha1.CandidateReported, LastEpoch: new(int32(0)), LogEndOffset: &end, MinLostOffsets: &lost}
	}

	BeforeAll(func(ctx SpecContext) {
		rs := newReplicaSet(c)
		rs.Spec.Quorum.Voters, rs.Spec.Quorum.Mode = 1, hwv1alpha1.QuorumDedicated
		rs.Spec.Authorization = &hwv1alpha1.AuthorizationSpec{}
		rs.Spec.Listeners = &[]hwv1alpha1.Listener{
			{Name: "mtls", Port: 9096, TLS: true, Authentication: []hwv1alpha1.AuthenticationMethod{hwv1alpha1.AuthenticationCertificate}},
		}
		start(ctx, c, rs)
		fw.Must(c.KubectlWithInput(ctx, electObjects, "-n", c.Namespace, "apply", "-f", "-"))
		fw.Must(c.Kubectl(ctx, "-n", c.Namespace, "wait", "--for=condition=Ready", "--timeout="+fw.Seconds(120).String(), "hwu/app", "hwu/admin", "hwp/ledger"))
	})

	It("lists the candidates once the only in-sync replica is gone", limit, func(ctx SpecContext) {
		Expect(run(ctx, "elect ledger --user admin --yes")).To(fw.ExitWith(1, "needs no election"))
		for i, isr := range [][]int32{{0, 2}, {0}, nil} {
			Expect(run(ctx, "produce ledger --user app --value "+[]string{"first", "second", "third"}[i])).To(fw.ExitWith(0))
			if isr != nil {
				fw.Must(localkube.Signal(c.Local.Dir(), []string{"logs-1", "logs-2"}[i], localkube.Pause))
				Eventually(ctx, ledger).Should(HaveField("ISR", ConsistOf(isr)))
			}
		}
		Expect(t.Script(ctx, "kubectl cordon $(kubectl get nodes -o name); kubectl delete pod logs-0 --wait=false -n "+c.Namespace)).To(fw.ExitWith(0))
		Eventually(ctx, ledger).Should(HaveField("Leader", HaveValue(BeEquivalentTo(-1))))
		fw.Must(localkube.Signal(c.Local.Dir(), "logs-1", localkube.Resume))
		Eventually(ctx, ledger).Should(HaveField("Candidates", ContainElement(reported(1, 1, 0))))
	})

	It("elects no replica if a better one returns during the prompt", limit, func(ctx SpecContext) {
		cmd := t.Command(ctx, t.Plugin(), strings.Fields("elect ledger --user admin -n "+c.Namespace)...)
		input := fw.Must(cmd.StdinPipe())
		prompt := fw.Must(gexec.Start(cmd, GinkgoWriter, GinkgoWriter))
		Eventually(ctx, prompt.Err).Should(gbytes.Say(`Elect broker 1\?`))
		fw.Must(localkube.Signal(c.Local.Dir(), "logs-2", localkube.Resume))
		Eventually(ctx, ledger).Should(HaveField("Candidates", HaveExactElements(
			reported(2, 2, 0), reported(1, 1, 1), hwv1alpha1.CandidateStatus{ID: 0, State: hwv1alpha1.CandidateOffline})))
		fw.Must(io.WriteString(input, "yes\n"))
		Eventually(ctx, prompt).Should(gexec.Exit(1))
		Expect(prompt.Err).To(gbytes.Say("the candidates changed"))
	})

	It("needs confirmation and Alter on the cluster", limit, func(ctx SpecContext) {
		Expect(run(ctx, "elect ledger --broker 1 --dry-run")).To(fw.ExitWith(0, "discards 1 offset"))
		Expect(run(ctx, "elect ledger --user admin")).To(fw.ExitWith(1, "not confirmed"))
		Expect(run(ctx, "elect ledger --user app --yes")).To(fw.ExitWith(1, "{resource: {type: Cluster}, operations: [Alter]}"))
	})

	It("elects the longest log, and reports an unclean election", limit, func(ctx SpecContext) {
		Expect(run(ctx, "elect ledger --user admin --yes")).To(fw.ExitWith(0, "Elected broker 2"))
		Eventually(ctx, ledger).Should(And(HaveField("ISR", ConsistOf(int32(1), int32(2))), HaveField("Candidates", BeEmpty()),
			HaveField("Config", Not(HaveKeyWithValue("unclean.leader.election.enable", "true")))))
		Eventually(ctx, run).WithArguments("consume ledger --user app").Should(And(fw.ExitWith(0, "first\nsecond\n"), Not(ContainSubstring("third"))))
		Eventually(ctx, c.Events).WithArguments(hwv1alpha1.EventUncleanLeaderElected).Should(ConsistOf(HaveField("Note", ContainSubstring("elected broker 2"))))
	})
})
