package specs

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/internal/wire/mtls"
	"github.com/highwater-io/highwater/pkg/identity"
)

// NodeSecretName is the name of the Secret that a node mounts.
func NodeSecretName(rs metav1.Object, id int32) string { return PodName(rs, id) + "-tls" }

// OperatorSecretName is the name of the Secret with the operator's certificate.
func OperatorSecretName(rs metav1.Object) string { return rs.GetName() + "-operator-tls" }

// ViewerSecretName is the name of the Secret with the viewer's certificate.
func ViewerSecretName(rs metav1.Object) string { return rs.GetName() + "-viewer-tls" }

// ClusterCASecretName is the name of the Secret with the CA of the nodes, the operator and the viewer.
func ClusterCASecretName(rs metav1.Object) string { return rs.GetName() + "-cluster-ca" }

// ClientsCASecretName is the name of the Secret with the CA of the Users' certificates.
func ClientsCASecretName(rs metav1.Object) string { return rs.GetName() + "-clients-ca" }

// reservedSuffix matches what follows a ReplicaSet's name in the Secret names above.
var reservedSuffix = regexp.MustCompile(`^-((\d+|operator|viewer)-tls|(cluster|clients)-ca)$`)

// IsReservedSecretName reports whether a ReplicaSet uses a Secret name, or would with another node.
func IsReservedSecretName(rs metav1.Object, name string) bool {
	suffix, ok := strings.CutPrefix(name, rs.GetName())
	return ok && reservedSuffix.MatchString(suffix)
}

// CAConfigMapName is the name of the ConfigMap whose ca.crt holds the CAs with which clients verify the brokers.
func CAConfigMapName(rs metav1.Object) string { return rs.GetName() + "-ca" }

// Scope is the scope of the identities in a ReplicaSet's certificates.
func Scope(rs metav1.Object) identity.Scope {
	return identity.Scope{Namespace: rs.GetNamespace(), Name: rs.GetName()}
}

// NodeHosts returns the names under which a node is reached inside the Kubernetes cluster, starting with Host.
func NodeHosts(rs *resolved.ReplicaSet, node Node) []string {
	hosts := []string{Host(rs, node.ID), Host(rs, node.ID) + ".cluster.local"}
	if node.Role.HoldsData() {
		hosts = slices.Concat(hosts, serviceHosts(rs, BootstrapServiceName(rs)), serviceHosts(rs, NodesServiceName(rs)))
		for _, l := range rs.EffectiveListeners() {
			hosts = append(hosts, AliasHosts(rs, l)...)
		}
	}
	return hosts
}

func serviceHosts(rs metav1.Object, service string) []string {
	qualified := service + "." + rs.GetNamespace()
	return []string{service, qualified, qualified + ".svc", qualified + ".svc.cluster.local"}
}

// TLS returns spec.tls, or its zero value.
func TLS(rs *resolved.ReplicaSet) *hwv1alpha1.TLSSpec {
	return cmp.Or(rs.Spec.TLS, &hwv1alpha1.TLSSpec{})
}

// CertificateLifetime is the lifetime of the certificates of the nodes, the operator and the viewer.
func CertificateLifetime(rs *resolved.ReplicaSet) time.Duration {
	return lifetime(TLS(rs).CertificateLifetime, 90)
}

// UserCertificateLifetime is the lifetime of the Users' certificates.
func UserCertificateLifetime(rs *resolved.ReplicaSet) time.Duration {
	return lifetime(TLS(rs).UserCertificateLifetime, 365)
}

// CALifetime is the lifetime of a generated CA.
func CALifetime(ca *hwv1alpha1.CertificateAuthority) time.Duration {
	return lifetime(ca.Lifetime, 3650)
}

func lifetime(specified *hwv1alpha1.Duration, defaultDays int) time.Duration {
	if specified == nil {
		return time.Duration(defaultDays) * 24 * time.Hour
	}
	parsed, _ := specified.Parse() // The schema admits only valid durations.
	return parsed
}

// CertificateSecret builds the Secret of a node, the operator or the viewer.
func CertificateSecret(rs *resolved.ReplicaSet, name string, data map[string][]byte) *corev1.Secret {
	return &corev1.Secret{ObjectMeta: ChildMeta(rs, name), Type: corev1.SecretTypeTLS, Data: data}
}

// CASecret builds the Secret of a CA. Like a PVC, it has no owner reference and can outlive the ReplicaSet.
func CASecret(rs *resolved.ReplicaSet, name string, data map[string][]byte) *corev1.Secret {
	secret := CertificateSecret(rs, name, data)
	secret.OwnerReferences = nil
	PreventPruning(&secret.ObjectMeta)
	return secret
}

// OwnsCASecret reports whether the operator created the Secret for a ReplicaSet with the name of rs.
func OwnsCASecret(rs metav1.Object, secret *corev1.Secret) bool {
	return IsOrphanOf(rs, secret)
}

// CAConfigMap builds the ConfigMap with the CAs that clients trust.
func CAConfigMap(rs *resolved.ReplicaSet, bundle []byte) *corev1.ConfigMap {
	return &corev1.ConfigMap{ObjectMeta: ChildMeta(rs, CAConfigMapName(rs)), Data: map[string]string{mtls.CAFile: string(bundle)}}
}

// BootstrapHost is the DNS name in the bootstrap address of an internal listener.
func BootstrapHost(rs metav1.Object) string {
	return fmt.Sprintf("%s.%s.svc", BootstrapServiceName(rs), rs.GetNamespace())
}
