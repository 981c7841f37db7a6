package session

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const (
	// maxParallelNodes limits the tunnels that a command opens through the API server at the same time.
	maxParallelNodes = 16
	// maxViewBytes limits one broker's response. A replica takes at most about 1.5 KiB.
	maxViewBytes = 256 << 20
)

// ErrBusy means that a broker serves its maximum of concurrent requests for a route.
var ErrBusy = errors.New("the broker has too many such requests in progress; try again")

// NodeResult is the response of one node, or why there is none.
type NodeResult[T any] struct {
	Value T
	Err   error
}

// EachNode sends a request to several nodes concurrently, and gives each of them NodeTimeout to respond.
func EachNode[T any](ctx context.Context, nodes []int32, request func(context.Context, int32) (T, error)) map[int32]NodeResult[T] {
	results := make(map[int32]NodeResult[T], len(nodes))
	var mu sync.Mutex
	var requests errgroup.Group
	requests.SetLimit(maxParallelNodes)
	for _, node := range nodes {
		requests.Go(func() error {
			ctx, cancel := context.WithTimeout(ctx, NodeTimeout)
			defer cancel()
			value, err := request(ctx, node)
			if errors.Is(err, context.DeadlineExceeded) {
				err = errors.New("the node did not respond in time")
			}
			mu.Lock()
			defer mu.Unlock()
			results[node] = NodeResult[T]{value, err}
			return nil
		})
	}
	_ = requests.Wait() // The results have the errors.
	return results
}

// Views maps a broker to its own view of its replicas.
type Views = map[int32]NodeResult[nodeapi.Broker]

// Views queries brokers for the replicas that query selects; see nodeapi.ReplicasPath. It does not need the quorum.
func (c *Cluster) Views(ctx context.Context, brokers []int32, query url.Values) Views {
	return EachNode(ctx, brokers, Getter[nodeapi.Broker](ctx, c, nodeapi.ReplicasPath, query))
}

// Getter returns a function that requests a route from a broker's HTTP listener, as the viewer.
func Getter[T any](ctx context.Context, c *Cluster, path string, query url.Values) func(ctx context.Context, broker int32) (T, error) {
	transport := &http.Transport{DialContext: c.DialContext, DisableKeepAlives: true}
	scheme := "http"
	store, storeErr := c.peerStore(ctx)
	if store != nil {
		scheme, transport.DialTLSContext = "https", store.Dial(c.DialContext)
	}
	return func(ctx context.Context, broker int32) (view T, err error) {
		if storeErr != nil {
			return view, storeErr
		}
		target := url.URL{Scheme: scheme, Host: c.Address(broker, specs.PortHTTP), Path: path, RawQuery: query.Encode()}
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, target.String(), nil)
		if err != nil {
			return view, err
		}
		response, err := transport.RoundTrip(request)
		if err != nil {
			return view, err
		}
		defer response.Body.Close()
		switch response.StatusCode {
		case http.StatusOK:
			err = json.NewDecoder(io.LimitReader(response.Body, maxViewBytes)).Decode(&view)
			return view, err
		case http.StatusTooManyRequests:
			return view, ErrBusy
		case http.StatusNotFound:
			return view, fmt.Errorf("the broker does not serve %s; it is still starting, or its image predates the plugin", path)
		default:
			reason, _ := io.ReadAll(io.LimitReader(response.Body, 256))
			return view, fmt.Errorf("%s: %s", response.Status, strings.TrimSpace(string(reason)))
		}
	}
}
