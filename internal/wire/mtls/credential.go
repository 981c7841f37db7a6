package mtls

import (
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/highwater-io/highwater/pkg/identity"
)

// ErrIdentity is wrapped when a certificate is valid, but its holder must not use the connection.
var ErrIdentity = errors.New("the certificate's identity is not accepted")

// Credential is the verified certificate of the other side of a connection. It is safe for concurrent use.
type Credential struct {
	// Certificate is the leaf.
	Certificate *x509.Certificate
	// Identity is zero for a client certificate without one.
	Identity identity.Identity

	store   *Store
	chain   []*x509.Certificate
	usage   x509.ExtKeyUsage
	trusted func(*material) (*bundle, error)
	last    atomic.Pointer[verification]
}

// verification records a successful check, which holds while the Store's content stays the same.
type verification struct {
	material *material
	until    time.Time
}

// Check returns an error if the certificate has expired or its CA is no longer trusted. It verifies signatures again
// only after the Store changed, so it is cheap enough to call for every request.
func (c *Credential) Check() error {
	m, err := c.store.material()
	if err != nil {
		return err
	}
	now := c.store.now()
	if last := c.last.Load(); last != nil && last.material == m && !now.After(last.until) {
		return nil
	}
	cas, err := c.trusted(m)
	if err != nil {
		return err
	}
	until, err := cas.verify(c.chain, c.usage, now)
	if err != nil {
		return err
	}
	c.last.Store(&verification{material: m, until: until})
	return nil
}

// VerifyPeer verifies the certificates that the client of a peer listener presented. It accepts the nodes, the
// operator and the viewer of the Store's ReplicaSet.
func (s *Store) VerifyPeer(chain []*x509.Certificate) (*Credential, error) {
	return s.verify(chain, x509.ExtKeyUsageClientAuth, peerCAs, s.peerIdentity)
}

// VerifyClient verifies the certificates that the client of a client listener presented. It accepts those of the
// Users of the Store's ReplicaSet, and those without an identity from the listener's external CAs. It does not check a
// User's login grant.
func (s *Store) VerifyClient(listener string, chain []*x509.Certificate) (*Credential, error) {
	cas := func(m *material) (*bundle, error) { return m.listenerCAs(listener) }
	if len(chain) > 0 {
		// Such a certificate needs no grant, so a clients CA that also has other uses must not vouch for it.
		if _, err := identity.Of(chain[0]); errors.Is(err, identity.ErrNone) {
			cas = func(m *material) (*bundle, error) { return m.listenerExternalCAs(listener) }
		}
	}
	return s.verify(chain, x509.ExtKeyUsageClientAuth, cas, s.clientIdentity)
}

type identifier func(*x509.Certificate) (identity.Identity, error)

func (s *Store) verify(chain []*x509.Certificate, usage x509.ExtKeyUsage, cas func(*material) (*bundle, error), identify identifier) (*Credential, error) {
	c := &Credential{store: s, chain: chain, usage: usage, trusted: cas}
	err := c.Check()
	if err != nil {
		return nil, err
	}
	c.Certificate = chain[0]
	if c.Identity, err = identify(c.Certificate); err != nil {
		return nil, err
	}
	return c, nil
}

func peerCAs(m *material) (*bundle, error) { return m.cas, nil }

func (m *material) listenerCAs(listener string) (*bundle, error) {
	name := ListenerClientCAFile(listener)
	if cas := m.clientCAs[name]; cas != nil {
		return cas, nil
	}
	return nil, fmt.Errorf("listener %s trusts no client certificate because %s is missing", listener, name)
}

func (m *material) listenerExternalCAs(listener string) (*bundle, error) {
	name := ListenerExternalCAFile(listener)
	if cas := m.externalCAs[name]; cas != nil {
		return cas, nil
	}
	return nil, fmt.Errorf("%w: it does not belong to a User, and listener %s has no clientCA (%s)", ErrIdentity, listener, name)
}

func (s *Store) peerIdentity(leaf *x509.Certificate) (identity.Identity, error) {
	return s.identityOf(leaf, identity.Node, identity.Operator, identity.Viewer)
}

func (s *Store) serverIdentity(leaf *x509.Certificate) (identity.Identity, error) {
	return s.identityOf(leaf, identity.Node)
}

func (s *Store) clientIdentity(leaf *x509.Certificate) (identity.Identity, error) {
	id, err := s.identityOf(leaf, identity.User)
	if errors.Is(err, identity.ErrNone) {
		return identity.Identity{}, nil
	}
	return id, err
}

func (s *Store) identityOf(leaf *x509.Certificate, roles ...identity.Role) (identity.Identity, error) {
	id, err := identity.Of(leaf)
	switch {
	case err != nil:
		return identity.Identity{}, fmt.Errorf("%w: %w", ErrIdentity, err)
	case id.Scope != s.holder.Scope:
		return identity.Identity{}, fmt.Errorf("%w: %s does not belong to ReplicaSet %s", ErrIdentity, id, s.holder.Scope)
	case !slices.Contains(roles, id.Role):
		return identity.Identity{}, fmt.Errorf("%w: %s has the role %s, and this port requires one of %v", ErrIdentity, id, id.Role, roles)
	}
	return id, nil
}
