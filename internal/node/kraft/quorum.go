package kraft

import (
	"context"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/quorum/raft"
	"github.com/highwater-io/highwater/pkg/quorum/raft/rpc"
)

// distantRoundTrip keeps overlapping fetches at least 1 ms apart. Below it, an fsync costs about as much as they save.
const distantRoundTrip = 4 * time.Millisecond

// quorum is this node's member of the metadata quorum, voter or observer: the executor under its mutex, the calls
// to the other members (quorumpeers.go), and the fsync that runs beside it.
type quorum struct {
	member *Member
	peers  *quorumPeers
	// endAtOpen is the end of the log that was on the disk.
	endAtOpen ident.Offset

	mu        sync.Mutex
	exec      *exec.Quorum
	output    exec.QuorumOutput
	nextToken uint64
	waiting   map[uint64]func(raft.Message)
	// installing: a snapshot was on its way here when the executor was last looked at.
	installing atomic.Bool
	syncing    atomic.Bool // true during an fsync of the log
	joined     atomic.Bool // see Member.Joined
	latency    quorumLatency
	activity   loop.Activity // of timerLoop

	committed atomic.Int64 // the high watermark
	// snapshotWanted: the disk has damaged the last snapshot, and there is none in its place yet.
	snapshotWanted atomic.Bool
	timerKick      chan struct{}
	flushKick      chan struct{}
	choresKick     chan struct{}
}

func metadataLogDir(cfg *config.Config) string {
	return filepath.Join(cfg.MetadataDir, log.DirName(ident.MetadataTopic, 0))
}

func replicaKey(cfg *config.Config) raft.ReplicaKey {
	return raft.ReplicaKey{ID: cfg.NodeID, DirectoryID: cfg.DirectoryID}
}

// openQuorum opens the metadata log.
func openQuorum(m *Member) (*quorum, error) {
	dir, self := metadataLogDir(&m.cfg), replicaKey(&m.cfg)
	voters, err := configuredVoters(m.cfg.Voters)
	if err != nil {
		return nil, err
	}
	config := raft.Config{Self: self, ClusterID: m.cfg.ClusterID.String(), Bootstrap: voters, Seed: rand.Uint64()}
	config.FetchTimeout, config.CheckQuorumTimeout = m.cfg.Timing.QuorumFetchTimeout, 2*m.cfg.Timing.QuorumFetchTimeout
	config.DistantRoundTrip = distantRoundTrip
	if m.cfg.Voter {
		endpoint, err := controllerEndpoint(m.cfg.AdvertisedController)
		if err != nil {
			return nil, err
		}
		config.Endpoints = []raft.Endpoint{endpoint}
	}
	q := &quorum{
		member: m, waiting: map[uint64]func(raft.Message){},
		timerKick: make(chan struct{}, 1), flushKick: make(chan struct{}, 1), choresKick: make(chan struct{}, 1),
		latency: newQuorumLatency(m.metrics, m.clock.Now()),
	}
	q.committed.Store(int64(ident.UnknownOffset))
	q.peers = newQuorumPeers(q)
	opened, recovery, err := exec.OpenQuorum(exec.QuorumConfig{
		FS: m.metadataDir, Dir: dir, Raft: config, Voters: voters, ChoresApart: true,
		WallMillis: m.clock.WallMillis, Observer: !m.cfg.MayVote(),
	})
	if err != nil {
		return nil, err
	}
	for _, repair := range recovery.Repairs {
		m.logger.Warn("metadata log recovery made a repair", "repair", repair)
	}
	q.exec, q.endAtOpen = opened, opened.EndOffset()
	return q, nil
}

func controllerEndpoint(address string) (raft.Endpoint, error) {
	host, port, err := config.SplitAddress(address)
	return raft.Endpoint{Name: string(wire.Controller), Host: host, Port: port}, err
}

// configuredVoters are the voters that the configuration names.
func configuredVoters(configured []config.Voter) (raft.VoterSet, error) {
	voters := make([]raft.Voter, 0, len(configured))
	for _, v := range configured {
		voters = append(voters, raft.Voter{
			Key:       raft.ReplicaKey{ID: v.ID, DirectoryID: v.DirectoryID},
			Endpoints: []raft.Endpoint{{Name: string(wire.Controller), Host: v.Host, Port: uint16(v.Port)}},
		})
	}
	return raft.NewVoterSet(voters...)
}

// do calls f under the mutex and acts on what it brought about once the mutex is free.
func (q *quorum) do(f func(now ident.Instant) error) {
	q.mu.Lock()
	err := f(q.member.clock.Now())
	q.settle(err)
}

// settle drains the executor, frees the mutex, which the caller holds, and acts.
func (q *quorum) settle(err error) {
	if err == nil {
		err = q.exec.Err()
	}
	q.exec.Drain(&q.output)
	out := q.output
	sends := make([]outgoingCall, 0, len(out.Sends))
	for _, send := range out.Sends {
		endpoints := send.Endpoints
		if len(endpoints) == 0 {
			endpoints = q.exec.Core().Endpoints(send.To)
		}
		sends = append(sends, outgoingCall{send, endpoints})
	}
	answers := make([]func(), 0, len(out.Replies))
	for _, reply := range out.Replies {
		if answer, ok := q.waiting[reply.Token]; ok {
			delete(q.waiting, reply.Token)
			answers = append(answers, func() { answer(reply.Msg) })
		}
	}
	// Under the mutex, so that the newest leadership is the last that is told, and told before anything that is
	// committed after it. None of those who are told waits or calls back.
	var changed bool
	now := q.member.clock.Now()
	if err == nil && out.Leadership != nil {
		changed = q.leadershipChanged(*out.Leadership)
		q.latency.leadership(now, *out.Leadership, q.member.cfg.NodeID)
	}
	if err == nil && out.Leading != nil {
		q.member.publisher.lead(*out.Leading)
	}
	if out.HighWatermark {
		q.committed.Store(int64(q.exec.HighWatermark()))
		q.latency.committed(now, q.exec.HighWatermark())
	}
	if err == nil && q.exec.Core().CaughtUp() {
		q.joined.Store(true)
	}
	flush := q.exec.FlushWanted()
	q.snapshotWanted.Store(q.exec.SnapshotWanted())
	installing := q.exec.Core().Install().Active
	install := q.installing.Swap(installing) || installing
	q.mu.Unlock()

	if changed {
		q.member.logger.Info("quorum leadership", "leader", out.Leadership.Leader, "epoch", out.Leadership.Epoch)
	}
	if err != nil {
		if q.member.metadataDir.Offline() != nil {
			q.member.installs.diskFailed(q.member.clock.Wall(), err)
		}
		q.member.stop(err)
		return
	}
	if install {
		q.member.installs.wake()
	}
	if flush {
		loop.Wake(q.flushKick)
	}
	loop.Wake(q.timerKick)
	for _, d := range out.Damaged {
		q.member.metrics.snapshots.damaged.Inc()
		q.member.logger.Error("a metadata snapshot is corrupt and is no longer served; a new snapshot "+
			"will replace it; check the disk", "id", d.ID.String(), "error", d.Err)
	}
	if out.HighWatermark || len(out.Damaged) > 0 {
		q.member.publisher.wake()
	}
	for _, answer := range answers {
		answer()
	}
	for _, call := range sends {
		q.peers.send(call)
	}
}

// leadershipChanged tells who has to know; the mutex is held. It says whether there is news.
func (q *quorum) leadershipChanged(l raft.Leadership) bool {
	before, _ := q.member.controllers.Leader()
	q.member.controllers.SetLeader(l)
	if q.member.controller != nil {
		q.member.controller.leadership(l)
	}
	return before.Leader != l.Leader || before.Epoch != l.Epoch
}

// start takes up the role that the vote asks for and runs the loops until ctx ends. Nothing may ask the quorum before.
func (q *quorum) start(ctx context.Context, running *sync.WaitGroup) {
	q.peers.start(ctx, running)
	q.do(q.exec.Start)
	running.Go(func() { q.timerLoop(ctx) })
	running.Go(func() { q.flushLoop(ctx) })
	running.Go(func() { q.choresLoop(ctx) })
}

func (q *quorum) timerLoop(ctx context.Context) {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for {
		q.member.metrics.turns.timer.Inc()
		q.activity.Begin()
		q.mu.Lock()
		deadline := q.exec.NextDeadline()
		q.mu.Unlock()
		timer.Reset(max(0, q.member.clock.Until(deadline)))
		q.activity.Idle()
		select {
		case <-ctx.Done():
			return
		case <-q.timerKick:
		case <-timer.C:
			q.activity.Begin()
			q.do(q.exec.Tick)
		}
	}
}

// flushLoop syncs the log beside everything else: what is appended during one fsync goes with the next (group
// commit without linger).
func (q *quorum) flushLoop(ctx context.Context) {
	for loop.Wait(ctx, q.flushKick) {
		q.member.metrics.turns.flush.Inc()
		q.mu.Lock()
		if !q.exec.FlushWanted() {
			q.mu.Unlock()
			continue
		}
		pending, err := q.exec.BeginFlush()
		q.mu.Unlock()
		if err != nil {
			q.member.stop(err)
			return
		}
		q.syncing.Store(true)
		syncErr := pending.Sync()
		q.syncing.Store(false)
		q.do(func(now ident.Instant) error { return q.exec.EndFlush(now, pending, syncErr) })
		loop.Wake(q.choresKick)
	}
}

// choresLoop does what flushes have found that the log has left to be done. No vote and no acknowledgement waits for it:
// the next fsync may begin meanwhile.
func (q *quorum) choresLoop(ctx context.Context) {
	for loop.Wait(ctx, q.choresKick) {
		q.mu.Lock()
		chores := q.exec.BeginChores()
		q.mu.Unlock()
		if chores == nil {
			continue
		}
		err := chores.Run()
		q.do(func(ident.Instant) error { return q.exec.EndChores(chores, err) })
	}
}

// ask passes a Raft request to the core. Exactly one of the callbacks is called, once.
func (q *quorum) ask(body kmsg.Request, answered func(kmsg.Response), failed func(error)) {
	message, refusal := rpc.FromRequest(body)
	if refusal != nil {
		answered(refusal)
		return
	}
	q.mu.Lock()
	q.nextToken++
	token := q.nextToken
	q.waiting[token] = func(answer raft.Message) {
		resp, err := rpc.ToResponse(body, answer)
		if err != nil {
			failed(err)
			return
		}
		answered(resp)
	}
	q.settle(q.exec.HandleRequest(q.member.clock.Now(), token, message))
}

// describe answers DescribeQuorum.
func (q *quorum) describe(body *kmsg.DescribeQuorumRequest) kmsg.Response {
	q.mu.Lock()
	defer q.mu.Unlock()
	now := q.member.clock.Now()
	description, leads := q.exec.Core().Describe(now)
	return rpc.DescribeQuorum(body, description, leads, q.exec.Core().Voters(), now, q.member.clock.WallAt(now))
}

// install is how far the node's last install of a snapshot is.
func (q *quorum) install() raft.Install {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.exec.Core().Install()
}

// leader is who leads the quorum as far as this node knows.
func (q *quorum) leader() ident.NodeID {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.exec.Core().Leadership().Leader
}

// votersInLog says whether the voter set is committed in the log, which is kraft.version 1 (KIP-853): a level that no
// metadata record tells.
func (q *quorum) votersInLog() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.exec.Core().VotersBelow(q.exec.HighWatermark()).Offset != raft.BootstrapOffset
}

// voters returns a copy of the current voter set.
func (q *quorum) voters() raft.VoterSet {
	q.mu.Lock()
	defer q.mu.Unlock()
	return slices.Clone(q.exec.Core().Voters())
}

// HighWatermark is the exclusive end of what is known to be committed.
func (q *quorum) highWatermark() ident.Offset { return ident.Offset(q.committed.Load()) }

// readBytes is how much of the metadata log is read in one piece.
const readBytes = 1 << 20

// readCommitted returns whole batches from an offset on, all of them committed; or the state that a snapshot brought,
// once, which comes first.
func (q *quorum) readCommitted(from ident.Offset) (*exec.State, []byte, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if s, ok := q.exec.TakeState(); ok {
		return &s, nil, nil
	}
	raw, _, err := q.exec.ReadCommitted(nil, from, readBytes)
	return nil, raw, err
}

// Propose is exec.MetadataLog's.
func (q *quorum) Propose(epoch ident.Epoch, at ident.Offset, batches []byte) error {
	q.mu.Lock()
	now := q.member.clock.Now()
	err := q.exec.ProposeAt(now, epoch, at, batches)
	if err == nil {
		q.latency.appended(now, q.exec.EndOffset())
	}
	q.settle(q.exec.Err())
	return err
}

// Resign is exec.MetadataLog's.
func (q *quorum) Resign(epoch ident.Epoch) {
	q.do(func(now ident.Instant) error { return q.exec.Resign(now, epoch) })
}

// leave gives up leadership in favour of the voter that is furthest, and lets the news of it go out.
func (q *quorum) leave(ctx context.Context) {
	q.mu.Lock()
	leadership := q.exec.Core().Leadership()
	q.mu.Unlock()
	if leadership.Leader != q.member.cfg.NodeID {
		return
	}
	q.Resign(leadership.Epoch)
	q.peers.drain(ctx)
}

func (q *quorum) close() error {
	q.peers.close()
	return q.exec.Close()
}
