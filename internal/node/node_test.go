package node

import (
	"context"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/node/logdir"
	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/internal/testkit/testaddr"
	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestNodeWhoseListenerIsTakenEndsWithTheReason(t *testing.T) {
	t.Parallel()
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	c := &testCluster{t: t, dir: t.TempDir()}
	cfg := c.baseConfig(0)
	cfg.Voter, cfg.Data = true, true
	cfg.ControllerListener = testaddr.Free(t)
	cfg.InternalListener, cfg.ExternalListener = taken.Addr().String(), taken.Addr().String()
	cfg.AdvertisedController = cfg.ControllerListener
	cfg.AdvertisedInternal, cfg.AdvertisedExternal = cfg.InternalListener, cfg.ExternalListener
	host, port, err := config.SplitAddress(cfg.ControllerListener)
	if err != nil {
		t.Fatal(err)
	}
	cfg.Shared = SharedConfig{
		ClusterID: ident.UUID{0: 7, 15: 200}, Defaults: Defaults{MinInSyncReplicas: 1, ReplicationFactor: 1, Partitions: 1},
		Voters: []VoterConfig{{ID: 0, DirectoryID: cfg.DirectoryID, Host: host, Port: int(port)}},
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		err = Run(context.Background(), cfg, slog.New(slog.DiscardHandler))
	}()
	nodetest.Within(t, "the node that can't bind", done)
	if err == nil || !strings.Contains(err.Error(), "listener ") || !strings.Contains(err.Error(), "address already in use") {
		t.Fatalf("got %v", err)
	}
}

func TestEveryKeyOfAListenerHasAHandler(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, 1)
	c.waitReady(1000, 0)
	for listener, address := range map[wire.Listener]string{
		wire.Controller: c.nodes[1000].config.ControllerListener, wire.Internal: c.nodes[0].config.InternalListener,
		wire.External: c.nodes[0].config.ExternalListener,
	} {
		for _, row := range wire.TableFor(listener) {
			answersEmptyRequest(t, listener, address, row)
		}
	}
}

// answersEmptyRequest wants an answer to a request of nothing, or of something that does not exist.
func answersEmptyRequest(t *testing.T, listener wire.Listener, address string, row wire.KeyVersions) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), wait.Scaled(10*time.Second))
	defer cancel()
	conn, err := (&wire.Dialer{}).Dial(ctx, address)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	req := kmsg.RequestForKey(row.Key)
	switch r := req.(type) {
	case *kmsg.EnvelopeRequest:
		r.RequestData = []byte{0}
	case *kmsg.ProduceRequest:
		r.Acks = 1
	case *kmsg.UnregisterBrokerRequest:
		r.BrokerID = 77
	}
	if _, err := conn.RequestMax(ctx, req, row.Max); err != nil {
		t.Errorf("%s at %s: %v", kmsg.NameForKey(row.Key), listener, err)
	}
}

func TestNodeReportsItsStartupDefaults(t *testing.T) {
	t.Parallel()
	cfg := Config{Shared: emptyCluster(t).shared}
	cfg.Shared.Defaults.Flush = FlushAlways
	n, err := newNode(cfg, slog.New(slog.DiscardHandler), vfs.NewMem(), &logdir.Prober{})
	if err != nil {
		t.Fatal(err)
	}
	if got, want := nodetest.Facts(n.facts).Defaults, (nodeapi.Defaults{Flush: "Always", ReplicaLagTimeMaxMillis: 30_000}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
