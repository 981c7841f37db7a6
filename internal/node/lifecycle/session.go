package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/node/ctrlclient"
	"github.com/highwater-io/highwater/internal/node/logdir"
	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/logposition"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/quorum/raft"
)

// Controller sends requests to the active controller.
type Controller interface {
	Request(ctx context.Context, lane string, req kmsg.Request) (kmsg.Response, error)
	// Leader returns the active controller and a channel that is closed when it changes.
	Leader() (raft.Leadership, <-chan struct{})
}

// Storage is the state of the broker's replicas that registrations and heartbeats report.
type Storage interface {
	// PreviousEpoch returns the broker epoch of the previous process, or -1 if records may have been lost since.
	PreviousEpoch() int64
	// SaveEpoch persists a new broker epoch.
	SaveEpoch(int64)
	// NeedsFence reports whether the broker must be fenced, given whether it is fenced now.
	NeedsFence(fenced bool) bool
	// SlowDisk reports whether the broker should give up its leaderships.
	SlowDisk() bool
	// Positions returns the log positions of leaderless replicas. It may block on the disk.
	Positions([]logposition.Query) []logposition.Report
	// RecoveryProgress describes how many logs have been opened.
	RecoveryProgress() string
}

// Options are the dependencies of a Session.
type Options struct {
	Config      config.Config
	Logger      *slog.Logger
	Dir         *logdir.Dir // the data directory
	Incarnation ident.UUID
	Controller  Controller
	// Installing reports whether a metadata snapshot install is in progress.
	Installing func() bool
	// Stop shuts the node down after a fatal error.
	Stop func(error)
}

// Session registers a broker with the controller and sends its heartbeats (KIP-631). The broker stays fenced until it
// has applied its own registration and opened its logs.
type Session struct {
	cfg         config.Config
	logger      *slog.Logger
	dir         *logdir.Dir
	incarnation ident.UUID
	controllers Controller
	storage     Storage
	installing  func() bool
	stop        func(error)
	activity    loop.Activity
	// addressDeadline is when the broker registers even if a listener has no address.
	addressDeadline time.Time
	addressFiles    map[string]*addressFile

	kick            chan struct{}
	positionQueries chan []logposition.Query
	// caughtUpOnce is closed when this node has applied its own registration for the first time.
	caughtUpOnce chan struct{}

	mu          sync.Mutex
	brokerEpoch int64
	fenced      bool
	applied     ident.Offset // up to where this node has applied metadata, exclusive
	registered  bool         // the image has this incarnation's registration
	caughtUp    bool         // and the logs are open
	stopping    bool
	released    chan struct{} // closed when the controller lets a stopping broker go
	lastError   error
	// registerAfter delays the next registration of a broker that was unregistered.
	registerAfter time.Time
	// advertised has the endpoints of the registration in the applied metadata.
	advertised []metadata.Endpoint
	// positionReports go out with the next heartbeat.
	positionReports []logposition.Report
}

// CaughtUp returns a channel that is closed once the broker has applied its registration and opened its logs.
func (l *Session) CaughtUp() <-chan struct{} { return l.caughtUpOnce }

// New returns an unregistered session. Attach must be called before it is used.
func New(o Options) *Session {
	return &Session{
		cfg: o.Config, logger: o.Logger, dir: o.Dir, incarnation: o.Incarnation, controllers: o.Controller, installing: o.Installing, stop: o.Stop,
		kick: make(chan struct{}, 1), caughtUpOnce: make(chan struct{}), brokerEpoch: -1, fenced: true, released: make(chan struct{}),
		addressDeadline: time.Now().Add(addressTimeout), addressFiles: addressFilesOf(o.Config.ClientListeners),
		positionQueries: make(chan []logposition.Query, 1),
	}
}

// Attach sets the storage that the session reports on. It is separate from New because the storage needs the session.
func (l *Session) Attach(storage Storage) { l.storage = storage }

// WatchLoops registers the heartbeat loop with w.
func (l *Session) WatchLoops(w *loop.Watchdog) { w.Watch("broker heartbeats", &l.activity) }

// Fenced reports whether the broker is fenced according to the controller's latest response.
func (l *Session) Fenced() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.fenced
}

// ReachesQuorum reports whether the last heartbeat or registration succeeded.
func (l *Session) ReachesQuorum() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.lastError == nil
}

// Epoch returns the broker epoch, or -1 while the broker is not registered.
func (l *Session) Epoch() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.brokerEpoch
}

// Wake sends the next heartbeat immediately.
func (l *Session) Wake() { loop.Wake(l.kick) }

// MetadataApplied records the image that the replicas follow, and whether the logs found at startup are open.
func (l *Session) MetadataApplied(image *metadata.Image, opened bool) {
	l.mu.Lock()
	offset, _ := image.Position()
	l.applied = offset + 1
	before := l.caughtUp
	registered, ok := image.Broker(l.cfg.NodeID)
	l.registered = ok && registered.Incarnation == l.incarnation
	if l.registered {
		l.advertised = registered.Endpoints
	}
	l.caughtUp = l.registered && opened
	changed := l.caughtUp != before
	if l.caughtUp {
		select {
		case <-l.caughtUpOnce:
		default:
			close(l.caughtUpOnce)
		}
	}
	l.mu.Unlock()
	if changed {
		l.Wake()
	}
}

// Ready returns nil if the broker can serve clients, and otherwise the reason.
func (l *Session) Ready() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.dir.Offline() != nil:
		return l.dir.Offline()
	case l.dir.Full() != nil && l.fenced: // Unfenced, it leads partitions, and clients must reach it to delete records.
		return l.dir.Full()
	case l.stopping:
		return errors.New("the node is shutting down")
	case l.brokerEpoch < 0:
		return fmt.Errorf("the broker is not registered yet: %w", orUnknown(l.lastError))
	case l.registered && !l.caughtUp:
		return fmt.Errorf("the logs are being opened: %s", l.storage.RecoveryProgress())
	case !l.caughtUp:
		return errors.New("the broker has not applied its own registration yet")
	case l.fenced:
		return fmt.Errorf("the broker is fenced: %w", orUnknown(l.lastError))
	}
	return nil
}

func orUnknown(err error) error {
	if err == nil {
		return errors.New("waiting for the controller to respond")
	}
	return err
}

// Run registers the broker and sends heartbeats until ctx ends. The heartbeat of a running broker never waits for the
// response to an earlier one.
func (l *Session) Run(ctx context.Context) {
	var following sync.WaitGroup
	defer following.Wait()
	following.Go(func() { l.followAddresses(ctx) })
	following.Go(func() { l.reportPositions(ctx) })
	beats := newHeartbeats(l)
	defer beats.flying.Wait()
	timer := time.NewTimer(0)
	defer timer.Stop()
	for ctx.Err() == nil {
		l.activity.Begin() // never idle: every wait below has a timeout
		_, changed := l.controllers.Leader()
		switch {
		case l.Epoch() >= 0:
			beats.send(ctx)
			timer.Reset(l.cfg.Timing.HeartbeatInterval)
		case l.mayRegister():
			timer.Reset(beats.note(l.Register(ctx)))
		default:
			timer.Reset(l.cfg.Timing.HeartbeatInterval)
		}
		beats.await(ctx, changed, timer)
	}
}

func (l *Session) mayRegister() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return !l.stopping && !time.Now().Before(l.registerAfter)
}

// Register makes one attempt to register the broker.
func (l *Session) Register(ctx context.Context) error {
	endpoints, err := l.endpoints()
	if err != nil && time.Now().Before(l.addressDeadline) {
		return err
	}
	epoch, err := l.register(ctx, ctrlclient.LaneHeartbeat, endpoints)
	if err != nil {
		return err
	}
	l.storage.SaveEpoch(epoch)
	l.mu.Lock()
	l.brokerEpoch, l.fenced = epoch, true
	l.mu.Unlock()
	l.logger.Info("registered", "brokerEpoch", epoch)
	l.Wake()
	return nil
}

// register sends a registration and returns the broker epoch.
func (l *Session) register(ctx context.Context, lane string, endpoints []metadata.Endpoint) (int64, error) {
	req := kmsg.NewPtrBrokerRegistrationRequest()
	req.BrokerID = int32(l.cfg.NodeID)
	req.ClusterID = l.cfg.ClusterID.String()
	req.IncarnationID = l.incarnation
	req.PreviousBrokerEpoch = l.storage.PreviousEpoch()
	req.LogDirs = [][16]byte{l.cfg.DirectoryID}
	if l.cfg.Rack != "" {
		req.Rack = &l.cfg.Rack
	}
	for _, endpoint := range endpoints {
		e := kmsg.NewBrokerRegistrationRequestListener()
		e.Name, e.Host, e.Port, e.SecurityProtocol = endpoint.Name, endpoint.Host, endpoint.Port, endpoint.SecurityProtocol
		req.Listeners = append(req.Listeners, e)
	}
	for _, f := range config.SupportedFeatures() {
		feature := kmsg.NewBrokerRegistrationRequestFeature()
		feature.Name, feature.MinSupportedVersion, feature.MaxSupportedVersion = f.Name, f.Min, f.Max
		req.Features = append(req.Features, feature)
	}
	answer, err := l.controllers.Request(ctx, lane, req)
	if err != nil {
		return 0, fmt.Errorf("registration: %w", err)
	}
	resp, ok := answer.(*kmsg.BrokerRegistrationResponse)
	if !ok {
		return 0, errors.New("unexpected response type for BrokerRegistration")
	}
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		if errors.Is(err, kerr.InconsistentClusterID) {
			l.stop(fmt.Errorf("the quorum does not belong to cluster %s; check clusterId and voters in --config: %w", l.cfg.ClusterID, err))
		}
		return 0, fmt.Errorf("registration: %w", err)
	}
	return resp.BrokerEpoch, nil
}

// Shutdown requests a controlled shutdown, and waits until the controller has moved the leaderships away or ctx ends.
// A broker that is not registered, or turns out to have been unregistered, has nothing to wait for.
func (l *Session) Shutdown(ctx context.Context) error {
	l.mu.Lock()
	l.stopping = true
	registered := l.brokerEpoch >= 0
	l.mu.Unlock()
	if !registered {
		return nil
	}
	l.Wake()
	select {
	case <-l.released:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("timed out waiting for the controller to approve the shutdown: %w", ctx.Err())
	}
}
