package node

import (
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/logdir"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/internal/wire"
)

// denyWhenSet denies everything once it is set.
type denyWhenSet struct{ atomic.Bool }

func (d *denyWhenSet) Authorize(wire.Principal, wire.Operation, wire.Resource) bool { return !d.Load() }

func TestEveryListenerConsultsTheAuthorizer(t *testing.T) {
	t.Parallel()
	c := emptyCluster(t)
	cfg := combinedConfig(c)
	n, err := newNode(cfg, slog.New(slog.DiscardHandler), vfs.NewMem(), &logdir.Prober{})
	if err != nil {
		t.Fatal(err)
	}
	var deny denyWhenSet
	n.authorizer = &deny
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		if err := n.run(t.Context()); err != nil {
			t.Error(err)
		}
	})
	c.waitReady(0)
	deny.Store(true)
	defer deny.Store(false)
	for _, address := range []string{cfg.ControllerListener, cfg.InternalListener, cfg.ExternalListener} {
		conn, err := new(wire.Dialer).Dial(t.Context(), address)
		if err != nil {
			t.Fatal(err)
		}
		resp, err := conn.Request(t.Context(), kmsg.NewPtrUnregisterBrokerRequest())
		conn.Close()
		if err != nil || resp.(*kmsg.UnregisterBrokerResponse).ErrorCode != kerr.ClusterAuthorizationFailed.Code {
			t.Errorf("%s: %+v, %v", address, resp, err)
		}
	}
}
