package httpapi

import (
	"net"
	"net/http"
	"slices"
	"sync"
	"time"
)

// Limits of the HTTP listener, whose clients are the kubelet, Prometheus and the operator.
const (
	maxHTTPConnections  = 128
	maxHTTPRequestBytes = 16 << 10 // of the header, and of the body
	maxScrapes          = 8
	readHeaderTimeout   = 5 * time.Second
	// httpWriteTimeout frees the place of a scrape whose client stops reading.
	httpWriteTimeout = maxFactWait + 10*time.Second
)

func newLimitedHTTPServer(handler http.Handler) *Server {
	connections := new(httpConnections)
	return &Server{connections: connections, server: &http.Server{
		Handler:           http.MaxBytesHandler(handler, maxHTTPRequestBytes),
		MaxHeaderBytes:    maxHTTPRequestBytes,
		ReadHeaderTimeout: readHeaderTimeout,
		WriteTimeout:      httpWriteTimeout,
		ConnState:         connections.track,
	}}
}

// httpConnections closes the least recently used connection past the limit, and one with a certificate only if all others
// have one too. Rejecting the newest instead would let any client fail the liveness probe.
type httpConnections struct {
	serving sync.WaitGroup // counts a connection, evicted or not, until its last handler has returned

	mu   sync.Mutex
	open []net.Conn // least recently used first
}

func (h *httpConnections) track(conn net.Conn, state http.ConnState) {
	switch state {
	case http.StateNew:
		h.serving.Add(1)
	case http.StateClosed:
		defer h.serving.Done()
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if i := slices.Index(h.open, conn); i >= 0 {
		h.open = slices.Delete(h.open, i, i+1)
	} else if state != http.StateNew {
		return // already evicted
	}
	if state != http.StateClosed {
		h.open = append(h.open, conn)
	}
	if len(h.open) > maxHTTPConnections {
		victim := max(0, slices.IndexFunc(h.open[:maxHTTPConnections], func(c net.Conn) bool { return credentialOn(c) == nil }))
		h.open[victim].Close()
		h.open = slices.Delete(h.open, victim, victim+1)
	}
}
