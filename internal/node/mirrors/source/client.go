// Package source is a Kafka client for the cluster that a Mirror copies.
//
// That cluster is untrusted, and a general client such as franz-go's decodes whatever it receives. This one reserves the
// memory of a response before it reads it, and checks what decoding will allocate. Every error is a *nodeapi.MirrorProblem
// without the source's own error message, since that could repeat a credential.
package source

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/highwater-io/highwater/pkg/kafka/clientzone"
	"github.com/highwater-io/highwater/pkg/membudget"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// Client has what the connections to one cluster share. It is immutable.
type Client struct {
	id        string
	bootstrap []string
	tls       *tls.Config
	mechanism sasl.Mechanism
	memory    *membudget.Pool
	resolve   func(address string) string
}

// NewClient validates a configuration. resolve maps an address to the one that is dialed.
func NewClient(config nodeapi.MirrorConfig, memory *membudget.Pool, resolve func(address string) string) (*Client, error) {
	c := &Client{id: clientzone.MirrorClientIDPrefix + config.Name, bootstrap: config.Bootstrap, memory: memory, resolve: resolve}
	if len(c.bootstrap) == 0 {
		return nil, errors.New("it has no bootstrap server")
	}
	if t := config.TLS; t != nil {
		c.tls = &tls.Config{MinVersion: tls.VersionTLS12}
		if len(t.CA) > 0 {
			if c.tls.RootCAs = x509.NewCertPool(); !c.tls.RootCAs.AppendCertsFromPEM(t.CA) {
				return nil, errors.New("its CA has no PEM certificate")
			}
		}
		if len(t.Certificate) > 0 {
			pair, err := tls.X509KeyPair(t.Certificate, t.Key)
			if err != nil {
				return nil, fmt.Errorf("its client certificate is invalid: %w", err)
			}
			c.tls.Certificates = []tls.Certificate{pair}
		}
	}
	if s := config.SASL; s != nil {
		login := scram.Auth{User: s.Username, Pass: s.Password}
		switch s.Mechanism {
		case "PLAIN":
			c.mechanism = plain.Auth{User: s.Username, Pass: s.Password}.AsMechanism()
		case "SCRAM-SHA-256":
			c.mechanism = login.AsSha256Mechanism()
		case "SCRAM-SHA-512":
			c.mechanism = login.AsSha512Mechanism()
		default:
			return nil, fmt.Errorf("its SASL mechanism %q is not supported", s.Mechanism)
		}
	}
	return c, nil
}

// MaxFetchBytes returns the size of a fetch that leaves memory for those from other brokers.
func (c *Client) MaxFetchBytes() int32 {
	const preferred = 7 << 19 // With its headers, the response fits a buffer of 4 MiB.
	return int32(min(preferred, c.memory.Largest()/4))
}

// MaxDistantFetchBytes returns the limit for a fetch that must cover a long round trip. It is at least MaxFetchBytes.
func (c *Client) MaxDistantFetchBytes() int32 {
	const preferred = 15 << 20 // With its headers, the response fits the largest pooled buffer.
	return int32(min(preferred, c.memory.Largest()/4))
}

// MemoryPerBroker returns the limit for the buffers of all fetches from one broker. If that broker stalls, the rest
// remains for the others.
func (c *Client) MemoryPerBroker() int64 { return c.memory.Largest() / 2 }

// ProblemOf returns nil for the error code 0. subject completes "the source rejected ...".
func ProblemOf(code int16, subject string) *nodeapi.MirrorProblem {
	if code == 0 {
		return nil
	}
	err, reason, remedy := kerr.TypedErrorForCode(code), nodeapi.MirrorUnreachable, ""
	switch err {
	case kerr.TopicAuthorizationFailed:
		reason, remedy = nodeapi.MirrorDenied, "; allow the Mirror's principal to Read and DescribeConfigs the topic"
	case kerr.GroupAuthorizationFailed:
		reason, remedy = nodeapi.MirrorDenied, "; allow the Mirror's principal to Describe the group"
	case kerr.ClusterAuthorizationFailed, kerr.SaslAuthenticationFailed, kerr.UnsupportedSaslMechanism, kerr.IllegalSaslState:
		reason, remedy = nodeapi.MirrorDenied, "; check spec.source.sasl and its Secret"
	case kerr.UnknownTopicOrPartition, kerr.UnknownTopicID:
		reason = nodeapi.MirrorMissing
	}
	return nodeapi.Problemf(reason, "the source rejected %s with %s%s", subject, err.Message, remedy)
}
