package node

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/pkg/identity"
)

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
	// the additional member "issuer". The optional member "previousIssuers" lists further accepted ones, each as an object
	// with an "issuer". The node reloads the file when it changes.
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

// maxSuperUsers limits Security.SuperUsers.
const maxSuperUsers = 32

func (p PeerTLS) acceptsTLS() bool { return p == PeerTLSAccept || p.dialsTLS() }
func (p PeerTLS) dialsTLS() bool   { return p == PeerTLSPrefer || p == PeerTLSRequire }

func (s Security) validate() error { return errors.Join(s.validateTLS(), s.validateAuthorization()) }

func (s Security) validateTLS() error {
	var errs []error
	bad := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	if s.ReplicaSet != "" {
		if _, err := identity.ParseScope(s.ReplicaSet); err != nil {
			bad("--replicaset: %w", err)
		}
	} else if s.TLSDir != "" || s.ServiceAccountKeysFile != "" {
		bad("--tls-dir and --service-account-keys require --replicaset=NAMESPACE/NAME, for which certificates and tokens must be issued")
	}
	switch {
	case s.PeerTLS == "" || s.PeerTLS == PeerTLSOff:
	case !s.PeerTLS.acceptsTLS():
		bad("--peer-tls must be off, accept, prefer or require, got %q", s.PeerTLS)
	case s.TLSDir == "":
		bad("--peer-tls=%s requires a certificate; set --tls-dir", s.PeerTLS)
	}
	return errors.Join(errs...)
}

func (s Security) validateAuthorization() error {
	var errs []error
	bad := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	switch {
	case s.Authorization == "" || s.Authorization == AuthorizationOff:
	case !slices.Contains([]Authorization{AuthorizationAudit, AuthorizationEnforce}, s.Authorization):
		bad("--authorization must be off, audit or enforce, got %q", s.Authorization)
	case s.PeerTLS != PeerTLSRequire:
		bad("--authorization=%s requires --peer-tls=require; otherwise any client could bypass the ACLs on the peer listeners", s.Authorization)
	}
	if len(s.SuperUsers) > maxSuperUsers {
		bad("--super-user is given %d times; the limit is %d", len(s.SuperUsers), maxSuperUsers)
	}
	for _, principal := range s.SuperUsers {
		if kind, name, _ := strings.Cut(principal, ":"); kind != identity.UserType || name == "" {
			bad("--super-user must have the form User:NAME, got %q", principal)
		}
	}
	return errors.Join(errs...)
}
