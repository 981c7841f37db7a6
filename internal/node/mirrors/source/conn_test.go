package source

import (
	"cmp"
	"context"
	"encoding/binary"
	"io"
	"maps"
	"math"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/testkit/virtualtime"
	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func fetched(partitions ...kmsg.FetchResponseTopicPartition) *kmsg.FetchResponse {
	return &kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{{Topic: "orders", Partitions: partitions}}}
}

func TestBadResponseIsRejectedAndTheNextRequestReconnects(t *testing.T) {
	const sizeAt, correlationAt, groupsAt = 0, 4, 14
	put := func(at int, value uint32) func([]byte) []byte {
		return func(frame []byte) []byte {
			binary.BigEndian.PutUint32(frame[at:], value)
			return frame
		}
	}
	const notKafka, tooLarge, malformed, closed = "as Kafka does", "does not fit in the memory", "malformed", "closed the connection"
	for name, c := range map[string]struct {
		rewrite      func(frame []byte) []byte
		reason, text string
	}{
		"HTTP":                  {func([]byte) []byte { return []byte("HTTP/1.1 400 " + serverText) }, nodeapi.MirrorUnreachable, notKafka},
		"other correlation id":  {put(correlationAt, 99), nodeapi.MirrorUnreachable, notKafka},
		"negative size":         {put(sizeAt, math.MaxUint32), nodeapi.MirrorUnreachable, notKafka},
		"size below the header": {put(sizeAt, 3), nodeapi.MirrorUnreachable, notKafka},
		"size above the budget": {put(sizeAt, 8<<20), nodeapi.MirrorInvalid, tooLarge},
		"largest size":          {put(sizeAt, math.MaxInt32), nodeapi.MirrorInvalid, tooLarge},
		"no response":           {func([]byte) []byte { return []byte{} }, nodeapi.MirrorUnreachable, closed},
		"incomplete frame":      {put(sizeAt, 1<<20), nodeapi.MirrorUnreachable, closed},
		"only a header":         {func(frame []byte) []byte { return nodetest.Sized(frame[:8]) }, nodeapi.MirrorInvalid, malformed},
		"incomplete body":       {func(frame []byte) []byte { return nodetest.Sized(frame[:len(frame)-1]) }, nodeapi.MirrorInvalid, malformed},
		"inflated array":        {put(groupsAt, 20), nodeapi.MirrorInvalid, malformed},
		"body of another API": {func(frame []byte) []byte {
			return nodetest.Sized((&kmsg.SASLAuthenticateResponse{ErrorMessage: new(serverText)}).AppendTo(frame[:8]))
		}, nodeapi.MirrorInvalid, malformed},
	} {
		t.Run(name, func(t *testing.T) {
			var recovered atomic.Bool
			m := mock{Respond: func(kmsg.Request) kmsg.Response {
				return &kmsg.ListGroupsResponse{Groups: []kmsg.ListGroupsResponseGroup{{Group: serverText}}}
			}}
			m.Rewrite = func(frame []byte) []byte {
				if recovered.Swap(true) {
					return nil
				}
				return c.rewrite(frame)
			}
			conn := m.conn(t, nodeapi.MirrorConfig{})
			ids, problem := ListGroups(t.Context(), conn, everything)
			if wantProblem(t, problem, c.reason, c.text); ids != nil || conn.client.memory.Used() != 0 {
				t.Errorf("it returned %v and holds %d bytes", ids, conn.client.memory.Used())
			}
			if ids, problem = ListGroups(t.Context(), conn, everything); problem != nil || len(ids) != 1 {
				t.Errorf("the next request returned %v and %v", ids, problem)
			}
		})
	}
}

func TestFetchReportsWhatTheSourceRejectsOrInflates(t *testing.T) {
	type partition = kmsg.FetchResponseTopicPartition
	for name, c := range map[string]struct {
		response     *kmsg.FetchResponse
		reason, text string
	}{
		"many partitions": {fetched(make([]partition, 1000)...), nodeapi.MirrorInvalid, "does not fit in the memory"},
		"not authorized":  {fetched(partition{ErrorCode: kerr.TopicAuthorizationFailed.Code}), nodeapi.MirrorDenied, "to Read and DescribeConfigs"},
		"deleted":         {fetched(partition{ErrorCode: kerr.UnknownTopicOrPartition.Code}), nodeapi.MirrorMissing, ""},
		"unknown code":    {fetched(partition{ErrorCode: 30_000}), nodeapi.MirrorUnreachable, ""},
	} {
		t.Run(name, func(t *testing.T) {
			wantProblem(t, read(t.Context(), always(c.response).conn(t, nodeapi.MirrorConfig{}), 1<<20, func([]byte) { t.Error("it passed on records") }), c.reason, c.text)
		})
	}
}

func TestLargestFetchWaitsForMemoryAndHoldsItWhileInUse(t *testing.T) {
	conn := mock{Respond: func(r kmsg.Request) kmsg.Response {
		return fetched(kmsg.FetchResponseTopicPartition{RecordBatches: make([]byte, r.(*kmsg.FetchRequest).MaxBytes)})
	}}.conn(t, nodeapi.MirrorConfig{})
	memory, size := conn.client.memory, conn.client.MaxFetchBytes()
	for _, canceled := range []bool{true, false} {
		if _, problem := conn.Version(t.Context(), kmsg.Fetch); problem != nil || !memory.TryAcquire(memory.Largest()) {
			t.Fatalf("cannot connect and exhaust the memory: %v", problem)
		}
		ctx, cancel := context.WithCancel(t.Context())
		t.Cleanup(cancel)
		result := make(chan *nodeapi.MirrorProblem, 1)
		go func() {
			result <- read(ctx, conn, size, func(batches []byte) {
				if len(batches) != int(size) || memory.Used() < int64(size) {
					t.Errorf("got %d of %d bytes, with %d reserved", len(batches), size, memory.Used())
				}
			})
		}()
		wait.Poll{Within: time.Minute, Every: time.Millisecond}.Must(t, "the read waits", wait.True(func() bool { return memory.Waiting() == 1 }))
		if canceled {
			cancel()
			wantProblem(t, <-result, nodeapi.MirrorUnreachable, "")
			memory.Release(memory.Largest())
		} else {
			memory.Release(memory.Largest())
			wantProblem(t, <-result, "", "")
		}
	}
}

func TestCancellationEndsARequestToASilentSource(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	conn := mock{Respond: func(kmsg.Request) kmsg.Response {
		cancel()
		<-t.Context().Done()
		return nil
	}}.conn(t, nodeapi.MirrorConfig{})
	_, problem := ListGroups(ctx, conn, everything)
	wantProblem(t, problem, nodeapi.MirrorUnreachable, "closed") // It has not timed out.
}

func TestVersionIsTheHighestThatBothSidesKnow(t *testing.T) {
	conn := mock{Highest: map[kmsg.Key]int16{kmsg.Fetch: 99, kmsg.Metadata: 9, kmsg.OffsetFetch: 4}}.conn(t, nodeapi.MirrorConfig{})
	for key, want := range map[kmsg.Key]int16{kmsg.Fetch: 13, kmsg.Metadata: 9} {
		if got, problem := conn.Version(t.Context(), key); got != want || problem != nil {
			t.Errorf("%s: version %d, problem %v", key.Name(), got, problem)
		}
	}
	_, problem := conn.Version(t.Context(), kmsg.OffsetFetch)
	wantProblem(t, problem, nodeapi.MirrorInvalid, "Kafka 2.4 or later")
}

func TestOffsetsOfOtherGroupsSurviveADeniedOne(t *testing.T) {
	respond := func(r kmsg.Request) kmsg.Response {
		request, response := r.(*kmsg.OffsetFetchRequest), kmsg.NewPtrOffsetFetchResponse()
		partitions := []kmsg.OffsetFetchResponseGroupTopicPartition{
			{Offset: 7, Metadata: new("m")}, {Partition: 1, Offset: -1}, {Partition: 2, ErrorCode: kerr.UnstableOffsetCommit.Code},
		}
		topics := []kmsg.OffsetFetchResponseGroupTopic{{Topic: "orders", Partitions: partitions}, {Topic: "excluded", Partitions: partitions}}
		response.Groups = []kmsg.OffsetFetchResponseGroup{
			{Group: "denied", ErrorCode: kerr.GroupAuthorizationFailed.Code}, {Group: "shop", Topics: topics}, {Group: "unrequested", Topics: topics},
		}
		if request.Group == "denied" { // Only versions before 8 have it, and the fields below.
			response.ErrorCode = kerr.GroupAuthorizationFailed.Code
			return response
		}
		response.Topics = []kmsg.OffsetFetchResponseTopic{{Topic: "orders"}}
		for _, p := range partitions {
			response.Topics[0].Partitions = append(response.Topics[0].Partitions, kmsg.OffsetFetchResponseTopicPartition(p))
		}
		return response
	}
	want := []Offset{{Topic: "orders", Offset: 7, Metadata: "m"}, {Topic: "orders", Partition: 2, Unstable: true}}
	for _, version := range []int16{7, 8} {
		conn := mock{Highest: map[kmsg.Key]int16{kmsg.OffsetFetch: version}, Respond: respond}.conn(t, nodeapi.MirrorConfig{})
		groups := map[Group][]Offset{}
		problem := FetchOffsets(t.Context(), conn, []Group{{ID: "denied"}, {ID: "shop"}}, true,
			func(topic string) bool { return topic == "orders" },
			func(some map[Group][]Offset) { maps.Copy(groups, some) })
		wantProblem(t, problem, nodeapi.MirrorDenied, "Describe the group")
		if len(groups) != 1 || !slices.Equal(groups[Group{ID: "shop"}], want) {
			t.Errorf("v%d: got %+v", version, groups)
		}
	}
}

// read fetches orders-0.
func read(ctx context.Context, conn *Conn, maxBytes int32, use func(batches []byte)) *nodeapi.MirrorProblem {
	var code int16
	_, problem := Fetch(ctx, conn, []Partition{{Topic: "orders", MaxBytes: maxBytes}}, maxBytes, 0, func(_ int, p *kmsg.FetchResponseTopicPartition) {
		if code = p.ErrorCode; code == 0 {
			use(p.RecordBatches)
		}
	})
	return cmp.Or(problem, ReadProblem(code))
}

func TestResponseTimesOutOnlyAfterSilenceOrTheLongestTransfer(t *testing.T) {
	const size = 20
	for pause, want := range map[time.Duration]time.Duration{
		10 * time.Second: size * 10 * time.Second,
		25 * time.Second: maxTransfer,
		time.Minute:      requestTimeout,
	} {
		synctest.Test(t, func(t *testing.T) {
			client, server := net.Pipe()
			ended := make(chan struct{})
			go func() {
				defer close(ended)
				for range size {
					virtualtime.Sleep(pause)
					_, _ = server.Write([]byte{1}) // It fails after the timeout.
				}
			}()
			start := time.Now()
			_, err := io.ReadFull(patientReader{client, start.Add(maxTransfer)}, make([]byte, size))
			if took := time.Since(start); took != want || (err == nil) != (want == size*pause) {
				t.Errorf("with a byte every %v, reading ended after %v with %v, want %v", pause, took, err, want)
			}
			client.Close()
			<-ended
		})
	}
}
