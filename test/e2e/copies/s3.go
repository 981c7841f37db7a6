package copies

import (
	"errors"
	"os"
	"path/filepath"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kgo"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore/storeserver"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

var _ = Describe("A running cluster that gets an S3 bucket", Ordered, Label("tiered-s3", "slow"), fw.NeedsLocal, func() {
	var server *storeserver.Server
	BeforeAll(func() {
		var err error
		if server, err = storeserver.Start(fw.Background(), storeserver.SeaweedFS, GinkgoT().TempDir()); errors.Is(err, storeserver.ErrNotRun) {
			fw.NotRun("%v", err)
		}
		Expect(err).NotTo(HaveOccurred())
		DeferCleanup(server.Stop)
	})
	c := fw.NewCluster(fw.Setup{})
	var s site
	var topic *hwv1alpha1.Topic

	It("accepts a waiting Topic after the rolling update, even without the Secret", func(ctx SpecContext) {
		s = newSite(ctx, c, "shop", 3, "")
		s.set.Spec.TieredStorage, s.set.Spec.Pods = nil, &hwv1alpha1.PodsSpec{Env: []hwv1alpha1.EnvVar{{Name: "AWS_EC2_METADATA_DISABLED", Value: "true"}}}
		Expect(c.Local.CreateReplicaSet(ctx, s.set)).To(Succeed())
		topic = s.eventsTopic()
		Expect(c.Client.Create(ctx, topic)).To(Succeed())
		s.await(ctx, topic, fw.HaveFalse(hwv1alpha1.TopicAccepted).WithReason(hwv1alpha1.ReasonRefused))

		s.edit(ctx, func(spec *hwv1alpha1.ReplicaSetSpec) {
			spec.TieredStorage = &hwv1alpha1.TieredStorageSpec{Bucket: hwv1alpha1.Bucket{
				Provider: hwv1alpha1.ProviderS3, Bucket: hwv1alpha1.BucketName(server.Config.Bucket), Prefix: "kafka/shop",
				Endpoint: hwv1alpha1.BucketEndpoint(server.Config.Endpoint), PathStyle: true, CredentialsSecretRef: &hwv1alpha1.SecretReference{Name: "keys"},
			}}
		})
		s.await(ctx, s.set, settled, fw.HaveFalse(hwv1alpha1.ReplicaSetBucketAvailable).WithReason(hwv1alpha1.ReasonCredentialsUnavailable))
		s.await(ctx, topic, fw.HaveTrue(hwv1alpha1.TopicReady))
	})

	It("follows the Secret without a restart, and serves records from the bucket", func(ctx SpecContext) {
		keys := map[string][]byte{}
		for _, file := range fw.Must(os.ReadDir(server.Config.CredentialsDir)) {
			keys[file.Name()] = fw.Must(os.ReadFile(filepath.Join(server.Config.CredentialsDir, file.Name())))
		}
		secret := &corev1.Secret{
			ObjectMeta: metav1.ObjectMeta{Namespace: s.set.Namespace, Name: "keys"}, StringData: map[string]string{"AWS_SECRET_ACCESS_KEY": "mistyped"},
			Data: map[string][]byte{"AWS_ACCESS_KEY_ID": keys["AWS_ACCESS_KEY_ID"]},
		}
		Expect(c.Client.Create(ctx, secret)).To(Succeed())
		s.await(ctx, s.set, fw.HaveFalse(hwv1alpha1.ReplicaSetBucketAvailable).WithReason(hwv1alpha1.ReasonAccessDenied))
		secret.Data = keys
		Expect(c.Client.Update(ctx, secret)).To(Succeed())
		s.await(ctx, s.set, available, settled)

		var written ledger
		producer := s.client(ctx)
		for range 2 * volumeBytes / roundBytes {
			written.write(ctx, producer, roundBytes)
			s.expectWithinVolume(ctx)
		}
		expectRecords(ctx, s.client(ctx, kgo.ConsumeTopics(events)), offsets{}, written.endsAt(time.Now()))
		s.await(ctx, topic, fw.HaveTrue(hwv1alpha1.TopicUploadsCurrent))
	})

	It("keeps the records in the bucket until the Topic asks for their deletion", func(ctx SpecContext) {
		setTiering := func(tiering *hwv1alpha1.Tiering) {
			Eventually(ctx, func() error {
				fw.Must(c.Local.Object(topic)(ctx))
				topic.Spec.Tiering = tiering
				return c.Client.Update(ctx, topic)
			}).Should(Succeed())
		}
		admin := s.admin(ctx)
		start := func() (int64, error) {
			starts, err := admin.ListStartOffsets(ctx, events)
			return starts[events][0].Offset, errors.Join(err, starts.Error())
		}
		setTiering(nil)
		s.await(ctx, topic, fw.HaveTrue(hwv1alpha1.TopicAccepted).WithReason(hwv1alpha1.ReasonOmissionHeld))
		setTiering(&hwv1alpha1.Tiering{Mode: hwv1alpha1.TieringReadOnly})
		s.await(ctx, topic, fw.HaveTrue(hwv1alpha1.TopicAccepted))
		Expect(start()).To(BeZero())
		setTiering(&hwv1alpha1.Tiering{Mode: hwv1alpha1.TieringDeleteRemoteData})
		s.await(ctx, topic, fw.HaveTrue(hwv1alpha1.TopicAccepted))
		Eventually(ctx, start).Within(fw.Seconds(60)).Should(BeNumerically(">", 0))
		Eventually(ctx, c.Local.Object(topic)).Within(fw.Seconds(30)).ShouldNot(HaveField("Status.Conditions", ContainElement(HaveField("Type", hwv1alpha1.TopicUploadsCurrent))))
	})
})
