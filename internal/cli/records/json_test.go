package records

import (
	"bytes"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestProduceReadsWhatConsumeWrites(t *testing.T) {
	samples := [][]byte{nil, {}, []byte("null"), []byte(absent), {0, 0xc3, 0x28}, []byte(" \ufeffgrüß\r\n\x00\x7f\u2028\ufffd\U000e0001<\"\\ ")}
	for _, key := range samples {
		for _, value := range samples {
			want := &kgo.Record{
				Partition: 3, Timestamp: time.UnixMilli(1500).UTC(), Key: key, Value: value,
				Headers: []kgo.RecordHeader{{Key: string(key), Value: value}, {Key: string(key)}},
			}
			var line bytes.Buffer
			if err := writeJSONLine(&line, recordOf(want)); err != nil {
				t.Fatal(err)
			}
			if got, err := (jsonFormat{keepPartition: true, keepTimestamp: true}).record(line.String()); err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("%s: got %+v, %v", &line, got, err)
			}
		}
	}
}

func TestAJSONLineNeedsOnlyAValue(t *testing.T) {
	format := lineFormat{json: &jsonFormat{}, headers: []kgo.RecordHeader{{Key: "added"}}}
	in := <-format.parse(t.Context(), lines(strings.NewReader("\r\n"+`{"valueBase64": "/w==", "timestamp": "2020-01-01T00:00:00Z", "headers": [{"key": "own"}]}`)))
	want := &kgo.Record{Partition: unset, Value: []byte{0xff}, Headers: []kgo.RecordHeader{{Key: "own"}, {Key: "added"}}}
	if in.err != nil || in.line != 2 || !reflect.DeepEqual(in.record, want) {
		t.Errorf("got %+v, %v on line %d", in.record, in.err, in.line)
	}
}

func TestJSONThatWouldWriteOtherDataIsRejected(t *testing.T) {
	for line, want := range map[string]string{
		`null`:                                  "not a JSON object",
		`{`:                                     "jq -c",
		`{"key": "a"}`:                          "no value",
		`{"key": "a", "Value": "b"}`:            "Value",
		`{"value": {"id": 1}}`:                  "not a record",
		`{"value": "a"} {"value": "b"}`:         "not a record",
		"{\"value\": \"\xff\"}":                 "UTF-8",
		`{"value": "a", "valueBase64": "Yg=="}`: "remove one",
		`{"value": "a"}`:                        "no partition",
		`{"value": "a", "partition": 0}`:        "no timestamp",
	} {
		if _, err := (jsonFormat{keepPartition: true, keepTimestamp: true}).record(line); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error with %q", line, err, want)
		}
	}
}
