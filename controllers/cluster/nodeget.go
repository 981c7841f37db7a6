package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// getJSON decodes a response of at most limit bytes from a node's HTTP listener.
func (l *live) getJSON(ctx context.Context, target url.URL, limit int64, into any) error {
	return l.requestJSON(ctx, http.MethodGet, target, http.NoBody, limit, into)
}

func (l *live) requestJSON(ctx context.Context, method string, target url.URL, body io.Reader, limit int64, into any) error {
	target.Scheme = "http"
	request, err := http.NewRequestWithContext(ctx, method, target.String(), body)
	if err != nil {
		return err
	}
	response, err := l.factClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s %s: %s", method, target.String(), response.Status)
	}
	if err := json.NewDecoder(io.LimitReader(response.Body, limit)).Decode(into); err != nil {
		return fmt.Errorf("decode the response of %s: %w", target.String(), err)
	}
	return nil
}

// maxViewBytes limits a response with all replicas of a broker. A replica takes at most about 1.5 KiB.
const maxViewBytes = 128 << 20

// getFromBrokers reads a route concurrently. It omits the brokers that fail or do not respond within AdminTimeout.
func getFromBrokers[T any](ctx context.Context, l *live, brokers []int32, path string) map[ident.NodeID]T {
	ctx, cancel := context.WithTimeout(ctx, AdminTimeout)
	defer cancel()
	responses := map[ident.NodeID]T{}
	var mu sync.Mutex
	var requests sync.WaitGroup
	for _, id := range brokers {
		l.mu.Lock()
		node := l.tellers[ident.NodeID(id)]
		l.mu.Unlock()
		if node == nil {
			continue
		}
		requests.Go(func() {
			var response T
			if err := l.getJSON(ctx, url.URL{Host: node.address, Path: path}, maxViewBytes, &response); err != nil {
				l.log.V(1).Info("failed to query a broker", "address", node.address, "path", path, "error", err.Error())
				return
			}
			mu.Lock()
			defer mu.Unlock()
			responses[ident.NodeID(id)] = response
		})
	}
	requests.Wait()
	return responses
}

// every calls f once per interval, until ctx ends.
func every(ctx context.Context, interval time.Duration, f func()) {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			f()
		}
	}
}

// poll calls f for a node, with the current metadata, once per interval, until ctx ends.
func (l *live) poll(ctx context.Context, interval time.Duration, node ident.NodeID, address string, f func(context.Context, *metadata.Image, ident.NodeID, string)) {
	every(ctx, interval, func() {
		if image := l.State().Image; image != nil {
			f(ctx, image, node, address)
		}
	})
}
