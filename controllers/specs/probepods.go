package specs

import (
	"cmp"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/pkg/release"
)

// AnnotationProbeFor identifies the spec, and the volume or format version, that a probe tests.
const AnnotationProbeFor = labelPrefix + "probe-for"

// VolumeProbeName is the name of both objects of VolumeProbe.
func VolumeProbeName(rs metav1.Object) string { return rs.GetName() + "-volume-probe" }

// ImageProbeName is the name of the pod of ImageProbe.
func ImageProbeName(rs metav1.Object) string { return rs.GetName() + "-image-probe" }

// VolumeProbe builds a PVC like the one that the node would get, and a pod that mounts it and exits. A class with
// WaitForFirstConsumer provisions nothing without a pod.
func (d Defaults) VolumeProbe(rs *resolved.ReplicaSet, node Node) (*corev1.PersistentVolumeClaim, *corev1.Pod, error) {
	name, subject := VolumeProbeName(rs), DescribeVolume(rs, node)
	claim := &corev1.PersistentVolumeClaim{ObjectMeta: probeMeta(rs, name, subject, map[string]string{}), Spec: claimSpec(rs, node)}
	SetClaimMetadata(rs, &claim.ObjectMeta)
	pod, err := d.probePod(rs, node, name, subject, "--help")
	if err != nil {
		return nil, nil, err
	}
	pod.Spec.Containers[0].VolumeMounts = []corev1.VolumeMount{{Name: "data", MountPath: volumeDir}}
	pod.Spec.Volumes = []corev1.Volume{{Name: "data", VolumeSource: corev1.VolumeSource{
		PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: name},
	}}}
	return claim, pod, nil
}

// ImageProbe builds a pod without volumes that exits with 0 if the spec's image supports a format version, and otherwise
// with ExitBadFlags.
func (d Defaults) ImageProbe(rs *resolved.ReplicaSet, node Node, version release.Version) (*corev1.Pod, error) {
	return d.probePod(rs, node, ImageProbeName(rs), formatFlag(version), "run", formatFlag(version), "--help")
}

func probeMeta(rs *resolved.ReplicaSet, name, subject string, annotations map[string]string) metav1.ObjectMeta {
	meta := ChildMeta(rs, name)
	meta.Labels, meta.Annotations = map[string]string{labelManagedBy: ManagedBy}, annotations
	meta.Annotations[AnnotationProbeFor] = fmt.Sprintf("generation %d: %s", rs.Generation, subject)
	return meta
}

// probePod builds a pod that runs the node's binary once. It may run wherever the node may. It has none of the nodes'
// labels, so that no Service, PodDisruptionBudget or anti-affinity term selects it.
func (d Defaults) probePod(rs *resolved.ReplicaSet, node Node, name, subject string, args ...string) (*corev1.Pod, error) {
	like, err := d.podSpec(rs, node, Identity{})
	if err != nil {
		return nil, fmt.Errorf("build pod %s: %w", name, err)
	}
	// A quota can require both requests and limits.
	small := corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("100m"), corev1.ResourceMemory: resource.MustParse("128Mi")}
	c := like.Containers[0]
	return &corev1.Pod{ObjectMeta: probeMeta(rs, name, subject, stringMap(podSettings(rs, node).Annotations)), Spec: corev1.PodSpec{
		RestartPolicy:                corev1.RestartPolicyNever,
		ServiceAccountName:           like.ServiceAccountName,
		AutomountServiceAccountToken: new(false),
		SecurityContext:              like.SecurityContext,
		ImagePullSecrets:             like.ImagePullSecrets,
		NodeSelector:                 like.NodeSelector,
		Tolerations:                  like.Tolerations,
		Affinity:                     &corev1.Affinity{NodeAffinity: cmp.Or(like.Affinity, &corev1.Affinity{}).NodeAffinity},
		Containers: []corev1.Container{{
			Name: c.Name, Image: c.Image, ImagePullPolicy: c.ImagePullPolicy, SecurityContext: c.SecurityContext,
			Command:   append([]string{c.Command[0]}, args...),
			Resources: corev1.ResourceRequirements{Requests: small, Limits: small},
		}},
	}}, nil
}
