package node

// Security configures mutual TLS and authorization. The zero value disables both.
type Security struct {
	// ReplicaSet is NAMESPACE/NAME. Certificates and tokens that were issued for another ReplicaSet are rejected.
	ReplicaSet string
	// TLSDir holds the node's certificates and keys. The node reloads them when they change.
	TLSDir string
	// PeerTLS applies to the CONTROLLER and INTERNAL listeners and to the protected HTTP routes.
	PeerTLS PeerTLS
	// Authorization selects whether ACLs apply to clients.
	Authorization Authorization
	// SuperUsers lists the principals that ACLs do not restrict, such as User:admin.
	SuperUsers []string
	// ServiceAccountKeysFile holds the issuer and the public keys of ServiceAccount tokens, as a JSON Web Key Set with
	// the additional member "issuer". The node reloads it when it changes.
	ServiceAccountKeysFile string
}

// PeerTLS is a step between plaintext and mutual TLS among the nodes. Nodes in adjacent steps can communicate.
type PeerTLS string

const (
	// PeerTLSOff accepts and opens only plaintext connections. It is the default.
	PeerTLSOff PeerTLS = "off"
	// PeerTLSAccept accepts both kinds of connection and opens plaintext ones.
	PeerTLSAccept PeerTLS = "accept"
	// PeerTLSPrefer accepts both kinds of connection and opens TLS ones.
	PeerTLSPrefer PeerTLS = "prefer"
	// PeerTLSRequire accepts and opens only TLS connections.
	PeerTLSRequire PeerTLS = "require"
)

// Authorization selects what happens to a client's request that no ACL allows.
type Authorization string

const (
	// AuthorizationOff ignores ACLs. It is the default.
	AuthorizationOff Authorization = "off"
	// AuthorizationAudit logs and counts the request, and serves it.
	AuthorizationAudit Authorization = "audit"
	// AuthorizationEnforce rejects the request.
	AuthorizationEnforce Authorization = "enforce"
)
