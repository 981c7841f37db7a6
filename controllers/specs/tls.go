package specs

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
)

const (
	tlsDir            = "/etc/highwater-tls"
	peerTLSFlag       = "--peer-tls="
	authorizationFlag = "--authorization="
	superUserFlag     = "--super-user="
)

// stages is in the order in which a cluster turns mutual TLS on.
var stages = []hwv1alpha1.TLSStage{hwv1alpha1.TLSOff, hwv1alpha1.TLSAccept, hwv1alpha1.TLSPrefer, hwv1alpha1.TLSRequire}

// AwaitsTLS reports whether a cluster of an earlier release runs without TLS among its nodes and needs none for its spec.
// It stays that way until its nodes are upgraded, so that upgrading the operator restarts nothing.
func AwaitsTLS(rs *resolved.ReplicaSet) bool {
	usesTLS := func(l hwv1alpha1.Listener) bool { return l.TLS }
	return rs.Status.ClusterID != "" && rs.Status.TLS == nil && rs.Spec.TLS == nil &&
		Authorization(rs).Mode == "" && !slices.ContainsFunc(rs.EffectiveListeners(), usesTLS)
}

// Stage is the stage of new pods.
func Stage(rs *resolved.ReplicaSet) hwv1alpha1.TLSStage {
	switch {
	case rs.Status.TLS != nil:
		return rs.Status.TLS.Stage
	case AwaitsTLS(rs):
		return hwv1alpha1.TLSOff
	}
	return hwv1alpha1.TLSRequire
}

// NextStage returns the stage closest to Require in which a node can communicate with all existing pods.
func NextStage(existing []hwv1alpha1.TLSStage) hwv1alpha1.TLSStage {
	next := len(stages) - 1
	for _, stage := range existing {
		next = min(next, slices.Index(stages, stage)+1)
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

// Authorization returns the authorization of new pods, in the form of AuthorizationOf and SuperUsersOf.
func Authorization(rs *resolved.ReplicaSet) hwv1alpha1.AuthorizationSpec {
	a := rs.EffectiveAuthorization()
	if a.Mode == hwv1alpha1.AuthorizationDisabled {
		return hwv1alpha1.AuthorizationSpec{}
	}
	return hwv1alpha1.AuthorizationSpec{Mode: a.Mode, SuperUsers: slices.Sorted(slices.Values(a.SuperUsers))}
}

// tlsSettings is the part of nodeSettings for mutual TLS and authorization.
type tlsSettings struct {
	Stage         hwv1alpha1.TLSStage          `json:"tlsStage,omitempty"`
	Authorization hwv1alpha1.AuthorizationMode `json:"authorization,omitempty"`
	SuperUsers    []string                     `json:"superUsers,omitempty"`
}

func tlsSettingsOf(rs *resolved.ReplicaSet) tlsSettings {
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
func addTLS(rs *resolved.ReplicaSet, node Node, spec *corev1.PodSpec) {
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
