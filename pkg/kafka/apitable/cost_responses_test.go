package apitable_test

import (
	"encoding/binary"
	"math"
	"math/rand/v2"
	"reflect"
	"runtime"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/kafka/apitable"
)

// knownResponses returns random responses for every key and version that has a layout.
func knownResponses(perVersion int) (responses []kmsg.Response) {
	random := rand.New(rand.NewPCG(3, 4))
	for key := range kmsg.Key(kmsg.MaxKey + 1) {
		lowest, highest, known := apitable.ResponseVersions(key)
		for version := lowest; known && version <= highest; version++ {
			for range perVersion {
				response := key.Response()
				populate(random, reflect.ValueOf(response).Elem())
				response.SetVersion(version)
				responses = append(responses, response)
			}
		}
	}
	return responses
}

func encodeResponse(r kmsg.Response) []byte {
	return wire.AppendResponse(nil, wire.Header{Version: r.GetVersion()}, r)
}

func TestResponseLayoutsConsumeExactlyWhatKmsgEncodes(t *testing.T) {
	for _, r := range knownResponses(20) {
		key, encoded := kmsg.Key(r.Key()), encodeResponse(r)
		if _, err := apitable.EstimateResponse(key, r.GetVersion(), encoded); err != nil {
			t.Fatalf("%s v%d: %v", key.Name(), r.GetVersion(), err)
		}
		if _, err := apitable.EstimateResponse(key, r.GetVersion(), encoded[:len(encoded)-1]); err == nil {
			t.Fatalf("%s v%d: the layout ends early", key.Name(), r.GetVersion())
		}
	}
}

func TestResponseWithoutALayoutIsRejected(t *testing.T) {
	lowest, highest, _ := apitable.ResponseVersions(kmsg.Metadata)
	for _, r := range []kmsg.Response{&kmsg.ProduceResponse{}, &kmsg.MetadataResponse{Version: lowest - 1}, &kmsg.MetadataResponse{Version: highest + 1}} {
		if _, err := apitable.EstimateResponse(kmsg.Key(r.Key()), r.GetVersion(), encodeResponse(r)); err == nil {
			t.Errorf("accepted %s v%d", kmsg.NameForKey(r.Key()), r.GetVersion())
		}
	}
}

// crowd calls visit once for each array at any depth of a struct, while that array has n empty entries. Those take the most
// memory for their encoded size.
func crowd(v reflect.Value, n int, visit func()) {
	for i := range v.NumField() {
		if f := v.Field(i); f.Kind() == reflect.Slice {
			f.Set(reflect.MakeSlice(f.Type(), n, n))
			visit()
			if f.SetLen(1); f.Index(0).Kind() == reflect.Struct {
				crowd(f.Index(0), n, visit)
			}
			f.SetZero()
		}
	}
}

func checkResponseEstimate(t *testing.T, key kmsg.Key, version int16, encoded []byte) error {
	t.Helper()
	cost, err := apitable.EstimateResponse(key, version, encoded)
	if err != nil {
		return err
	}
	const noise = 64 << 10 // allocated by the runtime and the fuzzing engine
	response := key.Response()
	response.SetVersion(version)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, _ = wire.ParseResponse(encoded, response)
	runtime.ReadMemStats(&after)
	if allocated := int64(after.TotalAlloc - before.TotalAlloc); allocated > cost+noise {
		t.Errorf("%s v%d: decoding allocated %d bytes, estimated %d", key.Name(), version, allocated, cost)
	}
	return nil
}

func TestResponseEstimateCoversDecodingOfEveryArray(t *testing.T) {
	for _, known := range knownResponses(1) {
		key, version := kmsg.Key(known.Key()), known.GetVersion()
		r := key.Response()
		r.SetVersion(version)
		crowd(reflect.ValueOf(r).Elem(), 10_000, func() {
			if err := checkResponseEstimate(t, key, version, encodeResponse(r)); err != nil {
				t.Errorf("%s v%d: %v", key.Name(), version, err)
			}
		})
	}
}

func FuzzResponseEstimateCoversDecoding(f *testing.F) {
	for _, r := range knownResponses(1) {
		f.Add(r.Key(), r.GetVersion(), encodeResponse(r))
	}
	f.Fuzz(func(t *testing.T, key, version int16, encoded []byte) {
		_ = checkResponseEstimate(t, kmsg.Key(key), version, encoded)
	})
}

// kmsg allocates an array as soon as 1 byte follows for each of its entries.
func TestResponseWithAnInflatedArrayLengthIsRejected(t *testing.T) {
	const padding = 100_000
	for _, length := range []uint32{padding, math.MaxInt32} {
		// The brokers follow the header and the throttle time.
		for version, head := range map[int16][]byte{
			8:  binary.BigEndian.AppendUint32(make([]byte, 8), length),
			12: binary.AppendUvarint(make([]byte, 9), uint64(length)+1),
		} {
			if cost, err := apitable.EstimateResponse(kmsg.Metadata, version, slices.Concat(head, make([]byte, padding))); err == nil {
				t.Errorf("v%d: accepted %d brokers in %d bytes at a cost of %d", version, length, padding, cost)
			}
		}
	}
}

func TestFetchedRecordsAreFreeInAResponse(t *testing.T) {
	r := &kmsg.FetchResponse{Version: 13, Topics: []kmsg.FetchResponseTopic{{Partitions: []kmsg.FetchResponseTopicPartition{kmsg.NewFetchResponseTopicPartition()}}}}
	r.Topics[0].Partitions[0].RecordBatches = make([]byte, 1<<20)
	if cost, err := apitable.EstimateResponse(kmsg.Fetch, r.Version, encodeResponse(r)); err != nil || cost > 2<<10 {
		t.Errorf("cost is %d bytes, error %v", cost, err)
	}
}
