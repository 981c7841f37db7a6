package operations

import (
	"context"
	"maps"
	"slices"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
	"github.com/highwater-io/highwater/test/workload"
)

// The classes that hack/kubelet/volumes.sh provides for these specs, because it never reuses a volume.
const (
	sourceClass = "migration-source"
	targetClass = "migration-target"
)

func (f *fixture) startForMigration(ctx context.Context) {
	f.startWith(ctx, func(spec *hwv1alpha1.ReplicaSetSpec) {
		if fw.Flags.OwnsMachine() {
			spec.Storage.StorageClassName = new(sourceClass)
		}
		if f.Local == nil { // Only a real cluster routes a Service. The producers use this one.
			spec.Listeners = &[]hwv1alpha1.Listener{{Name: "plain", Port: specs.PortExternal}, {Name: "kept", Port: 9093, BootstrapAlias: "old-kafka-bootstrap"}}
		}
	})
	f.otherClass = f.findOtherClass(ctx)
}

// findOtherClass returns a working StorageClass that the nodes do not use. It copies theirs if necessary.
func (f *fixture) findOtherClass(ctx context.Context) string {
	var class storagev1.StorageClass
	if fw.Flags.OwnsMachine() {
		Expect(f.Client.Get(ctx, client.ObjectKey{Name: targetClass}, &class)).To(Succeed(), "run hack/kubelet/volumes.sh again")
		return class.Name
	}
	Expect(f.Client.Get(ctx, client.ObjectKey{Name: *fw.Must(f.Claim(ctx, 0)).Spec.StorageClassName}, &class)).To(Succeed())
	class.ObjectMeta = metav1.ObjectMeta{GenerateName: "highwater-e2e-"}
	Expect(f.Client.Create(ctx, &class)).To(Succeed())
	f.DeferDelete("storageclass", class.Name)
	return class.Name
}

func (f *fixture) revertMissingClass(ctx context.Context) {
	original, before := f.ReplicaSet(ctx).Spec.Storage, f.directories(ctx)
	probe := f.Key(specs.VolumeProbeName(f.ReplicaSet(ctx)))
	h, _ := f.perform(ctx, operation{name: "missing storage class and revert", changes: 3}, func() {
		f.patch(ctx, `{"storage":{"updatePolicy":"Replace","storageClassName":"missing"}}`)
		Eventually(ctx, f.Pod).WithArguments(probe.Name).Within(f.timeout()).Should(HaveField("Status.Conditions", ContainElement(And(
			HaveField("Type", corev1.PodScheduled), HaveField("Status", corev1.ConditionFalse)))))
		f.awaitAcks(ctx)
		Expect(f.ReplicaSet(ctx)).To(fw.HaveTrue(hwv1alpha1.ReplicaSetProgressing).WithReason(hwv1alpha1.ReasonReplacingVolumes))
		rs := f.ReplicaSet(ctx)
		reverted := rs.DeepCopy()
		reverted.Spec.Storage = original
		Expect(f.Client.Patch(ctx, reverted, client.MergeFrom(rs))).To(Succeed())
	})
	Expect(h.stopped()).To(BeEmpty())
	Expect(f.directories(ctx)).To(Equal(before))
	Eventually(ctx, f.Client.Get).WithArguments(probe, &corev1.PersistentVolumeClaim{}).Should(MatchError(ContainSubstring("not found")))
}

// changeClass relies on the preferred leaders being restored: all records are then verified on new volumes.
func (f *fixture) changeClass(ctx context.Context) {
	class, before := f.otherClass, f.directories(ctx)
	nodes := slices.Sorted(maps.Keys(before))
	h, report := f.perform(ctx, operation{name: "storage class change", changes: changesPerRestart * len(nodes)}, func() {
		f.patch(ctx, `{"storage":{"updatePolicy":"Replace","storageClassName":%q}}`, class)
		for _, id := range nodes {
			f.awaitNewVolume(ctx, id, before[id])
		}
	})
	Expect(h.stopped()).To(ConsistOf(nodes))
	Expect(h.mostDown()).To(Equal(1))
	for _, id := range nodes {
		Expect(fw.Must(f.Claim(ctx, id)).Spec.StorageClassName).To(HaveValue(Equal(class)))
	}
	expectPreferredLeaders(report)
	rs := f.ReplicaSet(ctx)
	Expect(rs.Status.Quorum.Voters).To(ConsistOf(voterIDs(rs)))
}

// shrinkUnreplicated must be the last spec, because perform expects every partition to have 3 replicas.
func (f *fixture) shrinkUnreplicated(ctx context.Context) {
	const partitions = 3
	before := f.directories(ctx)
	connection := []kgo.Opt{kgo.SeedBrokers(fw.BootstrapService), kgo.Dialer(f.Local.Dial)}
	var producers []*workload.Producer
	produce := func(topic string) {
		admin := kadm.NewClient(fw.Must(kgo.NewClient(connection...)))
		defer admin.Close()
		fw.Must(admin.CreateTopic(ctx, partitions, 1, nil, topic))
		for index := range int32(partitions) {
			p := workload.Run(fw.Must(workload.NewClient(nil, append(connection, kgo.RecordDeliveryTimeout(f.timeout()))...)),
				workload.Config{Topic: topic, Partition: index, Interval: 25 * time.Millisecond})
			DeferCleanup(p.Abort)
			Eventually(ctx, func() int { acked, _ := p.Acked(); return acked }).Within(f.timeout()).Should(BeNumerically(">", 0))
			producers = append(producers, p)
		}
	}
	produce("early")
	f.patch(ctx, `{"storage":{"updatePolicy":"Replace","size":"500Mi"}}`)
	Eventually(ctx, f.ReplicaSet).Within(f.timeout()).Should(HaveField("Status.Volumes.BrokerSize", "500Mi"))
	produce("late")
	for id := range int32(3) {
		f.awaitNewVolume(ctx, id, before[id])
	}
	f.awaitSettled(ctx)
	for _, p := range producers {
		Expect(p.Stop(ctx)).To(Succeed())
		Expect(fw.Must(p.VerifyWith(ctx, connection...)).Err()).To(Succeed())
	}
	f.report(ctx, workload.Verify)
}
