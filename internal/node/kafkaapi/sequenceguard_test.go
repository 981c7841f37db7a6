package kafkaapi

import (
	"math"
	"testing"
)

func TestOnlyTheOldestUnacknowledgedBatchIsAccepted(t *testing.T) {
	type offer struct {
		sequence int32
		want     sequenceVerdict
	}
	for name, c := range map[string]struct {
		batch    sequencedBatch
		rejected []int32
		offers   []offer
	}{
		"forgotten producer":          {sequencedBatch{}, nil, []offer{{70, Accept}}},
		"behind a rejected first":     {sequencedBatch{}, []int32{0}, []offer{{1, Retry}, {2, Retry}}},
		"behind a rejected later":     {sequencedBatch{}, []int32{70}, []offer{{71, Retry}, {70, Accept}}},
		"rejected again":              {sequencedBatch{}, []int32{70, 71, 70}, []offer{{71, Retry}}},
		"client dropped the earlier":  {sequencedBatch{}, []int32{0}, []offer{{1, Retry}, {1, Accept}}},
		"wrapping sequence":           {sequencedBatch{}, []int32{math.MaxInt32}, []offer{{1, Retry}, {math.MaxInt32, Accept}}},
		"new leader":                  {sequencedBatch{NewLeader: true}, nil, []offer{{71, Retry}, {72, Retry}, {70, Accept}}},
		"empty log":                   {sequencedBatch{EmptyLog: true}, nil, []offer{{1, OutOfOrder}, {1, OutOfOrder}}},
		"empty log, foreign id":       {sequencedBatch{EmptyLog: true, Foreign: true}, nil, []offer{{70, Retry}, {70, Accept}}},
		"empty log after an election": {sequencedBatch{EmptyLog: true, Elected: true}, nil, []offer{{70, Retry}, {70, Accept}}},
		"recreated topic":             {sequencedBatch{EmptyLog: true, Topic: "deleted"}, nil, []offer{{70, Retry}, {70, Accept}}},
	} {
		g := newSequenceGuard()
		g.TopicDeleted("deleted")
		g.Rejected(producerStream{Epoch: 1}, 0)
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
	const streams = 5*rememberedSequences + 1
	g := newSequenceGuard()
	for id := range int64(streams) {
		g.Rejected(producerStream{Producer: id}, 0)
	}
	if n := len(g.rejected.young) + len(g.rejected.old); n > 2*rememberedSequences {
		t.Errorf("%d streams are kept", n)
	}
	if got := g.Check(sequencedBatch{Stream: producerStream{Producer: streams - rememberedSequences}, Sequence: 1}); got != Retry {
		t.Errorf("verdict %d for a recent stream", got)
	}
}
