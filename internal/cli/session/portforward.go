package session

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"path"
	"strconv"
	"sync/atomic"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/portforward"
	"k8s.io/client-go/transport/spdy"
	"k8s.io/streaming/pkg/httpstream"
)

// ErrForbidden means that the user may not reach the nodes.
var ErrForbidden = errors.New("port forwarding is forbidden; it needs the RBAC verbs get and create on pods/portforward")

// maxForwardError limits an error message of the API server or the kubelet, in bytes.
const maxForwardError = 4096

// forward connects to a port of a pod through the API server, without listening on a local port. Every connection has
// its own tunnel, because the streams of a shared tunnel block each other and fail together.
func forward(ctx context.Context, config *rest.Config, namespace, pod string, port int32) (net.Conn, error) {
	dialer, err := tunnelDialer(config, namespace, pod)
	if err != nil {
		return nil, err
	}
	type result struct {
		conn net.Conn
		err  error
	}
	done := make(chan result)
	go func() { // client-go's dialers take no context.
		conn, err := openTunnel(dialer, port)
		select {
		case done <- result{conn, err}:
		case <-ctx.Done():
			if err == nil {
				conn.Close()
			}
		}
	}()
	select {
	case r := <-done:
		return r.conn, r.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// tunnelDialer prefers WebSockets, which pass through proxies, and falls back to SPDY, as kubectl does.
func tunnelDialer(config *rest.Config, namespace, pod string) (httpstream.Dialer, error) {
	server, _, err := rest.DefaultServerUrlFor(config)
	if err != nil {
		return nil, err
	}
	target := *server
	target.Path = path.Join("/", server.Path, "api/v1/namespaces", namespace, "pods", pod, "portforward")
	websockets, err := portforward.NewSPDYOverWebsocketDialerForStreaming(&target, config)
	if err != nil {
		return nil, err
	}
	transport, upgrader, err := spdy.RoundTripperFor(config)
	if err != nil {
		return nil, err
	}
	fallback := &spdyDialer{transport: transport}
	fallback.dialer = spdy.NewDialerForStreaming(upgrader, &http.Client{Transport: fallback}, http.MethodPost, &target)
	return portforward.NewFallbackDialerForStreaming(websockets, fallback, func(err error) bool {
		return httpstream.IsUpgradeFailure(err) || httpstream.IsHTTPSProxyError(err)
	}), nil
}

// spdyDialer reports why the API server rejected a tunnel. client-go's dialer turns the response into plain text.
type spdyDialer struct {
	dialer    httpstream.Dialer
	transport http.RoundTripper
	rejection error
}

func (d *spdyDialer) Dial(protocols ...string) (httpstream.Connection, string, error) {
	tunnel, protocol, err := d.dialer.Dial(protocols...)
	return tunnel, protocol, cmp.Or(d.rejection, err)
}

func (d *spdyDialer) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := d.transport.RoundTrip(request)
	if err != nil || response.StatusCode < http.StatusBadRequest {
		return response, err
	}
	defer response.Body.Close()
	status := metav1.Status{Message: response.Status}
	_ = json.NewDecoder(io.LimitReader(response.Body, maxForwardError)).Decode(&status) // A proxy may not send a Status.
	d.rejection = errors.New(status.Message)
	if response.StatusCode == http.StatusForbidden {
		d.rejection = ErrForbidden
	}
	return nil, d.rejection
}

func openTunnel(dialer httpstream.Dialer, port int32) (net.Conn, error) {
	tunnel, _, err := dialer.Dial(portforward.PortForwardProtocolV1Name)
	if err != nil {
		return nil, err
	}
	open := func(streamType string) (httpstream.Stream, error) {
		headers := http.Header{}
		headers.Set(corev1.StreamType, streamType)
		headers.Set(corev1.PortHeader, strconv.Itoa(int(port)))
		headers.Set(corev1.PortForwardRequestIDHeader, "0")
		return tunnel.CreateStream(headers)
	}
	failures, err := open(corev1.StreamTypeError)
	if err != nil {
		return nil, errors.Join(err, tunnel.Close())
	}
	failures.Close() // Only the kubelet writes to this stream.
	data, err := open(corev1.StreamTypeData)
	if err != nil {
		return nil, errors.Join(err, tunnel.Close())
	}
	return newForwardedConn(tunnel, data, failures), nil
}

// forwardedConn is one end of a pipe whose other end is relayed to a tunnel. The pipe provides the deadlines, which
// the tunnel's streams lack.
type forwardedConn struct {
	net.Conn
	failure atomic.Pointer[string]
}

func newForwardedConn(tunnel httpstream.Connection, data, failures httpstream.Stream) *forwardedConn {
	near, far := net.Pipe()
	conn := &forwardedConn{Conn: near}
	explained := make(chan struct{})
	go func() {
		defer close(explained)
		if message, _ := io.ReadAll(io.LimitReader(failures, maxForwardError)); len(message) > 0 {
			conn.failure.Store(new(string(message)))
			far.Close()
		}
	}()
	go func() {
		_, _ = io.Copy(data, far)
		_ = data.Reset() // Unread data would keep the tunnel from closing.
		tunnel.Close()
	}()
	go func() {
		_, _ = io.Copy(far, data)
		<-explained
		far.Close()
	}()
	return conn
}

func (c *forwardedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	return n, c.explain("read", err)
}

func (c *forwardedConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	return n, c.explain("write", err)
}

// explain adds the kubelet's message, such as "connection refused", to the end of a connection. Kafka clients retry
// after io.EOF and net.ErrClosed, but not after the pipe's own error.
func (c *forwardedConn) explain(op string, err error) error {
	if errors.Is(err, io.ErrClosedPipe) {
		err = &net.OpError{Op: op, Net: "port-forward", Err: net.ErrClosed}
	}
	if message := c.failure.Load(); err != nil && message != nil {
		return fmt.Errorf("%s: %w", *message, err)
	}
	return err
}
