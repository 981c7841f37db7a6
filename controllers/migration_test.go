package controllers_test

import (
	"context"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const probeName = "logs-volume-probe"

func brokerClass(name string) func(*spec) {
	return func(s *spec) { s.Storage.UpdatePolicy, s.Storage.StorageClassName = hwv1alpha1.VolumesReplace, &name }
}

// originalClass reverts the whole manifest, including the update policy.
func originalClass(s *spec) { s.Storage.UpdatePolicy, s.Storage.StorageClassName = "", ptr("old") }

// awaitProbe returns the pod that tests a storage class. It removes the earlier PVCs, as Kubernetes would.
func (f *fixture) awaitProbe(ctx context.Context, class string) (pod corev1.Pod) {
	GinkgoHelper()
	key := client.ObjectKey{Namespace: f.namespace, Name: probeName}
	Eventually(func(g Gomega) {
		var claim corev1.PersistentVolumeClaim
		g.Expect(api.Get(ctx, key, &claim)).To(Succeed())
		if !claim.DeletionTimestamp.IsZero() {
			claim.Finalizers = nil
			g.Expect(api.Update(ctx, &claim)).To(Succeed())
		}
		g.Expect(claim.Spec.StorageClassName).To(HaveValue(Equal(class)))
		g.Expect(api.Get(ctx, key, &pod)).To(Succeed())
		g.Expect(pod.Annotations[specs.AnnotationProbeFor]).To(HaveSuffix(class))
	}).Should(Succeed())
	return pod
}

func ended(phase corev1.PodPhase, code int32) corev1.PodStatus {
	return corev1.PodStatus{Phase: phase, ContainerStatuses: []corev1.ContainerStatus{{
		Name: specs.ContainerName, State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: code}},
	}}}
}

// releaseClaim waits for the operator to delete a node's PVC and to create another.
func (f *fixture) releaseClaim(ctx context.Context, id int32) *corev1.PersistentVolumeClaim {
	GinkgoHelper()
	Eventually(func() *metav1.Time { return f.claim(ctx, id).DeletionTimestamp }).ShouldNot(BeNil())
	change(ctx, f.claim(ctx, id), func(c *corev1.PersistentVolumeClaim) { c.Finalizers = nil })
	f.awaitNewPod(ctx, id)
	return f.claim(ctx, id)
}

var _ = Describe("Changing the storage class", func() {
	var f *fixture
	var replaced func() []string
	BeforeEach(func(ctx SpecContext) {
		f = newFixture(ctx)
		f.start(ctx, func(rs *hwv1alpha1.ReplicaSet) {
			originalClass(&rs.Spec)
			rs.Spec.Quorum.Storage = &hwv1alpha1.QuorumStorageSpec{Size: rs.Spec.Storage.Size, StorageClassName: ptr("old")}
		})
		f.topic("a", []int32{0, 1, 2})
		f.cluster.SetPartitionBytes(map[cluster.PartitionRef]int64{{Topic: "a"}: 1 << 20})
		replaced = f.replacedSince(context.WithoutCancel(ctx))
	})

	// stopFirstBroker ends with broker 0 stopped but not fenced.
	stopFirstBroker := func(ctx SpecContext) {
		GinkgoHelper()
		f.edit(ctx, brokerClass("new"))
		f.podStatus(ctx, f.awaitProbe(ctx, "new"), ended(corev1.PodSucceeded, 0))
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonReplacingVolumes, "waiting for broker 0 to be fenced")
		Expect(replaced()).To(ConsistOf("logs-0"))
	}
	fence := func() {
		f.cluster.ISR("a", 0, 1, 1, 2)
		f.cluster.Fence(0, true)
	}
	expectOldVolume := func(ctx SpecContext, directory ident.UUID) {
		GinkgoHelper()
		Expect(f.awaitNewPod(ctx, 0).Annotations).NotTo(HaveKey(specs.AnnotationFormatPermit))
		f.settle(ctx)
		Expect(f.claim(ctx, 0).DeletionTimestamp).To(BeNil())
		Expect(directoryOf(f.claim(ctx, 0))).To(Equal(directory))
	}

	It("touches no node until the class has provided a volume", func(ctx SpecContext) {
		f.edit(ctx, brokerClass("typo"))
		probe := f.awaitProbe(ctx, "typo")
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonReplacingVolumes, "which test a volume of 1Gi in storage class typo")
		f.restartOperator(ctx)
		f.settle(ctx)
		Expect(f.awaitProbe(ctx, "typo").UID).To(Equal(probe.UID))

		f.podStatus(ctx, probe, corev1.PodStatus{Phase: corev1.PodPending, Conditions: []corev1.PodCondition{{
			Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: "Unschedulable", Message: "unbound PVC",
		}}})
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonReplacingVolumes, "(Unschedulable: unbound PVC)")

		f.edit(ctx, brokerClass("broken"))
		f.podStatus(ctx, f.awaitProbe(ctx, "broken"), ended(corev1.PodFailed, 128))
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonVolumeReplacementBlocked, "has not run on a volume of 1Gi in storage class broken")
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetReady, metav1.ConditionTrue, hwv1alpha1.ReasonAllServing)

		f.edit(ctx, originalClass)
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetProgressing, metav1.ConditionFalse, hwv1alpha1.ReasonSettled)
		Eventually(api.Get).WithArguments(ctx, client.ObjectKey{Namespace: f.namespace, Name: probeName}, &corev1.Pod{}).Should(Satisfy(apierrors.IsNotFound))
		Expect(replaced()).To(BeEmpty())
	})

	It("waits until the replaced broker is in sync, also after a restart of the operator", core, func(ctx SpecContext) {
		stopFirstBroker(ctx)
		f.restartOperator(ctx)
		f.settle(ctx)
		Expect(f.pods(ctx)).NotTo(HaveKey("logs-0"))
		Expect(f.claim(ctx, 0).DeletionTimestamp).To(BeNil())

		fence()
		Expect(f.releaseClaim(ctx, 0).Spec.StorageClassName).To(HaveValue(Equal("new")))
		f.startPod(ctx, 0)
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonReplacingVolumes, "nodes 1, 2 have volumes of an earlier spec; waiting for broker 0 to rejoin the ISR of partition a-0")
		f.settle(ctx)
		Expect(replaced()).To(ConsistOf("logs-0"))
		f.cluster.ISR("a", 0, metadata.NoLeaderChange, 0, 1, 2)
		Eventually(replaced).Should(ConsistOf("logs-0", "logs-1"))
		Expect(f.events(ctx, kindSet, "logs", hwv1alpha1.EventVolumeRetired)).To(ConsistOf("deleting PVC data-logs-0 to replace it with 1Gi in storage class new"))
	})

	It("warns only of a PVC that it has not deleted itself", func(ctx SpecContext) {
		stopFirstBroker(ctx)
		fence()
		Eventually(func() *metav1.Time { return f.claim(ctx, 0).DeletionTimestamp }).ShouldNot(BeNil())
		f.settle(ctx)
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonReplacingVolumes, "waiting for pod logs-0 to be created")
		f.releaseClaim(ctx, 0)
		f.startPod(ctx, 0)
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonReplacingVolumes, "waiting for broker 0 to rejoin")
		for _, e := range f.allEvents(ctx) {
			if e.Reason != hwv1alpha1.EventNodeFenced { // The fake broker is fenced without a controlled shutdown.
				Expect(e.Type).To(Equal(corev1.EventTypeNormal), "%s: %s", e.Reason, e.Note)
			}
		}

		f.loseVolume(ctx, 0)
		f.cluster.Fence(0, true)
		Eventually(f.events).WithArguments(ctx, kindSet, "logs", hwv1alpha1.EventVolumeReplaced).Should(HaveLen(1))
	})

	It("restarts a broker on its old volume if it receives an only replica while it stops", func(ctx SpecContext) {
		old := directoryOf(f.claim(ctx, 0))
		stopFirstBroker(ctx)
		f.topic("late", []int32{0})
		fence()
		expectOldVolume(ctx, old)

		f.startPod(ctx, 0)
		f.cluster.ISR("a", 0, metadata.NoLeaderChange, 0, 1, 2)
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonReplacingVolumes, "broker 0 waits for the reassignment of partition late-0")
		Eventually(f.completeMoves).WithArguments("late").Should(Equal(1))
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonReplacingVolumes, "waiting for broker 0 to be fenced")
		Expect(f.replicasOf("late", 0)).NotTo(ContainElement(ident.NodeID(0)))
	})

	DescribeTable("restarts a stopped broker on its old volume", func(ctx SpecContext, interfere func(SpecContext)) {
		old := directoryOf(f.claim(ctx, 0))
		stopFirstBroker(ctx)
		interfere(ctx)
		fence()
		expectOldVolume(ctx, old)
	},
		Entry("if the spec is reverted", func(ctx SpecContext) { f.edit(ctx, originalClass) }),
		Entry("if the class changes to an untested one", func(ctx SpecContext) { f.edit(ctx, brokerClass("typo")) }),
		Entry("if the ReplicaSet is paused", func(ctx SpecContext) { f.edit(ctx, func(s *spec) { s.Paused = true }) }),
		Entry("if the other replicas turn out to be corrupt", func(SpecContext) {
			f.cluster.Directory("a", 0, 1, ident.LostDirectory)
			f.cluster.Directory("a", 0, 2, ident.LostDirectory)
		}),
		Entry("if another broker fails", func(ctx SpecContext) {
			f.podStatus(ctx, f.pods(ctx)["logs-2"], corev1.PodStatus{Phase: corev1.PodRunning})
			f.awaitNewPod(ctx, 0)
		}),
	)

	It("recreates a new PVC that does not bind when the manifest is reverted", func(ctx SpecContext) {
		stopFirstBroker(ctx)
		fence()
		f.releaseClaim(ctx, 0)
		f.settle(ctx)
		f.edit(ctx, originalClass)
		Expect(f.releaseClaim(ctx, 0).Spec.StorageClassName).To(HaveValue(Equal("old")))
		f.startPod(ctx, 0)
		f.cluster.ISR("a", 0, metadata.NoLeaderChange, 0, 1, 2)
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetProgressing, metav1.ConditionFalse, hwv1alpha1.ReasonSettled)
		Expect(replaced()).To(ConsistOf("logs-0"))
	})
})

var _ = Describe("The metadata of PVCs", func() {
	It("follows the spec without a restart, and leaves other keys alone", func(ctx SpecContext) {
		f := newFixture(ctx)
		const syncOptions = "argocd.argoproj.io/sync-options"
		f.start(ctx, func(rs *hwv1alpha1.ReplicaSet) {
			rs.Spec.Storage.Metadata = &hwv1alpha1.VolumeMetadata{
				Labels:      map[string]hwv1alpha1.LabelText{"team": "a", "backup": "daily"},
				Annotations: map[string]hwv1alpha1.AnnotationText{syncOptions: "Replace=false"},
			}
		})
		Expect(f.claim(ctx, 1000).Labels).To(HaveKeyWithValue("backup", "daily"))
		Expect(f.claim(ctx, 0).Annotations).To(HaveKeyWithValue(syncOptions, "Replace=false,Prune=false,Delete=false"))
		f.restartOperatorSilently(ctx)

		replaced := f.replacedSince(ctx)
		change(ctx, f.claim(ctx, 0), func(c *corev1.PersistentVolumeClaim) { c.Labels["foreign"] = "yes" })
		f.edit(ctx, func(s *spec) {
			s.Storage.Metadata = &hwv1alpha1.VolumeMetadata{Labels: map[string]hwv1alpha1.LabelText{"team": "b", "a b": "c", specs.LabelNodeID: "7"}}
		})
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonSpecNotApplied, `key "a b" of spec.storage.metadata.labels is invalid`)
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonSpecNotApplied, `node-id" of spec.storage.metadata.labels is reserved`)
		Expect(f.claim(ctx, 0).Labels).To(And(
			HaveKeyWithValue("team", "b"), HaveKey("foreign"), Not(HaveKey("backup")), HaveKeyWithValue(specs.LabelNodeID, "0")))
		Expect(f.claim(ctx, 0).Annotations).To(HaveKeyWithValue(syncOptions, "Prune=false,Delete=false"))
		Expect(replaced()).To(BeEmpty())
	})
})

var _ = Describe("While the OIDC provider is down", func() {
	It("at most one broker loses its keys with its volume", func(ctx SpecContext) {
		f := newFixture(ctx)
		f.start(ctx, func(rs *hwv1alpha1.ReplicaSet) {
			withFields("tls: {}, listeners: [{name: sso, port: 9096, tls: true, authentication: [OIDC], " +
				"oidc: {issuer: 'https://sso.example', audiences: [kafka], principal: {claim: sub, prefix: sso/}}}]")(rs)
			originalClass(&rs.Spec)
			rs.Spec.Quorum.Storage = &hwv1alpha1.QuorumStorageSpec{Size: rs.Spec.Storage.Size, StorageClassName: ptr("old")}
		})
		f.cluster.SetPartitionBytes(map[cluster.PartitionRef]int64{})
		replaced := f.replacedSince(ctx)
		report := func(id ident.NodeID, problems ...nodeapi.OIDCProblem) {
			f.cluster.EditReport(id, func(r *nodeapi.Report) { r.OIDC = problems })
			f.cluster.Tell(id, nodeapi.Fact{Kind: nodeapi.MetadataCurrent})
		}
		report(0, nodeapi.OIDCProblem{Listener: "CLIENT_9096", HasKeys: true, Message: "status 503"})
		report(1)
		report(2)
		f.edit(ctx, brokerClass("new"))
		f.podStatus(ctx, f.awaitProbe(ctx, "new"), ended(corev1.PodSucceeded, 0))
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonReplacingVolumes, "broker 0 keeps its volume")

		By("an outage that no broker has noticed yet")
		report(0)
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonReplacingVolumes, "waiting for broker 0 to be fenced")
		f.cluster.Fence(0, true)
		f.releaseClaim(ctx, 0)
		f.cluster.Begin(0)
		f.startPod(ctx, 0)
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonReplacingVolumes, "broker 0 to report that it accepts OIDC tokens")
		report(0, nodeapi.OIDCProblem{Listener: "CLIENT_9096", Message: "status 503"})
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonReplacingVolumes, "Also: broker 0 accepts no OIDC token")
		f.topic("a", []int32{0, 1, 2})
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetReplicasAvailable, metav1.ConditionFalse, hwv1alpha1.ReasonLeadersUnreachable)
		f.settle(ctx)
		Expect(replaced()).To(ConsistOf("logs-0"))
		Expect(minAvailable(ctx, f)()).To(Equal(6))
		var config corev1.ConfigMap
		Expect(api.Get(ctx, client.ObjectKey{Namespace: f.namespace, Name: "logs-nodes"}, &config)).To(Succeed())
		Expect(config.Data).To(HaveKeyWithValue(nodeapi.GatedBrokersFile, "[0]"))

		f.cluster.SetPartitionBytes(map[cluster.PartitionRef]int64{{Topic: "a"}: 1})
		report(0)
		Eventually(replaced).Should(ConsistOf("logs-0", "logs-1"))
	})
})
