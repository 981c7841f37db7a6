// Package storm logs many clients in simultaneously, with TLS and SCRAM-SHA-512.
package storm

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/xdg-go/scram"
	"golang.org/x/sync/errgroup"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/test/bench/kafka/child"
	"github.com/highwater-io/highwater/test/bench/kafka/cluster"
)

const (
	// timeLimit ends a storm in which some clients cannot log in.
	timeLimit = 4 * time.Minute
	// backoff precedes the next attempt of a client whose connection failed.
	backoff = 100 * time.Millisecond
)

// Program runs one storm.
var Program = child.Program[Config, Result]{Command: "login-storm", Prepare: prepare}

// Config describes a storm. Its clients spread evenly over the brokers.
type Config struct {
	cluster.Login
	Clients int
}

// Result describes a storm in which every client has logged in.
type Result struct {
	Elapsed time.Duration
	// Retries counts the connections that failed before their login was complete.
	Retries int64
}

type clients struct {
	Config
	dialer wire.Dialer
	// scram keeps the salted password after the first login.
	scram   *scram.Client
	retries atomic.Int64
}

func prepare(ctx context.Context, config Config) (child.Work[Result], error) {
	secure, err := config.TLS()
	if err != nil {
		return nil, err
	}
	// Go's default would give only Highwater a post-quantum key exchange, which Kafka's JVM lacks. Without a session
	// cache, each handshake is a full one.
	secure.CurvePreferences = []tls.CurveID{tls.X25519}
	c := &clients{Config: config, dialer: wire.Dialer{TLS: secure, Timeout: timeLimit, ClientID: "storm"}}
	if c.scram, err = scram.SHA512.NewClient(config.User, config.Password, ""); err != nil {
		return nil, err
	}
	return c.connectAll, c.connect(ctx, config.Addresses[0]) // salts the password
}

// connectAll starts all clients simultaneously, and returns when each has logged in. The connections stay open.
func (c *clients) connectAll(ctx context.Context) (Result, error) {
	ctx, cancel := context.WithTimeout(ctx, timeLimit)
	defer cancel()
	all, ctx := errgroup.WithContext(ctx)
	began := time.Now()
	for i := range c.Clients {
		all.Go(func() error { return c.connect(ctx, c.Addresses[i%len(c.Addresses)]) })
	}
	err := all.Wait()
	return Result{Elapsed: time.Since(began), Retries: c.retries.Load()}, err
}

// connect retries until it has logged in, unless the broker rejects the login.
func (c *clients) connect(ctx context.Context, address string) error {
	for {
		conn, err := c.dialer.Dial(ctx, address)
		if err == nil {
			if err = c.logIn(ctx, conn); err == nil {
				return nil
			}
			conn.Close()
		}
		if _, rejected := errors.AsType[*kerr.Error](err); rejected || ctx.Err() != nil {
			return fmt.Errorf("log in to %s: %w", address, err)
		}
		c.retries.Add(1)
		time.Sleep(backoff)
	}
}

func (c *clients) logIn(ctx context.Context, conn *wire.Conn) error {
	handshake, err := (&kmsg.SASLHandshakeRequest{Mechanism: "SCRAM-SHA-512"}).RequestWith(ctx, conn)
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(handshake.ErrorCode); err != nil {
		return err
	}
	conversation := c.scram.NewConversation()
	for challenge := ""; ; {
		message, err := conversation.Step(challenge)
		if err != nil || conversation.Done() {
			return err
		}
		response, err := (&kmsg.SASLAuthenticateRequest{SASLAuthBytes: []byte(message)}).RequestWith(ctx, conn)
		if err != nil {
			return err
		}
		if err := kerr.ErrorForCode(response.ErrorCode); err != nil {
			return err
		}
		challenge = string(response.SASLAuthBytes)
	}
}
