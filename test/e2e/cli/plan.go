package cli

import (
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/forecast"
	"github.com/highwater-io/highwater/internal/cli/operate"
	"github.com/highwater-io/highwater/internal/cli/plan"
	"github.com/highwater-io/highwater/internal/cli/session"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

var _ = Describe("A plan", Ordered, Label("cli", "cli-plan"), fw.NeedsLocal, func() {
	f := newPlanFixture()
	limit := fw.Limit(10 * time.Minute)
	const label = "pods: {labels: {team: data}}"
	events := func(spec string) string { return planManifest(hwv1alpha1.KindTopic, "events", spec) }
	orders := planManifest(hwv1alpha1.KindPartition, fw.Topic, "assignment: [0, 1, 2]")

	It("foresees a new cluster and its topics", limit, func(ctx SpecContext) {
		manifests := planReplicaSet(3) + events("partitions: 4, replicationFactor: 2, minInSyncReplicas: 1") + orders
		Expect(f.plugin.runWithInput(ctx, manifests, "plan", "-f", "-")).To(matchGolden("plan-create"))
		Expect(f.planAndApply(ctx, manifests).Targets(forecast.CreateTopic)).To(ConsistOf("events", fw.Topic))
		f.fill(ctx, "events", 4)
		Expect(f.plugin.runWithInput(ctx, manifests, "plan", "-f", "-")).To(matchGolden("plan-unchanged"))
	})

	It("reports what the API server rejects and skips other kinds", limit, func(ctx SpecContext) {
		manifests := planReplicaSet(3, "replica: 4") + events("partitions: 2, replicationFactor: 2") + "---\n{apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: web}}\n"
		for _, args := range [][]string{{"plan", "-f", "-"}, {"plan", "-f", "-", "--server-side", "--force-conflicts"}} {
			r := f.plugin.runWithInput(ctx, manifests, append(args, "-o", "json")...)
			Expect(r.Code).To(Equal(session.ExitProblem), r.String())
			Expect(decode[plan.ChangeReport](r).Objects).To(HaveExactElements(
				And(HaveField("Result", plan.Rejected), HaveField("Message", ContainSubstring("spec.replica"))),
				And(HaveField("Result", plan.Rejected), HaveField("Message", ContainSubstring("partitions"))),
				HaveField("Result", plan.Skipped)))
		}
		Expect(f.plugin.runWithInput(ctx, orders, "plan", "-f", "-", "--as", "visitor")).To(And(
			HaveField("Code", session.ExitError), HaveField("Stderr", ContainSubstring("the same permissions as kubectl apply"))))
	})

	It("foresees the pods and the order of a roll", limit, func(ctx SpecContext) {
		planned := f.planAndApply(ctx, planReplicaSet(3, label))
		Expect(planned.Targets(forecast.RestartPod)).To(HaveLen(6))
		Expect(planned.Steps[0].Detail).To(Equal("spec.pods.labels changed"))
	})

	It("removes a field that the file no longer has", limit, func(ctx SpecContext) {
		withField := strings.Replace(planReplicaSet(3, label), "voters: 3", "voters: 3, resources: {requests: {cpu: 20m}}", 1)
		Expect(f.planAndApply(ctx, withField).Targets(forecast.RestartPod)).To(HaveLen(3))
		planned := f.planAndApply(ctx, planReplicaSet(3, label))
		Expect(planned.Targets(forecast.RestartPod)).To(ConsistOf("logs-1000", "logs-1001", "logs-1002"))
	})

	It("foresees a change that restarts nothing", limit, func(ctx SpecContext) {
		manifests := planReplicaSet(3, label, "updateStrategy: {type: Rack}") + events("partitions: 6, replicationFactor: 2, minInSyncReplicas: 1, retention: {time: 7d}")
		Expect(f.plugin.runWithInput(ctx, manifests, "plan", "-f", "-")).To(matchGolden("plan-no-restart"))
		f.planAndApply(ctx, manifests)
		Eventually(ctx, f.Partition).WithArguments("events-0").Should(HaveField("Status.Config", HaveKeyWithValue("retention.ms", "604800000")))
	})

	It("foresees the moves for a higher replication factor", limit, func(ctx SpecContext) {
		planned := f.planAndApply(ctx, events("partitions: 6, replicationFactor: 3"))
		replicas, bytes, _ := planned.Copied()
		Expect(replicas).To(Equal(6))
		Expect(bytes).To(BeNumerically(">=", 200_000))
	})

	It("foresees a replication factor that the operator rejects", limit, func(ctx SpecContext) {
		manifests := planManifest(hwv1alpha1.KindPartition, "wide", "replicationFactor: 4")
		planned := f.preview(ctx, manifests, "plan", "-f", "-")
		f.apply(ctx, manifests)
		f.awaitBlocked(ctx, planned)
		fw.Must(f.KubectlWithInput(ctx, manifests, "-n", f.Namespace, "delete", "-f", "-"))
	})

	It("foresees that admission rejects the new pods", limit, func(ctx SpecContext) {
		manifests := planReplicaSet(3, "pods: {labels: {team: data}, priorityClassName: missing}")
		before, planned := f.state(ctx), f.preview(ctx, manifests, "plan", "-f", "-")
		f.apply(ctx, manifests)
		f.awaitBlocked(ctx, planned)
		f.expectCarriedOut(ctx, before, planned)
		Expect(f.planAndApply(ctx, planReplicaSet(3, label)).Steps).To(BeEmpty())
	})

	It("foresees a scale-up, and the moves of a rebalance", limit, func(ctx SpecContext) {
		Expect(f.planAndApply(ctx, planReplicaSet(5, label)).Targets(forecast.AddPod)).To(Equal([]string{"logs-3", "logs-4"}))

		before, planned := f.state(ctx), f.preview(ctx, "", "rebalance", "--dry-run")
		Expect(planned.Moves).NotTo(BeEmpty())
		r := f.plugin.run(ctx, "rebalance", "--wait")
		fw.Logf("%s", r)
		Expect(r).To(And(HaveField("Code", session.ExitOK), HaveField("Stdout", "rebalance of ReplicaSet logs complete\n")))
		Expect(f.ReplicaSet(ctx).Status.Partitions.Reassigning).To(BeZero())
		f.awaitSettled(ctx)
		f.expectCarriedOut(ctx, before, planned)
		Expect(f.preview(ctx, "", "rebalance", "--dry-run").Steps).To(BeEmpty())
	})

	It("foresees the moves of a scale-down, and where it is blocked", limit, func(ctx SpecContext) {
		before, planned := f.state(ctx), f.preview(ctx, planReplicaSet(2, label), "plan", "-f", "-")
		Expect(planned.Targets(forecast.RemovePod)).To(Equal([]string{"logs-4", "logs-3"}))
		Expect(planned.Moves).NotTo(BeEmpty())
		f.apply(ctx, planReplicaSet(2, label))
		f.awaitBlocked(ctx, planned)
		f.apply(ctx, planReplicaSet(3, label))
		f.awaitSettled(ctx)
		f.expectCarriedOut(ctx, before, planned)
	})

	It("foresees a blocked roll, which restart --wait reports", limit, func(ctx SpecContext) {
		By("restarting only broker 2, and keeping it out of the ISRs afterwards")
		fw.Must(f.Kubectl(ctx, "-n", f.Namespace, "patch", "hwrs", fw.ReplicaSetName, "--type=merge", "-p", `{"spec":{"paused":true}}`))
		r := f.plugin.run(ctx, "restart", "--wait", "--wait-timeout", fw.Seconds(5).String(), "-o", "json")
		Expect(r.Code).To(Equal(session.ExitProblem), r.String())
		Expect(decode[operate.Report](r)).To(And(HaveField("State", operate.TimedOut), HaveField("Reason", hwv1alpha1.ReasonRollPaused)))
		old := f.NodePods(ctx)[2]
		f.DeletePod(ctx, old)
		f.AwaitReplaced(ctx, old)
		Eventually(ctx, f.Healthy).Within(fw.Seconds(120)).Should(Succeed())
		Eventually(ctx, f.ReplicaSet).Within(fw.Seconds(60)).Should(HaveField("Status.Disruptions", BeEmpty()))
		f.lag(ctx, 2, fw.Topic)

		resume := planReplicaSet(3, label, "paused: false")
		before, planned := f.state(ctx), f.preview(ctx, resume, "plan", "-f", "-")
		Expect(planned.Blockers).To(ConsistOf(HaveField("Reason", hwv1alpha1.ReasonRollBlocked)))
		f.apply(ctx, resume)
		f.awaitBlocked(ctx, planned)
		f.expectCarriedOut(ctx, before, planned)
		f.Local.HealReplication(ctx, 2, "*")
		f.awaitSettled(ctx)
	})

	It("foresees the order of restart", limit, func(ctx SpecContext) {
		before, planned := f.state(ctx), f.preview(ctx, "", "restart", "--dry-run")
		Expect(planned.Targets(forecast.RestartPod)).To(HaveLen(6))
		r := f.plugin.run(ctx, "restart", fw.ReplicaSetName, "--wait")
		fw.Logf("%s", r)
		Expect(r).To(And(HaveField("Code", session.ExitOK), HaveField("Stderr", ContainSubstring("/6 nodes] PodsOutdated"))))
		f.expectCarriedOut(ctx, before, planned)
	})
})
