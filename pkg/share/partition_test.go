package share

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

const alice, bob Holder = 1, 2

// leader has a log, a Partition and the state that the coordinator has stored.
type leader struct {
	*Partition
	t        *testing.T
	now      ident.Instant
	log      []Batch
	logStart ident.Offset
	state    State
	archive  Archive
	expired  int64
}

// newLeader has batches of the given sizes from offset 0.
func newLeader(t *testing.T, config Config, sizes ...ident.Offset) *leader {
	l := &leader{t: t}
	next := ident.Offset(0)
	for _, size := range sizes {
		l.log, next = append(l.log, Batch{First: next, Last: next + size - 1}), next+size
	}
	l.load(config)
	return l
}

func (l *leader) load(config Config) {
	l.Partition = NewPartition(l.state, l.state.LeaderEpoch+1, config)
	l.store()
}

func (l *leader) store() {
	l.t.Helper()
	for l.HasWrites() {
		write, err := ParseWrite(l.NextWrite().WriteEntry(0))
		next := write.State
		if store, fenced := l.state.Admit(next, ident.UnknownEpoch); !store || err != nil || next.Start < l.state.Start {
			l.t.Fatalf("%+v does not continue %+v: %v, %v", next, l.state, err, fenced)
		}
		l.state, l.archive = next, l.archive.With(write.Archived, 0).Within(write.LogStart, next.End())
		l.Stored()
	}
}

func (l *leader) acquire(d Demand) []Range {
	d.Window = l.Config.Window
	a := l.Acquire(l.now, d, l.logStart)
	l.expired += a.Expired
	for _, b := range l.log {
		if !a.Done && b.Last >= a.Next {
			a.Offer(b)
		}
	}
	return a.Locked
}

// expect fetches, and compares the ranges and their delivery counts with text such as "0-4x1 9-9x2".
func (l *leader) expect(d Demand, want string) {
	l.t.Helper()
	var got []string
	for _, r := range l.acquire(d) {
		got = append(got, fmt.Sprintf("%d-%dx%d", r.First, r.Last, r.Deliveries))
	}
	if strings.Join(got, " ") != want {
		l.t.Fatalf("got %q, want %q", got, want)
	}
}

func all(holder Holder) Demand { return Demand{Holder: holder, Records: MaxWindow} }

func (l *leader) ack(holder Holder, first, last ident.Offset, types ...int8) {
	l.t.Helper()
	if _, err := l.Acknowledge(l.now, holder, []Ack{{first, last, types}}, true); err != nil {
		l.t.Fatal(err)
	}
	l.store()
}

func (l *leader) expectStart(want ident.Offset) {
	l.t.Helper()
	if l.store(); l.state.Start != want {
		l.t.Fatalf("the stored start offset is %d, want %d", l.state.Start, want)
	}
}

func windowOf(offsets int) Config {
	c := DefaultConfig
	c.Window = offsets
	return c
}

func TestRecordLimitsEndAtABatchUnlessTheyAreStrict(t *testing.T) {
	l := newLeader(t, DefaultConfig, 10, 10, 10)
	l.expect(Demand{Holder: alice, Records: 12}, "0-19x1")
	l.expect(Demand{Holder: bob, Records: 3, Strict: true}, "20-22x1")
	l.expect(Demand{Holder: alice, Records: 1}, "23-29x1")
	l.expect(all(bob), "")
}

// KAFKA-19972 and KAFKA-17541.
func TestRecordThatCrashesEveryConsumerTakesNoOtherWithIt(t *testing.T) {
	const poison = 11
	config := DefaultConfig
	config.DeadLetterTopic = "dlq.orders"
	l := newLeader(t, config, 16)
	var sizes []ident.Offset
	for locked := l.acquire(all(alice)); len(locked) > 0; locked = l.acquire(all(alice)) {
		first, last := locked[0].First, locked[len(locked)-1].Last
		if sizes = append(sizes, last-first+1); first <= poison && poison <= last {
			l.ReleaseAll(alice)
			l.store()
			l.load(config) // the attempts also survive a leader change
		} else {
			l.ack(alice, first, last, Accept)
		}
	}
	if !slices.Equal(sizes[:4], []ident.Offset{16, 16, 16, 8}) {
		t.Errorf("the deliveries have %v records", sizes)
	}
	if got := l.Letters(16); !slices.Equal(got, []Letter{{poison, 5, true}}) {
		t.Errorf("dead letters: %v", got)
	}
}

func TestLastAttemptHasOneRecordAtEveryDeliveryLimit(t *testing.T) {
	for limit := 2; limit <= MaxDeliveries; limit++ {
		const poison = 5
		config := DefaultConfig
		config.DeliveryLimit = limit
		l := newLeader(t, config, 16)
		for locked := l.acquire(all(alice)); len(locked) > 0; locked = l.acquire(all(alice)) {
			if first, last := locked[0].First, locked[len(locked)-1].Last; first <= poison && poison <= last {
				l.ReleaseAll(alice)
			} else {
				l.ack(alice, first, last, Accept)
			}
		}
		if l.expectStart(16); l.Abandoned != 1 {
			t.Errorf("with a limit of %d, %d records were abandoned", limit, l.Abandoned)
		}
	}
}

func TestDeliveryThatTheBrokerEndsDoesNotCount(t *testing.T) {
	l := newLeader(t, DefaultConfig, 2, 2)
	l.expect(Demand{Holder: bob, Records: 2}, "0-1x1")
	l.expect(all(alice), "2-3x1")
	l.ack(alice, 2, 2, Release)
	for range MaxDeliveries {
		l.ReturnAll(alice)
		l.expect(all(alice), "2-2x2 3-3x1")
	}
	l.ReturnAll(alice)
	if l.ReturnAll(bob); l.HasWrites() || l.NextDeadline() != ident.Never {
		t.Errorf("writes: %t, next deadline: %v", l.HasWrites(), l.NextDeadline())
	}
}

// KAFKA-19555, KAFKA-19808 and KAFKA-19227.
func TestFullWindowRedeliversWithinItAndMovesWithItsStart(t *testing.T) {
	l := newLeader(t, windowOf(100), 60, 60, 60)
	l.expect(all(alice), "0-99x1")
	l.ack(alice, 50, 99, Accept)
	l.ack(alice, 20, 20, Release)
	l.expect(all(bob), "20-20x2")
	l.expect(all(bob), "")
	if got := l.Summary(); got != (Summary{Locked: 50, Stuck: true}) {
		t.Errorf("summary: %+v", got)
	}
	if _, err := l.Acknowledge(l.now, alice, []Ack{{0, 9, []int8{Accept}}}, false); err != nil {
		t.Fatal(err)
	}
	l.expect(all(alice), "100-109x1") // before the write is stored
}

// KAFKA-19632.
func TestNewLeaderDeliversOnlyTheUnfinishedPartOfABatch(t *testing.T) {
	l := newLeader(t, DefaultConfig, 10, 10)
	l.expect(all(alice), "0-19x1")
	l.ack(alice, 0, 9, Accept)
	l.ack(alice, 15, 18, Accept, Reject, Gap, Accept)
	if got := l.state.Progress(0); got != 14 {
		t.Errorf("progress is %d, want 14", got)
	}
	l.load(DefaultConfig)
	l.expect(all(bob), "10-14x1 19-19x1")
}

// KAFKA-19859 and KAFKA-19630.
func TestLogStartPassesLockedAndReleasedRecords(t *testing.T) {
	l := newLeader(t, DefaultConfig, 10, 10, 10)
	l.expect(Demand{Holder: alice, Records: 10}, "0-9x1")
	l.ack(alice, 0, 3, Release)
	l.logStart = 20
	l.expect(all(bob), "20-29x1")
	l.expectStart(4)
	l.ack(alice, 0, 9, Release)
	l.expect(all(alice), "")
	l.expectStart(20)
	if l.expired != 20 {
		t.Errorf("%d offsets expired, want 20", l.expired)
	}
}

func TestGapsAndHiddenBatchesAreSkippedHoweverLong(t *testing.T) {
	l := newLeader(t, windowOf(100))
	l.log = []Batch{{5000, 5001, false}, {5002, 5002, true}, {5010, 5010, false}, {6000, 8000, true}, {9000, 9000, false}}
	l.expect(all(alice), "5000-5001x1 5010-5010x1")
	l.expect(all(alice), "")
	l.ack(alice, 5000, 5001, Accept)
	l.ack(alice, 5010, 5010, Accept)
	l.expect(all(alice), "9000-9000x1")
	l.expectStart(9000)
}

func TestLocksExpireUnlessTheyAreRenewed(t *testing.T) {
	l := newLeader(t, DefaultConfig, 4)
	l.expect(all(alice), "0-3x1")
	l.now = l.NextDeadline() - 1
	l.ack(alice, 1, 2, Renew)
	l.now++
	l.Tick(l.now)
	l.expect(all(bob), "0-0x2 3-3x2")
	l.ack(alice, 1, 2, Accept)
	l.now = l.now.Add(l.Config.LockDuration)
	if _, err := l.Acknowledge(l.now, bob, []Ack{{0, 0, []int8{Accept}}}, false); !errors.Is(err, kerr.InvalidRecordState) {
		t.Errorf("a late acknowledgement: %v", err)
	}
}

func TestInvalidAcknowledgementChangesNothing(t *testing.T) {
	accept := []int8{Accept}
	for name, c := range map[string]struct {
		ack  Ack
		want *kerr.Error
	}{
		"another member's":    {Ack{4, 5, accept}, kerr.InvalidRecordState},
		"overlapping":         {Ack{0, 1, accept}, kerr.InvalidRequest},
		"reversed":            {Ack{3, 2, accept}, kerr.InvalidRequest},
		"no type":             {Ack{2, 2, nil}, kerr.InvalidRequest},
		"too few types":       {Ack{1, 3, []int8{Accept, Accept}}, kerr.InvalidRequest},
		"unknown type":        {Ack{1, 1, []int8{5}}, kerr.InvalidRequest},
		"unannounced renew":   {Ack{1, 1, []int8{Renew}}, kerr.InvalidRequest},
		"beyond the delivery": {Ack{1, 1 << 62, accept}, kerr.InvalidRequest},
	} {
		l := newLeader(t, DefaultConfig, 5, 5)
		l.expect(Demand{Holder: alice, Records: 5}, "0-4x1")
		l.expect(all(bob), "5-9x1")
		if _, err := l.Acknowledge(0, alice, []Ack{{0, 0, accept}, c.ack}, false); !errors.Is(err, c.want) || l.HasWrites() {
			t.Errorf("%s: got %v, want %v without a change", name, err, c.want)
		}
	}
}

// KAFKA-20672.
func TestDeadLetterOutlastsItsLeaderAndItsRecord(t *testing.T) {
	config := DefaultConfig
	config.DeadLetterTopic = "dlq.orders"
	l := newLeader(t, config, 3, 1)
	l.expect(Demand{Holder: alice, Records: 3}, "0-2x1")
	l.ack(alice, 0, 2, Accept, Reject, Accept)
	l.load(config)
	l.logStart = 3
	l.expect(all(bob), "3-3x1")
	l.expectStart(1)
	l.Archive(l.Letters(10))
	l.expectStart(3)
}

func TestNothingIsDeliveredBeforeTheFirstWriteOrDuringAPause(t *testing.T) {
	l := newLeader(t, DefaultConfig, 1, 1)
	l.Partition = NewPartition(l.state, 7, DefaultConfig)
	l.expect(all(alice), "")
	first := l.NextWrite()
	l.Pause()
	if again := l.NextWrite(); again.Version != first.Version {
		t.Fatalf("the write in flight changed from %+v to %+v", first, again)
	}
	l.state = first.State
	l.Stored()
	l.expect(all(alice), "")
	l.store()
	l.expect(all(alice), "0-1x1")
}

func TestTruncationForgetsOnlyTheLostOffsets(t *testing.T) {
	s := State{Start: 10, Ranges: []Range{{12, 15, Finished, 0}, {18, 19, Finished, 0}}}
	for end, want := range map[ident.Offset]ident.Offset{5: 5, 12: 10, 14: 12, 30: 16} {
		if got := s.TruncatedTo(end); got.Progress(0) != want || got.Validate() != nil {
			t.Errorf("truncated to %d: %+v, want progress %d", end, got, want)
		}
	}
}

func TestDeletedRecordsCountAsProgressOnce(t *testing.T) {
	s := State{Start: 10, Ranges: []Range{{11, 11, Available, 1}, {12, 15, Finished, 0}, {18, 19, Finished, 0}}}
	for logStart, want := range map[ident.Offset]ident.Offset{0: 16, 11: 17, 14: 18, 17: 19, 20: 20, 1010: 1010} {
		if got := s.Progress(logStart); got != want {
			t.Errorf("from the log start %d: got %d, want %d", logStart, got, want)
		}
	}
}

func TestAbortEndsWithItsProducersMarker(t *testing.T) {
	const transactional, control = 0x10, 0x30
	c := NewClassifier([]Abort{{ProducerID: 1, First: 5}, {ProducerID: 1, First: 0}})
	for offset, b := range []struct {
		producer   int64
		attributes int16
		hidden     bool
	}{
		{1, transactional, true}, {2, transactional, false}, {1, control, true},
		{1, transactional, false}, {1, control, true}, {1, transactional, true}, {-1, 0, false},
	} {
		h := batch.Header{BaseOffset: ident.Offset(offset), ProducerID: b.producer, Attributes: b.attributes, NumRecords: 1}
		if got := c.Classify(h).Hidden; got != b.hidden {
			t.Errorf("offset %d: hidden is %t", offset, got)
		}
	}
}

func TestOnlyAWriteThatCannotArriveAnyMoreIsReplaced(t *testing.T) {
	for attempts, want := range map[int]ident.Offset{1: 2, 2: 1} {
		l := newLeader(t, DefaultConfig, 2)
		l.expect(all(alice), "0-1x1")
		for offset := range ident.Offset(2) {
			if _, err := l.Acknowledge(0, alice, []Ack{{offset, offset, []int8{Accept}}}, false); err != nil {
				t.Fatal(err)
			}
			for range attempts * int(1-offset) {
				l.NextWrite()
			}
		}
		if l.Refused(); l.NextWrite().Start != want {
			t.Errorf("after %d attempts: got %+v, want the start %d", attempts, l.NextWrite(), want)
		}
	}
}
