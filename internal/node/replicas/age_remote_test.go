package replicas

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/pkg/ident"
)

// runRemoteRecords counts its searches. Each takes 10 ms, and those of negative offsets fail.
func runRemoteRecords(t *testing.T) (*remoteRecords, *atomic.Int64) {
	searches := new(atomic.Int64)
	rr := newRemoteRecords(loop.NewClock(), func(_ context.Context, from remoteOffset) (remoteRecord, error) {
		searches.Add(1)
		if <-time.After(10 * time.Millisecond); from.offset < 0 {
			return remoteRecord{}, errors.New("unavailable")
		}
		return remoteRecord{timestamp: int64(from.offset), found: true}, nil
	})
	go rr.run(t.Context())
	return rr, searches
}

func TestAGroupThatDoesNotMoveCostsOneDownload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rr, searches := runRemoteRecords(t)
		_, loading := rr.find(remoteOffset{offset: 7})
		<-loading
		for range 100 {
			if record, _ := rr.find(remoteOffset{offset: 7}); record == nil || record.timestamp != 7 || searches.Load() != 1 {
				t.Fatalf("got %+v after %d searches", record, searches.Load())
			}
			<-time.After(10 * time.Second)
		}
		<-time.After(2 * remoteSearchLifetime)
		if record, _ := rr.find(remoteOffset{offset: 7}); record != nil {
			t.Error("an unused result was kept")
		}
		<-time.After(time.Second)
	})
}

func TestSearchesOfTheBucketAreLimitedAndCatchUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rr, searches := runRemoteRecords(t)
		for round := range int64(4) {
			var known int64
			for offset := range ident.Offset(3 * remoteSearchBurst) {
				if record, _ := rr.find(remoteOffset{offset: offset}); record != nil {
					known++
				}
			}
			<-time.After(10 * time.Second)
			if known != round*remoteSearchBurst || searches.Load() != min(round+1, 3)*remoteSearchBurst {
				t.Fatalf("round %d: %d records were known, and %d searched", round, known, searches.Load())
			}
		}
	})
}

func TestAFailedSearchIsRepeatedOnlyAfterAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rr, searches := runRemoteRecords(t)
		for range 3 * remoteSearchLifetime / time.Second {
			if record, _ := rr.find(remoteOffset{offset: -1}); record != nil {
				t.Fatalf("got %+v", record)
			}
			<-time.After(time.Second)
		}
		if searches.Load() != 2 {
			t.Errorf("%d searches, want 2", searches.Load())
		}
	})
}
