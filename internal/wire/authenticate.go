package wire

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"

	"github.com/highwater-io/highwater/internal/wire/admission"
)

// admit authenticates the connection and opens its account. After an error the connection is closed.
func (c *conn) admit() (err error) {
	cfg := &c.server.cfg
	if cfg.TLS == nil && cfg.Session == nil && len(cfg.SASL) == 0 {
		if err = c.open(); err != nil {
			c.close(ClosedAuthentication, err)
			return err
		}
	} else if err = c.authenticateInLobby(); err != nil {
		return err
	}
	if c.account, err = cfg.Gate.Open(c, c.principal.String(), c.authenticated()); err != nil {
		c.close(ClosedOverloaded, err)
	}
	return err
}

// authenticateInLobby runs the TLS handshake and the SASL exchange under one deadline. After an error the connection is
// closed.
func (c *conn) authenticateInLobby() error {
	cfg := &c.server.cfg
	leave, err := cfg.Gate.Lobby().Enter(c, HostOf(c.socket.RemoteAddr()))
	if err != nil {
		c.close(ClosedOverloaded, err)
		return err
	}
	defer leave()
	timeout := fmt.Errorf("the client did not authenticate within %v", cfg.AuthenticationTimeout)
	ctx, cancel := context.WithTimeoutCause(c.readCtx, cfg.AuthenticationTimeout, timeout)
	defer cancel()
	// Closing the socket interrupts every kind of read and write, whichever deadlines they set.
	keepOpen := context.AfterFunc(ctx, func() { _ = c.socket.Close() })
	err = c.authenticate(ctx)
	if !keepOpen() && (err == nil || c.sasl.rejection() == nil) {
		err = context.Cause(ctx)
	}
	switch {
	case err == nil:
		if c.authenticated() {
			c.reportAuthentication(nil)
		}
	case c.readCtx.Err() != nil || c.isClosed(): // the server is stopping, or the connection was closed for another reason
		c.close(ClosedShutdown, nil)
	case errors.Is(err, admission.ErrOverloaded):
		c.close(ClosedOverloaded, err)
	case c.sasl.mechanism() == "" && (errors.Is(err, io.EOF) || isReset(err)): // such as a load balancer's health check
		c.close(ClosedByClient, nil)
	default:
		c.reportAuthentication(err)
		if isSASLError(err) {
			c.mu.Lock()
			c.rejection = err
			c.mu.Unlock()
			sleep(ctx, rejectionLinger)
		}
		c.close(ClosedAuthentication, err)
	}
	return err
}

func (c *conn) authenticate(ctx context.Context) error {
	cfg := &c.server.cfg
	if err := c.open(); err != nil {
		return err
	}
	switch {
	case len(cfg.SASL) > 0:
		return c.authenticateSASL(ctx)
	case cfg.Session != nil:
		session, err := cfg.Session(c.transport())
		if err != nil {
			return fmt.Errorf("authenticate: %w", err)
		}
		c.principal = session.Principal
		return c.beginSession(session)
	}
	return nil
}

func (c *conn) isClosed() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.closed
}

func (c *conn) authenticated() bool { return c.sasl != nil || c.principal != Anonymous }

func (c *conn) reportAuthentication(err error) {
	if report := c.server.cfg.OnAuthentication; report != nil {
		report(c.sasl.mechanism(), err)
	}
}

// Rejection is a connection that failed to authenticate or re-authenticate, or for which the listener had no room.
type Rejection struct {
	// Listener is ServerConfig.Name.
	Listener   Listener
	RemoteAddr net.Addr
	// Principal is the zero value if it is unknown, and Mechanism is empty unless the client has selected one of SASL.
	Principal Principal
	Mechanism string
	Reason    CloseReason
	Err       error
}

// reportRejection returns false if the connection, which has ended, was not rejected.
func (c *conn) reportRejection() bool {
	cfg := &c.server.cfg
	r := Rejection{Listener: cfg.Name, RemoteAddr: c.socket.RemoteAddr(), Mechanism: c.sasl.mechanism(), Reason: c.reason, Err: c.err}
	if rejected := c.sasl.rejection(); rejected != nil {
		r.Principal, r.Err = rejected.Principal, rejected
	} else if c.err == nil || c.account != nil && c.reason != ClosedAuthentication {
		return false
	}
	if c.principal != Anonymous {
		r.Principal = c.principal
	}
	if cfg.OnRejection != nil {
		cfg.OnRejection(r)
	}
	return true
}
