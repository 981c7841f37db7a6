package ctrlclient

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/quorum/raft"
)

// ErrNoController is wrapped by the errors of requests made while no quorum leader is known.
var ErrNoController = errors.New("no active controller is known")

// Each lane is a separate connection to the controller. Responses on a connection arrive in order, and a heartbeat must
// not queue behind a CreateTopics that waits for its commit.
const (
	LaneHeartbeat   = "heartbeat"
	LaneAlter       = "alter"
	LaneAdmin       = "admin"
	LaneDeleted     = "deleted-topics"
	LaneVoters      = "voters"
	LaneProducerIDs = "producer-ids"
	LaneDirectories = "directories"
	laneQuorum      = "quorum"
)

// Client sends requests to the active controller. It is safe for concurrent use.
type Client struct {
	pool    *wire.Pool
	timeout time.Duration
	probing sync.Map // set of the *wire.Conn with a probe in flight

	mu      sync.Mutex
	leader  raft.Leadership
	changed chan struct{}
}

// New returns a client that owns pool and knows no leader yet.
func New(pool *wire.Pool, timeout time.Duration) *Client {
	return &Client{
		pool: pool, timeout: timeout, changed: make(chan struct{}),
		leader: raft.Leadership{Leader: ident.NoNode, Epoch: ident.UnknownEpoch},
	}
}

// SetLeader records a change of the quorum leader, and cancels requests in flight to a different node.
func (c *Client) SetLeader(l raft.Leadership) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.leader = l
	close(c.changed)
	c.changed = make(chan struct{})
}

// Leader returns the quorum leader and a channel that is closed when it changes.
func (c *Client) Leader() (raft.Leadership, <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.leader, c.changed
}

// Request sends a request with the client's timeout. It never retries, because only the caller knows whether that is
// safe.
func (c *Client) Request(ctx context.Context, lane string, req kmsg.Request) (kmsg.Response, error) {
	resp, _, err := c.request(ctx, lane, c.timeout, req)
	return resp, err
}

// RequestWithin is Request with a different timeout, for callers that may cancel ctx earlier. The connection is still
// closed if the controller stays silent.
func (c *Client) RequestWithin(ctx context.Context, lane string, timeout time.Duration, req kmsg.Request) (kmsg.Response, error) {
	resp, conn, err := c.request(ctx, lane, timeout, req)
	if conn != nil && errors.Is(err, context.Canceled) {
		c.probe(conn, timeout)
	}
	return resp, err
}

// probe closes a connection unless the controller responds to its pending requests within timeout. Only a missed deadline
// reveals a dead connection, and a cancelled request never misses one.
func (c *Client) probe(conn *wire.Conn, timeout time.Duration) {
	if _, running := c.probing.LoadOrStore(conn, nil); running {
		return
	}
	go func() {
		defer c.probing.Delete(conn)
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		defer cancel()
		_, _ = conn.RequestMax(ctx, kmsg.NewPtrApiVersionsRequest(), 0) // responses arrive in order
	}()
}

// request also returns the connection that it used, if any.
func (c *Client) request(ctx context.Context, lane string, timeout time.Duration, req kmsg.Request) (kmsg.Response, *wire.Conn, error) {
	leader, changed := c.Leader()
	if leader.Leader == ident.NoNode {
		return nil, nil, ErrNoController
	}
	if len(leader.Endpoints) == 0 {
		return nil, nil, fmt.Errorf("%w: the address of quorum leader %d is unknown", ErrNoController, leader.Leader)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	// A dead leader's connection says nothing; its successor does. One that leads again, in a later epoch, may have the
	// request already.
	stop := make(chan struct{})
	defer close(stop)
	go func() {
		for now := leader; now.Leader == leader.Leader || now.Leader == ident.NoNode; {
			select {
			case <-changed:
				now, changed = c.Leader()
			case <-stop:
				return
			}
		}
		cancel()
	}()
	e := leader.Endpoints[0]
	conn, err := c.pool.Peer(net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port))), lane).Conn(ctx)
	if err != nil {
		return nil, nil, err
	}
	resp, err := conn.Request(ctx, req)
	return resp, conn, err
}

// ConnectionRefused reports whether the host is up but nothing listens on the port, so the request was not delivered.
func ConnectionRefused(err error) bool { return errors.Is(err, syscall.ECONNREFUSED) }

// NewPool returns a connection pool for voters. Its backoff is short because elections and heartbeats wait for it.
func NewPool(dialer *wire.Dialer) *wire.Pool {
	return &wire.Pool{Dialer: dialer, BackOffMin: 20 * time.Millisecond, BackOffMax: 200 * time.Millisecond}
}

// Close closes the client's connections.
func (c *Client) Close() { c.pool.Close() }
