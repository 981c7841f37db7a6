package httpapi

import (
	"context"
	"errors"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
)

// pipeListener accepts in-memory connections.
type pipeListener chan net.Conn

func (l pipeListener) Accept() (net.Conn, error) {
	if conn, ok := <-l; ok {
		return conn, nil
	}
	return nil, net.ErrClosed
}
func (l pipeListener) Close() error   { close(l); return nil }
func (l pipeListener) Addr() net.Addr { return &net.UnixAddr{Name: "pipe"} }

// The node closes its logs when Serve returns, and handlers read them.
func TestServeWaitsForItsHandlers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		server := NewStartup(func() error { <-release; return nil }, errors.New("starting"))
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		listener := make(pipeListener)
		var returned atomic.Bool
		go func() {
			if err := server.Serve(ctx, listener); err != nil {
				t.Error(err)
			}
			returned.Store(true)
		}()
		client, accepted := net.Pipe()
		defer client.Close()
		listener <- accepted
		if _, err := io.WriteString(client, "GET /livez HTTP/1.1\r\nHost: node\r\n\r\n"); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		cancel()
		synctest.Wait()
		if returned.Load() {
			t.Error("Serve returned while a handler was running")
		}
		close(release)
		synctest.Wait()
		if !returned.Load() {
			t.Error("Serve did not return after the last handler")
		}
	})
}
