package kafkaapi

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/nodetest"
)

func TestReplicaFetchesThatArriveOutOfOrderKeepTheirSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSessionTest(t, 3, 1)
		for range 2 {
			first, second := s.session.Request(time.Hour, map[int32]int64{0: 0}), s.session.Request(0, map[int32]int64{1: 0})
			began, early := time.Now(), make(chan kmsg.Response)
			go func() { early <- <-s.Send(t.Context(), second) }()
			synctest.Wait()
			<-s.Send(t.Context(), first)
			if parts := nodetest.FetchedPartitions(t, <-early); len(parts) != 2 || time.Since(began) > 0 {
				t.Fatalf("got %d partitions after %s, want those of both requests immediately", len(parts), time.Since(began))
			}
		}
	})
}

func TestOnlyAFollowerWaitsForAMissingFetch(t *testing.T) {
	for replica, want := range map[int32]time.Duration{-1: 0, 1: reorderWait} {
		synctest.Test(t, func(t *testing.T) {
			s := newSessionTest(t, 3, replica)
			s.session.Epoch++
			began := time.Now()
			code := (<-s.Send(t.Context(), s.session.Request(0, nil))).(*kmsg.FetchResponse).ErrorCode
			if took := time.Since(began); code != kerr.InvalidFetchSessionEpoch.Code || took != want {
				t.Errorf("replica %d got code %d after %s, want INVALID_FETCH_SESSION_EPOCH after %s", replica, code, took, want)
			}
		})
	}
}

func TestOvertakingFetchesRereadALimitedNumberOfPartitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const partitions = 3 * maxCarriedOver
		s := newSessionTest(t, partitions, 1)
		for i := range int32(partitions) {
			before := s.looked(t)
			s.Send(t.Context(), s.session.Request(time.Hour, map[int32]int64{i: 0}))
			synctest.Wait()
			if n := s.looked(t) - before; n > maxCarriedOver+1 {
				t.Fatalf("request %d read %d partitions", i, n)
			}
		}
		s.poll(0, nil)
	})
}
