package simulator

import (
	"time"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/mirror"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/replication"
)

// mirrorCopy does what internal/node/mirrors does on the target's leader.
type mirrorCopy struct {
	copier *mirror.Copier
	// leader and epoch are the target's when the Copier was created.
	leader *exec.Partition
	epoch  ident.Epoch
	// sourceEpoch is the one that the next request names.
	sourceEpoch ident.Epoch
	inFlight    bool
	pausedUntil ident.Instant
}

func (s *mirrorSim) progress() (nodeapi.MirrorPartition, bool) {
	if s.copy.copier == nil {
		return nodeapi.MirrorPartition{}, false
	}
	p, err := s.copy.copier.Progress(s.now())
	return p, err == nil
}

// stepCopy sends the Copier's next request. The source serves it at once, and the response takes a while.
func (s *mirrorSim) stepCopy() {
	c, target := &s.copy, s.target
	if !target.link.ReadOnly() {
		return
	}
	if c.copier == nil || c.epoch != target.meta.LeaderEpoch {
		if c.leader != target.leader() {
			c.copier = nil
		}
		c.leader, c.epoch, c.inFlight = target.leader(), target.meta.LeaderEpoch, false
		c.copier = mirror.New(target.link, mirrorLog{s, target, c.leader, c.epoch}, c.copier)
	}
	copier, sent := c.copier, s.now()
	if target.link.State == mirrorlink.Closing {
		copier.Close(sent)
	}
	request := copier.Next(sent)
	if c.inFlight || request.Kind == mirror.Idle || request.Kind == mirror.Replicating || sent.Monotonic < c.pausedUntil {
		return
	}
	deliver := s.serve(copier, request, sent)
	c.inFlight = true
	s.w.After(s.w.Between(0, 100*time.Millisecond), func() {
		if deliver(); c.copier == copier { // A replaced Copier gets its response too, and must not append it.
			c.inFlight = false
		}
	})
}

// serve returns the function that delivers the source's response.
func (s *mirrorSim) serve(copier *mirror.Copier, request mirror.Request, sent mirror.Time) func() {
	source := s.source.leader()
	rejected := func() { copier.OnError(s.now(), nil) }
	if s.copy.sourceEpoch != s.source.meta.LeaderEpoch {
		s.copy.sourceEpoch = s.source.meta.LeaderEpoch
		return rejected
	}
	if request.Kind == mirror.Bounds {
		start := source.Log().StartOffset()
		end, code := source.Core().LatestOffset()
		if code != replication.None {
			return rejected
		}
		return func() { copier.OnBounds(s.now(), start, end) }
	}
	result := source.Fetch(s.w.Now(), exec.Fetch{MaxBytes: s.w.IntN(1500), MinOne: s.w.Chance(800), Fetch: replication.Fetch{
		Replica: ident.NoNode, BrokerEpoch: -1, LeaderEpoch: s.copy.sourceEpoch, Offset: request.Offset, LastFetchedEpoch: ident.UnknownEpoch,
	}})
	fetched := mirror.Fetched{LogStart: result.LogStart, HighWatermark: result.HighWatermark, LastStable: result.LastStable, Records: s.bytesOf(result.Records)}
	if result.Code != replication.None {
		return rejected
	}
	if request.Kind == mirror.Compare || len(fetched.Records) == 0 {
		return func() { copier.OnFetch(sent, s.now(), fetched) }
	}
	history, target := s.read(source), s.target.leader()
	return func() {
		before := target.Log().EndOffset()
		if copier.OnFetch(sent, s.now(), fetched); target.Log().EndOffset() > before {
			s.counts.Appends++
			s.w.Trace("the copy grows from %d to %d", before, target.Log().EndOffset())
			s.checkPrefix(history, s.read(target))
		}
	}
}

// mirrorLog implements mirror.Log.
type mirrorLog struct {
	s     *mirrorSim
	side  *mirrorSide
	p     *exec.Partition
	epoch ident.Epoch
}

func (l mirrorLog) do(f func(exec.MirrorLog) error) error {
	m, leads := l.p.AsMirror(l.s.w.Now(), l.epoch)
	if !leads {
		return mirror.ErrNotLeader
	}
	defer l.side.settle()
	return f(m)
}

func (l mirrorLog) State() (state mirror.LogState, err error) {
	err = l.do(func(m exec.MirrorLog) error { state = m.State(); return nil })
	return state, err
}

func (l mirrorLog) Read(from ident.Offset, _ int) (records []byte, err error) {
	err = l.do(func(m exec.MirrorLog) error {
		chunk, err := m.Read(from, l.s.w.IntN(1500))
		records = l.s.bytesOf(chunk)
		return err
	})
	return records, err
}

func (l mirrorLog) Append(batches []byte) error {
	return l.do(func(m exec.MirrorLog) error { return m.Append(batches) })
}

func (l mirrorLog) Reposition(to ident.Offset, full bool) error {
	return l.do(func(m exec.MirrorLog) error {
		l.s.checkReposition(m.State(), to, full)
		return m.Reposition(to, full)
	})
}

func (l mirrorLog) DeleteBelow(offset ident.Offset) {
	_ = l.do(func(m exec.MirrorLog) error { m.DeleteBelow(offset); return nil })
}

func (l mirrorLog) AbortTransactions(nowMs int64) error {
	return l.do(func(m exec.MirrorLog) error { return m.AbortTransactions(nowMs) })
}

func (l mirrorLog) AbortMarkers() []batch.Marker { return l.p.Log().Producers().AbortMarkers() }
