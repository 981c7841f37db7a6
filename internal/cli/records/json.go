package records

import (
	"bytes"
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/cli/session"
)

// Record is the JSON and YAML form of a record. Data that is not valid UTF-8 is null, and is in the Base64 field.
type Record struct {
	Topic       string   `json:"topic"`
	Partition   int32    `json:"partition"`
	Offset      int64    `json:"offset"`
	Timestamp   string   `json:"timestamp"`
	Key         *string  `json:"key"`
	KeyBase64   []byte   `json:"keyBase64,omitempty"`
	Value       *string  `json:"value"`
	ValueBase64 []byte   `json:"valueBase64,omitempty"`
	Headers     []Header `json:"headers,omitempty"`
}

// Header is a header of a Record. If its key is not valid UTF-8, Key is only an approximation of KeyBase64.
type Header struct {
	Key         string  `json:"key"`
	KeyBase64   []byte  `json:"keyBase64,omitempty"`
	Value       *string `json:"value"`
	ValueBase64 []byte  `json:"valueBase64,omitempty"`
}

func recordOf(record *kgo.Record) Record {
	r := Record{Topic: record.Topic, Partition: record.Partition, Offset: record.Offset, Timestamp: record.Timestamp.UTC().Format(timestampLayout)}
	r.Key, r.KeyBase64 = textOrBinary(record.Key)
	r.Value, r.ValueBase64 = textOrBinary(record.Value)
	for _, header := range record.Headers {
		h := Header{Key: header.Key}
		_, h.KeyBase64 = textOrBinary([]byte(header.Key))
		h.Value, h.ValueBase64 = textOrBinary(header.Value)
		r.Headers = append(r.Headers, h)
	}
	return r
}

func textOrBinary(data []byte) (*string, []byte) {
	if data == nil || !utf8.Valid(data) {
		return nil, data
	}
	return new(string(data)), nil
}

func writeJSONLine(out *bytes.Buffer, record Record) error {
	var line bytes.Buffer
	encoder := json.NewEncoder(&line)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(record); err != nil {
		return err
	}
	out.Write(session.EscapeJSON(line.Bytes()))
	return nil
}

// jsonFormat turns a line that consume -o json has written back into its record.
type jsonFormat struct{ keepPartition, keepTimestamp bool }

// absent marks a field that a line does not have. No JSON string decodes to it.
const absent = "\xff"

// record is strict, because a mistyped or missing field would write a tombstone, and invalid UTF-8 other bytes.
func (f jsonFormat) record(line string) (*kgo.Record, error) {
	r := Record{Partition: unset, Value: new(absent)}
	if line = strings.TrimSpace(line); !strings.HasPrefix(line, "{") || !strings.HasSuffix(line, "}") {
		return nil, errors.New("it is not a JSON object; write one on each line, as consume -o json and jq -c do")
	}
	if err := jsonv2.Unmarshal([]byte(line), &r, jsonv2.RejectUnknownMembers(true)); err != nil {
		return nil, fmt.Errorf("it is not a record as consume -o json writes it: %s", session.Text(err.Error()))
	}
	if r.Value != nil && *r.Value == absent {
		if r.Value = nil; r.ValueBase64 == nil {
			return nil, errors.New(`it has no value; for a tombstone, write "value": null`)
		}
	}
	var err error
	data := func(name string, text *string, binary []byte) []byte {
		if text == nil {
			return binary
		} else if binary != nil {
			err = fmt.Errorf("it has %s both as text and in Base64; remove one", name)
		}
		return []byte(*text)
	}
	record := &kgo.Record{Partition: r.Partition, Key: data("the key", r.Key, r.KeyBase64), Value: data("the value", r.Value, r.ValueBase64)}
	for _, h := range r.Headers {
		if h.KeyBase64 != nil {
			h.Key = string(h.KeyBase64)
		}
		record.Headers = append(record.Headers, kgo.RecordHeader{Key: h.Key, Value: data("a header's value", h.Value, h.ValueBase64)})
	}
	switch {
	case err != nil:
		return nil, err
	case f.keepPartition && r.Partition < 0:
		return nil, errors.New("it has no partition for --keep")
	case f.keepTimestamp:
		if record.Timestamp, err = time.Parse(time.RFC3339, r.Timestamp); err != nil {
			return nil, errors.New("it has no timestamp such as 2026-01-31T12:00:00Z for --keep")
		}
	}
	return record, nil
}
