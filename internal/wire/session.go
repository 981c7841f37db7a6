package wire

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"
)

// Session is the result of authentication: a principal, and the conditions under which it keeps its connection.
type Session struct {
	Principal Principal
	// Groups are the names of the groups in an OIDC token. A re-authentication replaces them. They have no line breaks.
	Groups []string
	// Expires is when the server closes the connection, unless the client has re-authenticated. Zero means never.
	Expires time.Time
	// Check returns an error once the credential is no longer valid. The server calls it when the session begins and
	// on each Revalidate, possibly concurrently. It must not block. Nil means that the session cannot be revoked.
	Check func() error
	// OldPassword reports whether the session's password has been replaced since. It is called like Check, also after the
	// session has ended. It is nil for other credentials.
	OldPassword func() bool
}

// Revalidate closes the connections whose Session.Check fails, and drops their pending responses. Call it after
// changing what Check reads. A connection that is authenticating meanwhile cannot escape: its session is stored first
// and checked second, so either Revalidate sees the session or that check sees the change.
func (s *Server) Revalidate() {
	s.mu.Lock()
	conns := slices.Collect(maps.Keys(s.conns))
	s.mu.Unlock()
	// Concurrently, because closing a TLS connection waits briefly for a client that has stopped reading.
	var closing sync.WaitGroup
	for _, c := range conns {
		if session, err := c.checkSession(); err != nil {
			closing.Go(func() { _ = c.endSession(ClosedRevoked, session.Principal, err) }) // the connection logs the error
		}
	}
	closing.Wait()
}

// beginSession replaces the connection's session. After an error the connection is closed.
func (c *conn) beginSession(session Session) error {
	c.session.Store(&session)
	c.stopExpiry()
	if !session.Expires.IsZero() {
		lifetime := time.Until(session.Expires)
		if lifetime <= 0 {
			return c.expire(session)
		}
		c.expiry = time.AfterFunc(lifetime, func() { _ = c.expire(session) })
	}
	return c.revalidate()
}

// groups returns those of the current session.
func (c *conn) groups() []string {
	if session := c.session.Load(); session != nil {
		return session.Groups
	}
	return nil
}

func (c *conn) stopExpiry() {
	if c.expiry != nil {
		c.expiry.Stop()
	}
}

var errExpired = errors.New("the credential expired")

func (c *conn) expire(session Session) error {
	return c.endSession(ClosedExpired, session.Principal, errExpired)
}

func (c *conn) revalidate() error {
	if session, err := c.checkSession(); err != nil {
		return c.endSession(ClosedRevoked, session.Principal, err)
	}
	return nil
}

func (c *conn) checkSession() (*Session, error) {
	session := c.session.Load()
	if session == nil || session.Check == nil {
		return session, nil
	}
	return session, session.Check()
}

func (c *conn) endSession(reason CloseReason, principal Principal, cause error) error {
	err := fmt.Errorf("ended the session of %s: %w", principal, cause)
	c.close(reason, err)
	return err
}
