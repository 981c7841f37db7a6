package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// TLSSpec configures the certificates of the nodes and the operator. A change applies without a restart.
//
// +kubebuilder:validation:XValidation:rule="!has(self.secrets) || !has(self.clusterCA) && !has(self.certificateLifetime)",message="tls.secrets excludes tls.clusterCA and tls.certificateLifetime: the issuer of those Secrets controls both"
type TLSSpec struct {
	// certificateLifetime is the lifetime of the certificates of the nodes, the operator and the viewer. The operator
	// renews a certificate when a third of it is left. Defaults to 90d.
	// +optional
	// +kubebuilder:validation:XValidation:rule="self != '' && self.matches('^([0-9]{1,5}d)?([0-9]{1,6}h)?$') && duration(self.replace('d', 'h')).getHours() + (self.contains('d') ? int(self.split('d')[0]) : 0) * 23 >= 1 && duration(self.replace('d', 'h')).getHours() + (self.contains('d') ? int(self.split('d')[0]) : 0) * 23 <= 3650 * 24",message="certificateLifetime must be between 1h and 3650d: write whole days and hours, like 90d or 12h"
	CertificateLifetime *Duration `json:"certificateLifetime,omitempty"`

	// userCertificateLifetime is the lifetime of the Users' certificates. A client must load its renewed Secret within
	// the last third of it. Defaults to 365d.
	// +optional
	// +kubebuilder:validation:XValidation:rule="self != '' && self.matches('^([0-9]{1,5}d)?([0-9]{1,6}h)?$') && duration(self.replace('d', 'h')).getHours() + (self.contains('d') ? int(self.split('d')[0]) : 0) * 23 >= 1 && duration(self.replace('d', 'h')).getHours() + (self.contains('d') ? int(self.split('d')[0]) : 0) * 23 <= 3650 * 24",message="userCertificateLifetime must be between 1h and 3650d: write whole days and hours, like 90d or 12h"
	UserCertificateLifetime *Duration `json:"userCertificateLifetime,omitempty"`

	// clusterCA configures the CA of the nodes, the operator and the viewer. Clients verify the brokers with it.
	// +optional
	ClusterCA *CertificateAuthority `json:"clusterCA,omitempty"`

	// clientsCA configures the CA of the Users' certificates.
	// +optional
	ClientsCA *CertificateAuthority `json:"clientsCA,omitempty"`

	// secrets names ready-made certificates, such as those of cert-manager, to use in place of a cluster CA.
	// +optional
	Secrets *CertificateSecrets `json:"secrets,omitempty"`
}

// CertificateAuthority configures a CA with which the operator issues certificates.
//
// +kubebuilder:validation:XValidation:rule="!has(self.secret) || !has(self.lifetime)",message="set secret or lifetime, not both: a supplied CA has its own lifetime"
type CertificateAuthority struct {
	// lifetime is the lifetime of a CA that the operator generates. The operator replaces the CA when a third of it is
	// left. Defaults to 3650d.
	// +optional
	// +kubebuilder:validation:XValidation:rule="self != '' && self.matches('^([0-9]{1,5}d)?([0-9]{1,6}h)?$') && duration(self.replace('d', 'h')).getHours() + (self.contains('d') ? int(self.split('d')[0]) : 0) * 23 >= 24 && duration(self.replace('d', 'h')).getHours() + (self.contains('d') ? int(self.split('d')[0]) : 0) * 23 <= 7300 * 24",message="lifetime must be between 1d and 7300d: write whole days and hours, like 90d or 12h"
	Lifetime *Duration `json:"lifetime,omitempty"`

	// secret names a Secret with a CA's tls.crt and tls.key, and optionally its root in ca.crt, to use in place of a
	// generated CA. The operator never modifies it.
	// +optional
	Secret *SecretReference `json:"secret,omitempty"`

	// rotateAt requests a rotation: set it to the current time, or to a later one to schedule it. The operator replaces
	// a CA that it generated up to that time, and the certificates that the CA issued.
	// +optional
	RotateAt *metav1.Time `json:"rotateAt,omitempty"`

	// revokeAt is rotateAt for a compromised CA. In addition, the nodes promptly stop trusting the replaced CAs that
	// were created up to that time, which disconnects the clients that still use certificates from them.
	// +optional
	RevokeAt *metav1.Time `json:"revokeAt,omitempty"`
}

// CertificateSecrets names Secrets with tls.crt, tls.key and ca.crt. The operator validates and copies them, and never
// modifies them.
type CertificateSecrets struct {
	// nodePrefix, followed by a node's ID, is the name of the node's Secret. The certificate needs the URI
	// highwater://NAMESPACE/REPLICASET/node/ID, the pod's DNS name, and the usages server auth and client auth.
	// +required
	// +kubebuilder:validation:MaxLength=240
	// +kubebuilder:validation:Pattern=`^([a-z0-9]([-a-z0-9]*[a-z0-9])?\.)*[a-z0-9][-a-z0-9]*$`
	NodePrefix string `json:"nodePrefix"`

	// operator names the Secret with the certificate for the URI highwater://NAMESPACE/REPLICASET/operator.
	// +required
	Operator SecretReference `json:"operator"`

	// viewer names the Secret with the certificate for the URI highwater://NAMESPACE/REPLICASET/viewer.
	// +required
	Viewer SecretReference `json:"viewer"`
}

// TLSStage is a step between plaintext and mutual TLS among the nodes. Nodes in adjacent stages can communicate.
// +kubebuilder:validation:Enum=Off;Accept;Prefer;Require
type TLSStage string

const (
	// TLSOff accepts and opens only plaintext connections.
	TLSOff TLSStage = "Off"
	// TLSAccept accepts both kinds of connection and opens plaintext ones.
	TLSAccept TLSStage = "Accept"
	// TLSPrefer accepts both kinds of connection and opens TLS ones.
	TLSPrefer TLSStage = "Prefer"
	// TLSRequire accepts and opens only TLS connections.
	TLSRequire TLSStage = "Require"
)

// TLSStatus describes mutual TLS among the nodes.
type TLSStatus struct {
	// stage is the stage in which new pods start.
	// +required
	Stage TLSStage `json:"stage"`

	// certificates lists the validity of the certificates in the operator's Secrets.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MaxItems=32
	Certificates []CertificateStatus `json:"certificates,omitempty"`
}

// CertificateStatus is the validity of a certificate.
type CertificateStatus struct {
	// name is cluster-ca, cluster-ca/issuer, clients-ca, node, operator, viewer, listener/NAME, listener/NAME/issuer or
	// listener/NAME/client-ca. Of the nodes' certificates and of the CAs in a chain, the entry describes the first to
	// expire; of a listener's client CAs, the last.
	// +required
	// +kubebuilder:validation:MaxLength=64
	Name string `json:"name"`

	// notBefore is the start of the validity.
	// +required
	NotBefore metav1.Time `json:"notBefore"`

	// notAfter is the end of the validity.
	// +required
	NotAfter metav1.Time `json:"notAfter"`
}

// AuthorizationMode selects what happens to a request that no ACL allows.
// +kubebuilder:validation:Enum=Enforce;Audit;Disabled
type AuthorizationMode string

const (
	// AuthorizationEnforce rejects the request.
	AuthorizationEnforce AuthorizationMode = "Enforce"
	// AuthorizationAudit logs and counts the request, and serves it.
	AuthorizationAudit AuthorizationMode = "Audit"
	// AuthorizationDisabled serves the request without consulting the ACLs.
	AuthorizationDisabled AuthorizationMode = "Disabled"
)

// AuthorizationSpec configures ACLs.
type AuthorizationSpec struct {
	// mode is Enforce to reject the requests that no ACL allows, Audit to log, count and serve them, or Disabled to
	// ignore the ACLs. Audit and Disabled require clientAccess Open. Defaults to Enforce.
	// +optional
	Mode AuthorizationMode `json:"mode,omitempty"`

	// superUsers lists the principals that ACLs do not restrict, such as User:admin or User:CN=admin.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=32
	// +kubebuilder:validation:items:MaxLength=512
	// +kubebuilder:validation:items:Pattern=`^User:.+$`
	SuperUsers []string `json:"superUsers,omitempty"`

	// hostRanges lets the host of an ACL be a CIDR range, and puts the stored ACLs with such hosts into force. It
	// applies once every node runs, without a restart.
	// Removing the field leaves ranges enabled.
	// +optional
	HostRanges bool `json:"hostRanges,omitempty"`
}
