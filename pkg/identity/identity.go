// Package identity defines the names by which certificates identify the nodes, the operator and the Users of a
// ReplicaSet. A name is a URI in the certificate's subject alternative names:
//
//	highwater://NAMESPACE/REPLICASET/node/ID
//	highwater://NAMESPACE/REPLICASET/operator
//	highwater://NAMESPACE/REPLICASET/viewer
//	highwater://NAMESPACE/REPLICASET/user/CREDENTIAL
//
// It contains the ReplicaSet's name rather than the cluster id, so that a certificate can be ordered before the cluster
// exists.
package identity

import (
	"crypto/x509"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"

	"github.com/highwater-io/highwater/pkg/ident"
)

const scheme = "highwater"

// Scope is the ReplicaSet in which an identity is valid.
type Scope struct {
	Namespace, Name string
}

// ParseScope parses NAMESPACE/NAME.
func ParseScope(text string) (Scope, error) {
	namespace, name, _ := strings.Cut(text, "/")
	if namespace == "" || name == "" || strings.Contains(name, "/") {
		return Scope{}, fmt.Errorf("%q is not of the form NAMESPACE/NAME", text)
	}
	return Scope{Namespace: namespace, Name: name}, nil
}

func (s Scope) String() string { return s.Namespace + "/" + s.Name }

// Audience is the audience of the ServiceAccount tokens that the ReplicaSet accepts.
func (s Scope) Audience() string { return scheme + "://" + s.String() }

// Role is the kind of an identity.
type Role string

const (
	// Node is a broker or voter.
	Node Role = "node"
	// Operator reads metadata and node events, and administers the cluster.
	Operator Role = "operator"
	// Viewer reads metadata and the state of replicas. The kubectl plugin uses it.
	Viewer Role = "viewer"
	// User is a client whose certificate the operator issued.
	User Role = "user"
)

// The types of Kafka principals. A client's type is always UserType, so no user name can stand for another role.
const (
	UserType     = "User"
	NodeType     = "Node"
	OperatorType = "Operator"
	ViewerType   = "Viewer"
)

// GroupType is the type with which an ACL names a group in a client's OIDC token. No connection has it as its principal.
const GroupType = "Group"

// Identity is the holder of a certificate.
type Identity struct {
	Scope Scope
	Role  Role
	// NodeID is set for the role Node.
	NodeID ident.NodeID
	// Credential is set for the role User. It is the ID of the login grant without which the certificate is invalid.
	Credential string
}

// URI returns the subject alternative name.
func (i Identity) URI() *url.URL {
	path := "/" + i.Scope.Name + "/" + string(i.Role)
	switch i.Role {
	case Node:
		path += "/" + strconv.Itoa(int(i.NodeID))
	case User:
		path += "/" + i.Credential
	case Operator, Viewer:
	}
	return &url.URL{Scheme: scheme, Host: i.Scope.Namespace, Path: path}
}

func (i Identity) String() string { return i.URI().String() }

// ErrNone means that a certificate has no Highwater identity.
var ErrNone = errors.New("the certificate has no highwater:// URI among its subject alternative names")

// Of returns the identity in a certificate. It does not verify the certificate.
func Of(certificate *x509.Certificate) (Identity, error) {
	var found *url.URL
	for _, uri := range certificate.URIs {
		if uri.Scheme != scheme {
			continue
		}
		if found != nil {
			return Identity{}, fmt.Errorf("the certificate has 2 identities, %q and %q; it must have 1", found, uri)
		}
		found = uri
	}
	if found == nil {
		return Identity{}, ErrNone
	}
	return parse(found)
}

func parse(uri *url.URL) (Identity, error) {
	name, rest, _ := strings.Cut(strings.TrimPrefix(uri.Path, "/"), "/")
	role, qualifier, _ := strings.Cut(rest, "/")
	i := Identity{Scope: Scope{Namespace: uri.Hostname(), Name: name}, Role: Role(role)}
	valid := false
	switch i.Role {
	case Node:
		id, err := strconv.ParseUint(qualifier, 10, 31)
		i.NodeID, valid = ident.NodeID(id), err == nil
	case User:
		i.Credential, valid = qualifier, qualifier != "" && !strings.Contains(qualifier, "/")
	case Operator, Viewer:
		valid = true
	}
	// Only the canonical spelling is valid, so that an issuer's policy and the nodes cannot read a name differently.
	if !valid || i.Scope.Namespace == "" || name == "" || i.String() != uri.String() {
		return Identity{}, fmt.Errorf("the certificate's identity %q is malformed; expected, for example, highwater://NAMESPACE/REPLICASET/node/0", uri)
	}
	return i, nil
}
