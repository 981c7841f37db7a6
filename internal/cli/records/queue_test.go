package records

import (
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// limitedOutput fails one write, after room successful ones.
type limitedOutput struct{ room int }

func (o *limitedOutput) Write(p []byte) (int, error) {
	if o.room--; o.room == -1 {
		return 0, io.ErrClosedPipe
	}
	return len(p), nil
}

func TestOnlyPrintedRecordsAreTakenFromAQueue(t *testing.T) {
	const accept, release, reject = kgo.AckAccept, kgo.AckRelease, kgo.AckReject
	for name, c := range map[string]struct {
		ack         string
		count       int64
		room        int
		want        []kgo.AckStatus
		pausedAfter int
	}{
		"no limit":      {"accept", unset, 3, []kgo.AckStatus{accept, accept, accept}, 0},
		"--count":       {"reject", 2, 3, []kgo.AckStatus{reject, reject, release}, 2},
		"failed output": {"accept", unset, 1, []kgo.AckStatus{accept, release, release}, 2},
	} {
		options := &consumeOptions{ack: c.ack, count: c.count, printer: printer{out: &limitedOutput{c.room}}}
		var got []kgo.AckStatus
		pausedAfter := 0
		m := &queueMember{consumer: &consumer{consumeOptions: options}, pause: func() {
			if pausedAfter == 0 {
				pausedAfter = len(got) + 1
			}
		}}
		for range c.want {
			got = append(got, m.deliver(&kgo.Record{}))
		}
		if !slices.Equal(got, c.want) || pausedAfter != c.pausedAfter || m.finished() != (c.pausedAfter > 0) {
			t.Errorf("%s: got %v, paused after %d records, finished %t", name, got, pausedAfter, m.finished())
		}
	}
}

func TestAQueueIsEmptyOnlyIfEveryLagIsZero(t *testing.T) {
	for _, c := range []struct {
		partitions map[int32]kadm.ShareOffset
		want       string
	}{
		{map[int32]kadm.ShareOffset{0: {}, 1: {}}, ""},
		{map[int32]kadm.ShareOffset{0: {Lag: 2}, 1: {Lag: 3}, 2: {Lag: -1}}, "a lag of 5"},
		{map[int32]kadm.ShareOffset{0: {}, 1: {Lag: -1}}, "unknown"},
		{nil, "unknown"},
	} {
		if got := remainingText(c.partitions); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%v: got %q, want %q", c.partitions, got, c.want)
		}
	}
}
