package mirror

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// startMs is the wall clock when a test starts, and the timestamp of its records.
const startMs = 1_800_000_000_000

// records returns a batch with 1 record for each offset in a range.
func records(from, below ident.Offset, value string) []byte {
	b := batch.NewBuilder(from, 0, startMs)
	for offset := from; offset < below; offset++ {
		b.Append(fmt.Append(nil, offset), []byte(value))
	}
	return b.Build()
}

// batches returns the same records in batches of 10.
func batches(from, below ident.Offset, value string) (all []byte) {
	for ; from < below; from += 10 {
		all = append(all, records(from, min(from+10, below), value)...)
	}
	return all
}

// keeping returns a batch as compaction leaves it.
func keeping(t *testing.T, raw []byte, offsets ...ident.Offset) []byte {
	t.Helper()
	h, _ := batch.ParseHeader(raw)
	result, err := new(batch.Rewriter).Rewrite(raw, h, batch.Filter{KeepEmpty: true, Keep: func(r *batch.RecordView) bool { return slices.Contains(offsets, r.Offset) }})
	if err != nil {
		t.Fatal(err)
	}
	return result.Batch
}

func transactional(offset ident.Offset, producer int64) []byte {
	return batch.NewBuilder(offset, 0, startMs).Producer(producer, 0, 0).Transactional().Append(nil, nil).Build()
}

func marker(offset ident.Offset, producer int64, commit bool) []byte {
	raw := batch.Marker{ProducerID: producer, Commit: commit}.Batch(startMs)
	batch.SetBaseOffset(raw, offset)
	return raw
}

// fakeLog is a Log in memory, which also serves as the source.
type fakeLog struct {
	data []byte
	// Of state, the methods keep only Start and End up to date.
	state LogState
	// stalledAt limits the high watermark, unless it is nil.
	stalledAt *ident.Offset
	// startPending stands for a follower that has not checkpointed the log start.
	startPending bool
	appendErr    error
}

func logOf(parts ...[]byte) *fakeLog {
	l := &fakeLog{}
	l.write(parts...)
	return l
}

func (l *fakeLog) write(parts ...[]byte) {
	l.data = append(l.data, slices.Concat(parts...)...)
	for h := range headers(l.data) {
		l.state.End = h.NextOffset()
	}
}

func (l *fakeLog) startingAt(offset ident.Offset) *fakeLog {
	l.DeleteBelow(offset)
	return l
}

// position returns the bytes before the first batch that reaches an offset.
func (l *fakeLog) position(offset ident.Offset) (size int) {
	for h := range headers(l.data) {
		if h.NextOffset() <= offset {
			size += h.Size()
		}
	}
	return size
}

// open returns the first offset of each producer's open transaction.
func (l *fakeLog) open() map[int64]ident.Offset {
	open := map[int64]ident.Offset{}
	for h := range headers(l.data) {
		if _, known := open[h.ProducerID]; h.IsControl() {
			delete(open, h.ProducerID)
		} else if h.IsTransactional() && !known {
			open[h.ProducerID] = h.BaseOffset
		}
	}
	return open
}

func (l *fakeLog) State() (LogState, error) {
	s := l.state
	s.HighWatermark, s.FirstOpen, s.LatestStart = s.End, s.End, s.Start
	if l.stalledAt != nil {
		s.HighWatermark = min(s.End, *l.stalledAt)
	}
	for _, first := range l.open() {
		s.OpenTransactions, s.FirstOpen = s.OpenTransactions+1, min(s.FirstOpen, first)
	}
	s.Replicated, s.StartReplicated = s.HighWatermark == s.End, !l.startPending
	return s, nil
}

// Read can end with a partial batch, as a fetch does.
func (l *fakeLog) Read(from ident.Offset, maxBytes int) ([]byte, error) {
	rest := l.data[l.position(from):]
	if first, err := batch.ParseHeader(rest); err == nil {
		maxBytes = max(maxBytes, first.Size())
	}
	return bytes.Clone(rest[:min(len(rest), maxBytes)]), nil
}

func (l *fakeLog) Append(batches []byte) error {
	if l.appendErr == nil {
		l.write(batches)
	}
	return l.appendErr
}

func (l *fakeLog) Reposition(to ident.Offset, full bool) error {
	if l.data, l.state.End = l.data[:l.position(to)], to; full {
		l.data, l.state.Start = nil, to
	}
	return nil
}

func (l *fakeLog) DeleteBelow(offset ident.Offset) {
	l.data, l.state.Start = l.data[l.position(offset):], offset
}

// AbortMarkers assumes the producer epoch 0.
func (l *fakeLog) AbortMarkers() (markers []batch.Marker) {
	for producer := range l.open() {
		markers = append(markers, batch.Marker{ProducerID: producer})
	}
	return markers
}

func (l *fakeLog) AbortTransactions(int64) error {
	for producer := range l.open() {
		l.write(marker(l.state.End, producer, false))
	}
	return nil
}

// harness serves a Copier's requests.
type harness struct {
	t             *testing.T
	source, local *fakeLog
	copier        *Copier
	now           Time
	fetchBytes    int
	requests      int
}

func newHarness(t *testing.T, state mirrorlink.State, source, local *fakeLog) *harness {
	h := &harness{t: t, source: source, local: local, now: Time{Monotonic: ident.Instant(time.Hour), WallMillis: startMs}, fetchBytes: CompareBytes}
	return h.enter(state)
}

// enter starts a leader epoch with another link.
func (h *harness) enter(state mirrorlink.State) *harness {
	h.copier = New(mirrorlink.Link{State: state, SeededAtMs: startMs}, h.local, h.copier)
	return h
}

// recordGap expects the Copier to wait at a gap with an unchanged log, and then starts a leader epoch whose link has the gap.
func (h *harness) recordGap(want mirrorlink.Gaps) *harness {
	h.t.Helper()
	before, link := h.local.state, h.copier.link
	h.run().pass(recheckDelay).run().wantProblem(nodeapi.MirrorPending, "gap")
	if link.Gaps = h.progress().Gaps; link.Gaps != want || h.local.state != before {
		h.t.Fatalf("the gaps are %b, want %b; the log has changed from %+v to %+v", link.Gaps, want, before, h.local.state)
	}
	h.copier = New(link, h.local, nil)
	return h
}

func (h *harness) pass(d time.Duration) *harness {
	h.now = Time{Monotonic: h.now.Monotonic.Add(d), WallMillis: h.now.WallMillis + d.Milliseconds()}
	return h
}

// step serves 1 request, and reports whether another one can make progress.
func (h *harness) step() bool {
	source, _ := h.source.State()
	request := h.copier.Next(h.now)
	switch h.requests++; {
	case request.Kind == Idle || request.Kind == Replicating:
		return false
	case request.Kind == Bounds:
		h.copier.OnBounds(h.now, source.Start, source.End)
	case request.Offset < source.Start || request.Offset > source.End:
		h.copier.OnError(h.now, nil) // OFFSET_OUT_OF_RANGE
	default:
		fetched, _ := h.source.Read(request.Offset, h.fetchBytes)
		h.copier.OnFetch(h.now, h.now, Fetched{LogStart: source.Start, HighWatermark: source.End, LastStable: source.FirstOpen, Records: fetched})
		return len(fetched) > 0
	}
	return true
}

func (h *harness) run() *harness {
	h.t.Helper()
	for limit := h.requests + 200; h.step(); {
		if h.requests > limit {
			h.t.Fatalf("the Copier does not finish; it needs %+v", h.copier.Next(h.now))
		}
	}
	return h
}

func (h *harness) progress() nodeapi.MirrorPartition {
	h.t.Helper()
	p, err := h.copier.Progress(h.now)
	if err != nil {
		h.t.Fatal(err)
	}
	return p
}

// wantLog ignores fillers, which no consumer sees.
func (h *harness) wantLog(start, end ident.Offset, want []byte) {
	h.t.Helper()
	var got []byte
	rest := h.local.data
	for header := range headers(h.local.data) {
		if !isFiller(header) {
			got = append(got, rest[:header.Size()]...)
		}
		rest = rest[header.Size():]
	}
	if s := h.local.state; s.Start != start || s.End != end || !bytes.Equal(got, want) || len(rest) > 0 {
		h.t.Fatalf("the copy spans [%d, %d) with %d bytes, want [%d, %d) with %d", s.Start, s.End, len(got), start, end, len(want))
	}
}

func (h *harness) wantDone(want bool) {
	h.t.Helper()
	if p := h.progress(); p.Done != want || p.Problem != nil {
		h.t.Fatalf("done is %t, want %t; the problem is %v", p.Done, want, p.Problem)
	}
}

func (h *harness) wantCaughtUp() {
	h.t.Helper()
	h.wantDone(true)
	h.wantLog(h.source.state.Start, h.source.state.End, h.source.data)
}

func (h *harness) wantProblem(reason, text string) {
	h.t.Helper()
	if p := h.progress(); p.Done || p.Problem == nil || p.Problem.Reason != reason || !strings.Contains(p.Problem.Message, text) {
		h.t.Fatalf("done is %t with the problem %#v, want %s with %q", p.Done, p.Problem, reason, text)
	}
}
