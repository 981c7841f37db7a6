package tlsaccept

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"slices"
	"sync"
	"testing"
	"testing/iotest"

	"github.com/highwater-io/highwater/internal/wire/mtls/mtlstest"
)

// accepted returns the server's end of a connection whose client runs send.
func accepted(t *testing.T, send func(net.Conn)) net.Conn {
	client, server := net.Pipe()
	var sending sync.WaitGroup
	sending.Go(func() {
		defer client.Close()
		send(client)
	})
	t.Cleanup(func() {
		server.Close()
		sending.Wait()
	})
	return server
}

func TestSniffReplaysEveryByte(t *testing.T) {
	for _, sent := range [][]byte{{0}, {0x16}, []byte("GET / HTTP/1.1"), bytes.Repeat([]byte{0x16, 3, 1}, headBytes)} {
		replay, isTLS, err := Sniff(accepted(t, func(conn net.Conn) { _, _ = conn.Write(sent) }))
		if err != nil || isTLS != (sent[0] == 0x16) {
			t.Fatalf("%.8q: TLS %t, error %v", sent, isTLS, err)
		}
		if err := iotest.TestReader(replay, sent); err != nil {
			t.Error(err)
		}
	}
	if _, _, err := Sniff(accepted(t, func(net.Conn) {})); !errors.Is(err, io.EOF) {
		t.Errorf("a client that sends nothing: %v", err)
	}
}

func TestOnlyTheHandshakeIsLimited(t *testing.T) {
	ca := mtlstest.NewCA("cluster")
	pair := ca.Issue(mtlstest.Request{}).TLS()
	server := &tls.Config{Certificates: []tls.Certificate{pair}, ClientAuth: tls.RequireAnyClientCert, SessionTicketsDisabled: true}
	for chainBytes, want := range map[int]error{MaxHandshakeBytes / 2: nil, 2 * MaxHandshakeBytes: errTooLarge} {
		long := pair
		long.Certificate = slices.Repeat(pair.Certificate, chainBytes/len(pair.Certificate[0]))
		secured, err := Handshake(t.Context(), accepted(t, func(conn net.Conn) {
			client := tls.Client(conn, &tls.Config{RootCAs: ca.Pool(), ServerName: "localhost", Certificates: []tls.Certificate{long}})
			_, _ = client.Write(make([]byte, 2*MaxHandshakeBytes))
		}), server)
		if err == nil {
			_, err = io.ReadFull(secured, make([]byte, 2*MaxHandshakeBytes))
		}
		if !errors.Is(err, want) {
			t.Errorf("a chain of %d bytes: got %v, want %v", chainBytes, err, want)
		}
	}
}
