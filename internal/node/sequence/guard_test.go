package sequence

import (
	"math"
	"testing"
)

func TestOnlyTheOldestUnacknowledgedBatchIsAccepted(t *testing.T) {
	type offer struct {
		sequence int32
		want     Verdict
	}
	for name, c := range map[string]struct {
		batch    Batch
		rejected []int32
		offers   []offer
	}{
		"forgotten producer":          {Batch{}, nil, []offer{{70, Accept}}},
		"behind a rejected first":     {Batch{}, []int32{0}, []offer{{1, Retry}, {2, Retry}}},
		"behind a rejected later":     {Batch{}, []int32{70}, []offer{{71, Retry}, {70, Accept}}},
		"rejected again":              {Batch{}, []int32{70, 71, 70}, []offer{{71, Retry}}},
		"client dropped the earlier":  {Batch{}, []int32{0}, []offer{{1, Retry}, {1, Accept}}},
		"wrapping sequence":           {Batch{}, []int32{math.MaxInt32}, []offer{{1, Retry}, {math.MaxInt32, Accept}}},
		"new leader":                  {Batch{NewLeader: true}, nil, []offer{{71, Retry}, {72, Retry}, {70, Accept}}},
		"empty log":                   {Batch{EmptyLog: true}, nil, []offer{{1, OutOfOrder}, {1, OutOfOrder}}},
		"empty log, foreign id":       {Batch{EmptyLog: true, Foreign: true}, nil, []offer{{70, Retry}, {70, Accept}}},
		"empty log after an election": {Batch{EmptyLog: true, Elected: true}, nil, []offer{{70, Retry}, {70, Accept}}},
		"recreated topic":             {Batch{EmptyLog: true, Topic: "deleted"}, nil, []offer{{70, Retry}, {70, Accept}}},
	} {
		g := NewGuard()
		g.TopicDeleted("deleted")
		g.Rejected(Stream{Epoch: 1}, 0)
		for _, sequence := range c.rejected {
			g.Rejected(c.batch.Stream, sequence)
		}
		for i, o := range c.offers {
			c.batch.Sequence = o.sequence
			if got := g.Check(c.batch); got != o.want {
				t.Errorf("%s, offer %d: verdict %d, want %d", name, i, got, o.want)
			}
			g.Rejected(c.batch.Stream, o.sequence)
		}
	}
}

func TestGuardKeepsABoundedNumberOfStreams(t *testing.T) {
	const streams = 5*Remembered + 1
	g := NewGuard()
	for id := range int64(streams) {
		g.Rejected(Stream{Producer: id}, 0)
	}
	if n := len(g.rejected.young) + len(g.rejected.old); n > 2*Remembered {
		t.Errorf("%d streams are kept", n)
	}
	if got := g.Check(Batch{Stream: Stream{Producer: streams - Remembered}, Sequence: 1}); got != Retry {
		t.Errorf("verdict %d for a recent stream", got)
	}
}
