package mirrors

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/mirrors/source"
	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/membudget"
	"github.com/highwater-io/highwater/pkg/mirror"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// emptyLog is all that the copy of an empty partition needs.
type emptyLog struct{ mirror.Log }

func (emptyLog) State() (mirror.LogState, error) { return mirror.LogState{Replicated: true}, nil }

// workerOf returns a worker that is not started. Its source has the topic orders with 2 empty partitions.
func workerOf(t *testing.T, fetch func(*kmsg.FetchRequest) *kmsg.FetchResponse) (w *worker, address string) {
	t.Helper()
	address = nodetest.MockSource{Respond: func(request kmsg.Request) kmsg.Response {
		if r, isFetch := request.(*kmsg.FetchRequest); isFetch {
			return fetch(r)
		}
		return &kmsg.ListOffsetsResponse{Topics: []kmsg.ListOffsetsResponseTopic{{Topic: "orders", Partitions: []kmsg.ListOffsetsResponseTopicPartition{{}, {Partition: 1}}}}}
	}}.Start(t)
	memory := membudget.New(512 << 20).Mirrors
	s := New(Options{Clock: loop.NewClock(), Memory: memory, Resolve: func(string) string { return address }})
	w, err := newWorker(s, nodeapi.MirrorConfig{Name: "dr", Bootstrap: []string{address}})
	if err != nil {
		t.Fatal(err)
	}
	return w, address
}

func onlyPartition0() *kmsg.FetchResponse {
	return &kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{{Topic: "orders", Partitions: []kmsg.FetchResponseTopicPartition{{}}}}}
}

// runFetcher copies both partitions until the source has received so many fetches. It returns their reports and the time taken.
func runFetcher(t *testing.T, fetches int32, respond func(*kmsg.FetchRequest) *kmsg.FetchResponse) (reports []nodeapi.MirrorPartition, took time.Duration) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	var received atomic.Int32
	w, address := workerOf(t, func(r *kmsg.FetchRequest) *kmsg.FetchResponse {
		if received.Add(1) == fetches {
			cancel()
		}
		return respond(r)
	})
	var partitions []*partition
	for index := range int32(2) {
		partitions = append(partitions, &partition{
			id: ident.TopicPartition{Index: index}, topic: "orders", route: &route{Leader: source.Leader{Address: address}},
			copier: mirror.New(mirrorlink.Link{State: mirrorlink.Seeding}, emptyLog{}, nil),
		})
	}
	start := time.Now()
	startFetcher(ctx, w, address).assign(partitions, sizes{1 << 20, 1 << 20})
	w.running.Wait()
	if took = time.Since(start); received.Load() < fetches {
		t.Fatalf("the source received only %d fetches", received.Load())
	}
	for _, p := range partitions {
		report, err := p.copier.Progress(w.service.now())
		if err != nil {
			t.Fatal(err)
		}
		reports = append(reports, report)
	}
	return reports, took
}

func TestOmittedPartitionStopsWithoutStoppingTheOthers(t *testing.T) {
	var alone atomic.Int32
	reports, _ := runFetcher(t, 10, func(r *kmsg.FetchRequest) *kmsg.FetchResponse {
		if r.Topics[0].Partitions[0].Partition == 1 && len(r.Topics[0].Partitions) == 1 {
			alone.Add(1)
		}
		return onlyPartition0()
	})
	if p := reports[0]; !p.Done || p.Problem != nil {
		t.Errorf("the partition that the source returns has the report %+v", p)
	}
	if p := reports[1]; p.Done || p.LagMillis != -1 || p.Problem == nil || p.Problem.Reason != nodeapi.MirrorInvalid {
		t.Errorf("the omitted partition has the report %+v", p)
	}
	if n := alone.Load(); n != 1 {
		t.Errorf("the omitted partition was fetched on its own %d times, want 1 until it is routed again", n)
	}
}

func TestThrottledFetcherPausesAndIsNeitherCaughtUpNorStopped(t *testing.T) {
	reports, took := runFetcher(t, 3, func(*kmsg.FetchRequest) *kmsg.FetchResponse { return &kmsg.FetchResponse{ThrottleMillis: 300} })
	if took < 600*time.Millisecond {
		t.Errorf("3 fetches took %v, want 2 pauses of 300 ms", took)
	}
	for _, p := range reports {
		if p.Done || p.LagMillis != -1 || p.Problem != nil {
			t.Errorf("the report is %+v", p)
		}
	}
}
