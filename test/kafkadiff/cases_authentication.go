package main

import "github.com/twmb/franz-go/pkg/kmsg"

var authenticationScenarios = []scenario{
	{name: "SASL handshake", keys: keys(kmsg.SASLHandshake), secured: true, play: saslHandshake},
	{name: "SCRAM", keys: keys(kmsg.SASLAuthenticate), secured: true, play: scramExchanges},
}

func saslHandshake(s *session) {
	u := s.newUser("user")
	for _, mechanism := range []string{scramMechanism, "GSSAPI", "scram-sha-256", ""} {
		u.conn.close()
		u.check("mechanism "+mechanism, &kmsg.SASLHandshakeRequest{Mechanism: mechanism})
	}
	u.conn.close()
	u.check("before the handshake", metadata())
}

func scramExchanges(s *session) {
	u := s.newUser("user")
	recording := func(label string) func(kmsg.Request) kmsg.Response {
		return func(req kmsg.Request) kmsg.Response { return s.check(label, req) }
	}
	u.authenticate(u.name, password, recording("valid password"))
	u.check("after authentication", metadata())
	u.check("token after authentication", &kmsg.SASLAuthenticateRequest{SASLAuthBytes: []byte("n,,n=a,r=b")})
	u.authenticate(u.name, "wrong", recording("wrong password"))
	u.check("after a wrong password", metadata())
	for _, c := range []struct {
		label string
		req   kmsg.Request
	}{
		{"malformed token", &kmsg.SASLAuthenticateRequest{SASLAuthBytes: []byte("x")}},
		{"unknown user", &kmsg.SASLAuthenticateRequest{SASLAuthBytes: []byte("n,,n=unknown,r=nonce")}},
		{"another authorization id", &kmsg.SASLAuthenticateRequest{SASLAuthBytes: []byte("n,a=other,n=" + u.name + ",r=nonce")}},
	} {
		u.conn.close()
		u.do(func() { s.must(&kmsg.SASLHandshakeRequest{Mechanism: scramMechanism}) })
		u.check(c.label, c.req)
	}
}
