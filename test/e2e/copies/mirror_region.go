package copies

import (
	"context"
	"fmt"
	"net"
	"strconv"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/highwatertest"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
	"github.com/highwater-io/highwater/test/workload"
)

// regionSASLPort is the listener for Mirrors. The specs' own clients are anonymous super users on the default port.
const regionSASLPort = 9096

// region is a ReplicaSet with a User for the other region's Mirror.
type region struct {
	*fw.Cluster
	set    *hwv1alpha1.ReplicaSet
	reader *hwv1alpha1.User
}

func createRegion(ctx context.Context, c *fw.Cluster, name string, brokers int32) region {
	GinkgoHelper()
	set := highwatertest.NewReplicaSet(c.Namespace, name, brokers)
	set.Spec.Quorum = hwv1alpha1.QuorumSpec{Voters: 3, Mode: hwv1alpha1.QuorumCombined}
	set.Spec.TLS = &hwv1alpha1.TLSSpec{}
	set.Spec.Authorization = &hwv1alpha1.AuthorizationSpec{SuperUsers: []string{"User:ANONYMOUS"}}
	set.Spec.Listeners = &[]hwv1alpha1.Listener{
		{Name: "plain", Port: specs.PortExternal},
		{Name: "sasl", Port: regionSASLPort, Authentication: []hwv1alpha1.AuthenticationMethod{hwv1alpha1.AuthenticationScramSHA512}},
	}
	r := region{c, set, highwatertest.NewUser(set, name+"-reader")}
	r.reader.Spec.ACLs = readerACLs(hwv1alpha1.OperationRead, hwv1alpha1.OperationDescribeConfigs)
	Expect(c.Local.CreateReplicaSet(ctx, set)).To(Succeed())
	Expect(c.Local.CreateUser(ctx, r.reader)).To(Succeed())
	return r
}

func readerACLs(onTopics ...hwv1alpha1.ACLOperation) []hwv1alpha1.ACLRule {
	return []hwv1alpha1.ACLRule{
		{Resource: hwv1alpha1.ACLResource{Type: hwv1alpha1.ResourceTopic, Name: "*"}, Operations: onTopics},
		{Resource: hwv1alpha1.ACLResource{Type: hwv1alpha1.ResourceGroup, Name: "*"}, Operations: []hwv1alpha1.ACLOperation{hwv1alpha1.OperationDescribe}},
	}
}

// edit patches an object as a user would, whatever has changed since it was read.
func edit(ctx context.Context, c *fw.Cluster, object client.Object, change func()) {
	GinkgoHelper()
	before := object.DeepCopyObject().(client.Object)
	change()
	Expect(c.Client.Patch(ctx, object, client.MergeFrom(before))).To(Succeed())
}

// mirrorOf returns a Mirror into r of all topics of source.
func (r region) mirrorOf(ctx context.Context, source region) *hwv1alpha1.Mirror {
	var bootstrap []string
	for id := range source.set.Spec.Replicas {
		bootstrap = append(bootstrap, net.JoinHostPort(specs.Host(source.set, id), strconv.Itoa(regionSASLPort)))
	}
	return &hwv1alpha1.Mirror{
		ObjectMeta: metav1.ObjectMeta{Namespace: r.Namespace, Name: "from-" + source.set.Name},
		Spec: hwv1alpha1.MirrorSpec{
			ReplicaSetRef: hwv1alpha1.LocalReplicaSetReference{Name: r.set.Name},
			Topics:        hwv1alpha1.NameSelector{Include: []hwv1alpha1.NamePattern{".*"}},
			Source: hwv1alpha1.MirrorSource{BootstrapServers: bootstrap, SASL: &hwv1alpha1.MirrorSASL{
				Mechanism: "ScramSHA512", Username: string(source.secret(ctx).Data[hwv1alpha1.UserKeyUsername]),
				PasswordSecretRef: hwv1alpha1.PasswordSecretReference{Name: hwv1alpha1.ObjectName(source.reader.Status.SecretName)},
			}},
		},
	}
}

// secret returns the Secret of the region's reader.
func (r region) secret(ctx context.Context) *corev1.Secret {
	GinkgoHelper()
	secret := &corev1.Secret{}
	Expect(r.Client.Get(ctx, r.Key(r.reader.Status.SecretName), secret)).To(Succeed())
	return secret
}

func (r region) labelSecret(ctx context.Context) {
	GinkgoHelper()
	fw.Must(r.Kubectl(ctx, "-n", r.Namespace, "label", "secret", r.reader.Status.SecretName, hwv1alpha1.MirrorSourceLabel+"=true"))
}

func (r region) hibernate(ctx context.Context, asleep bool) {
	GinkgoHelper()
	edit(ctx, r.Cluster, r.set, func() { r.set.Spec.Hibernate = asleep })
	if !asleep {
		Expect(r.Local.WaitFor(ctx, r.set, fw.HaveTrue(hwv1alpha1.ReplicaSetReady))).To(Succeed())
		return
	}
	Eventually(ctx, func() []corev1.Pod {
		return r.ListPods(ctx, client.InNamespace(r.Namespace), client.MatchingLabels{specs.LabelReplicaSet: r.set.Name})
	}).Within(fw.Seconds(120)).Should(BeEmpty())
}

func (r region) seeds(ctx context.Context) []string {
	GinkgoHelper()
	return fw.Must(r.Local.Bootstrap(ctx, r.set))
}

// client returns a client that is closed after the spec.
func (r region) client(ctx context.Context, options ...kgo.Opt) *kgo.Client {
	GinkgoHelper()
	cl := fw.Must(workload.NewClient(r.seeds(ctx), options...))
	DeferCleanup(cl.Close)
	return cl
}

func (r region) admin(ctx context.Context) *kadm.Client { return kadm.NewClient(r.client(ctx)) }

// produce writes records to partition 0, and returns the offset of the first.
func produce(ctx context.Context, cl *kgo.Client, topic, prefix string, count int) (int64, error) {
	records := make([]*kgo.Record, count)
	for i := range records {
		records[i] = &kgo.Record{Topic: topic, Value: fmt.Appendf(nil, "%s-%d", prefix, i), Headers: []kgo.RecordHeader{{Key: "from", Value: []byte(prefix)}}}
	}
	if err := cl.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return 0, err
	}
	return records[0].Offset, nil
}

// read returns a line for each record and transaction marker of partition 0.
func (r region) read(ctx context.Context, topic string, options ...kgo.Opt) (lines []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, fw.Seconds(10))
	defer cancel()
	records, err := workload.ReadPartition(ctx, topic, 0, append(options, kgo.SeedBrokers(r.seeds(ctx)...), kgo.KeepControlRecords())...)
	for _, record := range records {
		lines = append(lines, fmt.Sprintf("%d %d %q %q %v", record.Offset, record.Timestamp.UnixMilli(), record.Key, record.Value, record.Headers))
	}
	return lines, err
}

// awaitCopy waits until r has exactly the records of source.
func (r region) awaitCopy(ctx context.Context, source region, topic string) {
	GinkgoHelper()
	Eventually(ctx, r.read).WithArguments(topic).Within(fw.Seconds(90)).Should(Equal(fw.Must(source.read(ctx, topic))))
}

func (r region) awaitOffset(ctx context.Context, member workload.Member, offset int64) {
	GinkgoHelper()
	admin := r.admin(ctx)
	Eventually(ctx, func() (int64, error) {
		offsets, err := admin.FetchOffsets(ctx, member.Group)
		return offsets[member.Topic][0].At, err
	}).Within(fw.Seconds(60)).Should(Equal(offset))
}
