package copies

import (
	"context"
	"net"
	"strconv"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/highwatertest"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

var _ = Describe("The plan for a promotion", Ordered, Label("daily", "mirror", "lockouts"), fw.NeedsLocal, func() {
	c := fw.NewCluster(fw.Setup{})
	t := fw.NewTerminal(c)
	var east, west region
	var mirror *hwv1alpha1.Mirror

	rule := func(kind hwv1alpha1.ACLResourceType, name string, operations ...hwv1alpha1.ACLOperation) hwv1alpha1.ACLRule {
		return hwv1alpha1.ACLRule{Resource: hwv1alpha1.ACLResource{Type: kind, Name: name}, Operations: operations}
	}
	reads, inGroup := rule(hwv1alpha1.ResourceTopic, mirroredTopic, hwv1alpha1.OperationRead), rule(hwv1alpha1.ResourceGroup, "billing", hwv1alpha1.OperationRead)
	writes := rule(hwv1alpha1.ResourceTopic, mirroredTopic, hwv1alpha1.OperationWrite)
	createUser := func(ctx context.Context, r region, name string, acls ...hwv1alpha1.ACLRule) *hwv1alpha1.User {
		GinkgoHelper()
		u := highwatertest.NewUser(r.set, r.set.Name+"-"+name)
		u.Spec.Username, u.Spec.ACLs = name, acls
		Expect(c.Local.CreateUser(ctx, u)).To(Succeed())
		return u
	}
	// createDefault creates a cluster with the default security.
	createDefault := func(ctx context.Context, name string) region {
		set := highwatertest.NewReplicaSet(c.Namespace, name, 1)
		set.Spec = hwv1alpha1.ReplicaSetSpec{Replicas: 1, Quorum: hwv1alpha1.QuorumSpec{Voters: 1, Mode: hwv1alpha1.QuorumCombined}, Storage: set.Spec.Storage}
		Expect(c.Client.Create(ctx, set)).To(Succeed())
		Expect(c.Local.WaitFor(ctx, set, fw.HaveTrue(hwv1alpha1.ReplicaSetReady))).To(Succeed())
		return region{Cluster: c, set: set}
	}
	plan := func(ctx context.Context, mode hwv1alpha1.PromotionMode) string {
		planned := &hwv1alpha1.Mirror{ObjectMeta: metav1.ObjectMeta{Namespace: mirror.Namespace, Name: mirror.Name}, Spec: *mirror.Spec.DeepCopy()}
		planned.SetGroupVersionKind(hwv1alpha1.GroupVersion.WithKind(hwv1alpha1.KindMirror))
		planned.Spec.Promotion = &hwv1alpha1.MirrorPromotion{Mode: mode}
		cmd := t.Command(ctx, t.Plugin(), "plan", "-f", "-", "-n", c.Namespace)
		cmd.Stdin = strings.NewReader(string(fw.Must(yaml.Marshal(planned))))
		return strings.Join(strings.Fields(fw.Transcript(cmd)), " ")
	}
	unchecked := func(cause string) OmegaMatcher {
		return And(fw.ExitWith(4, "may lock out clients", "NOT CHECKED", cause), Not(ContainSubstring("none would be locked out")))
	}

	BeforeAll(func(ctx SpecContext) {
		east, west = createDefault(ctx, "east"), createDefault(ctx, "west")
		topic := highwatertest.NewTopic(east.set, mirroredTopic, 1, 1)
		Expect(c.Client.Create(ctx, topic)).To(Succeed())
		createUser(ctx, east, "shop", writes)
		createUser(ctx, east, "billing", reads, inGroup)
		createUser(ctx, east, "unrelated", rule(hwv1alpha1.ResourceTopic, payments, hwv1alpha1.OperationAll))
		east.reader = createUser(ctx, east, "mirror", readerACLs(hwv1alpha1.OperationRead, hwv1alpha1.OperationDescribeConfigs)...)
		east.labelSecret(ctx)
		mirror = west.mirrorOf(ctx, east)
		mirror.Spec.Source.BootstrapServers = []string{net.JoinHostPort(specs.Host(east.set, 0), strconv.Itoa(int(hwv1alpha1.DefaultPort)))}
		mirror.Spec.Source.TLS = &hwv1alpha1.MirrorTLS{CA: &hwv1alpha1.MirrorCA{}}
		mirror.Spec.Source.TLS.CA.Name = hwv1alpha1.ObjectName(east.reader.Status.SecretName)
		Expect(c.Client.Create(ctx, mirror)).To(Succeed())
		Expect(c.Local.WaitFor(ctx, mirror, caughtUp)).To(Succeed())
	}, fw.Limit(5*time.Minute))

	It("fails while the Mirror may not read the source's ACLs", func(ctx SpecContext) {
		Expect(plan(ctx, hwv1alpha1.PromotionPlanned)).To(unchecked("allow the Mirror's principal to Describe the cluster"))
		edit(ctx, c, east.reader, func() {
			east.reader.Spec.ACLs = append(east.reader.Spec.ACLs, rule(hwv1alpha1.ResourceCluster, "", hwv1alpha1.OperationDescribe))
		})
	})

	It("names the principals that would be locked out, until they have their access", func(ctx SpecContext) {
		billing := createUser(ctx, west, "billing", reads)
		Eventually(ctx, plan).WithArguments(hwv1alpha1.PromotionPlanned).Should(And(fw.ExitWith(4, "lock out 3 principals",
			"User:billing may not Read Group billing", "User:shop has no credentials; may not Write Topic orders", "User:east-admin has no credentials",
			"only the Mirror uses User:mirror"), Not(ContainSubstring("unrelated"))))

		createUser(ctx, west, "shop", writes)
		edit(ctx, c, billing, func() { billing.Spec.ACLs = append(billing.Spec.ACLs, inGroup) })
		var admin hwv1alpha1.User
		Expect(c.Client.Get(ctx, c.Key(east.set.AdminUserName()), &admin)).To(Succeed())
		createUser(ctx, west, admin.Name, admin.Spec.ACLs...)
		Eventually(ctx, plan).WithArguments(hwv1alpha1.PromotionPlanned).Should(fw.ExitWith(0, "promote 1 topic", "3 principals", "none would be locked out"))
	})

	It("reports a source that is down, without blocking a forced promotion", fw.Limit(3*time.Minute), func(ctx SpecContext) {
		east.hibernate(ctx, true)
		Expect(plan(ctx, hwv1alpha1.PromotionForced)).To(fw.ExitWith(0, "NOT CHECKED", "could not be read", "promote 1 topic"))
	})
})
