package exec

import (
	"errors"
	"fmt"
	"log/slog"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/quorum/controller"
	"github.com/highwater-io/highwater/pkg/quorum/raft"
)

// MetadataLog is what a Controller needs of the quorum: an append at exactly the offset that was decided for, by the
// leader of exactly that epoch (ProposeAt says with which errors).
type MetadataLog interface {
	Propose(epoch ident.Epoch, at ident.Offset, batches []byte) error
	Resign(epoch ident.Epoch)
}

// OtherOffsetError says that a proposal was not appended since the log ends elsewhere than it was decided for.
type OtherOffsetError struct{ End ident.Offset }

// Error names the end.
func (e *OtherOffsetError) Error() string {
	return fmt.Sprintf("the log ends at offset %d, which is not the offset that the records were prepared for", e.End)
}

// ControllerConfig is what a Controller is made with. All fields are required.
type ControllerConfig struct {
	Self       ident.NodeID
	Core       controller.Config
	Log        MetadataLog
	Logger     *slog.Logger
	WallMillis func() int64 // the time that batches carry, in ms since 1970
}

// Controller drives the controller core of a voter: it appends what the core decides, at the offset that it was decided
// for, and lets an answer go when what it rests on is committed. It is synchronous and has no lock of its own. The log
// may learn of a new leadership while it appends: its owner hands that on after the call that is under way.
type Controller struct {
	cfg  ControllerConfig
	core *controller.Controller

	known       raft.Leadership // the newest
	stopped     bool
	epoch       ident.Epoch
	appended    *metadata.Image // with the last decision that is in the log
	end         ident.Offset    // where the log ends by what was proposed
	committedTo ident.Offset
	waiting     []waitingAnswer // in the order of their offsets, all of them above committedTo
	delayed     []delayedElection
}

// Send takes the answer to a request. inDoubt comes with a NOT_CONTROLLER for one whose records may be in the log: the next
// leader may commit them, so whoever repeats the request may have it carried out twice.
type Send func(response kmsg.Response, inDoubt bool)

// waitingAnswer waits for its commit; NOT_CONTROLLER is sent in its place when the leadership ends before.
type waitingAnswer struct {
	offset   ident.Offset
	response kmsg.Response
	send     Send
	wrote    bool // records of its own
	request  kmsg.Request
}

// NewController returns one that is not active.
func NewController(cfg ControllerConfig) (*Controller, error) {
	core, err := controller.New(cfg.Core)
	if err != nil {
		return nil, err
	}
	return &Controller{cfg: cfg, core: core, known: raft.Leadership{Leader: ident.NoNode, Epoch: ident.UnknownEpoch}}, nil
}

// Core is for reading, and for Contact.
func (c *Controller) Core() *controller.Controller { return c.core }

// Epoch is the last epoch that it was active in.
func (c *Controller) Epoch() ident.Epoch { return c.epoch }

// Appended is the image with the last decision that is in the log, of the last epoch that it was active in.
func (c *Controller) Appended() *metadata.Image { return c.appended }

// CommittedTo is up to where answers may go.
func (c *Controller) CommittedTo() ident.Offset { return c.committedTo }

// NextDeadline is when a Tick is wanted at the latest.
func (c *Controller) NextDeadline() ident.Instant { return c.core.NextDeadline() }

// Handle decides a request; send gets the answer, once.
func (c *Controller) Handle(now ident.Instant, request kmsg.Request, send Send) {
	if c.delayElection(now, request, send) {
		return
	}
	c.decide(now, request, send)
	if _, ok := request.(*kmsg.BrokerHeartbeatRequest); ok {
		c.resumeElections(now)
	}
}

func (c *Controller) decide(now ident.Instant, request kmsg.Request, send Send) {
	for {
		decision, ok := c.core.Handle(now, request)
		if !ok {
			send(NotController(request), false)
			return
		}
		switch err := c.append(decision); {
		case err == nil:
			c.await(waitingAnswer{offset: decision.CommitOffset, response: decision.Response, send: send, wrote: len(decision.Records) > 0, request: request})
			return
		case !c.decideAnew(err):
			send(NotController(request), !errors.Is(err, raft.ErrNotLeader))
			return
		}
	}
}

// Tick decides what time alone brings.
func (c *Controller) Tick(now ident.Instant) {
	c.resumeElections(now) // first, because the core discards the positions of a survey that has ended
	c.appendAll(c.core.Tick(now))
}

// Unreachable is the core's.
func (c *Controller) Unreachable(now ident.Instant, id ident.NodeID, brokerEpoch int64, since ident.Instant) {
	c.appendAll(c.core.Unreachable(now, id, brokerEpoch, since))
}

func (c *Controller) appendAll(decisions []controller.Decision) {
	for _, decision := range decisions {
		if err := c.append(decision); err != nil {
			// What follows was decided on top of it. The next tick decides all of it anew.
			c.decideAnew(err)
			return
		}
	}
}

// decideAnew takes back what could not be appended. False: the leadership is over. It must be, unless the log only
// ends elsewhere: a controller that can't append and a quorum that goes on following it would answer nobody.
func (c *Controller) decideAnew(err error) bool {
	var other *OtherOffsetError
	if errors.As(err, &other) {
		c.end = other.End
		c.core.LoseAppends(c.appended, c.end)
		return true
	}
	c.cfg.Logger.Info("resigned as active controller after a failed append", "epoch", c.epoch, "error", err)
	c.resigned()
	c.cfg.Log.Resign(c.epoch)
	return false
}

// append puts a decision's records into the log, in one batch at the offset that they were decided for.
func (c *Controller) append(decision controller.Decision) error {
	if len(decision.Records) == 0 {
		return nil
	}
	raw := metadata.EncodeBatch(decision.Offset, c.epoch, c.cfg.WallMillis(), decision.Records...)
	if err := c.cfg.Log.Propose(c.epoch, decision.Offset, raw); err != nil {
		return err
	}
	if decision.Reason != "" {
		c.cfg.Logger.Info("controller", "decision", decision.Reason, "records", len(decision.Records), "offset", decision.Offset)
	}
	c.appended, c.end = decision.Image, decision.Offset+ident.Offset(len(decision.Records))
	return nil
}

// await sends the answer when what it rests on is committed: now, if nothing new is below it.
func (c *Controller) await(a waitingAnswer) {
	if !c.core.Active() || a.offset <= c.committedTo {
		a.send(a.response, false)
		return
	}
	c.waiting = append(c.waiting, a)
}

// Committed releases the answers that rest on what lies below the high watermark.
func (c *Controller) Committed(highWatermark ident.Offset) {
	c.committedTo = max(c.committedTo, highWatermark)
	n := 0
	for n < len(c.waiting) && c.waiting[n].offset <= c.committedTo {
		c.waiting[n].send(c.waiting[n].response, false)
		c.waiting[n] = waitingAnswer{}
		n++
	}
	c.waiting = c.waiting[n:]
}

// BecomeLeader makes the core active: image holds everything below next, the leader change record of the epoch
// included. It does nothing when that leadership is over by now.
func (c *Controller) BecomeLeader(now ident.Instant, epoch ident.Epoch, image *metadata.Image, next ident.Offset, openTransaction bool) {
	if c.stopped || c.known.Leader != c.cfg.Self || c.known.Epoch != epoch {
		return
	}
	if c.core.Active() {
		c.resigned()
	}
	c.epoch, c.appended, c.end, c.committedTo = epoch, image, next, next
	decisions, err := c.core.BecomeLeader(now, epoch, image, next, openTransaction)
	if err != nil {
		c.cfg.Logger.Error("failed to become the active controller", "epoch", epoch, "error", err)
		c.cfg.Log.Resign(epoch)
		return
	}
	c.cfg.Logger.Info("active controller", "epoch", epoch, "nextOffset", next)
	for _, d := range decisions {
		if err := c.append(d); err != nil {
			c.cfg.Logger.Warn("failed to append the first records of the epoch", "epoch", epoch, "error", err)
			c.resigned()
			c.cfg.Log.Resign(epoch)
			return
		}
	}
}

// Leadership is told of every change in who leads the quorum, in order, and before anything that is committed after
// it: an answer that waits must not take the next leader's records for its own. The core becomes inactive unless
// this voter leads its epoch still.
func (c *Controller) Leadership(l raft.Leadership) {
	c.known = l
	if c.core.Active() && (l.Leader != c.cfg.Self || l.Epoch != c.epoch) {
		c.cfg.Logger.Info("no longer the active controller", "epoch", c.epoch, "leader", l.Leader, "newEpoch", l.Epoch)
		c.resigned()
	}
}

// Stop answers all who wait, and makes every later request's answer NOT_CONTROLLER.
func (c *Controller) Stop() {
	c.resigned()
	c.stopped = true
}

func (c *Controller) resigned() {
	c.core.Resign()
	for _, a := range c.waiting {
		a.send(NotController(a.request), a.wrote)
	}
	for _, d := range c.delayed {
		d.send(NotController(d.request), false)
	}
	c.waiting, c.delayed = nil, nil
}

// NotController answers a request that only the active controller decides with NOT_CONTROLLER, in the request's form.
func NotController(request kmsg.Request) kmsg.Response {
	core, err := controller.New(controller.Config{Random: noRandom{}})
	if err != nil {
		panic(err)
	}
	decision, ok := core.Handle(0, request)
	if !ok {
		return request.ResponseKind()
	}
	return decision.Response
}

// noRandom is for a controller that never decides.
type noRandom struct{}

func (noRandom) Uint64() uint64 { return 0 }
