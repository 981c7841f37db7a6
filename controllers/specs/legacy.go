package specs

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// The first release hashed the whole generated pod. This file rebuilds that pod to recognize its revision. It shares no
// defaults with pod.go, so that those can change.

// hasLegacyRevision reports whether the first release created the pod from a spec equal to the current one.
func hasLegacyRevision(rs *hwv1alpha1.ReplicaSet, node Node, identity Identity, pod *corev1.Pod) bool {
	recorded := pod.Annotations[AnnotationRevision]
	if strings.HasPrefix(recorded, revisionPrefix) || usesNewerSettings(rs, node) || customListeners(rs, node) != nil {
		return false
	}
	for _, image := range legacyImages(rs, pod) {
		content, err := json.Marshal(legacyPodOf(rs, node, identity, image))
		if sum := sha256.Sum256(content); err == nil && hex.EncodeToString(sum[:6]) == recorded {
			return true
		}
	}
	return false
}

// usesNewerSettings reports whether the spec has pod settings that the first release could not have applied.
func usesNewerSettings(rs *hwv1alpha1.ReplicaSet, node Node) bool {
	p := canonicalPods(rs, node)
	p.Labels, p.Annotations, p.NodeSelector, p.Tolerations, p.TopologySpread = nil, nil, nil, nil, nil
	return rs.Spec.Rack != nil || Bucket(rs) != nil || Stage(rs) != hwv1alpha1.TLSOff || !equality.Semantic.DeepEqual(p, hwv1alpha1.PodsSpec{})
}

// legacyImages returns the images that the pod may have been created with. The default image of that time is known only
// from the pod, where admission may have added a mirror's prefix or a digest.
func legacyImages(rs *hwv1alpha1.ReplicaSet, pod *corev1.Pod) []string {
	if rs.Spec.Image != "" {
		return []string{rs.Spec.Image}
	}
	var images []string
	for _, c := range pod.Spec.Containers {
		for image, more := c.Image, c.Name == ContainerName; more; _, image, more = strings.Cut(image, "/") {
			tagged, _, _ := strings.Cut(image, "@")
			images = append(images, image, tagged)
		}
	}
	return images
}

type legacyPod struct {
	Labels      map[string]string
	Annotations map[string]string
	Spec        corev1.PodSpec
}

func legacyPodOf(rs *hwv1alpha1.ReplicaSet, node Node, identity Identity, image string) legacyPod {
	p, role, id := podSettings(rs, node), component(node.Role), int64(65532)
	pod := legacyPod{Labels: stringMap(p.Labels), Annotations: stringMap(p.Annotations), Spec: corev1.PodSpec{
		Hostname: PodName(rs, node.ID), Subdomain: NodesServiceName(rs),
		AutomountServiceAccountToken: new(false), EnableServiceLinks: new(false), TerminationGracePeriodSeconds: new(int64(60)),
		SecurityContext: &corev1.PodSecurityContext{
			RunAsNonRoot: new(true), RunAsUser: &id, RunAsGroup: &id, FSGroup: &id,
			FSGroupChangePolicy: new(corev1.FSGroupChangeOnRootMismatch),
			SeccompProfile:      &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault},
		},
		Containers:   []corev1.Container{legacyContainer(rs, node, identity, image)},
		NodeSelector: stringMap(p.NodeSelector), Tolerations: tolerations(p),
		Volumes: []corev1.Volume{
			{Name: "data", VolumeSource: corev1.VolumeSource{
				PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: ClaimName(rs, node.ID)},
			}},
			{Name: "config", VolumeSource: corev1.VolumeSource{
				ConfigMap: &corev1.ConfigMapVolumeSource{LocalObjectReference: corev1.LocalObjectReference{Name: ConfigMapName(rs)}},
			}},
			{Name: "podinfo", VolumeSource: corev1.VolumeSource{DownwardAPI: &corev1.DownwardAPIVolumeSource{
				Items: []corev1.DownwardAPIVolumeFile{annotationFile("format-permit", AnnotationFormatPermit)},
			}}},
		},
	}}
	maps.Copy(pod.Labels, map[string]string{
		"app.kubernetes.io/name": "highwater", "app.kubernetes.io/instance": rs.Name, labelManagedBy: ManagedBy, labelComponent: role,
		LabelReplicaSet: rs.Name, LabelNodeID: strconv.Itoa(int(node.ID)), LabelRole: role,
	})
	if node.Role.HoldsData() {
		pod.Labels[LabelServes] = "clients"
	}
	if len(p.TopologySpread) == 0 {
		p.TopologySpread = []hwv1alpha1.TopologySpread{{TopologyKey: corev1.LabelHostname}}
	}
	for _, spread := range p.TopologySpread {
		pod.Spec.TopologySpreadConstraints = append(pod.Spec.TopologySpreadConstraints, corev1.TopologySpreadConstraint{
			TopologyKey: spread.TopologyKey, MaxSkew: ptr.Deref(spread.MaxSkew, 1),
			WhenUnsatisfiable: cmp.Or(spread.WhenUnsatisfiable, corev1.ScheduleAnyway),
			LabelSelector: &metav1.LabelSelector{MatchLabels: map[string]string{
				"app.kubernetes.io/name": "highwater", LabelReplicaSet: rs.Name, LabelRole: role,
			}},
		})
	}
	return pod
}

func legacyContainer(rs *hwv1alpha1.ReplicaSet, node Node, identity Identity, image string) corev1.Container {
	probe := func(path string, period, timeout, failures int32) *corev1.Probe {
		get := &corev1.HTTPGetAction{Path: path, Port: intstr.FromString("http"), Scheme: corev1.URISchemeHTTP}
		return &corev1.Probe{
			ProbeHandler:  corev1.ProbeHandler{HTTPGet: get},
			PeriodSeconds: period, TimeoutSeconds: timeout, SuccessThreshold: 1, FailureThreshold: failures,
		}
	}
	resources, _ := specifiedResources(rs, node)
	c := corev1.Container{
		Name: ContainerName, Image: image, ImagePullPolicy: corev1.PullIfNotPresent,
		Command: []string{
			"/highwater-node", "run", "--config=/etc/highwater/node.yaml", fmt.Sprintf("--node-id=%d", node.ID),
			"--roles=" + strings.Replace(component(node.Role), "combined", "voter,data", 1),
			"--directory-id=" + identity.DirectoryID.String(),
			"--data-dir=/var/lib/highwater/data", "--metadata-dir=/var/lib/highwater/metadata",
			"--format-permit-file=/etc/podinfo/format-permit", "--termination-log=/dev/termination-log", "--listener-http=0.0.0.0:9095",
		},
		Ports:        []corev1.ContainerPort{{Name: "http", ContainerPort: 9095, Protocol: corev1.ProtocolTCP}},
		Resources:    corev1.ResourceRequirements{Requests: resources.Requests, Limits: resources.Limits},
		StartupProbe: probe("/livez", 1, 2, 600), LivenessProbe: probe("/livez", 10, 5, 6), ReadinessProbe: probe("/readyz", 2, 2, 2),
		TerminationMessagePath: "/dev/termination-log", TerminationMessagePolicy: corev1.TerminationMessageReadFile,
		SecurityContext: &corev1.SecurityContext{
			AllowPrivilegeEscalation: new(false), ReadOnlyRootFilesystem: new(true), RunAsNonRoot: new(true),
			Capabilities:   &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}},
			SeccompProfile: &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault},
		},
		VolumeMounts: []corev1.VolumeMount{
			{Name: "data", MountPath: "/var/lib/highwater"},
			{Name: "config", MountPath: "/etc/highwater", ReadOnly: true},
			{Name: "podinfo", MountPath: "/etc/podinfo", ReadOnly: true},
		},
	}
	listen := func(name string, port int32) {
		c.Ports = append(c.Ports, corev1.ContainerPort{Name: name, ContainerPort: port, Protocol: corev1.ProtocolTCP})
		c.Command = append(c.Command,
			fmt.Sprintf("--listener-%s=0.0.0.0:%d", name, port), fmt.Sprintf("--advertised-%s=%s:%d", name, Host(rs, node.ID), port))
	}
	if node.Role.Votes() {
		listen("controller", 9093)
		c.Command = append(c.Command, "--await-permit-withdrawal")
	}
	if node.Role.HoldsData() {
		listen("internal", 9094)
		listen("external", 9092)
	}
	return c
}
