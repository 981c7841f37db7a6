package replicas

import (
	"context"
	"log/slog"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/node/facts"
	"github.com/highwater-io/highwater/internal/node/logdir"
	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/relaying"
	"github.com/highwater-io/highwater/internal/node/replicas/fetcher"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/membudget"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// Session is the broker's registration with the controller.
type Session interface {
	// Epoch returns the broker epoch, or -1 before registration.
	Epoch() int64
	// Wake sends the next heartbeat immediately.
	Wake()
	// MetadataApplied reports the image that the replicas follow, and whether the logs found at startup are open.
	MetadataApplied(image *metadata.Image, opened bool)
}

// Controller sends requests to the active controller.
type Controller interface {
	Request(ctx context.Context, lane string, req kmsg.Request) (kmsg.Response, error)
}

// LeaderObserver learns from the replica fetchers which leaders are reachable.
type LeaderObserver interface {
	fetcher.LeaderObserver
	// MetadataChanged is called after the replicas have applied an image.
	MetadataChanged(*metadata.Image)
}

// Options are the dependencies of a Manager.
type Options struct {
	Config      config.Config
	Logger      *slog.Logger
	Clock       loop.Clock
	Dir         *logdir.Dir // the data directory
	Incarnation ident.UUID
	Dialer      *wire.Dialer
	Memory      *membudget.Budget
	Settings    *config.Live
	Facts       *facts.Stream
	Metrics     *Metrics
	Controller  Controller
	Session     Session
	Leaders     LeaderObserver
	// Relay is nil without a bucket.
	Relay *relaying.Service
	// Stop shuts the node down after a fatal error, or restarts it for logdir.ErrReopen.
	Stop func(error)
}
