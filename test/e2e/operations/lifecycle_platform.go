package operations

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/highwater-io/highwater/controllers/specs"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

// expectRestricted checks that the profile is enforced; otherwise running under it would prove nothing.
func (f *lifecycleFixture) expectRestricted(ctx context.Context) {
	f.RequireOwnInstallation()
	for _, namespace := range []string{fw.SystemNamespace, f.Namespace} {
		pod := &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "not-restricted"},
			Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "c", Image: fw.Flags.ClientImage}}},
		}
		Expect(f.Client.Create(ctx, pod, client.DryRunAll)).To(And(
			MatchError(apierrors.IsForbidden, "IsForbidden"), MatchError(ContainSubstring(`PodSecurity "restricted`))), namespace)
	}
}

func (f *lifecycleFixture) expectRBACFits(ctx context.Context) {
	f.RequireOwnInstallation()
	Expect(f.Kubectl(ctx, "-n", fw.SystemNamespace, "logs", "-l", "app.kubernetes.io/component=operator", "--tail=-1")).
		NotTo(Or(ContainSubstring("is forbidden: User"), ContainSubstring("forbidden: violates PodSecurity")))
	operator := "--as=system:serviceaccount:" + fw.SystemNamespace + ":" + fw.OperatorName
	for request, want := range map[string]string{
		// The operator manages the Secrets of certificates and Users, and RBAC cannot limit it to its own.
		"get secrets": "yes", "list secrets": "yes", "watch secrets": "yes",
		"create secrets": "yes", "update secrets": "yes", "delete secrets": "yes",
		"patch secrets": "no", "deletecollection secrets": "no",
		"create roles.rbac.authorization.k8s.io": "no", "list nodes": "no", "delete persistentvolumes": "no",
	} {
		verb, resource, _ := strings.Cut(request, " ")
		out, err := f.Kubectl(ctx, "auth", "can-i", "--all-namespaces", operator, verb, resource) // exits 1 for "no"
		Expect(strings.TrimSpace(out)).To(Equal(want), "%s: %v", request, err)
	}
}

func (f *lifecycleFixture) expectNamesResolve(ctx context.Context) {
	rs := f.ReplicaSet(ctx)
	Expect(rs.Status.Listeners).NotTo(BeEmpty())
	Expect(rs.Status.Listeners[0].Bootstrap).To(Equal(specs.BootstrapAddress(rs)))
	var service corev1.Service
	Expect(f.Client.Get(ctx, f.Key(specs.BootstrapServiceName(rs)), &service)).To(Succeed())
	want := map[string]string{service.Name + "." + f.Namespace + ".svc": service.Spec.ClusterIP}
	for id, pod := range f.NodePods(ctx) {
		want[specs.Host(rs, id)] = pod.Status.PodIP
	}
	for name, address := range want {
		// DNS caches negative responses for a few seconds.
		Eventually(ctx, func() (string, error) { return f.Exec(ctx, fw.ToolsPod, "resolve", name) }).Should(Equal(address), name)
	}
}

func (f *lifecycleFixture) expectProbesPass(ctx context.Context) {
	for _, pod := range f.NodePods(ctx) {
		for _, path := range []string{"/livez", "/readyz"} {
			url := fmt.Sprintf("http://%s:%d%s", pod.Status.PodIP, specs.PortHTTP, path)
			Expect(f.Exec(ctx, fw.ToolsPod, "get", url)).To(HavePrefix("200"), "%s of %s", path, pod.Name)
		}
		c := pod.Spec.Containers[0]
		Expect([]*corev1.Probe{c.StartupProbe, c.LivenessProbe, c.ReadinessProbe}).To(HaveEach(Not(BeNil())), pod.Name)
		Expect(pod.Status.ContainerStatuses[0].RestartCount).To(BeZero(), "restarts of %s", pod.Name)
	}
}

func (f *lifecycleFixture) scaleOperator(ctx context.Context, replicas int) {
	fw.Must(f.Kubectl(ctx, "-n", fw.SystemNamespace, "scale", "deployment", fw.OperatorName, "--replicas", strconv.Itoa(replicas)))
	f.AwaitOperator(ctx)
	Eventually(ctx, func() []corev1.Pod {
		return f.ListPods(ctx, client.InNamespace(fw.SystemNamespace), fw.OperatorLabels)
	}).Should(HaveLen(replicas))
}
