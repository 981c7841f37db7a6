package kraft

import (
	"context"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestWatchdogNamesTheQuorumLoopsThatADeadlockBlocks(t *testing.T) {
	v, w := newSoleVoter(t, vfs.NewMem()), loop.NewWatchdog(slog.New(slog.DiscardHandler))
	v.Subscribe(idleSubscriber{})
	v.WatchLoops(w)
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	v.Start(t.Context(), &running)
	nodetest.Eventually(t, "the controller is active", v.controller.active.Load)
	for name, mutex := range map[string]*sync.Mutex{"quorum": &v.quorum.mu, "controller": &v.controller.contactMu, "metadata publisher": &v.publisher.backlog.mu} {
		// A sole voter has no deadline of its own.
		nodetest.ExpectStuckWhileLocked(t, w, name, mutex, func() { loop.Wake(v.quorum.timerKick) })
	}
}

type idleSubscriber struct{}

func (idleSubscriber) MetadataChanged(*metadata.Delta, *metadata.Image) {}

func TestWatchdogIsSuspendedDuringASnapshotInstall(t *testing.T) {
	for name, enter := range map[string]func(*soleVoter){
		"download": func(v *soleVoter) { v.quorum.installing.Store(true) },
		"catch-up": func(v *soleVoter) { v.installs.goal.Store(100) },
	} {
		t.Run(name, func(t *testing.T) {
			v, w := newSoleVoter(t, vfs.NewMem()), loop.NewWatchdog(slog.New(slog.DiscardHandler))
			v.WatchLoops(w)
			v.quorum.activity.Begin()
			nodetest.ExpectSuspended(t, w, func() { enter(v) })
		})
	}
}

// The limits in use are those of the last look, not those of the start.
func TestSnapshotIsDueByTheLimitsInUse(t *testing.T) {
	m := &Member{quorum: &quorum{}, logger: slog.New(slog.DiscardHandler)}
	m.settings = config.NewLive(config.Settings{})
	use := func(limits config.Snapshots) { m.settings.Set(config.Settings{Snapshots: limits}) }
	s := newSnapshotter(m)
	s.applied(100)
	if s.due() {
		t.Fatal("due after 100 bytes of 20 MiB")
	}
	use(config.Snapshots{MaxNewBytes: 100, MaxInterval: time.Hour})
	if !s.due() {
		t.Fatal("not due by the new limit")
	}
	s.restarted()
	s.applied(1)
	use(config.Snapshots{MaxNewBytes: 100, MaxInterval: 1})
	if !s.due() {
		t.Fatal("not due by the new interval")
	}
	s.restarted()
	if s.due() {
		t.Fatal("due with nothing new")
	}
}

func TestLeavingTheQuorumWaitsOnlyForWhatIsUnderWay(t *testing.T) {
	goodbye, fetch := make(chan struct{}), make(chan struct{})
	p := &quorumPeers{flying: map[chan struct{}]bool{goodbye: true}}
	done := make(chan struct{})
	started := make(chan struct{})
	go func() {
		defer close(done)
		close(started)
		p.drain(context.Background())
	}()
	<-started
	// It lands when the next one is under way already, as a follower's fetches are: one always is.
	p.mu.Lock()
	land := func() { delete(p.flying, goodbye); close(goodbye) }
	land()
	p.mu.Unlock()
	nodetest.Within(t, "the requests of then", done)
	p.flying[fetch] = true
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	p.drain(ctx) // does not wait for ever either
}

func TestMetadataLogFitsTheVolume(t *testing.T) {
	for _, want := range []struct{ volume, segment, newBytes, retention int64 }{
		{1 << 30, 8 << 20, 20 << 20, 100 << 20},
		{64 << 20, 1 << 20, 2 << 20, 8 << 20},
	} {
		disk := vfs.NewMem()
		disk.SetCapacity("meta", want.volume)
		n := newSoleVoter(t, disk)
		segment, limits := n.quorum.exec.Log().Settings().SegmentBytes, n.settings.Snapshots()
		if segment != want.segment || limits.MaxNewBytes != want.newBytes || limits.RetentionBytes != want.retention {
			t.Errorf("got segments of %d bytes and %+v, want %+v", segment, limits, want)
		}
		if err := n.Close(); err != nil {
			t.Error(err)
		}
	}
}
