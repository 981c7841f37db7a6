package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/go-logr/logr"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// route is a request to a node's HTTP listener.
type route struct {
	method, path string
	timeout      time.Duration
	// maxBytes limits the response.
	maxBytes int64
}

// backgroundTimeout is for the requests that no reconciler waits for.
const backgroundTimeout = 30 * time.Second

var (
	// A node keeps a few thousand events of a few hundred bytes.
	factsRoute       = route{http.MethodGet, "/facts", factWait + 10*time.Second, 16 << 20}
	acknowledgeRoute = route{http.MethodPost, "/facts/acknowledged", backgroundTimeout, 1 << 10}

	startupRoute = route{http.MethodGet, nodeapi.StartupPath, backgroundTimeout, 64 << 10}
	// A certificate takes about 120 bytes.
	certificatesRoute = route{http.MethodGet, nodeapi.CertificatesPath, backgroundTimeout, 1 << 20}
	// The size allows for 50,000 partitions with a message each.
	tieringRoute = route{http.MethodGet, nodeapi.TieringPath, tieringInterval, 32 << 20}
	trafficRoute = route{http.MethodGet, nodeapi.TrafficPath, AdminTimeout, 128 << 20}
	// A replica takes at most about 1.5 KiB.
	allReplicasRoute      = route{http.MethodGet, nodeapi.ReplicasPath, AdminTimeout, 128 << 20}
	selectedReplicasRoute = route{http.MethodGet, nodeapi.ReplicasPath, backgroundTimeout, 64 << 20}

	// The timeout is below the shortest quiet period of a promotion, which covers the skew between the brokers' reports.
	mirrorsRoute      = route{http.MethodGet, nodeapi.MirrorsPath, 3 * time.Second, 16 << 20}
	mirrorSourceRoute = route{http.MethodGet, nodeapi.MirrorSourcePath, 25 * time.Second, 16 << 20}

	// The broker may read a partition of __consumer_offsets from the bucket.
	restoredOffsetsRoute = route{http.MethodGet, nodeapi.RestoredOffsetsPath, 2 * time.Minute, 64 << 20}
	commitRestoredRoute  = route{http.MethodPost, nodeapi.RestoredOffsetsPath, AdminTimeout, nodeapi.MaxRestoredCommitBytes}
)

// newHTTPClient returns a client that finds nodes by the host table. secure decides on TLS for each connection, so the
// scheme of a URL is always http.
func newHTTPClient(hosts *wire.HostTable, secure func(context.Context, net.Conn, string) (net.Conn, error)) *http.Client {
	dialer := &net.Dialer{Timeout: 5 * time.Second}
	return &http.Client{Transport: &http.Transport{
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := dialer.DialContext(ctx, network, hosts.Dial(address))
			if err != nil {
				return nil, err
			}
			return secure(ctx, conn, address)
		},
		MaxIdleConnsPerHost: 1,
		IdleConnTimeout:     2 * factWait,
	}}
}

// nodeClient sends requests to the HTTP listener of one node.
type nodeClient struct {
	address string
	http    *http.Client
	log     logr.Logger
}

// statusError is a response with a status other than success.
type statusError struct{ code int }

func (e statusError) Error() string { return fmt.Sprintf("%d %s", e.code, http.StatusText(e.code)) }

// get decodes the response of a route that takes no body.
func (c nodeClient) get(ctx context.Context, r route, query url.Values, into any) error {
	return c.send(ctx, r, query, http.NoBody, into)
}

// send decodes the response, unless into is nil. It logs a failure, so a caller that only retries need not.
func (c nodeClient) send(ctx context.Context, r route, query url.Values, body io.Reader, into any) error {
	target := url.URL{Scheme: "http", Host: c.address, Path: r.path, RawQuery: query.Encode()}
	err := c.roundTrip(ctx, r, target.String(), body, into)
	if err != nil && ctx.Err() == nil {
		c.log.V(1).Info("failed to query a node", "address", c.address, "path", r.path, "error", err.Error())
	}
	return err
}

func (c nodeClient) roundTrip(ctx context.Context, r route, target string, body io.Reader, into any) error {
	ctx, cancel := context.WithTimeout(ctx, r.timeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, r.method, target, body)
	if err != nil {
		return err
	}
	response, err := c.http.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode >= http.StatusMultipleChoices {
		return fmt.Errorf("%s %s: %w", r.method, target, statusError{response.StatusCode})
	}
	if into == nil {
		return nil
	}
	if err := json.NewDecoder(io.LimitReader(response.Body, r.maxBytes)).Decode(into); err != nil {
		return fmt.Errorf("decode the response of %s: %w", target, err)
	}
	return nil
}

// getFromBrokers reads a route concurrently. It omits the brokers that have no pod or fail.
func getFromBrokers[T any](ctx context.Context, l *live, brokers []int32, r route) map[ident.NodeID]T {
	responses := map[ident.NodeID]T{}
	var mu sync.Mutex
	var requests sync.WaitGroup
	for _, id := range brokers {
		n, err := l.node(ident.NodeID(id))
		if err != nil {
			continue
		}
		requests.Go(func() {
			var response T
			if n.get(ctx, r, nil, &response) == nil {
				mu.Lock()
				defer mu.Unlock()
				responses[n.id] = response
			}
		})
	}
	requests.Wait()
	return responses
}

func (l *live) TrafficReports(ctx context.Context, brokers []int32) map[ident.NodeID]nodeapi.Traffic {
	return getFromBrokers[nodeapi.Traffic](ctx, l, brokers, trafficRoute)
}
