package raft_test

import (
	"bytes"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/quorum/raft"
)

const farRoundTrip = 80 * time.Millisecond

// remote is a follower of node 1 in epoch 5, with a clock and the requests that it has in flight.
type remote struct {
	*peer
	now      ident.Instant
	inFlight []raft.Send
}

func newRemote(t *testing.T, id ident.NodeID) *remote {
	cfg := config(id)
	cfg.DistantRoundTrip = 4 * time.Millisecond
	p := newPeer(t, cfg, logOf(1, 1), raft.VoteState{Epoch: 5, Leader: 1, Voted: raft.NoReplica}, votersOf(1, 2, 3))
	return &remote{peer: p, inFlight: p.take()}
}

func (r *remote) pass(d time.Duration) {
	for r.now = r.now.Add(d); r.node.NextDeadline() <= r.now; {
		r.step(r.node.NextDeadline(), raft.Tick{})
	}
	r.inFlight = append(r.inFlight, r.take()...)
}

// respond completes the request at a position of inFlight.
func (r *remote) respond(i int, m raft.Message, err error) {
	correlation := r.inFlight[i].Correlation
	r.inFlight = slices.Delete(r.inFlight, i, i+1)
	r.step(r.now, raft.Response{From: 1, Correlation: correlation, Msg: m, Err: err})
	r.pass(0)
}

func (r *remote) wantFetches(offsets ...ident.Offset) {
	r.t.Helper()
	var got []ident.Offset
	for _, s := range r.inFlight {
		got = append(got, s.Msg.(*raft.FetchRequest).Offset)
	}
	if !slices.Equal(got, offsets) {
		r.t.Fatalf("the fetches in flight have the offsets %v, want %v", got, offsets)
	}
}

func withRecords(count int) *raft.FetchResponse {
	return &raft.FetchResponse{Current: leader1, HighWatermark: 2, Records: bytes.Repeat([]byte{5}, count)}
}

// overlapping returns a voter whose log ends at 3, and that has 4 fetches in flight.
func overlapping(t *testing.T) *remote {
	r := newRemote(t, 2)
	r.pass(farRoundTrip)
	r.respond(0, withRecords(1), nil)
	r.pass(farRoundTrip/4 - 1)
	r.wantFetches(3)
	r.pass(1)
	r.wantFetches(3, 3)
	r.pass(farRoundTrip * 3 / 4)
	r.wantFetches(3, 3, 3, 3)
	return r
}

func TestOverlappingFetchesAppendEachRecordOnceAndAcknowledgeOnlyFlushedOnes(t *testing.T) {
	r := overlapping(t)
	r.holdFlush = true
	r.respond(0, withRecords(1), nil)
	r.pass(farRoundTrip / 4)
	r.respond(0, withRecords(3), nil)
	r.wantFetches(3, 3)
	r.flush(r.now)
	r.pass(0)
	r.wantFetches(3, 3, 6)

	// A response that overtakes an older one replaces it.
	r.respond(1, withRecords(4), nil)
	r.respond(0, withRecords(9), nil)
	if r.log.EndOffset() != 7 || r.node.FetchError() != nil {
		t.Fatalf("the log is %s, and the trouble %v", r.log, r.node.FetchError())
	}
}

func TestOverlapEndsWhenRecordsStop(t *testing.T) {
	r := overlapping(t)
	for range 12 {
		r.respond(0, withRecords(0), nil)
		r.pass(farRoundTrip / 4)
	}
	r.wantFetches(3)
	if wait := r.inFlight[0].Msg.(*raft.FetchRequest).MaxWait; wait != raft.DefaultFetchMaxWait {
		t.Fatalf("the idle fetch waits for %v", wait)
	}
}

func TestLargeResponseEndsTheOverlapAndIsAcknowledgedImmediately(t *testing.T) {
	const large = 16 << 10
	r := overlapping(t)
	for _, s := range r.inFlight {
		if m := s.Msg.(*raft.FetchRequest); (m.MaxWait < raft.DefaultFetchMaxWait) != m.StrictMaxBytes {
			t.Fatalf("exactly the overlapping fetches must have a strict limit: %+v", m)
		}
	}
	r.respond(0, withRecords(large), nil)
	r.wantFetches(3, 3, 3, 3+large)
	for range 3 {
		r.respond(0, nil, errors.New("abandoned"))
	}
	r.pass(farRoundTrip)
	r.wantFetches(3 + large)
	m := r.inFlight[0].Msg.(*raft.FetchRequest)
	if m.MaxBytes != raft.DefaultFetchMaxBytes || m.StrictMaxBytes || r.node.FetchError() != nil {
		t.Fatalf("a follower that catches up requests %+v, and has the trouble %v", m, r.node.FetchError())
	}
}

func TestBatchThatOverlappingFetchesOmitIsFetchedAfterThem(t *testing.T) {
	r := overlapping(t)
	for range 12 {
		r.respond(0, &raft.FetchResponse{Current: leader1, HighWatermark: 9}, nil)
		r.pass(farRoundTrip / 4)
	}
	r.wantFetches(3)
	if m := r.inFlight[0].Msg.(*raft.FetchRequest); m.StrictMaxBytes || m.HighWatermark != 3 {
		t.Fatalf("the fetch after the overlap is %+v", m)
	}
}

func TestFetchesOfTheSmallestSizeDoNotOverlap(t *testing.T) {
	r := overlapping(t)
	r.respond(0, withRecords(0), nil)
	r.pass(5 * farRoundTrip)
	r.respond(0, nil, errors.New("timeout"))
	r.inFlight = nil
	r.pass(farRoundTrip)
	r.respond(0, withRecords(1), nil)
	r.pass(farRoundTrip)
	r.wantFetches(4)
	if size := r.inFlight[0].Msg.(*raft.FetchRequest).MaxBytes; size != raft.SmallestFetchBytes {
		t.Fatalf("the fetch after a timeout requests %d bytes", size)
	}
}

func TestFailureAbandonsAllOverlappingFetches(t *testing.T) {
	for name, fail := range map[string]func(*remote){
		"a lost connection": func(r *remote) { r.respond(0, nil, errors.New("reset")) },
		"an error code": func(r *remote) {
			r.respond(0, &raft.FetchResponse{Code: raft.InvalidRequest, Current: leader1}, nil)
		},
		"rejected records": func(r *remote) {
			r.respond(0, &raft.FetchResponse{Current: leader1, Records: []byte{200}}, nil)
		},
		"a new epoch": func(r *remote) {
			r.ask(r.now, &raft.BeginQuorumEpochRequest{ClusterID: "c", Voter: keyOf(2), Leader: 1, Epoch: 6})
			r.respond(0, withRecords(1), nil)
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := overlapping(t)
			fail(r)
			for range 3 {
				r.respond(0, withRecords(1), nil)
			}
			r.pass(farRoundTrip)
			r.wantFetches(3)
		})
	}
}

func TestOnlyVotersOfADistantLeaderOverlap(t *testing.T) {
	for id, roundTrip := range map[ident.NodeID]time.Duration{2: time.Millisecond, 10: farRoundTrip} {
		r := newRemote(t, id)
		r.pass(roundTrip)
		r.respond(0, withRecords(1), nil)
		r.pass(farRoundTrip) // A slow response does not make a leader distant.
		r.respond(0, withRecords(1), nil)
		r.pass(farRoundTrip)
		r.wantFetches(4)
	}
}

func TestSnapshotChunksGrowOnlyOverAFastDistantLink(t *testing.T) {
	const mib = 1 << 20
	snapshot := make([]byte, 8*mib)
	for name, c := range map[string]struct {
		offer, chunk time.Duration // the times of the first 2 responses
		want         int32
	}{
		"near":                 {time.Millisecond, 2 * time.Millisecond, mib},
		"fast":                 {farRoundTrip, 85 * time.Millisecond, 4 * mib},
		"medium":               {farRoundTrip, 175 * time.Millisecond, 2 * mib},
		"slow":                 {farRoundTrip, 480 * time.Millisecond, mib},
		"medium, after a dial": {280 * time.Millisecond, 175 * time.Millisecond, 2 * mib},
		"fast, after a dial":   {400 * time.Millisecond, 85 * time.Millisecond, 4 * mib},
	} {
		r := newRemote(t, 2)
		r.pass(c.offer)
		r.respond(0, &raft.FetchResponse{Current: leader1, Snapshot: &raft.SnapshotID{End: 8 * mib, Epoch: 4}}, nil)
		r.pass(c.chunk)
		r.respond(0, piece(r.inFlight[0], snapshot), nil)
		if got := r.inFlight[0].Msg.(*raft.FetchSnapshotRequest); got.Position != mib || got.MaxBytes != c.want {
			t.Errorf("%s: the second request is %+v, want %d bytes", name, got, c.want)
		}
	}
}
