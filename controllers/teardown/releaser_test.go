package teardown

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/go-logr/logr"
	. "github.com/onsi/gomega"
	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/yaml"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/testkit/checkout"
	"github.com/highwater-io/highwater/internal/testkit/testenv"
	"github.com/highwater-io/highwater/internal/testkit/wait"
)

const foreignFinalizer = "example.com/backup"

var (
	adminConfig *rest.Config
	admin       client.Client
)

func TestMain(m *testing.M) {
	log.SetLogger(logr.Discard())
	os.Exit(testenv.Run(m, func(config *rest.Config) {
		err := hwv1alpha1.AddToScheme(scheme.Scheme)
		if err == nil {
			admin, err = client.New(config, client.Options{})
		}
		if err != nil {
			panic(err)
		}
		adminConfig = config
	}))
}

// fixture is a namespace with one object of each kind, and a Releaser that has the shipped rules as a Role in it. No
// namespace controller runs, so a deleted namespace stays in the state in which the Releaser has to act.
type fixture struct {
	*WithT
	*Releaser
	namespace *corev1.Namespace
	objects   []client.Object
	pod       *corev1.Pod
}

func newFixture(t *testing.T) *fixture {
	ctx := t.Context()
	f := &fixture{WithT: NewWithT(t), namespace: &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{GenerateName: "team-"}}}
	f.SetDefaultEventuallyTimeout(wait.Scaled(time.Minute))
	f.Expect(admin.Create(ctx, f.namespace)).To(Succeed())
	namespace, user := f.namespace.Name, "operator-"+f.namespace.Name
	read := func(path string, into any) {
		text, err := os.ReadFile(filepath.Join(checkout.Root(), "config", path))
		f.Expect(err).NotTo(HaveOccurred())
		f.Expect(yaml.Unmarshal(text, into)).To(Succeed())
	}
	for _, sample := range []string{"replicaset.yaml", "partition.yaml", "topics/payments.yaml"} {
		o := &unstructured.Unstructured{}
		read("samples/"+sample, o)
		o.SetNamespace(namespace)
		o.SetFinalizers([]string{finalizerPrefix + "topic", foreignFinalizer})
		f.objects = append(f.objects, o)
	}
	f.pod = &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "logs-0", Labels: map[string]string{specs.LabelReplicaSet: "logs"}},
		Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "node", Image: "highwater"}}},
	}
	var shipped rbacv1.ClusterRole
	read("rbac/role.yaml", &shipped)
	named := metav1.ObjectMeta{Namespace: namespace, Name: "operator"}
	for _, o := range append(slices.Clone(f.objects), f.pod, &rbacv1.Role{ObjectMeta: named, Rules: shipped.Rules}, &rbacv1.RoleBinding{
		ObjectMeta: named, RoleRef: rbacv1.RoleRef{Kind: "Role", Name: named.Name}, Subjects: []rbacv1.Subject{{Kind: "User", Name: user}},
	}) {
		f.Expect(admin.Create(ctx, o)).To(Succeed())
	}
	f.Eventually(func() (bool, error) {
		review := &authorizationv1.SubjectAccessReview{Spec: authorizationv1.SubjectAccessReviewSpec{
			User: user, ResourceAttributes: &authorizationv1.ResourceAttributes{Namespace: namespace, Verb: "list", Resource: "pods"},
		}}
		err := admin.Create(ctx, review)
		return review.Status.Allowed, err
	}).Should(BeTrue(), "the authorizer has seen the Role")

	config := rest.CopyConfig(adminConfig)
	config.Impersonate.UserName = user
	var err error
	f.Releaser, err = New(config, scheme.Scheme)
	f.Expect(err).NotTo(HaveOccurred())
	return f
}

func (f *fixture) finalizers(ctx context.Context, objects ...client.Object) (all [][]string) {
	for _, o := range objects {
		f.Expect(admin.Get(ctx, client.ObjectKeyFromObject(o), o)).To(Succeed())
		all = append(all, o.GetFinalizers())
	}
	return all
}

func TestDeletingANamespaceRemovesOnlyOurFinalizersFromIt(t *testing.T) {
	f, other := newFixture(t), newFixture(t)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { f.Run(ctx, []string{f.namespace.Name}); close(done) }()
	defer func() { cancel(); <-done }()

	f.Expect(admin.Delete(ctx, f.namespace)).To(Succeed())
	f.Eventually(func() [][]string { return f.finalizers(ctx, f.objects...) }).Should(HaveEach(ConsistOf(foreignFinalizer)))
	f.Eventually(func() [][]string { return f.finalizers(ctx, f.pod) }).Should(HaveEach(BeEmpty()))
	f.Expect(other.finalizers(ctx, other.objects...)).To(HaveEach(HaveLen(2)))

	reconcilers := f.HideReleased(admin)
	for i, o := range f.objects {
		f.Expect(reconcilers.Get(ctx, client.ObjectKeyFromObject(o), o)).To(MatchError(apierrors.IsNotFound, "IsNotFound"))
		f.Expect(reconcilers.Get(ctx, client.ObjectKeyFromObject(other.objects[i]), other.objects[i])).To(Succeed())
	}
}

func TestShutdownReleasesOnlyATerminatingNamespace(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	stopped, cancel := context.WithCancel(ctx)
	cancel()
	f.Run(stopped, []string{f.namespace.Name})
	f.Expect(f.finalizers(ctx, f.objects...)).To(HaveEach(HaveLen(2)))

	f.Expect(admin.Delete(ctx, f.namespace)).To(Succeed())
	f.Eventually(func() [][]string {
		f.Run(stopped, []string{f.namespace.Name})
		return f.finalizers(ctx, f.objects...)
	}).Should(HaveEach(ConsistOf(foreignFinalizer)))
}

// failingPatches rejects the patches of one kind.
type failingPatches struct {
	client.Client
	kind string
}

func (c failingPatches) Patch(ctx context.Context, o client.Object, patch client.Patch, options ...client.PatchOption) error {
	if o.GetObjectKind().GroupVersionKind().Kind == c.kind {
		return errors.New("unavailable")
	}
	return c.Client.Patch(ctx, o, patch, options...)
}

func TestAPodIsHeldUntilEveryObjectIsReleased(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	working := f.client
	f.client = failingPatches{working, hwv1alpha1.KindPartition}
	f.Expect(f.sweep(ctx, f.namespace.Name)).To(MatchError(ContainSubstring("Partition orders")))
	f.Expect(f.finalizers(ctx, f.pod)).To(HaveEach(ConsistOf(holdFinalizer)))

	f.client = working
	f.Expect(f.sweep(ctx, f.namespace.Name)).To(Succeed())
	f.Expect(f.finalizers(ctx, f.objects...)).To(HaveEach(ConsistOf(foreignFinalizer)))
	f.Expect(f.finalizers(ctx, f.pod)).To(HaveEach(BeEmpty()))
}
