package main

import (
	"crypto/pbkdf2"
	"crypto/sha256"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/highwater-io/highwater/pkg/kafka/access"
)

const (
	scramMechanism = "SCRAM-SHA-256"
	password       = "password"
)

// user is a SCRAM user of the secured servers. The session's own connection is that of a super user.
type user struct {
	s               *session
	name, principal string
	conn            conn
}

// newUser creates a user's credential. The user has not authenticated yet.
func (s *session) newUser(suffix string) *user {
	credential := s.credential(s.name(suffix), access.SHA256, 4096)
	var err error
	if credential.SaltedPassword, err = pbkdf2.Key(sha256.New, password, credential.Salt, int(credential.Iterations), sha256.Size); err != nil {
		s.abort("salting a password: %w", err)
	}
	s.must(upsertCredentials(credential))
	s.settle()
	u := &user{s: s, name: credential.Name, principal: "User:" + credential.Name, conn: conn{address: s.server.sasl}}
	s.users = append(s.users, u)
	return u
}

// login returns a new user with an authenticated connection.
func (s *session) login(suffix string) *user {
	u := s.newUser(suffix)
	u.authenticate(u.name, password, s.must)
	return u
}

// do calls f while the session uses the user's connection.
func (u *user) do(f func()) {
	u.conn, u.s.conn = u.s.conn, u.conn
	defer func() { u.conn, u.s.conn = u.s.conn, u.conn }()
	f()
}

func (u *user) check(label string, req kmsg.Request) (resp kmsg.Response) {
	u.do(func() { resp = u.s.check(label, req) })
	return resp
}

// authenticate runs a SCRAM exchange on a new connection, until it ends or the server rejects it.
func (u *user) authenticate(name, password string, send func(kmsg.Request) kmsg.Response) {
	u.conn.close()
	u.do(func() {
		u.s.must(&kmsg.SASLHandshakeRequest{Mechanism: scramMechanism})
		exchange, token, err := scram.Auth{User: name, Pass: password}.AsSha256Mechanism().Authenticate(u.s.ctx, "")
		for done := false; err == nil && !done; {
			resp := send(&kmsg.SASLAuthenticateRequest{SASLAuthBytes: token}).(*kmsg.SASLAuthenticateResponse)
			if resp.ErrorCode != 0 {
				return
			}
			done, token, err = exchange.Challenge(resp.SASLAuthBytes)
		}
		if err != nil {
			u.s.abort("authenticating %s: %w", name, err)
		}
	})
}

// setACLs replaces the ACLs of the principals.
func (s *session) setACLs(bindings []binding, principals ...string) {
	remove := deleteACLs()
	for _, principal := range principals {
		remove.Filters = append(remove.Filters, aclsOf(principal))
	}
	s.must(remove)
	if len(bindings) > 0 {
		s.must(createACLs(bindings...))
	}
	s.settle()
}
