package source

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire/mtls/mtlstest"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const plainName, scramName = "PLAIN", "SCRAM-SHA-256"

func loginWith(mechanism string) nodeapi.MirrorConfig {
	return nodeapi.MirrorConfig{SASL: &nodeapi.MirrorSASL{Mechanism: mechanism, Username: "mirror", Password: password}}
}

// scramServer returns the server's side of a SCRAM-SHA-256 exchange (RFC 5802). It does not check the client's proof.
func scramServer(knownPassword string, iterations int) func(message string) string {
	var transcript string
	return func(message string) string {
		if first, is := strings.CutPrefix(message, "n,,"); is {
			_, nonce, _ := strings.Cut(first, ",r=")
			challenge := fmt.Sprintf("r=%sx,s=c2FsdA==,i=%d", nonce, iterations)
			transcript = first + "," + challenge
			return challenge
		}
		final, _, _ := strings.Cut(message, ",p=")
		key, _ := pbkdf2.Key(sha256.New, knownPassword, []byte("salt"), iterations, sha256.Size)
		for _, text := range []string{"Server Key", transcript + "," + final} {
			mac := hmac.New(sha256.New, key)
			mac.Write([]byte(text))
			key = mac.Sum(nil)
		}
		return "v=" + base64.StdEncoding.EncodeToString(key)
	}
}

func TestRequestIsSentOnlyAfterACompleteLogin(t *testing.T) {
	const incorrect = "did not complete the SCRAM-SHA-256 exchange"
	echo := func(message string) string { return "e=" + serverText + message }
	for name, c := range map[string]struct {
		mechanism                string
		handshakeCode, loginCode int16
		challenge                func(message string) string
		// logins counts the SaslAuthenticate requests. problem is "" if the login succeeds.
		logins  int32
		problem string
	}{
		"PLAIN":                   {mechanism: plainName, challenge: echo, logins: 1},
		"SCRAM":                   {mechanism: scramName, challenge: scramServer(password, 4096), logins: 2},
		"unsupported mechanism":   {mechanism: plainName, handshakeCode: kerr.UnsupportedSaslMechanism.Code, challenge: echo, problem: "the mechanism PLAIN"},
		"wrong password":          {mechanism: plainName, loginCode: kerr.SaslAuthenticationFailed.Code, challenge: echo, logins: 1, problem: "check spec.source.sasl"},
		"malformed challenge":     {mechanism: scramName, challenge: echo, logins: 1, problem: incorrect},
		"server without password": {mechanism: scramName, challenge: scramServer("guess", 4096), logins: 2, problem: incorrect},
		"too few iterations":      {mechanism: scramName, challenge: scramServer(password, 1), logins: 1, problem: incorrect},
		"too many iterations":     {mechanism: scramName, challenge: scramServer(password, maxScramIterations+1), logins: 1, problem: incorrect},
	} {
		t.Run(name, func(t *testing.T) {
			var logins, requests atomic.Int32
			conn := mock{Respond: func(request kmsg.Request) kmsg.Response {
				switch r := request.(type) {
				case *kmsg.SASLHandshakeRequest:
					return &kmsg.SASLHandshakeResponse{ErrorCode: c.handshakeCode, SupportedMechanisms: []string{serverText}}
				case *kmsg.SASLAuthenticateRequest:
					logins.Add(1)
					message := string(r.SASLAuthBytes)
					return &kmsg.SASLAuthenticateResponse{ErrorCode: c.loginCode, ErrorMessage: new(echo(message)), SASLAuthBytes: []byte(c.challenge(message))}
				}
				requests.Add(1)
				return request.ResponseKind()
			}}.conn(t, loginWith(c.mechanism))
			reason := nodeapi.MirrorDenied
			if c.problem == "" {
				reason = ""
			}
			for attempt := range int32(2) {
				_, problem := ListGroups(t.Context(), conn, everything)
				if wantProblem(t, problem, reason, c.problem); attempt == 0 && logins.Load() != c.logins {
					t.Errorf("%d SaslAuthenticate requests, want %d", logins.Load(), c.logins)
				}
			}
			if (requests.Load() > 0) != (c.problem == "") {
				t.Errorf("%d requests followed the login", requests.Load())
			}
		})
	}
}

func TestPasswordIsSentOnlyToAVerifiedServer(t *testing.T) {
	ca := mtlstest.NewCA("source")
	serving := func(issuer *mtlstest.CA, host string) *tls.Config {
		return &tls.Config{Certificates: []tls.Certificate{issuer.Issue(mtlstest.Request{Hosts: []string{host}}).TLS()}}
	}
	mutual := serving(ca, "localhost")
	mutual.ClientAuth, mutual.ClientCAs = tls.RequireAndVerifyClientCert, ca.Pool()
	for name, c := range map[string]struct {
		server       *tls.Config
		reason, text string
	}{
		"mutual TLS": {server: mutual},
		"other CA":   {serving(mtlstest.NewCA(serverText), "localhost"), nodeapi.MirrorUnreachable, "check spec.source.tls.ca"},
		"other name": {serving(ca, password), nodeapi.MirrorUnreachable, "for other names"},
		"plaintext":  {nil, nodeapi.MirrorUnreachable, "TLS handshake"},
	} {
		t.Run(name, func(t *testing.T) {
			var reached atomic.Bool
			config, pair := loginWith(plainName), ca.Issue(mtlstest.Request{})
			config.TLS = &nodeapi.MirrorTLS{CA: mtlstest.Bundle(ca), Certificate: pair.CertificatePEM, Key: pair.KeyPEM}
			conn := mock{TLS: c.server, Respond: func(request kmsg.Request) kmsg.Response {
				reached.Store(true)
				return request.ResponseKind()
			}}.conn(t, config)
			_, problem := ListGroups(t.Context(), conn, everything)
			if wantProblem(t, problem, c.reason, c.text); reached.Load() != (c.reason == "") {
				t.Errorf("the login has reached the server: %t", reached.Load())
			}
		})
	}
}

func TestInvalidConfigIsRejectedWithoutItsSecrets(t *testing.T) {
	servers := []string{bootstrap}
	for name, config := range map[string]nodeapi.MirrorConfig{
		"no server":   loginWith(plainName),
		"mechanism":   {Bootstrap: servers, SASL: loginWith("GSSAPI").SASL},
		"CA":          {Bootstrap: servers, TLS: &nodeapi.MirrorTLS{CA: []byte(password)}},
		"certificate": {Bootstrap: servers, TLS: &nodeapi.MirrorTLS{Certificate: []byte(password), Key: []byte(password)}},
	} {
		if _, err := NewClient(config, nil, nil); err == nil || strings.Contains(err.Error(), password) {
			t.Errorf("%s: error %v", name, err)
		}
	}
}
