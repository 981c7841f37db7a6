package apitable_test

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"reflect"
	"runtime"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/kafka/apitable"
)

// populate gives every exported field a random value, and some structs an unknown tagged field.
func populate(random *rand.Rand, v reflect.Value) {
	if tags, ok := v.Addr().Interface().(*kmsg.Tags); ok {
		if random.IntN(4) == 0 {
			tags.Set(99, []byte("tag"))
		}
		return
	}
	switch {
	case v.CanInt():
		v.SetInt(random.Int64())
	case v.CanUint():
		v.SetUint(random.Uint64())
	case v.Kind() == reflect.String:
		v.SetString(strings.Repeat("x", random.IntN(200)))
	case v.Kind() == reflect.Pointer && random.IntN(4) > 0:
		v.Set(reflect.New(v.Type().Elem()))
		populate(random, v.Elem())
	case v.Kind() == reflect.Slice && random.IntN(8) > 0:
		n := random.IntN(5)
		v.Set(reflect.MakeSlice(v.Type(), n, n))
		for i := range n {
			populate(random, v.Index(i))
		}
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			populate(random, v.Field(i))
		}
	}
}

// servedRequests returns random requests for every key and version of every listener.
func servedRequests(perVersion int) (requests []kmsg.Request) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, listener := range []wire.Listener{wire.External, wire.Internal, wire.Controller} {
		for _, row := range wire.TableFor(listener) {
			for version := row.Min; version <= row.Max; version++ {
				for range perVersion {
					request := kmsg.RequestForKey(row.Key)
					populate(random, reflect.ValueOf(request).Elem())
					request.SetVersion(version)
					requests = append(requests, request)
				}
			}
		}
	}
	return requests
}

func encode(request kmsg.Request) []byte {
	return wire.AppendRequest(nil, wire.Header{ClientID: new("client")}, request)
}

func estimate(t *testing.T, request kmsg.Request) int64 {
	t.Helper()
	cost, err := apitable.EstimateRequest(encode(request))
	if err != nil {
		t.Fatalf("%s v%d: %v", kmsg.NameForKey(request.Key()), request.GetVersion(), err)
	}
	return cost
}

func TestLayoutsConsumeExactlyWhatKmsgEncodes(t *testing.T) {
	for _, request := range servedRequests(20) {
		estimate(t, request)
		encoded := encode(request)
		if _, err := apitable.EstimateRequest(encoded[:len(encoded)-1]); err == nil {
			t.Fatalf("%s v%d: the layout is missing or ends early", kmsg.NameForKey(request.Key()), request.GetVersion())
		}
	}
}

func FuzzEstimateCoversDecoding(f *testing.F) {
	for _, request := range servedRequests(1) {
		f.Add(encode(request))
	}
	f.Add(encode(&kmsg.ProduceRequest{Version: 9, Topics: make([]kmsg.ProduceRequestTopic, 10_000)}))
	f.Fuzz(func(t *testing.T, encoded []byte) {
		cost, err := apitable.EstimateRequest(encoded)
		if err != nil {
			return
		}
		for _, listener := range []wire.Listener{wire.External, wire.Controller} {
			const noise = 64 << 10 // allocated by the runtime and the fuzzing engine
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			_, _, _ = wire.ParseRequest(encoded, wire.TableFor(listener))
			runtime.ReadMemStats(&after)
			if allocated := int64(after.TotalAlloc - before.TotalAlloc); allocated > cost+noise {
				t.Fatalf("decoding allocated %d bytes, estimated %d", allocated, cost)
			}
		}
	})
}

func TestRecordsAreFreeAndEstimatingDoesNotAllocate(t *testing.T) {
	request := &kmsg.ProduceRequest{Version: 9, Topics: []kmsg.ProduceRequestTopic{
		{Topic: "orders", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: make([]byte, 1<<20)}}},
	}}
	if cost := estimate(t, request); cost > 4<<10 {
		t.Errorf("cost is %d bytes", cost)
	}
	encoded := encode(request)
	if n := testing.AllocsPerRun(10, func() { _, _ = apitable.EstimateRequest(encoded) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func TestNameIsChargedForEachPartitionAlsoInsideAnEnvelope(t *testing.T) {
	request := &kmsg.ElectLeadersRequest{Version: 2, Topics: []kmsg.ElectLeadersRequestTopic{
		{Topic: strings.Repeat("x", 30_000), Partitions: make([]int32, 1000)},
	}}
	for _, r := range []kmsg.Request{request, wire.NewEnvelope(wire.Header{}, request, wire.Anonymous, nil)} {
		if cost := estimate(t, r); cost < 30_000*1000 {
			t.Errorf("%s costs %d bytes", kmsg.NameForKey(r.Key()), cost)
		}
	}
}

func TestCompactStringAboveKafkasLimitIsMalformed(t *testing.T) {
	longest := &kmsg.FetchRequest{Version: 12, Rack: strings.Repeat("x", 32767)}
	estimate(t, longest)
	// kmsg encodes no longer one. The prefix of a compact string is its length plus 1.
	longer := bytes.Replace(encode(longest), append(binary.AppendUvarint(nil, 32768), 'x'), append(binary.AppendUvarint(nil, 32769), "xx"...), 1)
	if _, err := apitable.EstimateRequest(longer); err == nil {
		t.Error("accepted a string of 32,768 bytes")
	}
}
