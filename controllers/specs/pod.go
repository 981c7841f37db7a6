package specs

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/pkg/release"
)

// Where a node finds its files.
const (
	volumeDir     = "/var/lib/highwater"
	dataDir       = volumeDir + "/data"
	metadataDir   = volumeDir + "/metadata"
	configDir     = "/etc/highwater"
	podInfoDir    = "/etc/podinfo"
	formatPermit  = "format-permit"
	rackFile      = "rack"
	terminationIn = "/dev/termination-log"
)

// ContainerName is the name of a node's only container.
const ContainerName = "node"

// ExitBadFlags is the code that a node exits with when it rejects its flags or node.yaml.
const ExitBadFlags = 2

// ExitBadVolume is the code that a node exits with when its volume is not the one it should have.
const ExitBadVolume = 78

// terminationGraceSeconds is the default of pods.terminationGracePeriodSeconds.
const terminationGraceSeconds int64 = 60

// Defaults are the operator's settings for new pods. They are not part of a pod's revision.
type Defaults struct {
	// Image is used if the spec has none.
	Image string
	// PlatformAssignsIDs omits the default user and group IDs, as OpenShift's restricted-v2 policy requires.
	PlatformAssignsIDs bool
}

// Pod is Defaults.Pod with defaultImage as the only setting.
func Pod(rs *resolved.ReplicaSet, node Node, identity Identity, defaultImage string) (*corev1.Pod, error) {
	return Defaults{Image: defaultImage}.Pod(rs, node, identity)
}

// Pod builds a node's pod for the volume with the given identity. The pod may format the volume only if the cluster has
// not seen it yet, and only with its own directory id.
func (d Defaults) Pod(rs *resolved.ReplicaSet, node Node, identity Identity) (*corev1.Pod, error) {
	p := podSettings(rs, node)
	pod := &corev1.Pod{ObjectMeta: ChildMeta(rs, PodName(rs, node.ID))}
	pod.Labels, pod.Annotations = stringMap(p.Labels), stringMap(p.Annotations)
	maps.Copy(pod.Labels, operatorLabels(rs, node))
	if node.Role.HoldsData() && tlsSettingsOf(rs).Authorization == hwv1alpha1.AuthorizationEnforce {
		pod.Labels[LabelRestrictedMetrics] = "true" // It describes the process, so Repair does not add it.
	}
	var err error
	if pod.Spec, err = d.podSpec(rs, node, identity); err != nil {
		return nil, fmt.Errorf("build pod %s: %w", pod.Name, err)
	}
	if pod.Annotations[AnnotationRevision], err = revision(rs, node); err != nil {
		return nil, err
	}
	pod.Annotations[annotationSecureDefaults] = "true"
	if at := restartedAt(rs); at != "" {
		pod.Annotations[AnnotationRestartedAt] = at
	}
	if hasRack(rs, node) {
		pod.Annotations[AnnotationRackKey] = rackKey(rs)
	}
	maps.Copy(pod.Labels, listenerLabels(pod))
	if err := addTiering(rs, pod); err != nil {
		return nil, err
	}
	if !identity.Formatted {
		pod.Annotations[AnnotationFormatPermit] = identity.DirectoryID.String()
	}
	return pod, nil
}

// podSettings returns a copy of spec.pods, with spec.quorum.scheduling for a dedicated voter.
func podSettings(rs *resolved.ReplicaSet, node Node) hwv1alpha1.PodsSpec {
	p := *cmp.Or(rs.Spec.Pods.DeepCopy(), &hwv1alpha1.PodsSpec{})
	if hasOwnScheduling(rs, node) {
		own := rs.Spec.Quorum.Scheduling.DeepCopy()
		p.NodeSelector, p.Tolerations, p.TopologySpread = own.NodeSelector, own.Tolerations, own.TopologySpread
		p.Affinity, p.PriorityClassName = own.Affinity, own.PriorityClassName
	}
	return p
}

func hasOwnScheduling(rs *resolved.ReplicaSet, node Node) bool {
	return node.Role == hwv1alpha1.RoleVoter && rs.Spec.Quorum.Scheduling != nil
}

// podsField returns the path of the spec's field that sets a field of podSettings.
func podsField(ownScheduling bool, name string) string {
	if ownScheduling && slices.Contains([]string{"nodeSelector", "tolerations", "topologySpread", "affinity", "priorityClassName"}, name) {
		return "spec.quorum.scheduling." + name
	}
	return "spec.pods." + name
}

func rackKey(rs *resolved.ReplicaSet) string {
	if rs.Spec.Rack == nil {
		return ""
	}
	return rs.Spec.Rack.TopologyKey
}

func hasRack(rs *resolved.ReplicaSet, node Node) bool {
	return rs.Spec.Rack != nil && node.Role.HoldsData()
}

func stringMap[T ~string](from map[string]T) map[string]string {
	to := make(map[string]string, len(from))
	for key, value := range from {
		to[key] = string(value)
	}
	return to
}

func operatorLabels(rs metav1.Object, node Node) map[string]string {
	labels := nodeLabels(rs, node)
	labels[LabelReplicaSetUID] = string(rs.GetUID())
	if node.Role.HoldsData() {
		labels[LabelServes] = "clients"
	}
	return labels
}

func (d Defaults) podSpec(rs *resolved.ReplicaSet, node Node, identity Identity) (corev1.PodSpec, error) {
	p := podSettings(rs, node)
	c, err := d.container(rs, node, identity)
	if err != nil {
		return corev1.PodSpec{}, err
	}
	spec := corev1.PodSpec{
		Hostname:                      PodName(rs, node.ID),
		Subdomain:                     NodesServiceName(rs),
		ServiceAccountName:            string(p.ServiceAccountName),
		AutomountServiceAccountToken:  new(false), // Nodes hold no Kubernetes credentials.
		EnableServiceLinks:            new(false),
		TerminationGracePeriodSeconds: cmp.Or(p.TerminationGracePeriodSeconds, new(terminationGraceSeconds)),
		SecurityContext:               d.podSecurityContext(p),
		Containers:                    []corev1.Container{c},
		Volumes:                       volumes(rs, node),
		PriorityClassName:             string(p.PriorityClassName),
		NodeSelector:                  stringMap(p.NodeSelector),
		Tolerations:                   tolerations(p),
		TopologySpreadConstraints:     topologySpread(rs, node),
	}
	for _, secret := range p.ImagePullSecrets {
		spec.ImagePullSecrets = append(spec.ImagePullSecrets, corev1.LocalObjectReference{Name: string(secret.Name)})
	}
	if node.Role.HoldsData() {
		for _, gate := range p.ReadinessGates {
			spec.ReadinessGates = append(spec.ReadinessGates, corev1.PodReadinessGate{ConditionType: corev1.PodConditionType(gate.ConditionType)})
		}
	}
	addMirrors(rs, node, &spec)
	addTLS(rs, node, &spec)
	spec.Affinity, err = affinity(rs, node)
	return spec, err
}

func (d Defaults) container(rs *resolved.ReplicaSet, node Node, identity Identity) (corev1.Container, error) {
	p := podSettings(rs, node)
	env, err := convert[[]corev1.EnvVar](p.Env)
	if err != nil {
		return corev1.Container{}, err
	}
	if hasRack(rs, node) {
		// Older node images reject an unknown flag, but ignore an unknown variable.
		env = append(env, corev1.EnvVar{Name: "HIGHWATER_RACK_FILE", Value: podInfoDir + "/" + rackFile})
	}
	return corev1.Container{
		Name:                     ContainerName,
		Image:                    cmp.Or(rs.Spec.Image, d.Image),
		ImagePullPolicy:          cmp.Or(p.ImagePullPolicy, corev1.PullIfNotPresent),
		Command:                  append([]string{"/highwater-node", "run"}, flags(rs, node, identity)...),
		Env:                      env,
		Ports:                    containerPorts(rs, node),
		Resources:                containerResources(rs, node),
		StartupProbe:             startupProbe(),
		LivenessProbe:            livenessProbe(),
		ReadinessProbe:           readinessProbe(),
		TerminationMessagePath:   terminationIn,
		TerminationMessagePolicy: corev1.TerminationMessageReadFile,
		SecurityContext:          containerSecurityContext(),
		VolumeMounts: []corev1.VolumeMount{
			{Name: "data", MountPath: volumeDir},
			{Name: "config", MountPath: configDir, ReadOnly: true},
			{Name: "podinfo", MountPath: podInfoDir, ReadOnly: true},
		},
	}, nil
}

// flags of highwater-node run. A node has only the listeners that its role needs.
func flags(rs *resolved.ReplicaSet, node Node, identity Identity) []string {
	roles := map[hwv1alpha1.NodeRole]string{
		hwv1alpha1.RoleData: "data", hwv1alpha1.RoleVoter: "voter", hwv1alpha1.RoleCombined: "voter,data",
	}[node.Role]
	args := []string{
		fmt.Sprintf("--config=%s/%s", configDir, configFile),
		fmt.Sprintf("--node-id=%d", node.ID),
		"--roles=" + roles,
		"--directory-id=" + identity.DirectoryID.String(),
		"--data-dir=" + dataDir,
		"--metadata-dir=" + metadataDir,
		fmt.Sprintf("--format-permit-file=%s/%s", podInfoDir, formatPermit),
		"--termination-log=" + terminationIn,
		fmt.Sprintf("--listener-http=0.0.0.0:%d", PortHTTP),
	}
	if version := release.Version(rs.Status.FormatVersion()); version >= release.Previous {
		args = append(args, formatFlag(version))
	}
	listener := func(name string, port int32) {
		args = append(args,
			fmt.Sprintf("--listener-%s=0.0.0.0:%d", name, port),
			fmt.Sprintf("--advertised-%s=%s:%d", name, Host(rs, node.ID), port))
	}
	if node.Role.Votes() {
		listener("controller", PortController)
		args = append(args, "--await-permit-withdrawal")
	}
	if node.Role.HoldsData() {
		listener("internal", PortInternal)
		args = append(args, listenerFlags(rs, node)...)
		args = append(args, serviceAccountFlags(rs, node)...)
	}
	return args
}

// formatFlag makes an older release exit with ExitBadFlags before it opens the volume.
func formatFlag(version release.Version) string { return fmt.Sprintf("--format-version=%d", version) }

func containerPorts(rs *resolved.ReplicaSet, node Node) []corev1.ContainerPort {
	ports := []corev1.ContainerPort{{Name: "http", ContainerPort: PortHTTP, Protocol: corev1.ProtocolTCP}}
	if node.Role.Votes() {
		ports = append(ports, corev1.ContainerPort{Name: "controller", ContainerPort: PortController, Protocol: corev1.ProtocolTCP})
	}
	if node.Role.HoldsData() {
		ports = append(ports, corev1.ContainerPort{Name: "internal", ContainerPort: PortInternal, Protocol: corev1.ProtocolTCP})
		ports = append(ports, listenerContainerPorts(rs)...)
	}
	return ports
}

func volumes(rs *resolved.ReplicaSet, node Node) []corev1.Volume {
	podInfo := []corev1.DownwardAPIVolumeFile{annotationFile(formatPermit, AnnotationFormatPermit)}
	if hasRack(rs, node) {
		podInfo = append(podInfo, annotationFile(rackFile, AnnotationRack))
	}
	podInfo = append(podInfo, advertisedFiles(rs, node)...)
	return []corev1.Volume{
		{Name: "data", VolumeSource: corev1.VolumeSource{
			PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: ClaimName(rs, node.ID)},
		}},
		{Name: "config", VolumeSource: corev1.VolumeSource{
			ConfigMap: &corev1.ConfigMapVolumeSource{LocalObjectReference: corev1.LocalObjectReference{Name: ConfigMapName(rs)}},
		}},
		// A volume and not an environment variable: the permit is withdrawn while the pod runs, and a container
		// that restarts must see that.
		{Name: "podinfo", VolumeSource: corev1.VolumeSource{DownwardAPI: &corev1.DownwardAPIVolumeSource{Items: podInfo}}},
	}
}

func annotationFile(path, annotation string) corev1.DownwardAPIVolumeFile {
	return corev1.DownwardAPIVolumeFile{
		Path: path, FieldRef: &corev1.ObjectFieldSelector{APIVersion: "v1", FieldPath: "metadata.annotations['" + annotation + "']"},
	}
}
