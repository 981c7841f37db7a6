package simulator

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/txn"
)

// txnMachine is the shardMachine of a transaction coordinator.
type txnMachine struct {
	*txn.Shard
	s *txnSim
	c *shard
}

func (s *txnSim) newTxnMachine(c *shard) shardMachine {
	m := &txnMachine{s: s, c: c}
	m.Shard = txn.NewShard(txn.Config{Memory: &c.memory, Observe: m.observe, MarkerWait: txn.DefaultMarkerWait, NewProducerID: func() (int64, bool) {
		return s.newProducerID(), !s.faults || !c.n.dice.Chance(200)
	}})
	for _, app := range s.apps {
		if app.log == c.p && app.inherited != txn.NoProducer {
			key := kmsg.TxnMetadataKey{TransactionalID: app.id}
			value := kmsg.TxnMetadataValue{ProducerID: app.inherited.ID, ProducerEpoch: app.inherited.Epoch, LastUpdateTimestamp: c.now().WallMillis}
			if err := m.Load(batch.NewBuilder(0, 0, 0).Append(key.AppendTo(nil), value.AppendTo(nil)).Build()); err != nil {
				s.fail("Coordinator: node %d cannot load the first record of %s: %v", c.n.id, app.id, err)
			}
		}
	}
	return m
}

func (s *txnSim) newOffsetsMachine(c *shard) shardMachine {
	return newGroupMachine(c, func(e group.Event) {
		if e.Kind == group.LimitReached || e.Kind == group.RecordSkipped {
			s.fail("Coordinator: node %d: group %s: %s", c.n.id, e.Group, e.Message)
		}
	})
}

// txns returns the core of a transaction coordinator.
func (c *shard) txns() *txn.Shard { return c.machine.(*txnMachine).Shard }

func (m *txnMachine) settings() txn.Settings {
	return txn.Settings{Level: levelOf(m.c.n.image), MaxTimeout: time.Minute, IDExpiration: 7 * 24 * time.Hour}
}

func (m *txnMachine) Tick(now group.Time) { m.Shard.Tick(txn.Time(now)) }

func (m *txnMachine) NextWrite(now group.Time) []byte { return m.Shard.NextWrite(txn.Time(now)) }

func (m *txnMachine) start(now group.Time)       { m.Activate(txn.Time(now), m.settings()) }
func (m *txnMachine) metadataChanged(group.Time) { m.Configure(m.settings()) }

func (m *txnMachine) observe(kind txn.EventKind, id string) {
	switch kind {
	case txn.TimedOut:
		m.s.tally.TimedOut++
		m.s.w.Trace("node %d: the transaction of %s times out", m.c.n.id, id)
	case txn.MemoryExhausted:
		m.s.tally.MemoryRejections++
	default:
	}
}

// TakeReplies includes the sending of markers.
func (m *txnMachine) TakeReplies() []func() {
	due := m.Shard.TakeReplies()
	if m.c.closed {
		return due
	}
	for _, marker := range m.TakeMarkers() {
		due = append(due, func() { m.deliver(marker) })
	}
	return due
}

// deliver repeats a marker until each of its partitions has it, or the shard is closed.
func (m *txnMachine) deliver(marker txn.Marker) {
	s, c, decided, remaining := m.s, m.c, m.c.end, len(marker.Partitions)
	s.w.Trace("node %d sends markers for %s: producer %v, commit %v, protocol %d", c.n.id, marker.ID, marker.Producer, marker.Commit, int(marker.Version))
	var send func(p *isrPartition)
	send = func(p *isrPartition) {
		epoch, leader := c.epoch, c.n.leaderOf(p)
		if leader == ident.NoNode {
			c.retry(func() { send(p) })
			return
		}
		call := txnCall{
			name: "WriteTxnMarkers", from: c.n.id, to: leader, timeout: txnRequestTimeout,
			serve: func(n *isrNode, reply func(txnResult)) {
				if remaining > 0 && !c.deposed() || !s.withholdsMarker(p, marker, epoch, decided) {
					s.serveMarker(n, p, batch.Marker{
						ProducerID: marker.Producer.ID, ProducerEpoch: marker.Producer.Epoch, CoordinatorEpoch: int32(epoch), Commit: marker.Commit,
						RaisesEpoch: marker.Version >= txn.TV2,
					}, reply)
				}
			},
			done: func(r txnResult) {
				if r.code != nil && r.code != kerr.InvalidProducerEpoch {
					c.retry(func() { send(p) })
				} else if remaining--; remaining == 0 {
					c.after(0, func() { c.do(func(now group.Time) { m.MarkerWritten(txn.Time(now), marker) }) })
				}
			},
		}
		s.app(marker.ID).keepEcho(p, marker.Producer, call)
		s.call(call)
	}
	for _, name := range marker.Partitions {
		send(s.parts[slices.IndexFunc(s.parts, func(p *isrPartition) bool { return p.name() == name })])
	}
}

func (p *isrPartition) name() txn.Partition { return txn.Partition{Topic: p.topic, Index: p.id.Index} }

// leaderOf returns a partition's leader according to the node's metadata.
func (n *isrNode) leaderOf(p *isrPartition) ident.NodeID {
	if state, exists := n.image.Partition(p.id); exists {
		return state.Leader
	}
	return ident.NoNode
}

func (s *txnSim) app(id string) *txnApp {
	return s.apps[slices.IndexFunc(s.apps, func(app *txnApp) bool { return app.id == id })]
}

// serveShard passes a request to a node's coordinator. result converts a successful response.
func serveShard[T any](c *shard, reply func(txnResult), serve func(group.Time, group.Reply[T]), result func(*T) txnResult) {
	if code := c.unavailable(); code != nil {
		reply(txnResult{code: code})
		return
	}
	c.do(func(now group.Time) {
		serve(now, replyOnce(c, "a request", func(resp *T, code *kerr.Error) {
			if code != nil {
				reply(txnResult{code: code})
			} else {
				reply(result(resp))
			}
		}))
	})
}

func noResult(*struct{}) txnResult { return txnResult{} }

func (s *txnSim) serveInit(n *isrNode, app *txnApp, r txn.InitRequest, reply func(txnResult)) {
	c, arrived := n.shard(app.log), s.w.Steps()
	serveShard(c, reply, func(now group.Time, reply group.Reply[txn.Producer]) {
		c.txns().Init(txn.Time(now), r, reply)
	}, func(p *txn.Producer) txnResult {
		if r.Current == txn.NoProducer {
			app.fencedBefore = max(app.fencedBefore, arrived)
		}
		return txnResult{producer: *p, granted: s.w.Steps()}
	})
}

func (s *txnSim) serveAdd(n *isrNode, r txn.Request, p *isrPartition, reply func(txnResult)) {
	c := n.shard(s.app(r.ID).log)
	serveShard(c, reply, func(now group.Time, reply group.Reply[struct{}]) {
		c.txns().AddPartitions(txn.Time(now), r, []txn.Partition{p.name()}, reply)
	}, noResult)
}

// serveVerify serves AddPartitionsToTxn from a partition's leader.
func (s *txnSim) serveVerify(n *isrNode, r txn.Request, p *isrPartition, reply func(txnResult)) {
	if r.Version >= txn.TV2 {
		s.serveAdd(n, r, p, reply)
		return
	}
	c := n.shard(s.app(r.ID).log)
	serveShard(c, reply, func(now group.Time, reply group.Reply[[]txn.Partition]) {
		c.txns().Verify(txn.Time(now), r, []txn.Partition{p.name()}, reply)
	},
		func(missing *[]txn.Partition) txnResult {
			if len(*missing) > 0 {
				return txnResult{code: kerr.TransactionAbortable}
			}
			return txnResult{}
		})
}

func (s *txnSim) serveEnd(n *isrNode, a *txnAttempt, commit bool, reply func(txnResult)) {
	if s.withholds(a) {
		return
	}
	if commit {
		s.commitRequested(a)
	}
	c := n.shard(a.process.app.log)
	serveShard(c, reply, func(now group.Time, reply group.Reply[txn.Producer]) {
		c.txns().End(txn.Time(now), a.request, commit, reply)
	}, func(p *txn.Producer) txnResult { return txnResult{producer: *p} })
}
