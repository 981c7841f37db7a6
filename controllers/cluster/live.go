package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"k8s.io/apimachinery/pkg/types"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/internal/wire/mtls"
	"github.com/highwater-io/highwater/internal/wire/observer"
	"github.com/highwater-io/highwater/pkg/ident"
)

// clientID is how the operator calls itself towards nodes.
const clientID = "highwater-operator"

// restartPause is how long the operator waits before it reads the metadata anew from the beginning, after it could
// not be followed any more.
const restartPause = 10 * time.Second

// fetchBytes bounds a fetch of the metadata log. Its records take about 6 times as much memory once they are decoded.
const fetchBytes = 512 << 10

// OpenLive returns an Opener of connections to real nodes. hosts, which may be nil, says where names are.
func OpenLive(hosts *wire.HostTable, log logr.Logger) Opener {
	return func(target Target, notify func(Change)) Connection {
		dialer := &wire.Dialer{Hosts: hosts, ClientID: clientID}
		ctx, cancel := context.WithCancel(context.Background())
		l := &live{
			replicaSet: target.ReplicaSet,
			clusterID:  target.ClusterID.String(),
			notify:     notify,
			dialer:     dialer,
			pool:       &wire.Pool{Dialer: dialer},
			log:        log.WithValues("replicaSet", target.ReplicaSet.String()),
			facts:      NewFactBook(),
			ctx:        ctx,
			cancel:     cancel,
			nodes:      map[ident.NodeID]*watchedNode{},
			state:      State{Leader: ident.NoNode, Epoch: ident.UnknownEpoch, Since: time.Now()},
		}
		dialer.Secure, l.http = l.secure, newHTTPClient(hosts, l.secure)
		l.facts.OnWrittenDown(l.writtenDown)
		l.Retarget(target)
		l.running.Go(func() { l.observe(ctx) })
		l.running.Go(func() { l.trackRoundTrip(ctx) })
		return l
	}
}

// live is a connection to real nodes.
type live struct {
	replicaSet types.NamespacedName
	clusterID  string
	notify     func(Change)
	dialer     *wire.Dialer
	pool       *wire.Pool
	http       *http.Client
	tls        atomic.Pointer[mtls.Store]
	timedOut   atomic.Bool // an admin request, since trackRoundTrip last checked
	log        logr.Logger
	facts      *FactBook
	ctx        context.Context //nolint:containedctx // of the connection: it bounds what Retarget starts
	cancel     context.CancelFunc
	running    sync.WaitGroup

	mu       sync.Mutex
	state    State
	leaderAt string   // address of the quorum's leader, empty when none is known
	voters   []string // addresses, sorted
	nodes    map[ident.NodeID]*watchedNode
}

// Retarget follows nodes that came, went or moved.
func (l *live) Retarget(target Target) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.tls.Store(target.TLS)
	l.voters = slices.Sorted(maps.Values(target.Voters))
	l.retargetNodes(target)
}

func (l *live) State() State {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.state
}

func (l *live) Admin() Admin     { return controllerAdmin{l.request} }
func (l *live) Facts() *FactBook { return l.facts }

func (l *live) Close() {
	l.cancel()
	l.pool.Close()
	l.running.Wait()
}

// request goes to the active controller, which is the quorum's leader.
func (l *live) request(ctx context.Context, request kmsg.Request) (kmsg.Response, error) {
	l.mu.Lock()
	address := l.leaderAt
	l.mu.Unlock()
	if address == "" {
		return nil, ErrNoQuorumLeader
	}
	response, err := l.pool.Request(ctx, address, request)
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		l.timedOut.Store(true)
	}
	return response, err
}

// observe follows the metadata log. When that can't go on, it begins anew from the start of the log; what was known
// stands until it has caught up again.
func (l *live) observe(ctx context.Context) {
	for ctx.Err() == nil {
		err := l.follow(ctx)
		if ctx.Err() != nil {
			return
		}
		l.log.Error(err, "failed to follow the metadata log; restarting the observer", "in", restartPause.String())
		select {
		case <-ctx.Done():
		case <-time.After(restartPause):
		}
	}
}

func (l *live) follow(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	run := &following{live: l, exits: &ISRExitLog{}}
	o, err := observer.New(observer.Config{
		Bootstrap: l.voterAddresses,
		Latency:   l.latency,
		ClusterID: l.clusterID,
		Dialer:    l.dialer,
		MaxBytes:  fetchBytes,
		OnStep:    run.step,
		OnState:   run.stateChanged,
		Log:       slog.New(logr.ToSlogHandler(l.log)),
	})
	if err != nil {
		return err
	}
	var waiting sync.WaitGroup
	waiting.Go(func() {
		select {
		case <-o.CaughtUpOnce():
			run.caughtUp(o)
		case <-ctx.Done():
		}
	})
	err = o.Run(ctx)
	cancel()
	waiting.Wait()
	return err
}

func (l *live) voterAddresses() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.voters
}

// following is one reading of the log, from its start.
type following struct {
	live *live
	// live.mu guards the other fields.
	done  bool // caught up once
	exits *ISRExitLog
}

func (f *following) caughtUp(o *observer.Observer) {
	f.live.mu.Lock()
	f.done = true
	f.live.state.Image, f.live.state.Voters, f.live.state.Exits = o.Image(), voterSet(o.Voters()), f.exits
	f.live.mu.Unlock()
	f.live.notify(Change{ReplicaSet: f.live.replicaSet, Everything: true})
}

func (f *following) step(s observer.Step) {
	f.live.mu.Lock()
	if s.Snapshot {
		f.exits = &ISRExitLog{}
	}
	f.exits.Add(s.Delta, s.New) // The first catch-up has the exits from while no operator ran.
	if !f.done {
		f.live.mu.Unlock()
		return
	}
	f.live.state = f.live.state.WithElections(s.Delta)
	f.live.state.Image, f.live.state.Exits = s.New, f.exits
	if s.VotersChanged {
		f.live.state.Voters = voterSet(s.Voters)
	}
	f.live.mu.Unlock()
	if change, changed := ChangeOf(f.live.replicaSet, s); changed {
		f.live.notify(change)
	}
}

func voterSet(voters []observer.Voter) []Voter {
	var set []Voter
	for _, v := range voters {
		set = append(set, Voter(v))
	}
	return set
}

func (f *following) stateChanged(s observer.State) {
	l := f.live
	l.mu.Lock()
	reach := Starting
	l.leaderAt = ""
	var tried []string
	switch s.Status {
	case observer.Searching:
	case observer.Connected, observer.LoadingSnapshot:
		reach, l.leaderAt = Following, s.Addr
	case observer.NoLeader:
		reach = NoLeader
	case observer.Disconnected:
		reach = Disconnected
		for _, attempt := range s.Attempts {
			tried = append(tried, attempt.Addr)
		}
	case observer.Failed:
		reach = Disconnected
		tried = []string{strings.TrimSpace(fmt.Sprintf("%s (%v)", s.Addr, s.Err))}
	}
	if (reach == Following) != (l.state.Reach == Following) {
		l.state.Since = time.Now()
	}
	l.state.Reach, l.state.Tried = reach, tried
	l.state.Leader, l.state.Epoch = s.Leader, s.Epoch
	l.mu.Unlock()
	l.notify(Change{ReplicaSet: l.replicaSet, Everything: true})
}
