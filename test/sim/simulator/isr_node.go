package simulator

import (
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/logposition"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/quorum/controller"
	"github.com/highwater-io/highwater/pkg/quorum/raft"
	"github.com/highwater-io/highwater/pkg/replication"
)

// isrNode is one node: what the loops of internal/node do, without goroutines and sockets. Its member of the quorum (meta)
// shares the process, the machine and the clock with the replicas.
type isrNode struct {
	s    *isrSim
	id   ident.NodeID
	dice Dice
	meta *quorumNode
	fs   *vfs.Mem
	dir  ident.UUID

	up       bool
	life     int
	paused   bool
	backlog  []func() // what arrived while paused
	stopping bool     // it asks to be let go
	broken   bool     // the disk takes no more

	incarnation ident.UUID
	brokerEpoch int64           // -1 before the registration is answered
	handed      *metadata.Image // committed, and to be applied
	applying    bool            // that will happen
	image       *metadata.Image // applied; nil before the first
	following   bool            // the image has this life's registration: it is acted on
	leader      raft.Leadership // of the quorum, as far as the node knows

	controller *isrController
	alter      isrAlter
	replicas   []*isrReplica // by partition, nil where there is none
	shards     []*shard      // the coordinators that run here
	senders    map[isrSenderKey]*isrSender
	// points are the checkpoints of each partition that the node has a directory for. What is written there is durable.
	points []isrPoints
	// keptEpoch is the broker epoch that the node keeps beside its data: nothing was lost since it was registered under it.
	// -1 after its machine has lost power, or its disk failed.
	keptEpoch int64
	// lastHeartbeat is what was sent last; lastFetch delivers a copy of that one, whatever has become of the sender.
	lastHeartbeat *kmsg.BrokerHeartbeatRequest
	lastFetch     func()
}

// isrPoints is what a node's checkpoints say of one partition.
type isrPoints struct {
	highWatermark, recoveryPoint, logStart, clean ident.Offset
}

func newISRNode(s *isrSim, meta *quorumNode) *isrNode {
	n := &isrNode{
		s: s, id: meta.id, meta: meta, dice: NewDice(s.opts.Seed, 30+uint64(meta.id)),
		replicas: make([]*isrReplica, len(s.parts)),
	}
	n.newDisk()
	return n
}

// newDisk gives the node an empty data directory, of another id than all before.
func (n *isrNode) newDisk() {
	n.fs, n.dir, n.keptEpoch = vfs.NewMem(), n.meta.key().DirectoryID, -1
	n.points = make([]isrPoints, len(n.s.parts))
	// The data directory is there before the node is, as a mounted volume is.
	if err := errors.Join(n.fs.MkdirAll("/data", 0o755), n.fs.SyncDir("/")); err != nil {
		n.s.fail("Disk: node %d: %v", n.id, err)
	}
}

// start begins a new life of the process.
func (n *isrNode) start() {
	n.up, n.paused, n.backlog, n.stopping, n.broken = true, false, nil, false, false
	n.life++
	n.incarnation = ident.UUID{0: byte(n.id), 1: byte(n.life), 2: byte(n.life >> 8), 3: 1}
	n.brokerEpoch, n.handed, n.image, n.following, n.applying = -1, nil, nil, false, false
	n.leader = raft.Leadership{Leader: ident.NoNode, Epoch: ident.UnknownEpoch}
	n.alter = isrAlter{waiting: map[int]replication.Proposal{}, number: n.alter.number}
	clear(n.replicas)
	n.senders = map[isrSenderKey]*isrSender{}
	n.s.w.Trace("node %d starts life %d, with what it had in epoch %d", n.id, n.life, n.keptEpoch)
	n.controller = newISRController(n)
	n.meta.boot()
	if !n.up { // its disk failed at once
		return
	}
	n.register(n.keptEpoch)
	n.saveCheckpoints()
	n.scrub()
}

// kill ends the process; its page cache stays.
func (n *isrNode) kill() {
	n.s.w.Trace("node %d killed", n.id)
	n.end()
	n.meta.kill(n.dice, false)
}

// loseMachine ends the process and takes from the disks what was not flushed.
func (n *isrNode) loseMachine(keepPercent int) {
	n.s.w.Trace("node %d loses its power", n.id)
	n.end()
	n.meta.kill(n.dice, true)
	n.fs, n.keptEpoch = n.fs.CrashClone(n.dice.Rand, keepPercent), -1
}

// wipe ends the process and gives the node new disks, and with them another identity.
func (n *isrNode) wipe() {
	n.s.w.Trace("node %d loses its disks", n.id)
	n.end()
	n.meta.kill(n.dice, true)
	n.meta.newDisk()
	n.newDisk()
	for _, p := range n.s.parts {
		p.check.removed(n)
	}
}

func (n *isrNode) end() {
	n.up, n.paused, n.backlog = false, false, nil
	n.closeShards()
	if n.broken {
		n.keptEpoch = -1
	}
	for _, r := range n.replicas {
		if r != nil {
			r.p.check.gone(n)
		}
	}
	clear(n.replicas)
}

func (n *isrNode) pause() {
	if n.up && !n.paused {
		n.s.counts.Pauses++
		n.s.w.Trace("node %d paused", n.id)
		n.paused = true
		n.meta.pause()
	}
}

func (n *isrNode) resume() {
	backlog := n.backlog
	n.paused, n.backlog = false, nil
	n.meta.resume()
	for _, f := range backlog {
		f()
	}
}

// deliver runs f if the node still lives the given life; later, if it is paused.
func (n *isrNode) deliver(life int, f func()) {
	switch {
	case !n.up || n.life != life || n.s.violation() != "":
	case n.paused:
		n.backlog = append(n.backlog, func() { n.deliver(life, f) })
	default:
		f()
	}
}

func (n *isrNode) after(d time.Duration, f func()) {
	life := n.life
	n.s.w.After(d, func() { n.deliver(life, f) })
}

func (n *isrNode) now() ident.Instant { return n.meta.now() }

// ask sends a request to whom the node takes for the active controller; answer is called with the response, if it
// comes, perhaps more than once.
func (n *isrNode) ask(req kmsg.Request, answer func(kmsg.Response)) {
	if n.leader.Leader == ident.NoNode {
		return
	}
	life := n.life
	n.s.askController(n.id, n.leader.Leader, req, func(resp kmsg.Response) { n.deliver(life, func() { answer(resp) }) })
}

// askController has a request delivered to a node's controller, and the answer back.
func (s *isrSim) askController(from, to ident.NodeID, req kmsg.Request, answer func(kmsg.Response)) {
	node, delivered := s.nodes[to-1], false
	s.control.Send(from, to, func() {
		// A leader relies on the rejection of a proposal that it has sent only once, and TCP does not duplicate requests.
		// The leader's own retries are separate calls.
		if _, proposal := req.(*kmsg.AlterPartitionRequest); proposal && delivered {
			return
		}
		delivered = true
		node.deliver(node.life, func() {
			node.controller.handle(req, func(resp kmsg.Response) { s.control.Send(to, from, func() { answer(resp) }) })
		})
	})
}

// register repeats the registration until it is answered.
func (n *isrNode) register(previous int64) {
	if n.brokerEpoch >= 0 {
		return
	}
	req := kmsg.NewPtrBrokerRegistrationRequest()
	req.BrokerID, req.ClusterID, req.IncarnationID, req.PreviousBrokerEpoch = int32(n.id), "sim", n.incarnation, previous
	req.LogDirs = [][16]byte{n.dir}
	for _, f := range controller.SupportedFeatures() {
		feature := kmsg.NewBrokerRegistrationRequestFeature()
		feature.Name, feature.MinSupportedVersion, feature.MaxSupportedVersion = f.Name, f.MinSupportedVersion, f.MaxSupportedVersion
		req.Features = append(req.Features, feature)
	}
	n.ask(req, func(r kmsg.Response) {
		if resp := r.(*kmsg.BrokerRegistrationResponse); resp.ErrorCode == 0 && n.brokerEpoch < 0 {
			n.brokerEpoch, n.keptEpoch = resp.BrokerEpoch, resp.BrokerEpoch
			n.s.w.Trace("node %d has broker epoch %d", n.id, n.brokerEpoch)
			n.heartbeat(n.brokerEpoch)
		}
	})
	n.after(200*time.Millisecond, func() { n.register(previous) })
}

// heartbeat goes on for as long as the node has that broker epoch.
func (n *isrNode) heartbeat(epoch int64) {
	if n.brokerEpoch != epoch {
		return
	}
	n.sendHeartbeat()
	n.after(isrHeartbeat, func() { n.heartbeat(epoch) })
}

func (n *isrNode) sendHeartbeat(reports ...logposition.Report) {
	req := kmsg.NewPtrBrokerHeartbeatRequest()
	req.BrokerID, req.BrokerEpoch, req.CurrentMetadataOffset = int32(n.id), n.brokerEpoch, int64(n.known())
	req.WantShutdown = n.stopping
	req.WantFence = (!n.following || n.meta.q != nil && n.meta.q.Core().Install().Active) && !n.stopping
	logposition.SetReports(req, reports)
	n.ask(req, func(r kmsg.Response) { n.heard(req.BrokerEpoch, r.(*kmsg.BrokerHeartbeatResponse)) })
	n.lastHeartbeat = req
}

// The codes by which a broker learns that it has to register again.
const (
	staleBrokerEpoch      = 77
	brokerIDNotRegistered = 102
)

func (n *isrNode) heard(epoch int64, resp *kmsg.BrokerHeartbeatResponse) {
	switch {
	case epoch != n.brokerEpoch:
	case resp.ErrorCode == staleBrokerEpoch || resp.ErrorCode == brokerIDNotRegistered:
		n.brokerEpoch = -1
		n.register(-1)
	case resp.ErrorCode == 0 && resp.ShouldShutdown && n.stopping:
		n.stop()
	default:
		n.reportPositions(logposition.Queries(resp))
	}
}

// stop ends the process in order.
func (n *isrNode) stop() {
	n.s.counts.Stops++
	n.s.w.Trace("node %d stops in order", n.id)
	clean := true
	for i, r := range n.replicas {
		if r == nil || r.leaving != nil {
			continue
		}
		n.points[i].highWatermark = r.part.HighWatermark()
		if r.part.Close(n.now()) != nil {
			clean = false
		}
		l := r.part.Log()
		n.points[i].recoveryPoint, n.points[i].logStart = l.FlushedOffset(), l.DurableStartOffset()
	}
	if !clean {
		n.keptEpoch = -1
	}
	n.end()
	n.meta.kill(n.dice, false)
	n.restartAfter(n.dice.Between(10*time.Millisecond, 2*time.Second))
}

func (n *isrNode) saveCheckpoints() {
	for i, r := range n.replicas {
		if r != nil {
			n.points[i].highWatermark = r.part.HighWatermark()
		}
	}
	n.after(2*time.Second, n.saveCheckpoints)
}

// known is the metadata offset that the node has applied.
func (n *isrNode) known() ident.Offset {
	if n.image == nil {
		return -1
	}
	o, _ := n.image.Position()
	return o
}

func (n *isrNode) restartAfter(d time.Duration) {
	life := n.life
	n.s.w.After(d, func() {
		if !n.up && n.life == life && n.s.violation() == "" {
			n.start()
		}
	})
}

var errISRDisk = errors.New("input/output error")

// fault is asked before each operation on the data disk.
func (n *isrNode) fault(op, _ string) error {
	if n.broken && (op == vfs.OpWrite || op == vfs.OpSync) {
		return errISRDisk
	}
	return nil
}
