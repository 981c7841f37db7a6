package framework

import (
	"context"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/highwater-io/highwater/test/e2e/cluster"
)

// PodUser is the UID and GID of node and client pods.
const PodUser int64 = 65532

// ClientLabel is the key of a label on every client pod.
const ClientLabel = "e2e.highwater.dev/client"

// ClientPod describes a pod that runs test/e2e/client. It needs real kubelets.
type ClientPod struct {
	Name string
	Args []string
	// Claim is mounted at /volume.
	Claim string
	// Secret is mounted at /secret.
	Secret string
	// FSGroup sets the pod's fsGroup. Without it, mounting leaves the volume's ownership unchanged.
	FSGroup bool
	// Host and AvoidHost constrain the Kubernetes Node. Set at most one.
	Host, AvoidHost string
}

func (p ClientPod) manifest(namespace string) *corev1.Pod {
	spec := corev1.PodSpec{
		RestartPolicy:                 corev1.RestartPolicyNever,
		AutomountServiceAccountToken:  new(false),
		TerminationGracePeriodSeconds: new(int64(5)),
		SecurityContext: &corev1.PodSecurityContext{
			RunAsNonRoot: new(true), RunAsUser: new(PodUser), RunAsGroup: new(PodUser),
			SeccompProfile: &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault},
		},
		Containers: []corev1.Container{{
			Name: "client", Image: Flags.ClientImage, ImagePullPolicy: corev1.PullIfNotPresent, Args: p.Args,
			SecurityContext: &corev1.SecurityContext{
				AllowPrivilegeEscalation: new(false), ReadOnlyRootFilesystem: new(true),
				Capabilities: &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}},
			},
		}},
	}
	if p.FSGroup {
		spec.SecurityContext.FSGroup = new(PodUser)
	}
	if p.Claim != "" {
		spec.Volumes = []corev1.Volume{{Name: "volume", VolumeSource: corev1.VolumeSource{
			PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: p.Claim},
		}}}
		spec.Containers[0].VolumeMounts = []corev1.VolumeMount{{Name: "volume", MountPath: "/volume"}}
	}
	if p.Secret != "" {
		spec.Volumes = append(spec.Volumes, corev1.Volume{Name: "secret", VolumeSource: corev1.VolumeSource{Secret: &corev1.SecretVolumeSource{SecretName: p.Secret}}})
		spec.Containers[0].VolumeMounts = append(spec.Containers[0].VolumeMounts, corev1.VolumeMount{Name: "secret", MountPath: "/secret"})
	}
	operator, host := corev1.NodeSelectorOpIn, p.Host
	if p.AvoidHost != "" {
		operator, host = corev1.NodeSelectorOpNotIn, p.AvoidHost
	}
	if host != "" {
		spec.Affinity = &corev1.Affinity{NodeAffinity: &corev1.NodeAffinity{
			RequiredDuringSchedulingIgnoredDuringExecution: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{{
				MatchFields: []corev1.NodeSelectorRequirement{{Key: metav1.ObjectNameField, Operator: operator, Values: []string{host}}},
			}}},
		}}
	}
	return &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: p.Name, Labels: map[string]string{ClientLabel: "true"}}, Spec: spec}
}

// StartClientPod creates a pod and waits until it is ready.
func (c *Cluster) StartClientPod(ctx context.Context, p ClientPod) {
	GinkgoHelper()
	Expect(c.Client.Create(ctx, p.manifest(c.Namespace))).To(Succeed())
	Eventually(ctx, c.Pod).WithArguments(p.Name).Within(Seconds(120)).Should(Satisfy(cluster.IsReady))
}

// RunClientPod runs a pod to successful completion and returns its output.
func (c *Cluster) RunClientPod(ctx context.Context, p ClientPod) string {
	GinkgoHelper()
	pod := p.manifest(c.Namespace)
	Expect(c.Client.Create(ctx, pod)).To(Succeed())
	out := c.awaitSucceeded(ctx, p.Name)
	c.DeletePod(ctx, pod)
	return out
}

func (c *Cluster) awaitSucceeded(ctx context.Context, name string) (output string) {
	GinkgoHelper()
	Eventually(ctx, c.Pod).WithArguments(name).Should(HaveField("Status.Phase", BeElementOf(corev1.PodSucceeded, corev1.PodFailed)))
	output = Must(c.Kubectl(ctx, "-n", c.Namespace, "logs", name))
	Expect(c.Pod(ctx, name)).To(HaveField("Status.Phase", corev1.PodSucceeded), "output of %s: %s", name, output)
	return strings.TrimSpace(output)
}

// Exec runs a command of test/e2e/client in a running client pod.
func (c *Cluster) Exec(ctx context.Context, pod string, args ...string) (string, error) {
	out, err := c.Kubectl(ctx, append([]string{"-n", c.Namespace, "exec", pod, "--", "/client"}, args...)...)
	return strings.TrimSpace(out), err
}
