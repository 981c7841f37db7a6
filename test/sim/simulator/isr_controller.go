package simulator

import (
	"log/slog"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/quorum/controller"
	"github.com/highwater-io/highwater/pkg/quorum/raft"
)

// isrController is the loop of a node's controller: what comes is worked off in its order, and what time brings does
// not wait for the end of it.
type isrController struct {
	n         *isrNode
	x         *exec.Controller
	queue     []func()
	scheduled bool
	timer     *Timer
	leading   *raft.EpochStart // it will be active when it has applied all before that
	sessions  sessionWatch
	positions positionWatch
}

func newISRController(n *isrNode) *isrController {
	c := &isrController{n: n}
	balance := time.Duration(-1)
	if n.s.plan.traits[traitPolicy] {
		balance = time.Second // leadership goes back soon and often, with nobody failing
	}
	x, err := exec.NewController(exec.ControllerConfig{
		Self: n.id, Log: c, Logger: slog.New(slog.DiscardHandler), WallMillis: n.meta.wallMillis,
		Core: controller.Config{
			ClusterID: "sim", Random: rand.NewPCG(n.s.opts.Seed, uint64(n.life)<<8|uint64(n.id)), SessionTimeout: isrSession,
			HeartbeatInterval: isrHeartbeat, BalanceInterval: balance, MaxIdleInterval: 500 * time.Millisecond,
		},
	})
	if err != nil {
		n.s.fail("Controller: %v", err)
	}
	c.x = x
	return c
}

// enqueue has work done after what is under way.
func (c *isrController) enqueue(work func()) {
	c.queue = append(c.queue, work)
	if !c.scheduled {
		c.scheduled = true
		c.n.after(0, c.workOff)
	}
}

func (c *isrController) workOff() {
	c.scheduled = false
	queue := c.queue
	c.queue = nil
	for _, work := range append(queue, func() {}) {
		if !c.n.up { // the disk has failed meanwhile
			return
		}
		c.tick()
		work()
		c.positions.decided(c)
	}
	c.arm()
}

// tick decides what time alone brings.
func (c *isrController) tick() {
	for range 100 {
		if now := c.n.now(); !c.n.up || now < c.x.NextDeadline() {
			return
		}
		c.x.Tick(c.n.now())
		c.sessions.ticked(c)
		c.positions.decided(c)
	}
	c.n.s.fail("Timers: the controller of node %d wants to be woken at once, again and again", c.n.id)
}

func (c *isrController) arm() {
	if c.timer != nil {
		c.timer.Stop()
	}
	life := c.n.life
	c.timer = c.n.s.w.At(c.n.meta.clock.when(c.x.NextDeadline()), func() {
		c.n.deliver(life, func() {
			c.tick()
			c.arm()
		})
	})
}

// handle decides a request; send gets the answer.
func (c *isrController) handle(req kmsg.Request, send func(kmsg.Response)) {
	at := c.n.now()
	c.enqueue(func() {
		if r, ok := req.(*kmsg.BrokerRegistrationRequest); ok && !c.vouched(r) {
			return
		}
		if heartbeat, ok := req.(*kmsg.BrokerHeartbeatRequest); ok {
			// It counts from when it came.
			c.sessions.heard(c, at, ident.NodeID(heartbeat.BrokerID), heartbeat.BrokerEpoch)
			c.x.Core().Contact(at, ident.NodeID(heartbeat.BrokerID), heartbeat.BrokerEpoch)
			c.positions.heard(c, heartbeat)
		}
		c.x.Handle(c.n.now(), req, func(resp kmsg.Response, _ bool) { send(resp) })
		if r, ok := req.(*kmsg.BrokerRegistrationRequest); ok && c.x.Core().Active() {
			if b, ok := c.x.Appended().Broker(ident.NodeID(r.BrokerID)); ok && b.Incarnation == r.IncarnationID {
				c.sessions.heard(c, c.n.now(), b.ID, b.Epoch) // another copy of it is a word of that life too
			}
		}
	})
}

// vouched looks at a registration where lost machines count (MachineLoss). A life that ends before its registration is
// answered may be registered all the same, and the next one, which has kept the epoch before that, is then taken for one
// that has forgotten. That is a loss like any other. Where another one is not made good yet it would be one too many: there
// the request of the dead comes too late, and its answer in time.
func (c *isrController) vouched(r *kmsg.BrokerRegistrationRequest) bool {
	s, n := c.n.s, c.n.s.nodes[r.BrokerID-1]
	if s.plan.disk != MachineLoss || !c.x.Core().Active() {
		return true
	}
	if n.incarnation != r.IncarnationID {
		return false
	}
	b, ok := c.x.Appended().Broker(n.id)
	if !ok || b.Incarnation == n.incarnation || r.PreviousBrokerEpoch < 0 || r.PreviousBrokerEpoch == b.Epoch {
		return true
	}
	if s.mayForget(n) {
		s.forgets(n)
	} else {
		r.PreviousBrokerEpoch = b.Epoch
	}
	return true
}

// published: the node has applied everything below next.
func (c *isrController) published(image *metadata.Image, next ident.Offset, openTransaction bool) {
	if start := c.leading; start != nil && start.Start < next {
		c.leading = nil
		c.enqueue(func() {
			c.x.BecomeLeader(c.n.now(), start.Epoch, image, next, openTransaction)
			c.sessions, c.positions = sessionWatch{}, positionWatch{}
			c.n.s.counts.Controllers++
		})
	}
	c.enqueue(func() { c.x.Committed(next) })
}

// Propose is exec.MetadataLog's.
func (c *isrController) Propose(epoch ident.Epoch, at ident.Offset, batches []byte) error {
	err := raft.ErrNotLeader
	c.n.meta.do("propose", func(now ident.Instant) error {
		if err = c.n.meta.q.ProposeAt(now, epoch, at, batches); err == nil {
			c.n.s.counts.Decisions++
			c.n.s.q.check.proposed(c.n.meta, c.n.meta.q.EndOffset())
		}
		return c.n.meta.q.Err()
	})
	return err
}

// Resign is exec.MetadataLog's.
func (c *isrController) Resign(epoch ident.Epoch) {
	c.n.meta.do("resign", func(now ident.Instant) error { return c.n.meta.q.Resign(now, epoch) })
}

// sessionWatch knows of itself whom an active controller has heard of.
type sessionWatch struct {
	since  ident.Instant // it became active, or was last called after it had stood still
	last   ident.Instant // call
	heards map[ident.NodeID]sessionHeard
}

type sessionHeard struct {
	epoch int64
	at    ident.Instant
}

func (w *sessionWatch) called(now ident.Instant) {
	if w.heards == nil {
		*w = sessionWatch{since: now, last: now, heards: map[ident.NodeID]sessionHeard{}}
	}
	if now.Sub(w.last) > isrHeartbeat {
		w.since = now // a stall extends sessions, at most to a full timeout from now
	}
	w.last = now
}

func (w *sessionWatch) heard(c *isrController, at ident.Instant, id ident.NodeID, epoch int64) {
	w.called(c.n.now())
	if had, ok := w.heards[id]; !ok || had.epoch <= epoch {
		w.heards[id] = sessionHeard{epoch, at}
	}
}

// ticked: after the deadline no broker is unfenced whose present life was not heard of for longer than its session.
func (w *sessionWatch) ticked(c *isrController) {
	now := c.n.now()
	w.called(now)
	if !c.x.Core().Active() || now.Sub(w.since) <= isrSession+isrHeartbeat {
		return
	}
	for b := range c.x.Appended().Brokers() {
		heard := w.heards[b.ID]
		if heard.epoch != b.Epoch {
			heard.at = w.since
		}
		if silent := now.Sub(max(heard.at, w.since)); !b.Fenced && silent > isrSession+isrHeartbeat {
			c.n.s.fail("Sessions: controller %d has not heard of node %d in epoch %d for %v, and it is not fenced", c.n.id, b.ID, b.Epoch, silent)
		}
	}
}
