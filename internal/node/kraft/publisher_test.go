package kraft

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/node/ctrlclient"
	"github.com/highwater-io/highwater/internal/node/facts"
	"github.com/highwater-io/highwater/internal/node/logdir"
	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/quorum/raft"
)

// soleVoter is a node that is the only voter, opened over a disk, of which nothing runs: the test takes each step.
type soleVoter struct {
	*Member
	t     *testing.T
	fatal chan error
}

func newSoleVoter(t *testing.T, fsys vfs.FS) *soleVoter {
	t.Helper()
	return newMember(t, fsys, 1000, &wire.Dialer{})
}

// newMember opens the voter, whose id is 1000, or an observer of it.
func newMember(t *testing.T, fsys vfs.FS, id ident.NodeID, dialer *wire.Dialer) *soleVoter {
	t.Helper()
	cfg := config.Config{
		NodeID: id, Voter: id == 1000, MetadataDir: "meta", DirectoryID: nodetest.UUID(9, id), AdvertisedController: "here:9093", Timing: config.DefaultTiming(),
		ClusterID: nodetest.UUID(7, 1), TopicDefaults: config.TopicDefaults(1, false), DefaultReplicationFactor: 1, DefaultPartitions: 1,
		Voters: []config.Voter{{ID: 1000, DirectoryID: nodetest.UUID(9, 1000), Host: "here", Port: 9093}},
	}
	voters, err := configuredVoters(cfg.Voters)
	if err != nil {
		t.Fatal(err)
	}
	if err := exec.FormatQuorum(fsys, filepath.Join("meta", log.DirName(ident.MetadataTopic, 0)), voters, 0); err != nil {
		t.Fatal(err)
	}
	properties := log.MetaProperties{ClusterID: cfg.ClusterID.String(), NodeID: id, DirectoryID: cfg.DirectoryID}
	if err := log.WriteMetaProperties(fsys, cfg.MetadataDir, properties); err != nil {
		t.Fatal(err)
	}
	logger, fatal := slog.New(slog.DiscardHandler), make(chan error, 16)
	m, err := Open(Options{
		Config: cfg, Logger: logger, Clock: loop.NewClock(), Dir: logdir.New(fsys, cfg.MetadataDir, 0), Dialer: dialer,
		Settings: config.NewLive(config.Settings{}), Facts: facts.NewStream(nodetest.Incarnation, nodeapi.Defaults{}), Metrics: NewMetrics(prometheus.NewRegistry()),
		Controller: ctrlclient.New(ctrlclient.NewPool(dialer), cfg.Timing.RequestTimeout), Stop: func(err error) { fatal <- err },
	})
	if err != nil {
		t.Fatal(err)
	}
	return &soleVoter{m, t, fatal}
}

func (v *soleVoter) flush() { v.quorum.do(v.quorum.exec.Flush) }

// propose appends a batch and has it committed.
func (v *soleVoter) propose(raw []byte) {
	v.t.Helper()
	q := v.quorum
	if err := q.Propose(q.exec.Core().Epoch(), q.exec.EndOffset(), raw); err != nil {
		v.t.Fatal(err)
	}
	v.flush()
}

func (v *soleVoter) publish() {
	v.t.Helper()
	if err := v.publisher.publish(); err != nil {
		v.t.Fatal(err)
	}
}

// work does what the controller's loop has queued.
func (v *soleVoter) work() { v.controller.workOff() }

// KAFKA-17333, KAFKA-15345, KAFKA-16286: the controller is told that it leads once, when everything from before its
// epoch, and the start of it, is committed and applied.
func TestControllerLeadsWhenAllBeforeItsEpochIsApplied(t *testing.T) {
	fsys := vfs.NewMem()
	v := newSoleVoter(t, fsys)
	v.quorum.do(v.quorum.exec.Start)
	v.flush()
	for n := range 3 {
		v.propose(metadata.EncodeBatch(0, 0, 1000, &metadata.TopicRecord{Name: fmt.Sprint("topic-", n), TopicID: nodetest.UUID(5, ident.NodeID(n))}))
	}
	end := v.quorum.exec.EndOffset()
	if err := v.quorum.close(); err != nil {
		t.Fatal(err)
	}

	v = newSoleVoter(t, fsys)
	v.quorum.do(v.quorum.exec.Start)
	if v.quorum.exec.Core().Role() != raft.Leader {
		t.Fatalf("%s", v.quorum.exec.Core().Role())
	}
	// The start of the epoch is not on the disk yet, so nothing is committed in it.
	v.publish()
	v.work()
	if v.controller.exec.Core().Active() {
		t.Fatal("active before anything of its epoch is committed")
	}
	v.flush()
	v.work()
	if v.controller.exec.Core().Active() || v.publisher.leading.Load() == nil {
		t.Fatal("active before what was committed is applied")
	}
	v.publish()
	v.work()
	image := v.controller.exec.Appended()
	if !v.controller.exec.Core().Active() || image.NumTopics() != 3 || v.controller.exec.Core().NextOffset() <= end {
		t.Fatalf("active %v, %d topics, next offset %d, the epoch starts at %d", v.controller.exec.Core().Active(), image.NumTopics(), v.controller.exec.Core().NextOffset(), end)
	}
	// Once: another word of it would make it forget what it has decided since.
	decided := v.controller.exec.Core().NextOffset()
	v.flush()
	v.publish()
	v.publish()
	v.work()
	if v.controller.exec.Core().NextOffset() < decided || v.controller.exec.Epoch() != v.quorum.exec.Core().Epoch() {
		t.Fatalf("next offset %d after %d", v.controller.exec.Core().NextOffset(), decided)
	}
	// A leadership whose start is not committed is not told either, whatever else is.
	v.publisher.lead(raft.EpochStart{Epoch: 99, Start: v.quorum.highWatermark()})
	v.publish()
	if v.publisher.leading.Load() == nil {
		t.Fatal("told of an epoch whose start is not committed")
	}
}

// Whoever reaches the listener may claim to be any broker; only those that metadata has are kept as heard of.
func TestOnlyRegisteredBrokersAreKeptAsHeardOf(t *testing.T) {
	v := newSoleVoter(t, vfs.NewMem())
	v.quorum.do(v.quorum.exec.Start)
	v.flush()
	commit := func(records ...metadata.Record) {
		t.Helper()
		for _, r := range records {
			metadata.Pinned.Stamp(r)
		}
		v.propose(metadata.EncodeBatch(0, 0, 1000, records...))
		v.publish()
	}
	heartbeats := func() {
		for id := range int32(100) {
			req := kmsg.NewPtrBrokerHeartbeatRequest()
			req.BrokerID = id
			v.controller.handle(req, func(kmsg.Response) {})
		}
		v.work()
	}
	want := func(what string, ids ...ident.NodeID) {
		t.Helper()
		heard := slices.Sorted(maps.Keys(v.controller.heard))
		if waiting := len(v.controller.contacts); !slices.Equal(heard, ids) || waiting > 0 {
			t.Errorf("%s: heard of %v, want %v; %d contacts wait for the controller", what, heard, ids, waiting)
		}
	}
	heartbeats()
	want("nobody is registered")
	commit(&metadata.RegisterBrokerRecord{BrokerID: 1, BrokerEpoch: 7}, &metadata.RegisterBrokerRecord{BrokerID: 2, BrokerEpoch: 8})
	heartbeats()
	want("two are registered", 1, 2)
	commit(&metadata.UnregisterBrokerRecord{BrokerID: 1, BrokerEpoch: 7})
	want("one was unregistered", 2)
	heartbeats()
	want("it goes on", 2)
}

// KAFKA-14275: a record that this build does not know stops the node, leader or not; it never goes on with a hole in
// its state, and no controller leads with one.
func TestRecordThatIsNotKnownStopsTheNode(t *testing.T) {
	for name, value := range map[string][]byte{"unknown type": {1, 99, 0, 0}, "unknown version": {1, 2, 77, 0}, "not a record": {9}} {
		t.Run(name, func(t *testing.T) {
			v := newSoleVoter(t, vfs.NewMem())
			v.quorum.do(v.quorum.exec.Start)
			v.flush()
			raw := batch.NewBuilder(0, 0, 1000)
			raw.Append(nil, value)
			v.propose(raw.Build())
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			v.publisher.run(ctx)
			select {
			case err := <-v.fatal:
				var unsupported *metadata.UnsupportedError
				if !strings.Contains(err.Error(), "failed to apply the metadata log") || name != "not a record" && !errors.As(err, &unsupported) {
					t.Fatal(err)
				}
			default:
				t.Fatal("goes on")
			}
			v.work()
			if v.controller.exec.Core().Active() {
				t.Fatal("a controller that could not replay the log leads")
			}
		})
	}
}

// KAFKA-14457: what others see of the metadata, metrics among it, is what is committed: a decision that is appended and
// then lost with the leadership was never seen.
func TestWhatIsAppendedIsSeenByNobodyBeforeItIsCommitted(t *testing.T) {
	v := newSoleVoter(t, vfs.NewMem())
	v.quorum.do(v.quorum.exec.Start)
	v.flush()
	v.publish()
	v.work()
	v.flush()
	v.publish()
	before := v.publisher.image()
	q := v.quorum
	if err := q.Propose(q.exec.Core().Epoch(), q.exec.EndOffset(), metadata.EncodeBatch(0, 0, 1000, &metadata.TopicRecord{Name: "orders", TopicID: nodetest.OrdersID})); err != nil {
		t.Fatal(err)
	}
	v.publish()
	if v.publisher.image() != before || q.highWatermark() >= q.exec.EndOffset() {
		t.Fatalf("%d topics are seen, high watermark %d of %d", v.publisher.image().NumTopics(), q.highWatermark(), q.exec.EndOffset())
	}
	v.flush()
	v.publish()
	if v.publisher.image().NumTopics() != 1 {
		t.Fatal("a committed topic is not seen")
	}
}

// KAFKA-18920, KAFKA-18979: ApiVersions tells the kraft.version that is in use: none until the voters stand in the log.
func TestKRaftVersionInUseIsTold(t *testing.T) {
	v := newSoleVoter(t, vfs.NewMem())
	inUse := func() (level int16) {
		for _, f := range v.Features().Finalized {
			if f.Name == metadata.FeatureKRaft {
				level = f.Max
			}
		}
		return level
	}
	if got := inUse(); got != 0 {
		t.Fatalf("%d before the first leader", got)
	}
	v.quorum.do(v.quorum.exec.Start)
	v.flush()
	v.publish()
	if got := inUse(); got != raft.KRaftVersion {
		t.Fatalf("%d, the voters are in the log", got)
	}
}

// blockingSubscriber blocks until the test receives the image.
type blockingSubscriber chan *metadata.Image

func (s blockingSubscriber) MetadataChanged(_ *metadata.Delta, image *metadata.Image) { s <- image }

func TestControllerDoesNotWaitForTheLogsOfItsNode(t *testing.T) {
	l := newLoopTest(t)
	b := make(blockingSubscriber)
	m := &Member{subscribers: []Subscriber{b}, controller: l.controllerLoop, installs: &installs{}, logger: slog.New(slog.DiscardHandler), metrics: NewMetrics(prometheus.NewRegistry())}
	p := newPublisher(m)
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() { defer close(ended); p.notifySubscribers(ctx) }()
	defer func() { cancel(); <-ended }()

	raw := metadata.EncodeBatch(0, 1, 1000, new(nodetest.Driver).Registrations()...)
	for batch, err := range metadata.ReadBatches(raw) {
		if err == nil {
			err = p.loader.Load(batch)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := p.hand(1); err != nil {
			t.Error(err)
		}
		l.settle()
	}()
	nodetest.Within(t, "the publisher", done)
	if l.exec.CommittedTo() != 1 {
		t.Errorf("the controller knows of %d", l.exec.CommittedTo())
	}
	if _, ok := (<-b).Broker(0); !ok {
		t.Error("the subscriber did not receive the registration")
	}
}
