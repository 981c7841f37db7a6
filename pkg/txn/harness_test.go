package txn

import (
	"cmp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/batch"
)

const (
	testID      = "app"
	testOwner   = "User:a"
	testTimeout = time.Minute
)

var orders, payments = Partition{"orders", 0}, Partition{"payments", 3}

// testingT is what testing.T and rapid.T share.
type testingT interface {
	Helper()
	Fatalf(format string, args ...any)
}

// quota limits each owner separately.
type quota struct {
	limit int64
	// ids is the part of used that is not for open transactions.
	used, ids map[string]int64
}

func (q *quota) Fits(owner string, bytes int64, purpose Purpose) bool {
	if purpose == NewIDLater {
		return q.ids[owner]+bytes <= q.limit
	}
	return q.used[owner]+bytes <= q.limit
}

func (q *quota) Charge(owner string, ids, open int64) {
	q.ids[owner] += ids
	if q.used[owner] += ids + open; q.used[owner] == 0 {
		delete(q.used, owner)
	}
}

// harness owns a shard, its clock and its partition. Writes commit immediately unless stalled is set, and markers are
// written immediately unless holdMarkers is.
type harness struct {
	t        testingT
	shard    *Shard
	settings Settings
	now      Time
	memory   quota
	events   []EventKind

	lastProducerID int64
	noProducerIDs  bool

	log     [][]byte // committed batches
	stalled bool
	// onCommit, if set, receives each batch before the shard learns that it is committed.
	onCommit func(records []byte)

	holdMarkers   bool
	held, written []Marker
}

func newHarness(t testingT) *harness {
	h := &harness{
		t: t, now: Time{WallMillis: 1_700_000_000_000}, memory: quota{limit: 1 << 30, used: map[string]int64{}, ids: map[string]int64{}},
		settings: Settings{Level: TV2, MaxTimeout: 15 * time.Minute, IDExpiration: 7 * 24 * time.Hour},
	}
	h.load()
	return h
}

func (h *harness) config() Config {
	return Config{
		Memory:  &h.memory,
		Observe: func(kind EventKind, _ string) { h.events = append(h.events, kind) },
		NewProducerID: func() (int64, bool) {
			h.lastProducerID++
			return h.lastProducerID, !h.noProducerIDs
		},
	}
}

func (h *harness) load() {
	h.t.Helper()
	h.shard = NewShard(h.config())
	for _, records := range h.log {
		if err := h.shard.Load(records); err != nil {
			h.t.Fatalf("load: %v", err)
		}
	}
	h.shard.Activate(h.now, h.settings)
	h.drain()
}

// failover loses the uncommitted writes and the markers in flight, and loads the partition into a new shard.
func (h *harness) failover() {
	h.t.Helper()
	h.shard.Close()
	h.deliver()
	if len(h.memory.used) > 0 {
		h.t.Fatalf("a closed shard holds memory: %v", h.memory.used)
	}
	h.held = nil
	h.load()
}

// seed fails over to a partition whose latest record for testID is the given one.
func (h *harness) seed(state kmsg.TransactionState, p Producer, version Version, partitions ...Partition) {
	h.t.Helper()
	v := kmsg.NewTxnMetadataValue()
	v.Version, v.State, v.ProducerID, v.ProducerEpoch, v.ClientTransactionVersion = 1, state, p.ID, p.Epoch, int16(version)
	v.TimeoutMillis, v.StartTimestamp, v.LastUpdateTimestamp = int32(testTimeout.Milliseconds()), h.now.WallMillis, h.now.WallMillis
	v.Topics = encodeTopics(partitions)
	h.append(batch.NewBuilder(0, 0, 0).Append(encodeKey(testID), v.AppendTo(nil)).Build())
	h.failover()
}

func (h *harness) append(records []byte) {
	if h.log = append(h.log, records); h.onCommit != nil {
		h.onCommit(records)
	}
}

func (h *harness) deliver() {
	for _, reply := range h.shard.TakeReplies() {
		reply()
	}
}

// drain performs the shard's effects until it has none left that can be performed.
func (h *harness) drain() {
	for {
		h.deliver()
		h.held = append(h.held, h.shard.TakeMarkers()...)
		switch {
		case !h.stalled && h.shard.HasWrites():
			h.append(h.shard.NextWrite(h.now))
			h.shard.Committed()
		case !h.holdMarkers && len(h.held) > 0:
			h.shard.MarkerWritten(h.now, h.held[0])
			h.written, h.held = append(h.written, h.held[0]), h.held[1:]
		default:
			return
		}
	}
}

// advance moves both clocks, and stops at each of the shard's deadlines.
func (h *harness) advance(d time.Duration) {
	for end := h.now.Monotonic.Add(d); h.now.Monotonic < end; {
		next := max(min(end, h.shard.NextDeadline()), h.now.Monotonic)
		h.now.WallMillis += next.Sub(h.now.Monotonic).Milliseconds()
		h.now.Monotonic = next
		h.shard.Tick(h.now)
		h.drain()
	}
}

// call is a request whose response may be outstanding.
type call[T any] struct {
	t        testingT
	done     bool
	response *T
	err      *kerr.Error
}

func send[T any](h *harness, request func(Reply[T])) *call[T] {
	c := &call[T]{t: h.t}
	request(func(response *T, err *kerr.Error) {
		if c.done {
			h.t.Fatalf("a request got a second response")
		}
		c.done, c.response, c.err = true, response, err
	})
	h.drain()
	return c
}

func (c *call[T]) ok() T {
	c.t.Helper()
	c.fails(nil)
	return *c.response
}

func (c *call[T]) fails(want *kerr.Error) {
	c.t.Helper()
	if !c.done || c.err != want {
		c.t.Fatalf("responded: %t, with error %v; want error %v", c.done, c.err, want)
	}
}

func (c *call[T]) waits() *call[T] {
	c.t.Helper()
	if c.done {
		c.t.Fatalf("got %v and error %v, want no response yet", c.response, c.err)
	}
	return c
}

// initAs fills in the fields that r omits.
func (h *harness) initAs(r InitRequest) *call[Producer] {
	r.Owner, r.Current = cmp.Or(r.Owner, testOwner), cmp.Or(r.Current, NoProducer)
	r.TimeoutMillis = cmp.Or(r.TimeoutMillis, int32(testTimeout.Milliseconds()))
	return send(h, func(reply Reply[Producer]) { h.shard.Init(h.now, r, reply) })
}

func (h *harness) init(current Producer) *call[Producer] {
	return h.initAs(InitRequest{ID: testID, Current: current})
}

func (h *harness) add(p Producer, v Version, partitions ...Partition) *call[struct{}] {
	return send(h, func(reply Reply[struct{}]) {
		h.shard.AddPartitions(h.now, Request{testID, p, v}, partitions, reply)
	})
}

func (h *harness) verify(p Producer, partitions ...Partition) *call[[]Partition] {
	return send(h, func(reply Reply[[]Partition]) {
		h.shard.Verify(h.now, Request{testID, p, TV0}, partitions, reply)
	})
}

func (h *harness) end(p Producer, v Version, commit bool) *call[Producer] {
	return send(h, func(reply Reply[Producer]) { h.shard.End(h.now, Request{testID, p, v}, commit, reply) })
}

func (h *harness) describe(id string) *call[Description] {
	return send(h, func(reply Reply[Description]) { h.shard.Describe(h.now, id, reply) })
}

// begin returns a new client with an open transaction on orders.
func (h *harness) begin(v Version) Producer {
	h.t.Helper()
	p := h.init(NoProducer).ok()
	h.add(p, v, orders).ok()
	return p
}

func (h *harness) wantState(want kmsg.TransactionState) {
	h.t.Helper()
	equal(h.t, h.describe(testID).ok().State, want)
}

// wantMarker checks the only marker that was written since the last check.
func (h *harness) wantMarker(p Producer, commit bool, v Version, partitions ...Partition) {
	h.t.Helper()
	if len(h.written) != 1 {
		h.t.Fatalf("markers %+v, want 1", h.written)
	}
	if m := h.written[0]; m.ID != testID || m.Producer != p || m.Commit != commit || m.Version != v || !slices.Equal(m.Partitions, partitions) {
		h.t.Fatalf("marker %+v, want producer %v, commit %t, version %d and partitions %v", m, p, commit, v, partitions)
	}
	h.written = nil
}

func equal[T comparable](t testingT, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("got %v, want %v", got, want)
	}
}

func (p Producer) plus(epochs int16) Producer { return Producer{ID: p.ID, Epoch: p.Epoch + epochs} }
