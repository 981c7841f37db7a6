package wire

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"testing"

	"github.com/highwater-io/highwater/pkg/buffer"
)

// countingConn counts the writes to a connection.
type countingConn struct {
	net.Conn
	writes int
}

func (c *countingConn) Write(b []byte) (int, error) {
	c.writes++
	return c.Conn.Write(b)
}

// tlsPair connects a client with a tlsConn whose client receives everything until the connection ends.
func tlsPair(t *testing.T, client *tls.Config) (server *tlsConn, socket *countingConn, received func() ([]byte, error)) {
	t.Helper()
	cert, roots := testCertificate(t, "node")
	client.RootCAs, client.ServerName = roots, "127.0.0.1"
	near, far := net.Pipe()
	t.Cleanup(func() { near.Close() })
	var all []byte
	done := make(chan error, 1)
	go func() {
		var err error
		all, err = io.ReadAll(tls.Client(far, client))
		done <- err
	}()
	socket = &countingConn{Conn: near}
	queue := &recordQueue{Conn: socket}
	server = &tlsConn{tls.Server(queue, &tls.Config{Certificates: []tls.Certificate{cert}, CipherSuites: client.CipherSuites}), queue}
	if err := server.HandshakeContext(t.Context()); err != nil {
		t.Fatal(err)
	}
	queue.start()
	socket.writes = 0
	return server, socket, func() ([]byte, error) {
		err := <-done
		return all, err
	}
}

func TestAFullStagingBufferIsOneWriteWithEveryKindOfCipher(t *testing.T) {
	_, content := contentFile(t, plaintextBytes(maxStagingBytes))
	for name, suite := range map[string]uint16{
		"TLS 1.3": 0, "GCM": tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384, "CBC": tls.TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA,
	} {
		cfg := &tls.Config{}
		if suite != 0 {
			cfg.MaxVersion, cfg.CipherSuites = tls.VersionTLS12, []uint16{suite}
		}
		server, socket, received := tlsPair(t, cfg)
		var want []byte
		for _, size := range []int{minStagingBytes, maxStagingBytes} { // The first records are the smallest.
			if n := ciphertextBytes(plaintextBytes(size)); buffer.Capacity(n) != size {
				t.Errorf("the records of a buffer of %d bytes need %d", size, n)
			}
			want = append(want, content[:plaintextBytes(size)]...)
			if _, err := server.Write(content[:plaintextBytes(size)]); err != nil {
				t.Fatalf("%s: %v", name, err)
			}
		}
		if socket.writes != 2 {
			t.Errorf("%s: %d writes, want 2", name, socket.writes)
		}
		server.Close()
		if got, err := received(); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s: received %d of %d bytes; error: %v", name, len(got), len(want), err)
		}
	}
}

func TestRecordsContinueWhereADirectWriteHasStopped(t *testing.T) {
	server, socket, received := tlsPair(t, &tls.Config{})
	if err := server.encrypt([]byte("first, ")); err != nil {
		t.Fatal(err)
	}
	if server.queue.trySend(func(b []byte) int {
		n, _ := socket.Write(b[:9])
		return n
	}) {
		t.Fatal("9 bytes count as the whole record")
	}
	if _, err := server.Write([]byte("second")); err != nil {
		t.Fatal(err)
	}
	server.Close()
	if got, err := received(); err != nil || string(got) != "first, second" {
		t.Errorf("received %q; error: %v", got, err)
	}
}

func TestRecordsThatTheServerDidNotRequestAreBounded(t *testing.T) {
	queue := &recordQueue{}
	queue.start()
	defer queue.discard()
	keyUpdate := make([]byte, 27)
	for range 2 * buffer.Capacity(0) / len(keyUpdate) {
		if _, err := queue.Write(keyUpdate); errors.Is(err, errQueueFull) {
			return
		}
	}
	t.Errorf("%d bytes are queued", len(queue.records.B))
}
