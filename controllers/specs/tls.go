package specs

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

const (
	tlsDir            = "/etc/highwater-tls"
	peerTLSFlag       = "--peer-tls="
	authorizationFlag = "--authorization="
	superUserFlag     = "--super-user="
)

// stages is in the order in which a cluster turns mutual TLS on.
var stages = []hwv1alpha1.TLSStage{hwv1alpha1.TLSOff, hwv1alpha1.TLSAccept, hwv1alpha1.TLSPrefer, hwv1alpha1.TLSRequire}

// FinalStage is the stage that the spec requests.
func FinalStage(rs *hwv1alpha1.ReplicaSet) hwv1alpha1.TLSStage {
	if rs.Spec.TLS == nil {
		return hwv1alpha1.TLSOff
	}
	return hwv1alpha1.TLSRequire
}

// Stage is the stage of new pods: that in the status, or the final one if the status has none.
func Stage(rs *hwv1alpha1.ReplicaSet) hwv1alpha1.TLSStage {
	if rs.Status.TLS == nil {
		return FinalStage(rs)
	}
	return rs.Status.TLS.Stage
}

// NextStage returns the stage closest to the final one in which a node can communicate with all existing pods.
func NextStage(rs *hwv1alpha1.ReplicaSet, existing []hwv1alpha1.TLSStage) hwv1alpha1.TLSStage {
	next := slices.Index(stages, FinalStage(rs))
	for _, stage := range existing {
		if i := slices.Index(stages, stage); rs.Spec.TLS != nil {
			next = min(next, i+1)
		} else {
			next = max(next, i-1)
		}
	}
	return stages[next]
}

// StageOf returns the stage in which a pod runs.
func StageOf(pod *corev1.Pod) hwv1alpha1.TLSStage {
	return cmp.Or(enumFlag(pod, peerTLSFlag, stages...), hwv1alpha1.TLSOff)
}

// AuthorizationOf returns the mode in which a pod applies ACLs, or "" if it does not.
func AuthorizationOf(pod *corev1.Pod) hwv1alpha1.AuthorizationMode {
	return enumFlag(pod, authorizationFlag, hwv1alpha1.AuthorizationEnforce, hwv1alpha1.AuthorizationAudit)
}

func enumFlag[T ~string](pod *corev1.Pod, flag string, values ...T) T {
	for _, c := range pod.Spec.Containers {
		for _, value := range values {
			if slices.Contains(slices.Concat(c.Command, c.Args), flag+strings.ToLower(string(value))) {
				return value
			}
		}
	}
	return ""
}

// Authorization returns spec.authorization with defaults applied. It is zero if the spec has none.
func Authorization(rs *hwv1alpha1.ReplicaSet) hwv1alpha1.AuthorizationSpec {
	a := rs.Spec.Authorization
	if a == nil {
		return hwv1alpha1.AuthorizationSpec{}
	}
	return hwv1alpha1.AuthorizationSpec{Mode: cmp.Or(a.Mode, hwv1alpha1.AuthorizationEnforce), SuperUsers: slices.Sorted(slices.Values(a.SuperUsers))}
}

// tlsSettings is the part of nodeSettings for mutual TLS and authorization.
type tlsSettings struct {
	Stage         hwv1alpha1.TLSStage          `json:"tlsStage,omitempty"`
	Authorization hwv1alpha1.AuthorizationMode `json:"authorization,omitempty"`
	SuperUsers    []string                     `json:"superUsers,omitempty"`
}

func tlsSettingsOf(rs *hwv1alpha1.ReplicaSet) tlsSettings {
	s := tlsSettings{Stage: Stage(rs)}
	if s.Stage == hwv1alpha1.TLSRequire { // Before that, a client could bypass the ACLs by posing as a node.
		a := Authorization(rs)
		s.Authorization, s.SuperUsers = a.Mode, a.SuperUsers
	}
	dropDefault(&s.Stage, hwv1alpha1.TLSOff)
	return s
}

// addTLS gives a new pod its Secret and the flags for mutual TLS and authorization. An image that does not know the
// flags fails instead of running without protection.
func addTLS(rs *hwv1alpha1.ReplicaSet, node Node, spec *corev1.PodSpec) {
	s := tlsSettingsOf(rs)
	if s.Stage == "" {
		return
	}
	spec.Volumes = append(spec.Volumes, corev1.Volume{Name: "tls", VolumeSource: corev1.VolumeSource{
		Secret: &corev1.SecretVolumeSource{SecretName: NodeSecretName(rs, node.ID), DefaultMode: secretMode(spec)},
	}})
	c := &spec.Containers[0]
	c.VolumeMounts = append(c.VolumeMounts, corev1.VolumeMount{Name: "tls", MountPath: tlsDir, ReadOnly: true})
	c.Command = append(c.Command, "--replicaset="+Scope(rs).String(), "--tls-dir="+tlsDir, peerTLSFlag+strings.ToLower(string(s.Stage)))
	if s.Authorization != "" {
		c.Command = append(c.Command, authorizationFlag+strings.ToLower(string(s.Authorization)))
	}
	for _, principal := range s.SuperUsers {
		c.Command = append(c.Command, superUserFlag+strings.ReplaceAll(principal, "$", "$$")) // The kubelet expands $(NAME).
	}
}

// secretMode returns the mode of a Secret's files. They belong to root and the fsGroup. Without one in the spec, the platform
// need not assign any.
func secretMode(spec *corev1.PodSpec) *int32 {
	if spec.SecurityContext.FSGroup == nil {
		return new(int32(0o444))
	}
	return new(int32(0o440))
}
