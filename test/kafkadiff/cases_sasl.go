package main

import "github.com/twmb/franz-go/pkg/kmsg"

var saslScenarios = []scenario{
	{name: "SASL handshake on a plaintext listener", keys: keys(kmsg.SASLHandshake), play: func(s *session) {
		s.check("known mechanism", &kmsg.SASLHandshakeRequest{Mechanism: "SCRAM-SHA-512"})
		s.check("unknown mechanism", &kmsg.SASLHandshakeRequest{Mechanism: "NONE"})
	}},
	{name: "SASL token on a plaintext listener", keys: keys(kmsg.SASLAuthenticate), play: func(s *session) {
		s.check("token", &kmsg.SASLAuthenticateRequest{SASLAuthBytes: []byte("n,,n=alice,r=nonce")})
	}},
}
