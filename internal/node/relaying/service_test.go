package relaying

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore/storetest"
	"github.com/highwater-io/highwater/internal/testkit/virtualtime"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/relay"
)

const fetchVersion = 17

// roundBytes fill a round of 1 or 2 responses.
var roundBytes = relay.MinRoundBytes(2)

// rig is a broker that follows itself, in virtual time.
type rig struct {
	*Service
	t     *testing.T
	store *storetest.Memory
	stop  func()

	mu sync.Mutex
	// delays has the duration of the next requests of each kind. Others take no time.
	delays map[storetest.Op][]time.Duration
	keptBy []string
	fault  func(storetest.Op) error
}

func inRig(t *testing.T, test func(*rig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &rig{t: t, store: storetest.NewMemory(time.Now), delays: map[storetest.Op][]time.Duration{}}
		r.store.Intercept = func(op storetest.Op, _ string, do func() error) error {
			r.mu.Lock()
			fault := r.fault
			r.mu.Unlock()
			if fault != nil {
				if err := fault(op); err != nil {
					return err
				}
			}
			return do()
		}
		r.Service = New(Options{
			NodeID: 1, Logger: slog.New(slog.DiscardHandler), Clock: loop.NewClock(), Store: slowStore{r.store, r}, MemoryBytes: 2 << 20,
			Owned: func() bool { return true },
			Deletion: func(context.Context) (nodeapi.BucketDeletion, error) {
				r.mu.Lock()
				defer r.mu.Unlock()
				return nodeapi.BucketDeletion{KeptBy: r.keptBy}, nil
			},
		})
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { r.Run(ctx) })
		r.stop = func() { cancel(); running.Wait() }
		defer r.stop()
		if r.Uploads() {
			t.Fatal("uploads before the store is checked")
		}
		virtualtime.Sleep(2 * checkPoll)
		test(r)
	})
}

func (r *rig) delay(op storetest.Op, delays ...time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.delays[op] = delays
}

func (r *rig) intercept(fault func(storetest.Op) error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.fault = fault
}

// round sends each of the values to a follower in the next round, and returns the responses as they arrive there.
func (r *rig) round(values ...[]byte) []*kmsg.FetchResponse {
	responses := make([]*kmsg.FetchResponse, len(values))
	var sent sync.WaitGroup
	sent.Add(len(values))
	r.AwaitRound(func(round *Round) {
		defer round.Leave()
		for i, value := range values {
			p, half := wire.NewFetchPartition(0), int64(len(value)/2)
			p.Records = []wire.Segment{{File: bytes.NewReader(value), Length: half}, {File: bytes.NewReader(value), Offset: half, Length: int64(len(value)) - half}}
			result := &wire.FetchResult{Topics: []wire.FetchTopic{{Partitions: []wire.FetchPartition{wire.NewFetchPartition(1), p}}}}
			round.Add(Response{Result: result, Bytes: len(value), Send: func(bool) {
				defer sent.Done()
				responses[i] = &kmsg.FetchResponse{Version: fetchVersion}
				encoded, err := wire.EncodeFetch(fetchVersion, result).AppendTo(nil)
				if err := errors.Join(err, responses[i].ReadFrom(encoded)); err != nil {
					r.t.Error(err)
				}
			}})
		}
	})
	sent.Wait()
	return responses
}

// receive passes responses to an inbox, and returns the records or the error of each, in the order of their delivery.
func (r *rig) receive(responses ...*kmsg.FetchResponse) (records [][]byte, errs []error) {
	var delivered sync.WaitGroup
	delivered.Add(len(responses))
	handler := r.NewInbox().Before(func(response kmsg.Response, err error) {
		defer delivered.Done()
		r.mu.Lock()
		defer r.mu.Unlock()
		if errs = append(errs, err); err == nil {
			records = append(records, bytes.Clone(response.(*kmsg.FetchResponse).Topics[0].Partitions[1].RecordBatches))
		}
	})
	for _, response := range responses {
		// Like a connection, reuse the buffer as soon as the handler returns.
		encoded, decoded := response.AppendTo(nil), &kmsg.FetchResponse{Version: fetchVersion}
		if err := decoded.ReadFrom(encoded); err != nil {
			r.t.Fatal(err)
		}
		handler(decoded, nil)
		clear(encoded)
	}
	delivered.Wait()
	return records, errs
}

func value(text string, size int) []byte { return bytes.Repeat([]byte(text), size/len(text)) }

func TestFollowersShareOneObject(t *testing.T) {
	inRig(t, func(r *rig) {
		want := value("abcdefg", roundBytes*2/3)
		responses := r.round(want, want)
		if direct := recordBytes(responses[0]) + recordBytes(responses[1]); direct != 0 || r.store.Requests(storetest.OpPut) != 1 {
			r.t.Fatalf("%d bytes went directly, with %d uploads", direct, r.store.Requests(storetest.OpPut))
		}
		if records, errs := r.receive(responses...); !slices.EqualFunc(records, [][]byte{want, want}, bytes.Equal) {
			r.t.Errorf("the records differ; errors: %v", errs)
		}
		r.stop()
		if keys := r.store.Keys(); len(keys) > 0 {
			r.t.Errorf("a stopped broker has left %v", keys)
		}
	})
}

// A direct response delays no download.
func TestDownloadsOverlapAndKeepTheirOrder(t *testing.T) {
	inRig(t, func(r *rig) {
		want := [][]byte{value("a", roundBytes), value("b", roundBytes), []byte("too small to relay"), value("d", roundBytes)}
		var responses []*kmsg.FetchResponse
		for _, v := range want {
			responses = append(responses, r.round(v)...)
		}
		r.delay(storetest.OpGet, 300*time.Millisecond, 300*time.Millisecond, 100*time.Millisecond)
		began := time.Now()
		records, errs := r.receive(responses...)
		if took := time.Since(began); !slices.EqualFunc(records, want, bytes.Equal) || took != 300*time.Millisecond || r.store.Requests(storetest.OpGet) != 3 {
			r.t.Errorf("took %v with %d downloads, or the records differ; errors: %v", took, r.store.Requests(storetest.OpGet), errs)
		}
	})
}

// The downloads of another connection hold all the memory.
func TestAnEmptyResponseDoesNotWaitForMemory(t *testing.T) {
	inRig(t, func(r *rig) {
		relayed := r.round(value("a", roundBytes))[0]
		r.delay(storetest.OpGet, 300*time.Millisecond)
		handler := r.NewInbox().Before(func(kmsg.Response, error) {})
		handler(relayed, nil)
		for r.memory.TryAcquire(1 << 10) {
			defer r.memory.Release(1 << 10)
		}
		began := time.Now()
		if handler(&kmsg.FetchResponse{}, nil); time.Since(began) > 0 {
			r.t.Errorf("the connection was blocked for %v", time.Since(began))
		}
		virtualtime.Sleep(relay.Timeout)
	})
}

func TestSmallRoundsStopDelayingResponses(t *testing.T) {
	inRig(t, func(r *rig) {
		for began := time.Now(); r.Uploads(); r.round(value("a", 80<<10)) {
			if time.Since(began) > time.Second {
				r.t.Fatal("the leader still responds in rounds")
			}
		}
		if virtualtime.Sleep(time.Second); r.Problem() != "" || !r.Uploads() || r.store.Requests(storetest.OpPut) > 0 {
			r.t.Errorf("tries again: %t, and the problem is %q", r.Uploads(), r.Problem())
		}
	})
}

func TestALeaderSendsDirectlyWhileUploadsHang(t *testing.T) {
	inRig(t, func(r *rig) {
		r.delay(storetest.OpPut, time.Hour, time.Hour, time.Hour)
		want := value("a", roundBytes)
		for r.Problem() == "" {
			began := time.Now()
			if got := recordBytes(r.round(want)[0]); got != int64(len(want)) || time.Since(began) > relay.Timeout+relay.Interval {
				r.t.Fatalf("%d bytes went directly, after %v", got, time.Since(began))
			}
		}
		if !strings.Contains(r.Problem(), "uploads fail: the store took longer than 1s") || !r.Downloads() {
			r.t.Errorf("the problem is %q, downloads: %t", r.Problem(), r.Downloads())
		}
		virtualtime.Sleep(30 * time.Second)
		if direct := recordBytes(r.round(want)[0]); direct != 0 || r.Problem() != "" {
			r.t.Errorf("after the recovery, %d bytes went directly, and the problem is %q", direct, r.Problem())
		}
	})
}

func TestProbesOfTheSameSizeEndASuspension(t *testing.T) {
	inRig(t, func(r *rig) {
		r.delay(storetest.OpPut, slices.Repeat([]time.Duration{850 * time.Millisecond}, 60)...)
		for r.Uploads() {
			r.round(value("a", roundBytes))
		}
		rounds := r.store.Requests(storetest.OpPut)
		for range 100 {
			virtualtime.Sleep(time.Second)
			if r.Uploads() || !strings.Contains(r.Problem(), "the store is slow") {
				r.t.Fatalf("uploads: %t, and the problem is %q", r.Uploads(), r.Problem())
			}
		}
		keys := r.store.Keys()
		probe, err := objstore.Read(r.t.Context(), r.store, keys[0], relay.MaxResponseBytes)
		if rounds > 10 || len(keys) > 6 || !bytes.Equal(probe, make([]byte, roundBytes)) {
			r.t.Errorf("after %d rounds, the store has %v, the first with %d bytes: %v", rounds, keys, len(probe), err)
		}
		r.delay(storetest.OpPut)
		virtualtime.Sleep(25 * time.Second)
		if r.Problem() != "" {
			r.t.Errorf("after the recovery, the problem is %q", r.Problem())
		}
		virtualtime.Sleep(2 * relay.Lifetime)
		if keys := r.store.Keys(); len(keys) > 0 {
			r.t.Errorf("the broker still probes, or has kept %v", keys)
		}
	})
}

func TestAFailedDownloadDeliversNoRecords(t *testing.T) {
	for name, fault := range map[string]func(r *rig, key string){
		"lost":    func(r *rig, key string) { _ = r.store.Delete(r.t.Context(), key) },
		"corrupt": func(r *rig, key string) { r.store.Corrupt(key, 7) },
		"short":   func(r *rig, key string) { _ = r.store.Put(r.t.Context(), key, strings.NewReader("a"), 1) },
		"hanging": func(r *rig, _ string) { r.delay(storetest.OpGet, time.Hour) },
	} {
		inRig(t, func(r *rig) {
			responses := r.round(value("a", roundBytes))
			fault(r, r.store.Keys()[0])
			began := time.Now()
			if _, errs := r.receive(responses...); !errors.Is(errs[0], ErrDownload) || r.Downloads() || time.Since(began) > relay.Timeout {
				r.t.Errorf("%s: %v after %v; still downloads: %t", name, errs, time.Since(began), r.Downloads())
			}
		})
	}
}

// The memory has room for 4 downloads, so waiting for each in turn would take 3 s.
func TestHangingDownloadsFailTogether(t *testing.T) {
	inRig(t, func(r *rig) {
		var responses []*kmsg.FetchResponse
		for range 12 {
			responses = append(responses, r.round(value("a", roundBytes))...)
		}
		r.delay(storetest.OpGet, slices.Repeat([]time.Duration{time.Hour}, len(responses))...)
		began := time.Now()
		if records, _ := r.receive(append(responses, r.round([]byte("direct"))...)...); len(records) != 1 || time.Since(began) > relay.Timeout+relay.Interval {
			r.t.Errorf("%d responses were delivered after %v", len(records), time.Since(began))
		}
	})
}

// A directory on a network file system blocks regardless of the context.
func TestARequestThatIgnoresItsTimeoutIsAbandonedAndNotRepeated(t *testing.T) {
	inRig(t, func(r *rig) {
		recovered := make(chan struct{})
		r.intercept(func(op storetest.Op) error {
			if op == storetest.OpPut {
				<-recovered
			}
			return nil
		})
		began := time.Now()
		if recordBytes(r.round(value("a", roundBytes))[0]) == 0 || time.Since(began) > relay.Timeout+relay.Interval {
			r.t.Errorf("no direct response after %v", time.Since(began))
		}
		if virtualtime.Sleep(20 * time.Second); r.Uploads() || r.Problem() == "" {
			r.t.Errorf("uploads: %t, and the problem is %q", r.Uploads(), r.Problem())
		}
		close(recovered)
		if synctest.Wait(); !r.Uploads() {
			r.t.Error("no uploads after the recovery")
		}
	})
}

func TestUploadsStopWhileObjectsCannotBeDeleted(t *testing.T) {
	for _, denied := range []storetest.Op{storetest.OpList, storetest.OpDelete} {
		inRig(t, func(r *rig) {
			r.intercept(func(op storetest.Op) error {
				if op == denied {
					return objstore.ErrDenied
				}
				return nil
			})
			r.round(value("a", roundBytes))
			if virtualtime.Sleep(relay.OrphanLifetime + 2*relay.Lifetime); r.Uploads() || !strings.Contains(r.Problem(), "stay in the bucket") {
				r.t.Errorf("without %s, uploads: %t, and the problem is %q", denied, r.Uploads(), r.Problem())
			}
			r.intercept(nil)
			if virtualtime.Sleep(relay.Lifetime); r.Problem() != "" || len(r.store.Keys()) > 0 {
				r.t.Errorf("afterwards, the store has %v, and the problem is %q", r.store.Keys(), r.Problem())
			}
		})
	}
}

func TestAStoreThatKeepsDeletedObjectsGetsNone(t *testing.T) {
	inRig(t, func(r *rig) {
		r.mu.Lock()
		r.keptBy = []string{"versioning"}
		r.mu.Unlock()
		r.Uploads()
		virtualtime.Sleep(checkInterval + checkPoll)
		if recordBytes(r.round(value("a", roundBytes))[0]) == 0 || !strings.Contains(r.Problem(), "versioning") {
			r.t.Errorf("the store has %v, and the problem is %q", r.store.Keys(), r.Problem())
		}
		if virtualtime.Sleep(3 * checkInterval); r.Problem() != "" {
			r.t.Errorf("without a relayed topic, the problem is %q", r.Problem())
		}
	})
}

func TestAnObjectThatASweepHasMissedIsDeletedSoon(t *testing.T) {
	inRig(t, func(r *rig) {
		virtualtime.Sleep(relay.Lifetime - 2*checkPoll - relay.Timeout/2)
		r.delay(storetest.OpPut, relay.Timeout*9/10)
		r.round(value("a", roundBytes))
		if len(r.store.Keys()) != 1 {
			r.t.Fatalf("the store has %v", r.store.Keys())
		}
		if virtualtime.Sleep(3 * relay.Lifetime); len(r.store.Keys()) > 0 {
			r.t.Errorf("the broker has kept %v", r.store.Keys())
		}
	})
}

func TestObjectsAreDeletedAlsoThoseOfADeadBroker(t *testing.T) {
	inRig(t, func(r *rig) {
		r.round(value("a", roundBytes))
		if virtualtime.Sleep(2 * relay.Lifetime); len(r.store.Keys()) > 0 {
			r.t.Errorf("the broker has kept %v", r.store.Keys())
		}
		virtualtime.Sleep(time.Minute)
		for _, key := range []string{relay.Key(2, r.o.Clock.WallMillis(), 1), "relay/notes.txt"} {
			if err := r.store.Create(r.t.Context(), key, nil); err != nil {
				r.t.Fatal(err)
			}
		}
		if virtualtime.Sleep(idleSweepInterval + relay.Lifetime); !slices.Equal(r.store.Keys(), []string{"relay/notes.txt"}) {
			r.t.Errorf("an idle broker has left %v", r.store.Keys())
		}
	})
}

func TestAStoppingBrokerDeletesWhatADeadOneHasLeft(t *testing.T) {
	inRig(t, func(r *rig) {
		r.round(value("a", roundBytes))
		now := r.o.Clock.WallMillis()
		dead, live := relay.Key(2, now-2*relay.Lifetime.Milliseconds(), 1), relay.Key(3, now, 1)
		if err := errors.Join(r.store.Create(r.t.Context(), dead, nil), r.store.Create(r.t.Context(), live, nil)); err != nil {
			r.t.Fatal(err)
		}
		if r.stop(); !slices.Equal(r.store.Keys(), []string{live}) {
			r.t.Errorf("the store has %v, want only %s", r.store.Keys(), live)
		}
	})
}
