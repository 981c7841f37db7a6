package fetchstream

import (
	"testing"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

func at(offset ident.Offset) replication.FetchPosition {
	return replication.FetchPosition{LeaderEpoch: 3, Offset: offset}
}

// record returns a batch with one record.
func record(offset ident.Offset) []byte {
	return batch.NewBuilder(offset, 3, 0).Append(nil, nil).Build()
}

func TestAStreamContinuesAcrossACompactionGap(t *testing.T) {
	var sender Sender
	sender.Requested(1)
	receiver := Begin(1, at(10))
	first, _ := sender.Respond(10, replication.EpochEnd{Epoch: 3, End: 20})
	second, _ := sender.Respond(sender.Sent().End, replication.EpochEnd{Epoch: 3, End: 21})
	if receiver.Accept(first, false, record(10)) != Apply || !receiver.Continue(at(11)) {
		t.Fatal("the response before the gap ended the stream")
	}
	if receiver.Accept(second, false, record(20)) != Apply || receiver.Position() != at(11) {
		t.Errorf("the response after the gap does not answer the log end: %+v", receiver)
	}
}

func TestOnlyANewStreamForgetsWhatWasSent(t *testing.T) {
	var sender Sender
	sent := replication.EpochEnd{Epoch: 3, End: 20}
	if _, ok := sender.Respond(10, sent); ok || sender.Sent().End != 0 {
		t.Errorf("outside a stream, the sender has %+v", sender)
	}
	sender.Requested(1)
	sender.Respond(10, sent)
	sender.Requested(1)
	if span, _ := sender.Respond(10, replication.EpochEnd{}); sender.Sent() != sent || span != (Span{1, 10, 10}) {
		t.Errorf("after an error, the sender has %+v and the span is %+v", sender, span)
	}
	if sender.Requested(2); sender.Sent().End != 0 {
		t.Errorf("a new stream continues at %d", sender.Sent().End)
	}
}

func TestVerdicts(t *testing.T) {
	for _, c := range []struct {
		name     string
		span     Span
		rejected bool
		want     Verdict
	}{
		{"the next response", Span{2, 11, 11}, false, Apply},
		{"an earlier stream", Span{1, 11, 11}, false, Ignore},
		{"no stream", Span{}, false, Ignore},
		{"a repeated response", Span{2, 10, 11}, false, Restart},
		{"after a lost response", Span{2, 12, 13}, false, Restart},
		{"a rejection of the log end", Span{2, 11, 11}, true, Apply},
		{"a rejection of an earlier fetch offset", Span{2, 10, 10}, true, Ignore},
	} {
		receiver := Begin(2, at(10))
		receiver.Accept(Span{2, 10, 11}, false, record(10))
		receiver.Continue(at(11))
		if got := receiver.Accept(c.span, c.rejected, nil); got != c.want {
			t.Errorf("%s: verdict %d, want %d", c.name, got, c.want)
		}
		if ends := c.rejected && c.want == Apply; receiver.Continue(at(11)) == ends {
			t.Errorf("%s: the stream must end: %t", c.name, ends)
		}
	}
}

func TestAStreamEndsUnlessTheLogHasTheWholeResponse(t *testing.T) {
	newEpoch := at(12)
	newEpoch.LeaderEpoch++
	both := append(record(10), record(11)...)
	for name, c := range map[string]struct {
		records []byte
		after   replication.FetchPosition
	}{
		"nothing appended": {both, at(10)},
		"partly appended":  {both, at(11)},
		"new leader epoch": {both, newEpoch},
		"incomplete batch": {both[:len(both)-1], at(11)},
	} {
		receiver := Begin(1, at(10))
		receiver.Accept(Span{1, 10, 12}, false, c.records)
		if receiver.Continue(c.after) || receiver.Accept(Span{1, 12, 13}, false, record(12)) != Restart {
			t.Errorf("%s: the stream continues", name)
		}
	}
}
