package controllers_test

import (
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kerr"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	kstatus "sigs.k8s.io/cli-utils/pkg/kstatus/status"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
)

var _ = Describe("kstatus and Argo CD", Label("gitops"), func() {
	var (
		f           *fixture
		current     = haveHealth(kstatus.CurrentStatus, "Healthy")
		inProgress  = haveHealth(kstatus.InProgressStatus, "Progressing")
		suspended   = haveHealth(kstatus.InProgressStatus, "Suspended")
		terminating = haveHealth(kstatus.TerminatingStatus, "Progressing")
	)
	failed := func(reason string) OmegaMatcher {
		return And(haveHealth(kstatus.FailedStatus, "Degraded"), HaveField("ArgoMessage", HavePrefix(reason+": ")))
	}
	// patched assesses the response to a patch, which the operator cannot have observed yet.
	patched := func(ctx SpecContext, object client.Object, patch string) gitOpsHealth {
		GinkgoHelper()
		u := unstructuredOf(object)
		Expect(api.Patch(ctx, u, client.RawPatch(types.MergePatchType, []byte(patch)))).To(Succeed())
		return healthOf(u)
	}
	BeforeEach(func(ctx SpecContext) { f = newTopicFixture(ctx) })

	It("follow all kinds from creation to deletion", core, func(ctx SpecContext) {
		rs, t, p := f.set(nil), f.newTopic("orders", 2), f.partition("audit", nil)
		for _, object := range []client.Object{t, p, rs} {
			fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(object)
			Expect(err).NotTo(HaveOccurred())
			u := unstructuredOf(object)
			u.Object["spec"] = fields["spec"]
			u.SetFinalizers([]string{"example.com/hold"})
			Expect(api.Create(ctx, u)).To(Succeed())
			Expect(healthOf(u)).To(inProgress, "a new %s", u.GetKind())
			if object == p {
				eventuallyRejected(ctx, t, hwv1alpha1.ReasonReplicaSetNotFound)
				Expect(liveHealth(ctx, t)()).To(inProgress, "the ReplicaSet may be applied later")
			}
		}

		By("waiting for brokers that the cluster still lacks")
		f.cluster.Refuse(&cluster.RefusedError{Code: kerr.InvalidReplicationFactor})
		f.eventuallyPods(ctx, specs.Nodes(omission.InForce(rs)))
		f.cluster.Follow(1000, 1)
		f.cluster.Register(map[ident.NodeID]ident.UUID{0: directoryOf(f.claim(ctx, 0))})
		eventuallyRejected(ctx, t, hwv1alpha1.ReasonRefused)
		f.eventuallyPartition(ctx, "audit", hwv1alpha1.PartitionAccepted, metav1.ConditionFalse, hwv1alpha1.ReasonRefused)
		for _, object := range []client.Object{t, p, rs} {
			Expect(liveHealth(ctx, object)()).To(inProgress)
		}

		f.cluster.Refuse(nil)
		f.ready(ctx)
		f.register(ctx, rs)
		for _, object := range []client.Object{rs, t, p} {
			Eventually(liveHealth(ctx, object)).Should(current)
		}

		By("changing the specs")
		for object, patch := range map[client.Object]string{
			t: `{"spec":{"partitions":3}}`, p: `{"spec":{"minInSyncReplicas":2}}`, rs: `{"spec":{"defaults":{"minInSyncReplicas":2}}}`,
		} {
			Expect(patched(ctx, object, patch)).To(inProgress)
			Eventually(liveHealth(ctx, object)).Should(current)
		}
		Expect(childrenOf(ctx, &f.topics(ctx, api)[0])).To(HaveLen(3))

		By("deleting")
		for _, object := range []client.Object{t, p, rs} {
			Expect(api.Delete(ctx, object)).To(Succeed())
			Expect(liveHealth(ctx, object)()).To(terminating)
			change(ctx, object, func(o client.Object) { controllerutil.RemoveFinalizer(o, "example.com/hold") })
		}
	})

	It("follow a ReplicaSet through a rolling update, a blocked scale-down and hibernation", func(ctx SpecContext) {
		rs := f.start(ctx, nil)
		t := createTopic(ctx, f.newTopic("orders", 1, func(s *hwv1alpha1.TopicSpec) { s.MinInSyncReplicas = ptr(int32(2)) }))
		health := liveHealth(ctx, rs)

		f.edit(ctx, func(s *spec) { brokersOnly(s); s.Paused = true })
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonRollPaused, "")
		Expect(health()).To(suspended)
		f.edit(ctx, func(s *spec) { s.Paused = false })
		Eventually(f.pods).WithContext(ctx).Should(ContainElement(HaveField("Status.Phase", corev1.PodPending)))
		Expect(health()).To(inProgress)
		f.finishRoll(ctx)
		Eventually(health).Should(current)

		f.edit(ctx, func(s *spec) { s.Replicas = 2 })
		Eventually(health).Should(failed(hwv1alpha1.ReasonScaleDownBlocked))
		f.edit(ctx, func(s *spec) { s.Replicas = 3 })
		Eventually(health).Should(current)

		f.edit(ctx, func(s *spec) { s.Hibernate = true })
		Eventually(health).Should(suspended)
		Eventually(liveHealth(ctx, t)).Should(inProgress)
	})

	It("do not degrade Topics and Partitions by the last ISR before a hibernation", func(ctx SpecContext) {
		f.start(ctx, nil)
		t, p := f.newTopic("orders", 1), f.partition("audit", nil)
		t.Spec.MinInSyncReplicas, p.Spec.MinInSyncReplicas = ptr(int32(2)), ptr(int32(2))
		for _, object := range []client.Object{t, p} {
			Expect(api.Create(ctx, object)).To(Succeed())
			Eventually(liveHealth(ctx, object)).Should(current)
			// Brokers stop before voters, so the last metadata that the operator reads has no leaders.
			f.cluster.ISR(object.GetName(), 0, -1, 0)
			Eventually(liveHealth(ctx, object)).Should(haveHealth(kstatus.InProgressStatus, "Degraded"))
		}

		f.edit(ctx, func(s *spec) { s.Hibernate = true })
		for _, object := range []client.Object{t, p} {
			Eventually(liveHealth(ctx, object)).Should(And(inProgress, HaveField("ArgoMessage", ContainSubstring("see the ReplicaSet"))))
		}
	})

	It("report reassignments, outages and rejected specs of Topics and Partitions", func(ctx SpecContext) {
		f.start(ctx, nil)
		t, p := f.newTopic("orders", 1), f.partition("audit", nil)
		t.Spec.ReplicationFactor, p.Spec.ReplicationFactor = ptr(int32(2)), ptr(int32(2))
		for _, object := range []client.Object{t, p} {
			health, topic := liveHealth(ctx, object), object.GetName()
			Expect(api.Create(ctx, object)).To(Succeed())
			Eventually(health).Should(current)

			patched(ctx, object, `{"spec":{"replicationFactor":3,"minInSyncReplicas":2}}`)
			Eventually(health).Should(And(inProgress, HaveField("ArgoMessage", MatchRegexp("adding|being reassigned"))))
			Expect(f.completeMoves(topic)).To(Equal(1))
			Eventually(health).Should(current)

			f.cluster.ISR(topic, 0, 0, 0)
			Eventually(health).Should(haveHealth(kstatus.CurrentStatus, "Degraded"))
			f.cluster.ISR(topic, 0, -1, 0)
			Eventually(health).Should(haveHealth(kstatus.InProgressStatus, "Degraded"))
			f.cluster.ISR(topic, 0, 0, 0, 1, 2)

			patched(ctx, object, `{"spec":{"config":{"retention.ms":"soon"}}}`)
			Eventually(health).Should(failed(hwv1alpha1.ReasonInvalidSpec))
			patched(ctx, object, `{"spec":{"config":null,"replicationFactor":4}}`)
			Eventually(health).Should(failed(hwv1alpha1.ReasonRefused))
			patched(ctx, object, `{"spec":{"replicationFactor":3}}`)
			Eventually(health).Should(current)
		}
	})
})
