package httpapi

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/internal/node/facts"
	"github.com/highwater-io/highwater/pkg/ident"
)

// maxFactWait bounds how long one request for facts may wait.
const maxFactWait = 30 * time.Second

// Server serves probes, metrics and the fact stream. All routes are read-only except the acknowledgement of facts.
type Server struct {
	server      *http.Server
	mux         *http.ServeMux
	connections *httpConnections
	tls         TLS
}

// Probe returns nil if a check passes, and otherwise the reason.
type Probe func() error

// New returns a server with the probes, metrics and facts.
func New(livez, readyz Probe, facts *facts.Stream, registry *prometheus.Registry) *Server {
	s := newServer()
	s.handle("GET /livez", s.probe(livez))
	s.handle("GET /readyz", s.probe(readyz))
	s.handle("GET /metrics", s.metrics(registry))
	s.handle("GET /facts", func(w http.ResponseWriter, r *http.Request) { serveFacts(w, r, facts) })
	s.handle("POST /facts/acknowledged", func(w http.ResponseWriter, r *http.Request) { acknowledgeFacts(w, r, facts) })
	return s
}

// NewStartup serves /livez and responds to every other request with 503 and the reason.
func NewStartup(livez Probe, reason error) *Server {
	s := newServer()
	s.handle("GET /livez", s.probe(livez))
	s.mux.HandleFunc("/", s.probe(func() error { return reason }))
	return s
}

func newServer() *Server {
	mux := http.NewServeMux()
	s := newLimitedHTTPServer(mux)
	s.mux = mux
	return s
}

// Serve accepts connections until ctx ends. It returns once no handler is running.
func (s *Server) Serve(ctx context.Context, listener net.Listener) error {
	s.server.BaseContext = func(net.Listener) context.Context { return ctx }
	stop := context.AfterFunc(ctx, func() { _ = s.server.Close() })
	defer func() {
		stop()
		_ = s.server.Close() // the listener may have failed instead
		s.connections.serving.Wait()
	}()
	if s.tls.Config != nil {
		listener = mixedListener{listener, &s.tls}
	}
	if err := s.server.Serve(listener); err != nil && ctx.Err() == nil {
		return fmt.Errorf("HTTP listener %s: %w", listener.Addr(), err)
	}
	return nil
}

func (s *Server) probe(check Probe) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if err := check(); err != nil {
			http.Error(w, s.causeFor(r, err), http.StatusServiceUnavailable)
			return
		}
		fmt.Fprintln(w, "ok")
	}
}

// serveFacts answers GET /facts?after=SEQ&incarnation=ID&wait=20s: the facts above SEQ, waiting for the first of them.
// Who says of which incarnation the number is learns at once, and from the first fact on, that this is another one.
func serveFacts(w http.ResponseWriter, r *http.Request, facts *facts.Stream) {
	after, wait := int64(0), time.Duration(0)
	var err error
	if text := r.FormValue("after"); text != "" {
		if after, err = strconv.ParseInt(text, 10, 64); err != nil || after < 0 {
			http.Error(w, "after must be the sequence number of the last fact received, or 0", http.StatusBadRequest)
			return
		}
	}
	if text := r.FormValue("wait"); text != "" {
		if wait, err = time.ParseDuration(text); err != nil || wait < 0 {
			http.Error(w, `wait must be a duration such as "20s"`, http.StatusBadRequest)
			return
		}
	}
	if text := r.FormValue("incarnation"); text != "" {
		incarnation, err := ident.ParseUUID(text)
		if err != nil {
			http.Error(w, "incarnation must be the UUID from the previous response", http.StatusBadRequest)
			return
		}
		if incarnation != facts.Incarnation() {
			after, wait = 0, 0
		}
	}
	ctx, cancel := context.WithTimeout(r.Context(), min(wait, maxFactWait))
	defer cancel()
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(facts.After(ctx, after))
}

// acknowledgeFacts answers POST /facts/acknowledged?incarnation=ID&upto=SEQ: the reader has written down what it read of
// this incarnation, up to that number, and need not be told again. 409 says that this is another incarnation, which
// tells what there is by numbers of its own.
func acknowledgeFacts(w http.ResponseWriter, r *http.Request, facts *facts.Stream) {
	incarnation, err := ident.ParseUUID(r.FormValue("incarnation"))
	if err != nil {
		http.Error(w, "incarnation must be the UUID from the response being acknowledged", http.StatusBadRequest)
		return
	}
	upTo, err := strconv.ParseInt(r.FormValue("upto"), 10, 64)
	if err != nil || upTo < 0 {
		http.Error(w, "upto must be the sequence number of the last fact processed, or 0", http.StatusBadRequest)
		return
	}
	if incarnation != facts.Incarnation() {
		http.Error(w, fmt.Sprintf("the node has restarted; its incarnation is now %s", facts.Incarnation()), http.StatusConflict)
		return
	}
	if err := facts.Acknowledge(upTo); err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

// Handler returns the server's routes.
func (s *Server) Handler() http.Handler { return s.server.Handler }
