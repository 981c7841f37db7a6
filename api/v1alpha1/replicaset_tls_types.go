package v1alpha1

// TLSSpec configures the certificates of the nodes and the operator.
type TLSSpec struct{}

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
}

// AuthorizationMode selects what happens to a request that no ACL allows.
// +kubebuilder:validation:Enum=Enforce;Audit
type AuthorizationMode string

const (
	// AuthorizationEnforce rejects the request.
	AuthorizationEnforce AuthorizationMode = "Enforce"
	// AuthorizationAudit logs and counts the request, and serves it.
	AuthorizationAudit AuthorizationMode = "Audit"
)

// AuthorizationSpec configures ACLs.
type AuthorizationSpec struct {
	// mode is Enforce to reject the requests that no ACL allows, or Audit to log, count and serve them. Defaults to
	// Enforce.
	// +optional
	Mode AuthorizationMode `json:"mode,omitempty"`

	// superUsers lists the principals that ACLs do not restrict, such as User:admin or User:CN=admin.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=32
	// +kubebuilder:validation:items:MaxLength=512
	// +kubebuilder:validation:items:Pattern=`^User:.+$`
	SuperUsers []string `json:"superUsers,omitempty"`
}
