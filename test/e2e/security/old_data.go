package security

import (
	"context"
	"maps"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/localkube/controllermanager"
	"github.com/highwater-io/highwater/pkg/highwatertest"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

var _ = Describe("The password of a deleted User, and a replaced one", Ordered, label, Label("users", "olddata"), fw.NeedsLocal, func() {
	c := userCluster{fw.NewCluster(fw.Setup{})}
	limit := fw.Limit(5 * time.Minute)

	newSet := func(prefix hwv1alpha1.BucketPrefix) *hwv1alpha1.ReplicaSet {
		rs := highwatertest.NewReplicaSet(c.Namespace, "logs", 1)
		rs.Spec.ClientAccess = hwv1alpha1.ClientAccessAuthenticated
		rs.Spec.TieredStorage = &hwv1alpha1.TieredStorageSpec{
			Bucket: hwv1alpha1.Bucket{Provider: hwv1alpha1.ProviderDirectory, Bucket: "bucket", Prefix: prefix},
			Backup: &hwv1alpha1.BackupSpec{Interval: new(hwv1alpha1.Duration("2s"))},
		}
		return rs
	}

	// replace deletes the ReplicaSet and then a User and another's password, so that the old data still has their access.
	// From the creation of the next ReplicaSet until that is ready, and once afterwards, both passwords must fail.
	replace := func(ctx SpecContext, volumes hwv1alpha1.VolumeRetention, next *hwv1alpha1.ReplicaSet) {
		GinkgoHelper()
		gone, former := c.create(ctx, "gone", hwv1alpha1.UserPassword)
		_, unchanged := c.create(ctx, "kept-"+strings.ToLower(string(volumes)), hwv1alpha1.UserPassword)
		rotated, earlier := c.create(ctx, "rotated-"+strings.ToLower(string(volumes)), hwv1alpha1.UserPassword)
		Eventually(ctx, former.produces).WithArguments("before").Should(Succeed())
		written := time.Now()
		Eventually(ctx, c.ReplicaSet).Within(fw.Seconds(90)).Should(HaveField("Status.Backup", And(Not(BeNil()),
			HaveField("RecoveryPoint", And(Not(BeNil()), HaveField("Time", BeTemporally(">", written)))))))
		editReplicaSet(ctx, c.Cluster, func(s *hwv1alpha1.ReplicaSetSpec) { s.Storage.Retention = &volumes })
		if volumes == hwv1alpha1.VolumesDelete {
			Eventually(ctx, c.ReplicaSet).Should(HaveField("Finalizers", Not(BeEmpty())))
		}
		fw.Must(c.Kubectl(ctx, "delete", "hwrs", "logs", "--cascade=foreground", "-n", c.Namespace))
		Eventually(ctx, c.ListPods).WithArguments(client.HasLabels{specs.LabelReplicaSet}).Within(fw.Seconds(120)).Should(BeEmpty())
		c.remove(ctx, gone)
		Expect(c.Client.Delete(ctx, &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: c.Namespace, Name: rotated.SecretName()}})).To(Succeed())

		Expect(c.Client.Create(ctx, next)).To(Succeed())
		logsIn := func(ctx context.Context, mechanism sasl.Mechanism) bool {
			address, err := c.Local.Address(ctx, 0, specs.ListenerPortName(9096))
			if err != nil {
				return false
			}
			config := clientTLS(ctx, c.Cluster)
			config.ServerName = specs.Host(next, 0)
			cl := fw.Must(kgo.NewClient(kgo.SeedBrokers(address), kgo.DialTLSConfig(config), kgo.SASL(mechanism), kgo.RequestRetries(0)))
			defer cl.Close()
			ctx, cancel := context.WithTimeout(ctx, fw.Seconds(1))
			defer cancel()
			return ping(ctx, cl) == nil
		}
		Eventually(ctx, func() *hwv1alpha1.ReplicaSet {
			Expect(logsIn(ctx, former.mechanism())).To(BeFalse())
			Expect(logsIn(ctx, earlier.mechanism())).To(BeFalse())
			return c.ReplicaSet(ctx)
		}).Within(fw.Seconds(120)).ProbeEvery(10 * time.Millisecond).Should(fw.HaveTrue(hwv1alpha1.ReplicaSetReady))
		app, current := c.create(ctx, "app", hwv1alpha1.UserPassword)
		current.expectRoundTrip(ctx)
		Expect(logsIn(ctx, former.mechanism())).To(BeFalse())
		Expect(logsIn(ctx, earlier.mechanism())).To(BeFalse())
		Expect(logsIn(ctx, unchanged.mechanism())).To(BeTrue())

		By("showing that only the password was wrong")
		former.files = maps.Clone(current.files)
		Expect(logsIn(ctx, former.mechanism())).To(BeTrue())
		c.remove(ctx, app)
	}

	BeforeAll(func(ctx SpecContext) {
		Expect(c.Client.Create(ctx, &corev1.PersistentVolumeClaim{
			ObjectMeta: metav1.ObjectMeta{Namespace: c.Namespace, Name: "bucket"},
			Spec: corev1.PersistentVolumeClaimSpec{
				StorageClassName: new(controllermanager.SharedStorageClass), AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteMany},
				Resources: corev1.VolumeResourceRequirements{Requests: corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Gi")}},
			},
		})).To(Succeed())
		rs := newSet("first")
		Expect(c.Local.CreateReplicaSet(ctx, rs)).To(Succeed())
		Expect(c.Local.CreateTopic(ctx, highwatertest.NewTopic(rs, fw.Topic, 1, 1))).To(Succeed())
	})

	It("never works on retained volumes", limit, func(ctx SpecContext) {
		replace(ctx, hwv1alpha1.VolumesRetain, newSet("first"))
	})

	It("never works after a restore from the bucket", limit, func(ctx SpecContext) {
		Expect(c.Client.Delete(ctx, highwatertest.NewTopic(c.ReplicaSet(ctx), fw.Topic, 1, 1))).To(Succeed())
		restored := newSet("second")
		restored.Spec.TieredStorage.Restore = &hwv1alpha1.RestoreSpec{From: hwv1alpha1.RestoreSource{Prefix: "first"}}
		replace(ctx, hwv1alpha1.VolumesDelete, restored)
	})
})
