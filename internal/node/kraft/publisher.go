package kraft

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/quorum/raft"
)

// publisher follows the committed metadata log of this node and hands every new image to those who act on it: the
// broker, and the controller, to which it also tells when it leads.
type publisher struct {
	member *Member
	loader *metadata.Loader
	// replaced says that a snapshot took the place of what was handed out last.
	replaced bool
	kick     chan struct{}
	activity loop.Activity

	latest  atomic.Pointer[metadata.Image]
	applied atomic.Int64 // when the last record of it was appended, in ms since 1970
	loaded  atomic.Bool  // it has caught up with a quorum leader since Start
	leading atomic.Pointer[raft.EpochStart]
	counts  clusterCounts // of a voter
	elected electionCounts

	backlog backlog
}

func newPublisher(m *Member) *publisher {
	p := &publisher{member: m, loader: metadata.NewLoader(metadata.Empty(), -1), kick: make(chan struct{}, 1), backlog: backlog{kick: make(chan struct{}, 1)}}
	p.latest.Store(metadata.Empty())
	p.elected.startedMs = time.Now().UnixMilli()
	return p
}

// image is the newest committed image.
func (p *publisher) image() *metadata.Image { return p.latest.Load() }

// registered says whether that has a broker.
func (p *publisher) registered(id ident.NodeID) bool {
	_, ok := p.image().Broker(id)
	return ok
}

// wake has the publisher look at the log: the high watermark moved.
func (p *publisher) wake() { loop.Wake(p.kick) }

// lead notes that this node's raft leads; the controller is told once everything below has been applied.
func (p *publisher) lead(start raft.EpochStart) {
	p.leading.Store(&start)
	p.wake()
}

func (p *publisher) run(ctx context.Context) {
	for {
		p.member.metrics.turns.publisher.Inc()
		if err := p.publish(); err != nil {
			p.member.stop(fmt.Errorf("failed to apply the metadata log: %w", err))
			return
		}
		if !loop.Wait(ctx, p.kick) {
			return
		}
	}
}

// publish applies what was committed since the last time.
func (p *publisher) publish() error {
	p.activity.Begin()
	defer p.activity.Idle()
	joined, highWatermark := p.member.Joined(), p.member.quorum.highWatermark()
	started, behind := time.Now(), p.loader.NextOffset() < highWatermark
	for p.loader.NextOffset() < highWatermark {
		p.activity.Advance()
		state, raw, err := p.member.quorum.readCommitted(p.loader.NextOffset())
		if err != nil {
			return err
		}
		if state != nil {
			p.loader, p.replaced = metadata.NewLoader(state.Image, state.TimestampMs), true
			p.member.snapshotter.restarted()
			p.member.metrics.snapshots.loads.Inc()
			continue
		}
		p.member.snapshotter.applied(len(raw))
		before := p.loader.NextOffset()
		for b, err := range metadata.ReadBatches(raw) {
			told := len(p.loader.Elections())
			if err == nil {
				err = p.loader.Load(b)
			}
			p.elected.follow(p.loader.Elections()[told:], b.Timestamp)
			if err != nil {
				return err
			}
		}
		if p.loader.NextOffset() == before {
			return errors.New("the log ends below its high watermark")
		}
	}
	if err := p.hand(highWatermark); err != nil {
		return err
	}
	if !p.loaded.Load() && joined && highWatermark >= p.member.quorum.endAtOpen { // A new leader has joined before its log is committed.
		// A snapshot shows no change if the feature was disabled while the node was down.
		if err := p.markFormatVersion(p.image()); err != nil {
			return err
		}
		p.loaded.Store(true)
	}
	if behind {
		p.member.metrics.apply.image.Observe(time.Since(started).Seconds())
	}
	p.member.snapshotter.consider(p.loader)
	return nil
}

func (p *publisher) markFormatVersion(image *metadata.Image) error {
	if err := p.member.metadataDir.MarkFormatVersion(image); err != nil {
		return fmt.Errorf("record the format version: %w", err)
	}
	return nil
}

// hand tells the controller first, and never waits for the broker: the cluster's answers must not wait for the logs
// of one node.
func (p *publisher) hand(highWatermark ident.Offset) error {
	m := p.member
	old := p.latest.Load()
	before, _ := old.Position()
	delta, image := p.loader.Publish()
	if p.replaced {
		delta, p.replaced = metadata.Compare(old, image), false
	}
	// Only a change counts: after a restart, the first images can be older than the mark.
	if slices.Contains(delta.ChangedFeatures(), metadata.FeatureFormat) {
		if err := p.markFormatVersion(image); err != nil {
			return err
		}
	}
	if m.controller != nil {
		if start := p.leading.Load(); start != nil && start.Start < highWatermark && p.leading.CompareAndSwap(start, nil) {
			m.controller.becomeLeader(start.Epoch, image, highWatermark, p.loader.InTransaction())
		}
		m.controller.committed(highWatermark)
	}
	if after, _ := image.Position(); after == before {
		return nil
	}
	if m.controller != nil {
		p.counts.follow(delta, old, image)
	}
	p.latest.Store(image)
	for _, apply := range m.accessControl {
		apply(delta, image)
	}
	if m.controller != nil && len(delta.ChangedBrokers()) > 0 {
		m.controller.brokersChanged()
	}
	p.applied.Store(p.loader.Timestamp())
	if m.installs.underWay() {
		m.installs.wake()
	}
	if len(m.subscribers) > 0 {
		p.backlog.add(change{delta, image, time.Now()})
	}
	return nil
}
