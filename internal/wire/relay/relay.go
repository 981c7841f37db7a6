// Package relay carries a tenant's connections from a pod in its own namespace to the brokers. A tenant may forward ports
// to its own pods, but not to the nodes.
//
// A client sends a line with the target address. The relay responds with an empty line and then copies bytes in both
// directions, or with a line that has an error. It holds no credentials, and TLS ends at the broker.
package relay

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"time"
)

// Port is the relay's port on the pod's loopback address, which only port forwarding reaches.
const Port = 9099

// IdleTimeout is how long a relay in a pod awaits the next command.
const IdleTimeout = 2 * time.Minute

const (
	maxLineBytes = 1024
	// setupTimeout bounds reading the target and connecting to it.
	setupTimeout = 10 * time.Second
)

// Server relays connections.
type Server struct {
	// Domains has the hosts that it connects to, including their subdomains.
	Domains []string
	Dial    func(ctx context.Context, network, address string) (net.Conn, error)
	// IdleTimeout is how long it runs without a connection.
	IdleTimeout time.Duration
}

// Serve returns nil when ctx ends or the server has been idle. It closes the listener and all connections.
func (s Server) Serve(ctx context.Context, listener net.Listener) error {
	var connections sync.WaitGroup
	defer connections.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	context.AfterFunc(ctx, func() { listener.Close() })

	var mu sync.Mutex
	open, idle := 0, time.AfterFunc(s.IdleTimeout, stop)
	count := func(change int) {
		mu.Lock()
		defer mu.Unlock()
		idle.Stop()
		if open += change; open == 0 && ctx.Err() == nil {
			idle.Reset(s.IdleTimeout)
		}
	}
	for {
		client, err := listener.Accept()
		if ctx.Err() != nil && err != nil {
			return nil
		} else if err != nil {
			return err
		}
		count(1)
		connections.Go(func() {
			defer count(-1)
			s.relay(ctx, client)
		})
	}
}

func (s Server) relay(ctx context.Context, client net.Conn) {
	defer client.Close()
	defer context.AfterFunc(ctx, func() { client.Close() })()
	target, err := s.connect(ctx, client)
	if err != nil {
		fmt.Fprintln(client, err)
		return
	}
	fmt.Fprintln(client)
	var upstream sync.WaitGroup
	upstream.Go(func() {
		defer target.Close()
		_, _ = io.Copy(target, client)
	})
	_, _ = io.Copy(client, target)
	client.Close()
	upstream.Wait()
}

func (s Server) connect(ctx context.Context, client net.Conn) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, setupTimeout)
	defer cancel()
	address, err := readLine(ctx, client)
	if err != nil {
		return nil, err
	}
	host, _, _ := net.SplitHostPort(address)
	if !slices.ContainsFunc(s.Domains, func(domain string) bool { return host == domain || strings.HasSuffix(host, "."+domain) }) {
		return nil, fmt.Errorf("%q is not the address of a broker", address)
	}
	return s.Dial(ctx, "tcp", address)
}

// ErrTarget means that the relay runs, but has not connected to the target.
var ErrTarget = errors.New("the relay cannot connect")

// Connect turns a connection to a relay into one to an address.
func Connect(ctx context.Context, relay net.Conn, address string) error {
	if _, err := fmt.Fprintln(relay, address); err != nil {
		return err
	}
	problem, err := readLine(ctx, relay)
	if problem != "" {
		return fmt.Errorf("%w: %s", ErrTarget, problem)
	}
	return err
}

// readLine reads no byte beyond the line. It closes conn if ctx ends first.
func readLine(ctx context.Context, conn net.Conn) (string, error) {
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	var line []byte
	for next := make([]byte, 1); len(line) < maxLineBytes; line = append(line, next[0]) {
		if _, err := io.ReadFull(conn, next); err != nil {
			return "", err
		} else if next[0] == '\n' {
			return string(line), nil
		}
	}
	return "", errors.New("the line is too long")
}
