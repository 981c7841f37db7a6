package main

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore/cloud"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore/storeserver"
	"github.com/highwater-io/highwater/internal/testkit/storeproxy"
	"github.com/highwater-io/highwater/pkg/relay"
	"github.com/highwater-io/highwater/test/devcluster"
)

const storePrefix = "logs"

// store is SeaweedFS behind a proxy that adds S3's delays to the relay's requests.
type store struct {
	server *storeserver.Server
	proxy  *storeproxy.Proxy
	// objects has the cluster's prefix as its root, and bypasses the proxy.
	objects objstore.Store
	// failing is held during a fault, because the proxy has 1 behaviour at a time.
	failing sync.Mutex
}

func startStore(ctx context.Context, dir string) (*store, error) {
	server, err := storeserver.Start(ctx, storeserver.SeaweedFS, dir)
	if errors.Is(err, storeserver.ErrNotRun) {
		return nil, fmt.Errorf("%w: SeaweedFS is unavailable (%w)", devcluster.ErrNotRun, err)
	} else if err != nil {
		return nil, err
	}
	s, config := &store{server: server}, server.Config
	config.Prefix = storePrefix
	if s.objects, err = cloud.Open(ctx, config); err == nil {
		s.proxy, err = storeproxy.Start(config.Endpoint, relay.Prefix, 1)
	}
	if err != nil {
		server.Stop()
		return nil, err
	}
	s.proxy.Set(storeproxy.S3)
	return s, nil
}

func (s *store) stop() {
	s.proxy.Close()
	s.server.Stop()
}

func (s *store) relayedKeys(ctx context.Context) ([]string, error) {
	return objstore.Keys(ctx, s.objects, relay.Prefix)
}
