// Package delayproxy forwards TCP connections and delays each direction by half of a round trip, for tests and
// benchmarks of protocols over a distance. It does not limit bandwidth, lose packets or delay the TCP handshake.
// A direction holds at most 64 MiB or 4,096 reads, and then blocks its sender.
package delayproxy

import (
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// Proxy forwards the connections of one listener to one target.
type Proxy struct {
	listener net.Listener
	target   string
	oneWay   atomic.Int64 // a time.Duration
	bytes    atomic.Int64
	cancel   context.CancelFunc
	running  sync.WaitGroup
}

// Start listens on an address, which may have port 0. While the target is down, the proxy closes new connections.
func Start(listen, target string, roundTrip time.Duration) (*Proxy, error) {
	listener, err := net.Listen("tcp", listen)
	if err != nil {
		return nil, fmt.Errorf("start the delay proxy for %s: %w", target, err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	p := &Proxy{listener: listener, target: target, cancel: cancel}
	p.SetRoundTrip(roundTrip)
	p.running.Go(func() {
		defer listener.Close() // After an error, clients must not wait in the backlog.
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			p.running.Go(func() { p.serve(ctx, client.(*net.TCPConn)) })
		}
	})
	return p, nil
}

// Addr returns the address that clients connect to.
func (p *Proxy) Addr() string { return p.listener.Addr().String() }

// SetRoundTrip changes the delay of the bytes that arrive from now on, on all connections. Bytes keep their order.
func (p *Proxy) SetRoundTrip(roundTrip time.Duration) { p.oneWay.Store(int64(roundTrip / 2)) }

// Bytes returns how many bytes have arrived, in both directions.
func (p *Proxy) Bytes() int64 { return p.bytes.Load() }

// Close ends the listener and all connections, discards the bytes in flight, and waits for the proxy's goroutines.
func (p *Proxy) Close() {
	p.listener.Close()
	p.cancel()
	p.running.Wait()
}

func (p *Proxy) serve(ctx context.Context, client *net.TCPConn) {
	defer client.Close()
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", p.target)
	if err != nil {
		return
	}
	server := conn.(*net.TCPConn)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	context.AfterFunc(ctx, func() {
		client.Close()
		server.Close()
	})
	var directions sync.WaitGroup
	for _, ends := range [][2]*net.TCPConn{{client, server}, {server, client}} {
		d := &direction{
			from: ends[0], to: ends[1], oneWay: &p.oneWay, bytes: &p.bytes,
			queue: make(chan chunk, maxChunks), blocks: make(chan struct{}, maxBlocks),
		}
		directions.Go(func() { d.receive(ctx) })
		directions.Go(func() {
			if d.deliver(ctx) != nil {
				cancel()
			}
		})
	}
	directions.Wait()
}
