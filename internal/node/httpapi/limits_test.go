package httpapi

import (
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/wire/mtls"
)

func TestProbeSucceedsWhileOtherClientsHoldAllHTTPConnections(t *testing.T) {
	server := httptest.NewUnstartedServer(nil)
	server.Config = newLimitedHTTPServer(newServer().probe(func() error { return nil })).server
	server.Config.ReadHeaderTimeout = 0 // only eviction closes a connection
	server.Start()
	defer server.Close()
	var idle []net.Conn
	for range maxHTTPConnections {
		conn, err := net.Dial("tcp", server.Listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		idle = append(idle, conn)
	}
	for pathBytes, want := range map[int]int{1: http.StatusOK, 2 * maxHTTPRequestBytes: http.StatusRequestHeaderFieldsTooLarge} {
		resp, err := server.Client().Get(server.URL + "/" + strings.Repeat("x", pathBytes))
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if resp.StatusCode != want {
			t.Errorf("path of %d bytes: status %d, want %d", pathBytes, resp.StatusCode, want)
		}
	}
	_ = idle[0].SetReadDeadline(time.Now().Add(time.Minute))
	if _, err := idle[0].Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("oldest connection: %v, want it closed", err)
	}
}

type closeRecorder struct {
	net.Conn
	closed bool
}

func (c *closeRecorder) Close() error {
	c.closed = true
	return nil
}

func TestConnectionsWithoutACertificateAreEvictedFirst(t *testing.T) {
	var connections httpConnections
	open := func(credential *mtls.Credential) *closeRecorder {
		socket := new(closeRecorder)
		conn := &mixedConn{Conn: socket}
		connections.track(conn, http.StateNew)
		conn.credential.Store(credential)
		return socket
	}
	operator, stranger := open(new(mtls.Credential)), open(nil)
	for range 2 * maxHTTPConnections {
		open(nil)
	}
	if operator.closed || !stranger.closed {
		t.Fatalf("closed the operator's connection: %t; closed the stranger's: %t", operator.closed, stranger.closed)
	}
	for range maxHTTPConnections - 1 {
		open(new(mtls.Credential))
	}
	if kubelet := open(nil); kubelet.closed || !operator.closed {
		t.Errorf("among connections with certificates, closed the probe: %t; closed the oldest: %t", kubelet.closed, operator.closed)
	}
}
