package session

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/wire/observer"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// Errors of Cluster.Metadata, besides ErrForbidden and those of reading the viewer certificate.
var (
	ErrNoQuorumLeader = errors.New("the metadata quorum has no leader")
	ErrNoVoter        = errors.New("no voter is reachable")
)

const (
	// electionGrace is how long Metadata waits for an election to end.
	electionGrace = 3 * time.Second
	followerPoll  = 20 * time.Millisecond
)

// Metadata is the state of the metadata quorum and its log.
type Metadata struct {
	// State has the image, the committed voter set, and the quorum's leader and epoch. The image includes everything
	// that was committed before the call.
	cluster.State
	// Quorum is the leader's view of the voters and observers.
	Quorum cluster.QuorumState
}

// Metadata reads the committed metadata from the quorum leader. The first call downloads the snapshot and the log;
// later calls need only the new records. It is not safe for concurrent use.
func (c *Cluster) Metadata(ctx context.Context) (*Metadata, error) {
	if err := c.checkAwake(); err != nil {
		return nil, err
	}
	if c.follower == nil {
		// The observer would retry without a certificate, and report that no voter is reachable.
		if _, err := c.peerStore(ctx); err != nil {
			return nil, err
		}
		if err := c.follow(); err != nil {
			return nil, err
		}
	}
	// Leave part of the caller's time for what it can do without the quorum.
	if deadline, bounded := ctx.Deadline(); bounded {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)*2/3)
		defer cancel()
	}
	m, err := c.await(ctx, c.follower.Observer)
	if err != nil {
		c.Close() // Otherwise the observer would keep opening tunnels.
	}
	return m, err
}

func (c *Cluster) follow() error {
	voters := c.addresses(hwv1alpha1.NodeRole.Votes, specs.PortController)
	o, err := observer.New(observer.Config{
		Bootstrap: func() []string { return voters }, ClusterID: c.ReplicaSet.Status.ClusterID, Dialer: c.Dialer,
		Log: slog.New(slog.DiscardHandler), MaxBytes: 1 << 20, AttemptTimeout: NodeTimeout, RequestTimeout: NodeTimeout,
		BackOffMin: 250 * time.Millisecond, BackOffMax: time.Second,
	})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = o.Run(ctx) // State reports the error.
	}()
	c.follower = &follower{o, func() { cancel(); <-done }}
	return nil
}

type follower struct {
	*observer.Observer
	stop func()
}

// await polls the observer until its image has reached the high watermark that the leader reports.
func (c *Cluster) await(ctx context.Context, o *observer.Observer) (*Metadata, error) {
	var quorum *cluster.QuorumState
	var lastErr error
	poll := time.NewTicker(followerPoll)
	defer poll.Stop()
	for started := time.Now(); ; {
		state := o.State()
		if err := unavailable(state); err != nil && (state.Status != observer.NoLeader || time.Since(started) > electionGrace) {
			return nil, err
		}
		if state.Status == observer.Connected && quorum == nil {
			described, err := cluster.DescribeQuorum(ctx, c.Dialer, state.Addr)
			if lastErr = err; err == nil {
				quorum = &described
			} else {
				poll.Reset(time.Second)
			}
		}
		if image := o.Image(); quorum != nil && includes(image, quorum.HighWatermark) {
			m := &Metadata{cluster.State{Image: image, Leader: state.Leader, Epoch: state.Epoch, Reach: cluster.Following}, *quorum}
			for _, voter := range o.Voters() {
				m.Voters = append(m.Voters, cluster.Voter(voter))
			}
			return m, nil
		}
		select {
		case <-poll.C:
		case <-ctx.Done():
			if lastErr != nil {
				return nil, lastErr
			}
			return nil, fmt.Errorf("read the metadata log: %w", ctx.Err())
		}
	}
}

func includes(image *metadata.Image, highWatermark int64) bool {
	offset, _ := image.Position()
	return int64(offset)+1 >= highWatermark
}

// unavailable returns why the observer cannot read the log, or nil if it can or is still trying.
func unavailable(state observer.State) error {
	switch {
	case state.Status == observer.Failed:
		return fmt.Errorf("read the metadata log: %w; use the plugin version that matches the nodes", state.Err)
	case slices.ContainsFunc(state.Attempts, func(a observer.Attempt) bool { return errors.Is(a.Err, ErrForbidden) }):
		return ErrForbidden
	case state.Status == observer.NoLeader:
		return ErrNoQuorumLeader
	case state.Status == observer.Disconnected && len(state.Attempts) > 0:
		return fmt.Errorf("%w: %w", ErrNoVoter, state.Attempts[0].Err)
	case state.Status == observer.Disconnected:
		return ErrNoVoter
	}
	return nil
}
