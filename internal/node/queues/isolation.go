package queues

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/share"
)

const (
	// suspensionTimeout is how long a last attempt waits for a broker, and suspensionRenewal how often it renews its leases.
	suspensionTimeout = time.Second
	suspensionRenewal = time.Second
	// The pause between the checks of a member that still has locks doubles from minDrainPause to maxDrainPause.
	minDrainPause = time.Millisecond
	maxDrainPause = 100 * time.Millisecond
)

// isolation makes a last attempt the only record that a member has from any broker. A consumer that crashes or hangs fails
// all of its records, so without it one record could use up the last attempt of another.
//
// The leader suspends the member on every broker, waits until it has no locks, delivers the record, and lifts the
// suspensions when that lock ends. Several members can compete for a record, so that a busy one does not delay it.
type isolation struct {
	partition *partition
	request   share.Suspension
	// wake notifies the member's fetch that the stage is drained.
	wake chan struct{}
	// ctx ends with the isolation.
	ctx    context.Context
	cancel context.CancelFunc

	// Guarded by partition.mu.
	stage isolationStage
	// deadline ends the stage drained if the member does not fetch the record.
	deadline ident.Instant
}

type isolationStage int

const (
	draining  isolationStage = iota // the member may have other records
	drained                         // its next fetch may lock the last attempt
	delivered                       // it has the lock
)

// active accepts a nil isolation.
func (i *isolation) active() bool { return i != nil && i.ctx.Err() == nil }

// isolations are those of one partition, by member. The partition's mutex guards them.
type isolations map[share.Holder]*isolation

// begin starts to isolate a session's member for a last attempt in p.
func (all isolations) begin(p *partition, x *session) *isolation {
	i := &isolation{partition: p, wake: x.drained, request: share.Suspension{Group: x.Group, Member: x.ID, Token: rand.Uint64()}}
	i.ctx, i.cancel = context.WithCancel(p.ctx)
	all[x.holder] = i
	p.workers.Go(i.run)
	return i
}

// end lifts this broker's suspension immediately, so that the fetch which acknowledges a last attempt can deliver more.
func (all isolations) end(holder share.Holder) {
	if i := all[holder]; i != nil {
		delete(all, holder)
		i.cancel()
		i.partition.suspensions.lift(Member{Group: i.request.Group, ID: i.request.Member}, i.request.Token)
	}
}

// settle ends the isolations whose last attempt is over, or has gone to another member.
func (all isolations) settle(now ident.Instant, core *share.Partition) {
	if len(all) == 0 {
		return
	}
	available := core.HasLastAttempt()
	for holder, i := range all {
		if i.stage == delivered && !core.HasLocks(holder) || i.stage != delivered && !available ||
			i.stage == drained && now >= i.deadline {
			all.end(holder)
		}
	}
}

// run holds the suspensions until the isolation ends.
func (i *isolation) run() {
	granted := map[ident.NodeID]bool{}
	defer func() {
		lift := i.request
		lift.Lift = true
		for broker := range granted {
			_, _ = i.send(broker, lift) // After a failure, the lease expires.
		}
	}()
	for pause := minDrainPause; i.active(); {
		if i.advance(i.suspend(granted)) == draining {
			pause = min(2*pause, maxDrainPause)
		} else {
			pause = suspensionRenewal
		}
		select {
		case <-i.ctx.Done():
		case <-time.After(pause):
		}
	}
}

// suspend starts or renews the suspensions, and reports whether the member has no locks. All leaders visit the brokers in
// the same order and stop at the first conflict, so they cannot deadlock. A broker that does not respond is skipped, because
// it must not block the queue.
func (i *isolation) suspend(granted map[ident.NodeID]bool) (idle bool) {
	p := i.partition
	brokers := []ident.NodeID{p.o.NodeID}
	for b := range p.o.Replicas.Image().Brokers() {
		if !b.Fenced && b.ID != p.o.NodeID {
			brokers = append(brokers, b.ID)
		}
	}
	slices.Sort(brokers)
	idle = true
	for _, broker := range brokers {
		switch state, err := i.send(broker, i.request); {
		case err != nil:
			p.o.Logger.Debug("failed to suspend a member for a last attempt", "broker", broker, "error", err)
		case state == share.Contended:
			return false
		default:
			granted[broker] = true
			idle = idle && state == share.Drained
		}
	}
	return idle
}

// send outlasts the isolation, so that a suspension cannot arrive after the request that lifts it.
func (i *isolation) send(broker ident.NodeID, request share.Suspension) (share.SuspensionState, error) {
	p := i.partition
	if broker == p.o.NodeID {
		return p.Suspend(request), nil
	}
	ctx, cancel := context.WithTimeout(p.ctx, suspensionTimeout)
	defer cancel()
	response, err := p.o.Send(ctx, broker, "share-suspensions", request.Request())
	if err != nil {
		return 0, err
	}
	return share.ParseSuspensionState(response.(*kmsg.InitializeShareGroupStateResponse)), nil
}

// advance applies the result of suspend, and returns the stage.
func (i *isolation) advance(idle bool) isolationStage {
	p := i.partition
	p.mu.Lock()
	defer p.mu.Unlock()
	if !i.active() {
		return i.stage
	}
	now := p.o.Clock.Now()
	if idle && i.stage == draining {
		i.stage = drained
		i.deadline = now.Add(p.core.Config.LockDuration)
		loop.Wake(i.wake)
	}
	p.isolations.settle(now, p.core)
	return i.stage
}
