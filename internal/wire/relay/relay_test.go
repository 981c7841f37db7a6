package relay

import (
	"context"
	"errors"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/highwater-io/highwater/internal/testkit/virtualtime"
)

// pipes is a listener of in-memory connections.
type pipes struct {
	net.Listener
	incoming chan net.Conn
}

func (p pipes) Accept() (net.Conn, error) {
	if conn, open := <-p.incoming; open {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func (p pipes) Close() error {
	close(p.incoming)
	return nil
}

func echo(context.Context, string, string) (net.Conn, error) {
	near, far := net.Pipe()
	go func() { _, _ = io.Copy(far, far) }()
	return near, nil
}

func TestARelayReachesOnlyItsDomainsAndEndsWhenIdle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		listener, done := pipes{incoming: make(chan net.Conn)}, make(chan error, 1)
		go func() {
			done <- Server{Domains: []string{"logs-nodes.kafka.svc"}, Dial: echo, IdleTimeout: time.Minute}.Serve(t.Context(), listener)
		}()
		connect := func(address string) (net.Conn, error) {
			near, far := net.Pipe()
			listener.incoming <- far
			return near, Connect(t.Context(), near, address)
		}
		for _, address := range []string{"", "other-logs-nodes.kafka.svc:9096", "logs-nodes.kafka.svc.invalid:9096"} {
			if _, err := connect(address); !errors.Is(err, ErrTarget) {
				t.Errorf("%q: %v", address, err)
			}
		}
		conn, err := connect("logs-0.logs-nodes.kafka.svc:9096")
		if err != nil {
			t.Fatal(err)
		}
		virtualtime.Sleep(time.Hour)
		reply := make([]byte, 4)
		_, _ = conn.Write([]byte("ping"))
		if _, err := io.ReadFull(conn, reply); err != nil || string(reply) != "ping" {
			t.Fatalf("after an hour, the connection returns %q, %v", reply, err)
		}
		conn.Close()
		closed := time.Now()
		if err := <-done; err != nil || time.Since(closed) != time.Minute {
			t.Errorf("the relay ended after %s with %v", time.Since(closed), err)
		}
	})
}
