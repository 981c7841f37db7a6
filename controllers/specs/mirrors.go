package specs

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/highwater-io/highwater/controllers/resolved"
)

const (
	mirrorsDir = "/etc/highwater-mirrors"
	// MirrorsKey is the key of the brokers' file in their Secret for Mirrors.
	MirrorsKey = "mirrors.json"
)

// MirrorsSecret builds the Secret with the sources of a ReplicaSet's Mirrors.
func MirrorsSecret(rs *resolved.ReplicaSet, file []byte) *corev1.Secret {
	return &corev1.Secret{ObjectMeta: ChildMeta(rs, mirrorsSecretName(rs)), Data: map[string][]byte{MirrorsKey: file}}
}

func mirrorsSecretName(rs metav1.Object) string { return rs.GetName() + "-mirrors" }

// addMirrors mounts that Secret in every broker, whether or not it exists, so that the first Mirror restarts nothing.
func addMirrors(rs *resolved.ReplicaSet, node Node, spec *corev1.PodSpec) {
	if !node.Role.HoldsData() {
		return
	}
	spec.Volumes = append(spec.Volumes, corev1.Volume{Name: "mirrors", VolumeSource: corev1.VolumeSource{Secret: &corev1.SecretVolumeSource{
		SecretName: mirrorsSecretName(rs), Optional: new(true), DefaultMode: secretMode(spec), Items: []corev1.KeyToPath{{Key: MirrorsKey, Path: MirrorsKey}},
	}}})
	c := &spec.Containers[0]
	c.VolumeMounts = append(c.VolumeMounts, corev1.VolumeMount{Name: "mirrors", MountPath: mirrorsDir, ReadOnly: true})
	// Older node images reject an unknown flag, but ignore an unknown variable.
	c.Env = append(c.Env, corev1.EnvVar{Name: "HIGHWATER_MIRRORS_FILE", Value: mirrorsDir + "/" + MirrorsKey})
}
