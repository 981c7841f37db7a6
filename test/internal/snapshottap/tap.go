// Package snapshottap is a proxy that observes, throttles and corrupts the metadata snapshots that a node downloads.
package snapshottap

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/localkube"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/identity"
	"github.com/highwater-io/highwater/test/devcluster"
)

const controllerListener = "CONTROLLER"

// Tap decodes the Kafka protocol on the links from one node to the voters. It ends TLS on both sides, with their own
// certificates. It is safe for concurrent use.
type Tap struct {
	cluster *devcluster.Cluster
	remote  *localkube.Remote
	pod     string // whose links these are
	ctx     context.Context
	cancel  context.CancelFunc
	wg      sync.WaitGroup

	peersMu sync.Mutex
	peers   map[string]*devcluster.Peer // by pod

	mu        sync.Mutex
	listeners []net.Listener
	conns     map[net.Conn]bool
	rate      int64 // bytes of snapshots a second; 0 is no limit
	passed    int64 // bytes of snapshots, of all downloads
	gate      *Gate
	flips     []int64 // where in a download a byte is changed, each once
	seen      Seen
	wrong     error // what the node did on the wire that it must not
}

// Gate is a position in the transfer. No snapshot byte passes a gate that is shut.
type Gate struct {
	At      int64
	Reached chan struct{}
	Server  string // the voter that sent that byte
	shut    bool
}

// Seen counts what has passed.
type Seen struct {
	Pieces, Downloads int
	Bytes             int64
	Flipped           int
	Votes, PreVotes   int // that the node requested
	Last              Download
}

// Download is the complete chunks that the node has received in one attempt.
type Download struct {
	Server   string
	Snapshot string
	Size     int64
	Content  []byte

	epoch       int32
	beyondFirst bool // a chunk other than the first has arrived
}

// Whole reports whether the download is complete.
func (d *Download) Whole() bool { return d.Size > 0 && int64(len(d.Content)) == d.Size }

// New routes a pod's connections to the voters through a Tap.
func New(ctx context.Context, cluster *devcluster.Cluster, pod string, voters []string) (*Tap, error) {
	remote := localkube.Connect(cluster.Dir)
	t := &Tap{cluster: cluster, remote: remote, pod: pod, peers: map[string]*devcluster.Peer{}, conns: map[net.Conn]bool{}}
	t.ctx, t.cancel = context.WithCancel(ctx)
	for _, voter := range voters {
		if voter == pod {
			continue
		}
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, errors.Join(err, t.Close())
		}
		t.listeners = append(t.listeners, l)
		t.wg.Go(func() { t.accept(l, voter) })
		err = remote.Fault(ctx, localkube.FaultRequest{
			Action: "via", From: participant(pod), To: participant(voter), Listener: controllerListener, Via: l.Addr().String(),
		})
		if err != nil {
			return nil, errors.Join(err, t.Close())
		}
	}
	return t, nil
}

// participant names a pod also while it does not run.
func participant(pod string) string { return devcluster.Namespace + "/" + pod }

// Close restores the links.
func (t *Tap) Close() error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(t.ctx), 10*time.Second)
	defer cancel()
	err := t.remote.Fault(ctx, localkube.FaultRequest{Action: "heal", From: participant(t.pod), To: "*", Listener: controllerListener})
	t.cancel()
	t.mu.Lock()
	for _, l := range t.listeners {
		l.Close()
	}
	for c := range t.conns {
		c.Close()
	}
	t.mu.Unlock()
	t.wg.Wait()
	return err
}

// Slow limits snapshots to rate bytes per second; 0 removes the limit.
func (t *Tap) Slow(rate int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.rate = rate
}

// Await places the gate after more bytes of snapshots.
func (t *Tap) Await(more int64, shut bool) *Gate {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.gate = &Gate{At: t.passed + more, shut: shut, Reached: make(chan struct{})}
	return t.gate
}

// Flip corrupts the byte at each position, one in each download.
func (t *Tap) Flip(positions ...int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.flips = positions
}

// Look returns what has passed, and an error if the node violated the protocol.
func (t *Tap) Look() (Seen, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.seen
	s.Last.Content = bytes.Clone(s.Last.Content)
	return s, t.wrong
}

func (t *Tap) keep(c net.Conn) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ctx.Err() != nil {
		c.Close()
		return false
	}
	t.conns[c] = true
	return true
}

func (t *Tap) drop(c net.Conn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.conns, c)
	c.Close()
}

func (t *Tap) accept(l net.Listener, voter string) {
	for {
		client, err := l.Accept()
		if err != nil {
			return
		}
		if !t.keep(client) {
			return
		}
		t.wg.Go(func() { t.serve(client, voter) })
	}
}

// asked is a request that waits for its answer.
type asked struct {
	key, version int16
}

// maxFrame bounds what is taken for a request or an answer.
const maxFrame = 64 << 20

// actAs returns a Peer with a pod's certificate. That of a new node exists only once the node connects. It is
// read once, because a node aborts a fetch that waits for the API server.
func (t *Tap) actAs(pod string) (*devcluster.Peer, error) {
	t.peersMu.Lock()
	defer t.peersMu.Unlock()
	if peer := t.peers[pod]; peer != nil {
		return peer, nil
	}
	id, err := strconv.ParseInt(strings.TrimPrefix(pod, devcluster.SampleReplicaSet+"-"), 10, 32)
	if err != nil {
		return nil, err
	}
	peer, err := t.cluster.Peer(t.ctx, devcluster.SampleReplicaSet, identity.Identity{Role: identity.Node, NodeID: ident.NodeID(id)})
	if err == nil {
		t.peers[pod] = peer
	}
	return peer, err
}

func (t *Tap) serve(accepted net.Conn, voter string) {
	defer t.drop(accepted)
	ctx, cancel := context.WithTimeout(t.ctx, 5*time.Second)
	defer cancel()
	asVoter, voterErr := t.actAs(voter)
	asNode, nodeErr := t.actAs(t.pod)
	if voterErr != nil || nodeErr != nil {
		return
	}
	client := tls.Server(accepted, asVoter.Store.PeerConfig())
	server, err := asNode.Dial(ctx, "tcp", asNode.Address(voter, specs.PortController))
	if err != nil || !t.keep(server) {
		return
	}
	defer t.drop(server)
	waiting := make(chan asked, 1024)
	var both sync.WaitGroup
	both.Go(func() {
		defer server.Close()
		defer close(waiting)
		t.requests(server, client, waiting)
	})
	both.Go(func() {
		defer accepted.Close()
		t.answers(client, server, waiting, voter)
	})
	both.Wait()
}

func readFrame(r io.Reader) ([]byte, error) {
	frame := make([]byte, 4)
	if _, err := io.ReadFull(r, frame); err != nil {
		return nil, err
	}
	size := binary.BigEndian.Uint32(frame)
	if size > maxFrame {
		return nil, fmt.Errorf("a frame of %d bytes", size)
	}
	frame = append(frame, make([]byte, size)...)
	_, err := io.ReadFull(r, frame[4:])
	return frame, err
}

// requests carries what the node asks.
func (t *Tap) requests(dst io.Writer, src io.Reader, waiting chan<- asked) {
	in := bufio.NewReader(src)
	for {
		frame, err := readFrame(in)
		if err != nil || len(frame) < 12 {
			return
		}
		a := asked{int16(binary.BigEndian.Uint16(frame[4:])), int16(binary.BigEndian.Uint16(frame[6:]))}
		if a.key == int16(kmsg.Vote) {
			t.vote(a.version, frame)
		}
		select {
		case waiting <- a:
		case <-t.ctx.Done():
			return
		}
		if _, err := dst.Write(frame); err != nil {
			return
		}
	}
}

// vote notes that the node asked for a vote. It is there whole in a version 2: where the body begins does not matter.
func (t *Tap) vote(version int16, frame []byte) {
	req := kmsg.NewPtrVoteRequest()
	req.Version = version
	client := int(int16(binary.BigEndian.Uint16(frame[12:])))
	body := 14 + max(client, 0) + 1 // the header's tags: none
	t.mu.Lock()
	defer t.mu.Unlock()
	if err := req.ReadFrom(frame[min(body, len(frame)):]); err != nil {
		t.fail(fmt.Errorf("%s asked for a vote that can't be read: %w", t.pod, err))
		return
	}
	for _, topic := range req.Topics {
		for _, p := range topic.Partitions {
			if p.PreVote {
				t.seen.PreVotes++
			} else {
				t.seen.Votes++
			}
		}
	}
}

// fail keeps the first thing that was wrong. The caller holds the lock.
func (t *Tap) fail(err error) {
	if t.wrong == nil {
		t.wrong = err
	}
}

// answers carries what the node is told.
func (t *Tap) answers(dst io.Writer, src io.Reader, waiting <-chan asked, voter string) {
	in := bufio.NewReaderSize(src, 64<<10)
	for {
		frame, err := readFrame(in)
		if err != nil {
			return
		}
		a, ok := <-waiting
		if !ok {
			return
		}
		if a.key == int16(kmsg.FetchSnapshot) {
			err = t.piece(dst, frame, a.version, voter)
		} else {
			_, err = dst.Write(frame)
		}
		if err != nil {
			return
		}
	}
}

// piece carries the answer to a FetchSnapshot.
func (t *Tap) piece(dst io.Writer, frame []byte, version int16, voter string) error {
	const header = 4 + 4 + 1 // size, correlation id, no tags
	resp := kmsg.NewPtrFetchSnapshotResponse()
	resp.Version = version
	if err := resp.ReadFrom(frame[min(header, len(frame)):]); err != nil {
		return t.broken(fmt.Errorf("%s answered with a piece of a snapshot that can't be read: %w", voter, err))
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 || len(resp.Topics[0].Partitions[0].Bytes) == 0 {
		_, err := dst.Write(frame)
		return err
	}
	p := &resp.Topics[0].Partitions[0]
	// The bytes are a part of the frame: one that is changed shows where.
	before := bytes.Clone(frame)
	p.Bytes[0] ^= 0xff
	start := 0
	for frame[start] == before[start] {
		start++
	}
	p.Bytes[0] ^= 0xff
	if err := t.arrange(p, voter); err != nil {
		return t.broken(err)
	}
	if _, err := dst.Write(frame[:start]); err != nil {
		return err
	}
	if err := t.carry(dst, p.Bytes, voter); err != nil {
		return err
	}
	if _, err := dst.Write(frame[start+len(p.Bytes):]); err != nil {
		return err
	}
	t.arrived(p, voter)
	return nil
}

func (t *Tap) broken(err error) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.fail(err)
	return err
}

// arrange looks whether the piece is one that the node may ask for, and changes a byte when it is time.
func (t *Tap) arrange(p *kmsg.FetchSnapshotResponseTopicPartition, voter string) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	d, id := &t.seen.Last, SnapshotName(p.SnapshotID.EndOffset, p.SnapshotID.Epoch)
	if p.Position > 0 {
		// What one leader sent in one epoch is continued with nobody else, and from where it ended.
		if d.Server != voter || d.Snapshot != id || d.epoch != p.CurrentLeader.LeaderEpoch || p.Position > int64(len(d.Content)) {
			return fmt.Errorf("%s asked %s in epoch %d for snapshot %s from byte %d; it had %d bytes of %s from %s in epoch %d",
				t.pod, voter, p.CurrentLeader.LeaderEpoch, id, p.Position, len(d.Content), d.Snapshot, d.Server, d.epoch)
		}
	}
	if len(t.flips) > 0 {
		if at := t.flips[0] - p.Position; at >= 0 && at < int64(len(p.Bytes)) {
			p.Bytes[at] ^= 0x10
			t.flips = t.flips[1:]
			t.seen.Flipped++
		}
	}
	return nil
}

// carry writes bytes of a snapshot at the pace that was set, up to the gate.
func (t *Tap) carry(dst io.Writer, data []byte, voter string) error {
	const slice = 8 << 10
	for len(data) > 0 {
		t.mu.Lock()
		n, rate, g := int64(min(len(data), slice)), t.rate, t.gate
		if g != nil {
			if left := g.At - t.passed; left > 0 {
				n = min(n, left)
			} else {
				g.reach(voter)
				if g.shut {
					t.mu.Unlock()
					return t.stopped(g)
				}
			}
		}
		t.mu.Unlock()
		if rate > 0 && !t.pause(time.Duration(n)*time.Second/time.Duration(rate)) {
			return t.ctx.Err()
		}
		if _, err := dst.Write(data[:n]); err != nil {
			return err
		}
		data = data[n:]
		t.mu.Lock()
		t.passed += n
		t.seen.Bytes += n
		if g != nil && t.gate == g && t.passed >= g.At {
			g.reach(voter)
		}
		t.mu.Unlock()
	}
	return nil
}

// reach tells who waits. The caller holds the tap's lock.
func (g *Gate) reach(voter string) {
	select {
	case <-g.Reached:
	default:
		g.Server = voter
		close(g.Reached)
	}
}

// stopped lets nothing through until the gate is taken away, and then ends the connection.
func (t *Tap) stopped(g *Gate) error {
	for {
		t.mu.Lock()
		over := t.gate != g
		t.mu.Unlock()
		if over || !t.pause(10*time.Millisecond) {
			return errors.New("the transfer was stopped")
		}
	}
}

func (t *Tap) pause(d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-t.ctx.Done():
		return false
	}
}

// AwaitWhole returns a gate that is reached when a download is complete.
func (t *Tap) AwaitWhole() *Gate { return t.Await(math.MaxInt64/2, false) }

// Open removes the gate.
func (t *Tap) Open() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.gate = nil
}

// arrived notes a piece that passed whole.
func (t *Tap) arrived(p *kmsg.FetchSnapshotResponseTopicPartition, voter string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.seen.Pieces++
	d := &t.seen.Last
	if p.Position == 0 {
		begun := Download{Server: voter, Snapshot: SnapshotName(p.SnapshotID.EndOffset, p.SnapshotID.Epoch), epoch: p.CurrentLeader.LeaderEpoch}
		// The first piece may come twice: late, and asked for again.
		if d.Server != begun.Server || d.Snapshot != begun.Snapshot || d.epoch != begun.epoch || d.beyondFirst {
			t.seen.Downloads++
		}
		*d = begun
	}
	d.Size, d.beyondFirst = p.Size, p.Position > 0
	d.Content = append(d.Content[:p.Position], p.Bytes...)
	if d.Whole() && t.gate != nil {
		t.gate.reach(voter)
	}
}

// SnapshotName is how Kafka names a snapshot.
func SnapshotName(end int64, epoch int32) string { return fmt.Sprintf("%020d-%010d", end, epoch) }
