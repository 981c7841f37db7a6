package restore

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore/storetest"
	"github.com/highwater-io/highwater/internal/storage/tier/points"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/quorum/controller"
)

// fixture is a voter with a real controller core, 1 broker and 2 stores.
type fixture struct {
	t                  *testing.T
	core               *controller.Controller
	decided, committed *metadata.Image
	stalled            bool // nothing is committed
	own, source        *storetest.Memory
	unclaimed          *nodeapi.TieringProblem
}

func (f *fixture) ControllerActive() bool          { return f.core.Active() }
func (f *fixture) CommittedImage() *metadata.Image { return f.committed }
func (f *fixture) DecidedImage() *metadata.Image   { return f.decided }

func (f *fixture) Restore(b *controller.Backup) error {
	d, err := f.core.Restore(0, b)
	if err == nil {
		f.decided = d.Image
	}
	if !f.stalled {
		f.committed = f.decided
	}
	return err
}

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) image(offset ident.Offset, topics int) *metadata.Image {
	delta := metadata.NewDelta(metadata.Empty())
	f.must(delta.Replay(&metadata.FeatureLevelRecord{Name: metadata.FeatureMetadataVersion, FeatureLevel: int16(metadata.Pinned)}))
	f.must(delta.Replay(&metadata.RegisterBrokerRecord{}))
	for i := range topics {
		id := ident.UUID{0: 1, 1: byte(i)}
		f.must(delta.Replay(&metadata.TopicRecord{Name: fmt.Sprint("t", i), TopicID: id}))
		f.must(delta.Replay(&metadata.PartitionRecord{TopicID: id, Replicas: []ident.NodeID{0}}))
	}
	return delta.Image(offset, 1)
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{t: t, own: storetest.NewMemory(time.Now), source: storetest.NewMemory(time.Now)}
	var err error
	f.core, err = controller.New(controller.Config{Random: rand.NewPCG(1, 2), RestoreBrokers: 1, MaxRecords: 20})
	f.must(err)
	f.committed = f.image(5, 0)
	f.decided = f.committed
	_, err = f.core.BecomeLeader(0, 2, f.committed, 6, false)
	f.must(err)
	f.upload(100, 10)
	return f
}

func (f *fixture) upload(offset ident.Offset, topics int) {
	f.must(points.UploadMetadata(f.t.Context(), f.source, f.image(offset, topics), ident.UUID{0: 9}, 1))
}

func (f *fixture) importer() *Importer {
	return New(Options{
		NowMs:  func() int64 { return 9000 },
		Logger: slog.New(slog.DiscardHandler), Voter: f, Brokers: 1, Own: f.own, Source: f.source,
		Claim: func(context.Context) *nodeapi.TieringProblem { return f.unclaimed },
	})
}

// run returns the importer's problem after it has finished or a minute has passed.
func (f *fixture) run(i *Importer) *nodeapi.TieringProblem {
	ctx, cancel := context.WithTimeout(f.t.Context(), time.Minute)
	defer cancel()
	i.Run(ctx)
	return i.Problem()
}

func fail(err error) func(storetest.Op, string, func() error) error {
	return func(storetest.Op, string, func() error) error { return err }
}

func TestNextControllerContinuesWithTheSameBackup(t *testing.T) {
	for name, change := range map[string]func(*fixture){
		"the source is gone":  func(f *fixture) { f.source.Intercept = fail(objstore.ErrDenied) },
		"the copy is corrupt": func(f *fixture) { f.own.Corrupt(f.own.Keys()[0], 50) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t)
				f.stalled = true
				if problem := f.run(f.importer()); problem != nil || f.decided.NumTopics() == 0 || f.decided.NumTopics() == 10 {
					t.Fatalf("without a commit, %d topics were decided: %v", f.decided.NumTopics(), problem)
				}
				f.stalled, f.committed = false, f.decided
				f.upload(200, 20)
				change(f)
				problem := f.run(f.importer())
				if _, done := marks.Imported(f.committed); !done || problem != nil || f.committed.NumTopics() != 10 || len(f.own.Keys()) > 0 {
					t.Fatalf("done: %t, with %d topics and the objects %v: %v", done, f.committed.NumTopics(), f.own.Keys(), problem)
				}
			})
		})
	}
}

func TestImportThatCannotBeginReportsWhyAndWritesNothing(t *testing.T) {
	for reason, change := range map[string]func(*fixture, *Importer){
		nodeapi.ClusterNotEmpty:   func(f *fixture, _ *Importer) { f.decided = f.image(5, 1) },
		nodeapi.WaitingForBrokers: func(_ *fixture, i *Importer) { i.options.Brokers = 2 },
		nodeapi.ForeignBucket:     func(f *fixture, _ *Importer) { f.unclaimed = &nodeapi.TieringProblem{Reason: nodeapi.ForeignBucket} },
		nodeapi.BackupInvalid:     func(f *fixture, _ *Importer) { f.source.Corrupt(f.source.Keys()[0], 50) },
		nodeapi.AccessDenied:      func(f *fixture, _ *Importer) { f.source.Intercept = fail(objstore.ErrDenied) },
		nodeapi.StoreUnreachable:  func(f *fixture, _ *Importer) { f.own.Intercept = fail(context.DeadlineExceeded) },
	} {
		t.Run(reason, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t)
				i := f.importer()
				change(f, i)
				problem := f.run(i)
				if _, started := marks.RestoreStarted(f.decided); problem == nil || problem.Reason != reason || started || len(f.own.Keys()) > 0 {
					t.Fatalf("got %+v, started: %t, objects: %v", problem, started, f.own.Keys())
				}
				f.core.Resign()
				if problem := f.run(i); problem != nil {
					t.Fatalf("a standby controller reports %+v", problem)
				}
			})
		})
	}
}

func TestRestoreOfTheCurrentBackupRecordsWhenItBegan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		problem := f.run(f.importer())
		if source, _ := marks.Imported(f.committed); problem != nil || source.StartedAtMs != 9000 {
			t.Errorf("got %+v and %v; its data would age in the backup", source, problem)
		}
	})
}
