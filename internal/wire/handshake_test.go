package wire

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/membudget"
)

func TestOnePortServesTLSAndPlaintext(t *testing.T) {
	cert, roots := testCertificate(t, "node")
	file, content := contentFile(t, 300_000)
	_, addr := startServer(t, ServerConfig{
		Listener: Internal, TLS: &tls.Config{Certificates: []tls.Certificate{cert}}, AllowPlaintext: true,
		Handler: HandlerFunc(func(r *Request) {
			p := NewFetchPartition(0)
			if _, sendfile := r.conn.net.(*net.TCPConn); sendfile == (*r.ClientID == "plaintext") {
				p.Records = []Segment{{File: file, Length: int64(len(content))}}
			}
			r.ReplyRaw(EncodeFetch(r.Version, &FetchResult{Topics: []FetchTopic{{Partitions: []FetchPartition{p}}}}))
		}),
	})
	for _, dialer := range []*Dialer{{ClientID: "plaintext"}, {ClientID: "tls", TLS: &tls.Config{RootCAs: roots}}} {
		resp, err := dialTest(t, dialer, addr).Request(testContext(t), fetchRequest(0))
		if err != nil || !bytes.Equal(resp.(*kmsg.FetchResponse).Topics[0].Partitions[0].RecordBatches, content) {
			t.Errorf("%s: the records differ or the connection has the wrong type; error: %v", dialer.ClientID, err)
		}
	}
}

// recordingConn keeps what is written to it, and the size of the largest write.
type recordingConn struct {
	net.Conn
	written []byte
	largest int
}

func (c *recordingConn) SetWriteDeadline(time.Time) error { return nil }

func (c *recordingConn) Write(b []byte) (int, error) {
	c.written, c.largest = append(c.written, b...), max(c.largest, cap(b))
	return len(b), nil
}

func TestResponsesWithoutSendfilePassThroughOneBuffer(t *testing.T) {
	file, content := contentFile(t, 1<<20)
	var body Response
	for i, size := range []int64{0, 1, minStagingBytes - 5, maxStagingBytes, 3, maxStagingBytes + 1, 700_001} {
		body.Segments = append(body.Segments, Segment{File: file, Offset: int64(i), Length: size}, Segment{Bytes: content[:size]})
	}
	want, err := body.AppendTo([]byte("head"))
	if err != nil {
		t.Fatal(err)
	}
	for quota, size := range map[int64]int{maxStagingBytes: maxStagingBytes, maxStagingBytes - 1: minStagingBytes} {
		conn := new(recordingConn)
		out := newSender(conn, time.Minute)
		out.buffers = membudget.NewQuota(quota)
		if err := errors.Join(out.add([]byte("head"), &body), out.flush(false)); err != nil || !bytes.Equal(conn.written, want) {
			t.Errorf("quota %d: wrote %d bytes, want %d; error: %v", quota, len(conn.written), len(want), err)
		}
		// A pooled buffer has less than twice the requested size.
		if conn.largest < size || conn.largest >= 2*size || out.staging != nil || !out.buffers.TryAcquire(quota) {
			t.Errorf("quota %d: the buffer had %d bytes, want %d, or it was not released", quota, conn.largest, size)
		}
		short := Response{Segments: []Segment{{File: file, Offset: 1, Length: int64(len(content))}}}
		if err := out.add(nil, &short); !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("a range beyond the file's end: %v", err)
		}
		out.reset()
	}
}

// resetConn fails as a connection that the other side has reset.
type resetConn struct{ net.Conn }

func (resetConn) Read([]byte) (int, error)  { return 0, syscall.ECONNRESET }
func (resetConn) Write([]byte) (int, error) { return 0, syscall.ECONNRESET }

// The controller fences a broker whose port resets connections. A broker that rejects a certificate resets them too,
// but only after the client's side of the handshake.
func TestOnlyAResetBeforeTheHandshakeMeansThatNobodyListens(t *testing.T) {
	for name, c := range map[string]struct {
		dialer Dialer
		reset  bool
	}{
		"plaintext":            {Dialer{}, true},
		"during the handshake": {Dialer{TLS: &tls.Config{}}, true},
		"after the handshake":  {Dialer{Secure: func(_ context.Context, nc net.Conn, _ string) (net.Conn, error) { return &staleConn{Conn: nc}, nil }}, false},
	} {
		c.dialer.DialContext = func(context.Context, string, string) (net.Conn, error) {
			nc, _ := net.Pipe()
			return resetConn{nc}, nil
		}
		if _, err := c.dialer.Dial(testContext(t), "node:9094"); err == nil || errors.Is(err, syscall.ECONNRESET) != c.reset {
			t.Errorf("%s: %v", name, err)
		}
	}
}

type staleConn struct {
	net.Conn
	stale atomic.Bool
}

func (c *staleConn) Stale() bool { return c.stale.Load() }

func TestPoolReplacesAStaleConnectionWithoutFailingItsRequests(t *testing.T) {
	requests := make(parked, 1)
	_, addr := startServer(t, ServerConfig{Listener: Internal, Handler: requests})
	pool := &Pool{Dialer: &Dialer{Secure: func(_ context.Context, nc net.Conn, _ string) (net.Conn, error) { return &staleConn{Conn: nc}, nil }}}
	defer pool.Close()
	current := func() *Conn {
		conn, err := pool.Peer(addr, LaneCall).Conn(testContext(t))
		if err != nil {
			t.Fatal(err)
		}
		return conn
	}
	old := current()
	if current() != old {
		t.Fatal("a connection was replaced before it was stale")
	}
	old.net.(*staleConn).stale.Store(true)
	if current() == old {
		t.Fatal("the stale connection is still in use")
	}
	go func() { (<-requests).Reply(kmsg.NewPtrDescribeClusterResponse()) }()
	if _, err := old.Request(testContext(t), describeCluster()); err != nil {
		t.Fatalf("a request on the stale connection failed: %v", err)
	}
	pool.Close()
	select {
	case <-old.Closed():
	case <-testContext(t).Done():
		t.Error("the stale connection outlived its pool")
	}
}
