package source

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const (
	dialTimeout = 10 * time.Second
	// maxScramIterations is 4 times Kafka's limit. The server chooses the number, and the client pays for it.
	maxScramIterations = 1 << 16
	maxSASLRounds      = 4
)

func (c *Conn) connect(ctx context.Context) *nodeapi.MirrorProblem {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	socket, err := new(net.Dialer).DialContext(ctx, "tcp", c.client.resolve(c.address))
	if err != nil {
		return nodeapi.Problemf(nodeapi.MirrorUnreachable, "cannot connect to %s: %s", c.address, describe(err))
	}
	c.socket, c.expires = socket, time.Time{}
	if c.client.tls != nil {
		config := c.client.tls.Clone()
		config.ServerName, _, _ = net.SplitHostPort(c.address)
		secured := tls.Client(socket, config)
		if err := secured.HandshakeContext(ctx); err != nil {
			return c.handshakeProblem(err)
		}
		c.socket = secured
	}
	c.versions = map[int16]kmsg.ApiVersionsResponseApiKey{}
	if problem := exchange(ctx, c, kmsg.NewPtrApiVersionsRequest(), func(r *kmsg.ApiVersionsResponse) {
		for _, key := range r.ApiKeys {
			if key.ApiKey >= 0 && key.ApiKey <= kmsg.MaxKey {
				c.versions[key.ApiKey] = key
			}
		}
	}); problem != nil || c.client.mechanism == nil {
		return problem
	}
	return c.authenticate(ctx)
}

func (c *Conn) handshakeProblem(err error) *nodeapi.MirrorProblem {
	if _, is := errors.AsType[x509.HostnameError](err); is {
		return nodeapi.Problemf(nodeapi.MirrorUnreachable, "the certificate of %s is for other names", c.address)
	}
	if _, is := errors.AsType[*tls.CertificateVerificationError](err); is {
		return nodeapi.Problemf(nodeapi.MirrorUnreachable, "the certificate of %s has expired or is from another CA; check spec.source.tls.ca", c.address)
	}
	return nodeapi.Problemf(nodeapi.MirrorUnreachable, "the TLS handshake with %s failed: %s", c.address, describe(err))
}

func (c *Conn) authenticate(ctx context.Context) (rejected *nodeapi.MirrorProblem) {
	version, problem := c.commonVersion(kmsg.SASLAuthenticate)
	if problem != nil {
		return problem
	}
	mechanism := c.client.mechanism
	if problem := exchange(ctx, c, &kmsg.SASLHandshakeRequest{Version: 1, Mechanism: mechanism.Name()}, func(r *kmsg.SASLHandshakeResponse) {
		rejected = ProblemOf(r.ErrorCode, "the mechanism "+mechanism.Name())
	}); problem != nil {
		return problem
	}
	session, message, err := mechanism.Authenticate(ctx, c.address)
	for round, done := 0, false; rejected == nil && err == nil && !done; round++ {
		if problem := exchange(ctx, c, &kmsg.SASLAuthenticateRequest{Version: version, SASLAuthBytes: message}, func(r *kmsg.SASLAuthenticateResponse) {
			if rejected = ProblemOf(r.ErrorCode, "the login"); rejected != nil {
				return
			}
			if lifetime := time.Duration(min(r.SessionLifetimeMillis, 1<<40)) * time.Millisecond; lifetime > 0 {
				c.expires = time.Now().Add(lifetime / 2)
			}
			if err = errors.ErrUnsupported; round < maxSASLRounds && scramIterations(r.SASLAuthBytes) <= maxScramIterations {
				done, message, err = session.Challenge(bytes.Clone(r.SASLAuthBytes))
			}
		}); problem != nil {
			return problem
		}
	}
	if rejected == nil && err != nil {
		return nodeapi.Problemf(nodeapi.MirrorDenied, "%s did not complete the %s exchange correctly", c.address, mechanism.Name())
	}
	return rejected
}

// scramIterations returns the highest iteration count in a challenge.
func scramIterations(challenge []byte) (most int64) {
	for attribute := range bytes.SplitSeq(challenge, []byte(",")) {
		if digits, is := bytes.CutPrefix(attribute, []byte("i=")); is {
			n, _ := strconv.ParseInt(string(digits), 10, 64) // The maximum, if it is out of range.
			most = max(most, n)
		}
	}
	return most
}
