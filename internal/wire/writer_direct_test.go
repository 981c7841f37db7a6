package wire

import (
	"bytes"
	"crypto/tls"
	"net"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"
)

func withAndWithoutTLS(t *testing.T, test func(t *testing.T, secured bool)) {
	t.Run("plaintext", func(t *testing.T) { test(t, false) })
	t.Run("TLS", func(t *testing.T) { test(t, true) })
}

// heldRequests sends n Fetch requests on one connection and returns them unanswered.
func heldRequests(t *testing.T, secured bool, n int) (*Server, *rawClient, []*Request) {
	t.Helper()
	park := make(parked, n)
	cfg := ServerConfig{Listener: External, Handler: park, MaxInFlight: n}
	cert, roots := testCertificate(t, "node")
	if secured {
		cfg.TLS = &tls.Config{Certificates: []tls.Certificate{cert}}
	}
	s, addr := startServer(t, cfg)
	c := dialRaw(t, addr)
	if secured {
		c.Conn = tls.Client(c.Conn, &tls.Config{RootCAs: roots, ServerName: "127.0.0.1"})
	}
	requests := make([]*Request, n)
	for i := range requests {
		c.send(int32(i), fetchRequest(11))
		requests[i] = park.next(t)
	}
	return s, c, requests
}

func TestFlushWritesHeldResponsesBeforeItReturns(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux has direct writes")
	}
	withAndWithoutTLS(t, func(t *testing.T, secured bool) {
		_, c, requests := heldRequests(t, secured, 3)
		var released atomic.Int32
		for i, r := range slices.Backward(requests) {
			r.HoldResponse()
			r.ReplyRaw(&Response{Segments: []Segment{{Bytes: []byte{byte(i)}}}, Release: func() { released.Add(1) }})
			if i > 0 {
				r.Flush() // the first response is missing
			}
		}
		if n := released.Load(); n != 0 {
			t.Fatalf("%d responses were written before Flush", n)
		}
		requests[0].Flush()
		if n := released.Load(); n != 3 {
			t.Fatalf("Flush wrote %d of 3 responses", n)
		}
		for i := range int32(3) {
			if id, body := c.frame(); id != i || !bytes.Equal(body, []byte{byte(i)}) {
				t.Fatalf("response %d has correlation id %d and the body %v", i, id, body)
			}
		}
	})
}

// fillSocket answers with more bytes than the socket buffers hold. It would block if Flush waited for the client.
func fillSocket(t *testing.T, requests []*Request, released *atomic.Int32) (bodies [][]byte) {
	t.Helper()
	const size = 14_000
	if err := requests[0].conn.socket.(*net.TCPConn).SetWriteBuffer(64 << 10); err != nil {
		t.Fatal(err)
	}
	file, content := contentFile(t, size+len(requests))
	for i, r := range requests {
		bodies = append(bodies, content[i:i+size])
		r.HoldResponse()
		r.ReplyRaw(&Response{Release: func() { released.Add(1) }, Segments: []Segment{
			{Bytes: content[i : i+100]}, {File: file, Offset: int64(i) + 100, Length: size - 100},
		}})
		r.Flush()
	}
	return bodies
}

func TestFlushLeavesWhatDoesNotFitToTheWriter(t *testing.T) {
	withAndWithoutTLS(t, func(t *testing.T, secured bool) {
		_, c, requests := heldRequests(t, secured, 64)
		for i, want := range fillSocket(t, requests, new(atomic.Int32)) {
			if id, body := c.frame(); int(id) != i || !bytes.Equal(body, want) {
				t.Fatalf("response %d has correlation id %d; its body is intact: %t", i, id, bytes.Equal(body, want))
			}
		}
	})
}

func TestPartlyWrittenResponsesAreReleasedWithTheConnection(t *testing.T) {
	withAndWithoutTLS(t, func(t *testing.T, secured bool) {
		s, _, requests := heldRequests(t, secured, 64)
		var released atomic.Int32
		fillSocket(t, requests, &released)
		s.Close()
		if n, reserved := released.Load(), reservedBytes(s); n != 64 || reserved != 0 {
			t.Fatalf("%d of 64 responses were released, and %d bytes are still reserved", n, reserved)
		}
	})
}

func TestRemainderContinuesAtEveryByte(t *testing.T) {
	file, content := contentFile(t, 20)
	out := outgoing{prefix: content[:4], body: &Response{Segments: []Segment{
		{Bytes: content[4:7]}, {}, {File: file, Offset: 7, Length: 9}, {Bytes: content[16:]},
	}}}
	for sent := range content {
		prefix, body := (&exchange{out: out, sent: int64(sent)}).remainder()
		if got, err := body.AppendTo(slices.Clone(prefix)); err != nil || !bytes.Equal(got, content[sent:]) {
			t.Errorf("after %d bytes: %v, %v; want %v", sent, got, err, content[sent:])
		}
	}
}
