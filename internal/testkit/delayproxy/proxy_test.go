package delayproxy

import (
	"bytes"
	"io"
	"math/rand/v2"
	"net"
	"testing"
	"time"
)

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// connect returns both ends of a connection through a new proxy.
func connect(t testing.TB, roundTrip time.Duration) (p *Proxy, client, server *net.TCPConn) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	defer listener.Close()
	p, err = Start("127.0.0.1:0", listener.Addr().String(), roundTrip)
	check(t, err)
	t.Cleanup(p.Close)
	dialed, err := net.Dial("tcp", p.Addr())
	check(t, err)
	t.Cleanup(func() { dialed.Close() })
	accepted, err := listener.Accept()
	check(t, err)
	t.Cleanup(func() { accepted.Close() })
	return p, dialed.(*net.TCPConn), accepted.(*net.TCPConn)
}

// echo returns what the server receives, and then closes it.
func echo(server net.Conn) {
	defer server.Close()
	_, _ = io.Copy(server, server)
}

func ping(t testing.TB, client net.Conn) {
	t.Helper()
	one := []byte{1}
	_, err := client.Write(one)
	check(t, err)
	_, err = client.Read(one)
	check(t, err)
}

func TestForwardsMoreThanItHoldsInOrderAndThenTheEnd(t *testing.T) {
	_, client, server := connect(t, 2*time.Millisecond)
	go echo(server)
	sent := make([]byte, (maxBlocks+16)*blockBytes)
	_, _ = rand.NewChaCha8([32]byte{}).Read(sent)
	go func() {
		_, _ = client.Write(sent)
		_ = client.CloseWrite()
	}()
	received, err := io.ReadAll(client)
	check(t, err)
	if !bytes.Equal(received, sent) {
		t.Fatalf("received %d bytes that differ from the %d sent", len(received), len(sent))
	}
}

func TestAResponseTakesAtLeastTheCurrentRoundTrip(t *testing.T) {
	p, client, server := connect(t, 0)
	go echo(server)
	for _, roundTrip := range []time.Duration{0, 10 * time.Millisecond, 50 * time.Millisecond} {
		p.SetRoundTrip(roundTrip)
		began := time.Now()
		ping(t, client)
		if took := time.Since(began); took < roundTrip {
			t.Errorf("the response took %v, want at least %v", took, roundTrip)
		}
	}
}

func TestCloseDiscardsBytesInFlight(t *testing.T) {
	p, client, server := connect(t, time.Hour)
	_, err := client.Write([]byte{1})
	check(t, err)
	p.Close()
	for _, end := range []net.Conn{client, server} {
		if n, err := end.Read(make([]byte, 1)); err == nil {
			t.Errorf("read %d bytes after Close", n)
		}
	}
}

func TestClosesConnectionsWhileTheTargetIsDown(t *testing.T) {
	p, _, _ := connect(t, 0) // Its target no longer listens.
	client, err := net.Dial("tcp", p.Addr())
	check(t, err)
	defer client.Close()
	if _, err := client.Read(make([]byte, 1)); err == nil {
		t.Error("the read succeeded")
	}
}

// BenchmarkRoundTrip shows what the proxy adds to a round trip of 2 ms.
func BenchmarkRoundTrip(b *testing.B) {
	_, client, server := connect(b, 2*time.Millisecond)
	go echo(server)
	for b.Loop() {
		ping(b, client)
	}
}

func BenchmarkThroughput(b *testing.B) {
	_, client, server := connect(b, 10*time.Millisecond)
	data := make([]byte, 1<<20)
	go func() {
		for buffer := make([]byte, len(data)); ; {
			if _, err := server.Read(buffer); err != nil {
				return
			}
		}
	}()
	b.SetBytes(int64(len(data)))
	b.ReportAllocs()
	for b.Loop() {
		_, err := client.Write(data)
		check(b, err)
	}
}
