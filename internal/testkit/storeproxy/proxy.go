// Package storeproxy stands before an object store's HTTP endpoint in tests and benchmarks. It counts the requests, adds the delays
// of a cloud's store, and injects faults.
package storeproxy

import (
	"io"
	"maps"
	"math"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"time"
)

// Delay is a log-normal distribution. The zero value is no delay.
type Delay struct{ Median, P99 time.Duration }

func (d Delay) draw(random *rand.Rand) time.Duration {
	const p99Deviations = 2.326
	if d.Median == 0 {
		return 0
	}
	return time.Duration(float64(d.Median) * math.Pow(float64(d.P99)/float64(d.Median), random.NormFloat64()/p99Deviations))
}

// Fault is a way in which the store fails.
type Fault string

// The faults.
const (
	Healthy       Fault = ""
	Hangs         Fault = "hangs"            // no request gets a response
	HangsOnReads  Fault = "hangs on reads"   // only downloads get none
	LosesObjects  Fault = "loses objects"    // downloads find nothing
	CorruptsReads Fault = "corrupts objects" // each download has a wrong bit
)

// Behaviour is how the proxy treats the requests for a part of the bucket.
type Behaviour struct {
	// Write and Read are the least times until a response begins. Read also applies to listings and deletions.
	Write, Read Delay
	Fault       Fault
	// WholeBucket extends the behaviour to the requests outside the proxy's scope.
	WholeBucket bool
}

// S3 has the delays that vendors report for S3 Standard, with objects of a few MB.
var S3 = Behaviour{
	Write: Delay{100 * time.Millisecond, 400 * time.Millisecond},
	Read:  Delay{100 * time.Millisecond, 200 * time.Millisecond},
}

// List is the kind of a request for a listing. The other kinds are HTTP's methods.
const List = "LIST"

// Proxy serves on loopback. It is safe for concurrent use.
type Proxy struct {
	server  *httptest.Server
	forward *httputil.ReverseProxy
	scope   string

	mu        sync.Mutex
	behaviour Behaviour
	random    *rand.Rand
	requests  map[string]int64
	hits      int
	// replaced is closed when the behaviour changes.
	replaced chan struct{}
}

// Start forwards to an endpoint. Delays and faults apply to the requests whose path contains scope.
func Start(endpoint, scope string, seed uint64) (*Proxy, error) {
	target, err := url.Parse(endpoint)
	if err != nil {
		return nil, err
	}
	p := &Proxy{scope: scope, random: rand.New(rand.NewPCG(seed, 0)), requests: map[string]int64{}, replaced: make(chan struct{})}
	p.forward = &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(target)
			r.Out.Host = r.In.Host // The signature covers it.
		},
		Transport:    &http.Transport{MaxIdleConnsPerHost: 64, DisableCompression: true},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) },
	}
	p.server = httptest.NewServer(http.HandlerFunc(p.serve))
	return p, nil
}

// Endpoint returns the URL that clients use.
func (p *Proxy) Endpoint() string { return p.server.URL }

// Close ends all connections.
func (p *Proxy) Close() {
	p.server.CloseClientConnections()
	p.server.Close()
	p.forward.Transport.(*http.Transport).CloseIdleConnections()
}

// Set changes the behaviour for the requests that arrive from now on, and fails those that hang.
func (p *Proxy) Set(behaviour Behaviour) {
	p.mu.Lock()
	defer p.mu.Unlock()
	close(p.replaced)
	p.behaviour, p.hits, p.replaced = behaviour, 0, make(chan struct{})
}

// Hits returns how many uploads and downloads in the scope have met the current fault, or without one the current delays.
func (p *Proxy) Hits() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.hits
}

// Requests returns the number of requests so far, by kind.
func (p *Proxy) Requests() map[string]int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return maps.Clone(p.requests)
}

// admit counts a request, and returns its delay, its fault and a channel that is closed when the fault ends.
func (p *Proxy) admit(r *http.Request) (time.Duration, Fault, <-chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	kind, b := r.Method, p.behaviour
	if r.URL.Query().Has("list-type") {
		kind = List
	}
	p.requests[kind]++
	inScope := strings.Contains(r.URL.Path, p.scope)
	if !inScope && !b.WholeBucket {
		return 0, Healthy, nil
	}
	if kind != http.MethodGet && b.Fault != Hangs {
		b.Fault = Healthy
	}
	if inScope && b.Fault == p.behaviour.Fault && (kind == http.MethodPut || kind == http.MethodGet) {
		p.hits++
	}
	if kind == http.MethodPut {
		return b.Write.draw(p.random), b.Fault, p.replaced
	}
	return b.Read.draw(p.random), b.Fault, p.replaced
}

func (p *Proxy) serve(w http.ResponseWriter, r *http.Request) {
	delay, fault, ended := p.admit(r)
	if fault == Hangs || fault == HangsOnReads {
		_, _ = io.Copy(io.Discard, r.Body) // The server notices a client's departure only afterwards.
		select {
		case <-r.Context().Done():
		case <-ended:
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		return
	}
	out := &responseWriter{ResponseWriter: w, due: time.Now().Add(delay), corrupt: fault == CorruptsReads}
	if fault == LosesObjects {
		http.Error(out, "<Error><Code>NoSuchKey</Code></Error>", http.StatusNotFound)
		return
	}
	p.forward.ServeHTTP(out, r)
}

// responseWriter delays a response, and can corrupt it.
type responseWriter struct {
	http.ResponseWriter
	due     time.Time
	corrupt bool
}

func (w *responseWriter) WriteHeader(status int) {
	time.Sleep(time.Until(w.due))
	w.ResponseWriter.WriteHeader(status)
}

// Write corrupts the base offset of the first batch, which that batch's checksum does not cover.
func (w *responseWriter) Write(b []byte) (int, error) {
	const lastOffsetByte = 7
	if w.corrupt && len(b) > lastOffsetByte {
		w.corrupt = false
		b = append([]byte(nil), b...)
		b[lastOffsetByte] ^= 1
	}
	return w.ResponseWriter.Write(b)
}
