package security

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"os"
	"path/filepath"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/wire/mtls"
	"github.com/highwater-io/highwater/pkg/highwatertest"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

// label selects the specs of this package.
var label = Label("security")

// newReplicaSet returns the sample ReplicaSet with 3 combined nodes, open to anonymous clients.
func newReplicaSet(c *fw.Cluster) *hwv1alpha1.ReplicaSet {
	GinkgoHelper()
	rs := &hwv1alpha1.ReplicaSet{}
	Expect(yaml.UnmarshalStrict(fw.Must(os.ReadFile(filepath.Join(fw.Path(fw.Samples), "replicaset.yaml"))), rs)).To(Succeed())
	rs.Namespace = c.Namespace
	rs.Spec.Quorum = hwv1alpha1.QuorumSpec{Voters: 3, Mode: hwv1alpha1.QuorumCombined}
	rs.Spec.UpdateStrategy = &hwv1alpha1.UpdateStrategy{MinReadySeconds: new(int32(0))}
	rs.Spec.TLS = &hwv1alpha1.TLSSpec{}
	return rs
}

// start creates the ReplicaSet and the Partition fw.Topic, and waits until they are healthy.
func start(ctx context.Context, c *fw.Cluster, rs *hwv1alpha1.ReplicaSet) {
	GinkgoHelper()
	Expect(c.Client.Create(ctx, rs)).To(Succeed())
	Expect(c.Client.Create(ctx, highwatertest.NewPartition(rs, fw.Topic, 3))).To(Succeed())
	Eventually(ctx, c.Healthy).Within(fw.Seconds(180)).Should(Succeed())
}

// startWithoutTLS is start for a cluster as release 0.4.0 ran it. It is paused, which holds back the migration to mutual TLS.
func startWithoutTLS(ctx context.Context, c *fw.Cluster) {
	GinkgoHelper()
	rs := newReplicaSet(c)
	rs.Spec.TLS, rs.Spec.Hibernate, rs.Spec.Paused = nil, true, true
	Expect(c.Client.Create(ctx, rs)).To(Succeed())
	Eventually(ctx, c.ReplicaSet).Should(fw.HaveFalse(hwv1alpha1.ReplicaSetReady).WithReason(hwv1alpha1.ReasonHibernated))
	Expect(c.Client.Status().Patch(ctx, rs, client.RawPatch(types.MergePatchType, []byte(`{"status": {"tls": null}}`)))).To(Succeed())
	editReplicaSet(ctx, c, func(spec *hwv1alpha1.ReplicaSetSpec) { spec.Hibernate = false })
	Expect(c.Client.Create(ctx, highwatertest.NewPartition(rs, fw.Topic, 3))).To(Succeed())
	Eventually(ctx, c.Healthy).Within(fw.Seconds(180)).Should(Succeed())
}

// editReplicaSet patches the ReplicaSet's spec.
func editReplicaSet(ctx context.Context, c *fw.Cluster, edit func(*hwv1alpha1.ReplicaSetSpec)) {
	GinkgoHelper()
	before := c.ReplicaSet(ctx)
	after := before.DeepCopy()
	edit(&after.Spec)
	Expect(c.Client.Patch(ctx, after, client.MergeFrom(before))).To(Succeed())
}

// readSecret waits for a Secret and returns it.
func readSecret(ctx context.Context, c *fw.Cluster, name string) *corev1.Secret {
	GinkgoHelper()
	secret := &corev1.Secret{}
	Eventually(ctx, func() error { return c.Client.Get(ctx, c.Key(name), secret) }).Should(Succeed())
	return secret
}

// clientTLS returns the configuration of a client that trusts the CAs that are published now.
func clientTLS(ctx context.Context, c *fw.Cluster) *tls.Config {
	GinkgoHelper()
	key, published := c.Key(specs.CAConfigMapName(c.ReplicaSet(ctx))), &corev1.ConfigMap{}
	Eventually(ctx, func() error { return c.Client.Get(ctx, key, published) }).Should(Succeed())
	pool := x509.NewCertPool()
	Expect(pool.AppendCertsFromPEM([]byte(published.Data[mtls.CAFile]))).To(BeTrue())
	return &tls.Config{RootCAs: pool, MinVersion: tls.VersionTLS12}
}
