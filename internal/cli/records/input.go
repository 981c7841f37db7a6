package records

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"iter"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/textfile"
)

// maxLineBytes limits a line of input, whatever the topic's max.message.bytes.
const maxLineBytes = 16 << 20

// lineFormat turns a line of input into a record.
type lineFormat struct {
	key          []byte // nil for no key
	keySeparator string
	nullMarker   string
	headers      []kgo.RecordHeader
	json         *jsonFormat // nil for text
}

func parseHeaders(flags []string) ([]kgo.RecordHeader, error) {
	var headers []kgo.RecordHeader
	for _, flag := range flags {
		name, value, ok := strings.Cut(flag, "=")
		if !ok || name == "" {
			return nil, fmt.Errorf("--header=%q is not of the form NAME=VALUE", flag)
		}
		headers = append(headers, kgo.RecordHeader{Key: name, Value: []byte(value)})
	}
	return headers, nil
}

func (f lineFormat) record(line string) (*kgo.Record, error) {
	if f.json != nil {
		record, err := f.json.record(line)
		if err == nil {
			record.Headers = append(record.Headers, f.headers...)
		}
		return record, err
	}
	record := &kgo.Record{Key: f.key, Headers: f.headers}
	if f.keySeparator != "" {
		key, value, ok := strings.Cut(line, f.keySeparator)
		if !ok {
			return nil, fmt.Errorf("it does not contain the key separator %q", f.keySeparator)
		}
		record.Key, line = f.field(key), value
	}
	record.Value = f.field(line)
	return record, nil
}

// field returns nil for the null marker. Kafka distinguishes that from an empty key or value.
func (f lineFormat) field(text string) []byte {
	if f.nullMarker != "" && text == f.nullMarker {
		return nil
	}
	return append([]byte{}, text...)
}

// lines yields the lines of a text file without their line endings.
func lines(in io.Reader) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		scanner := bufio.NewScanner(textfile.NewReader(in))
		scanner.Buffer(nil, maxLineBytes+len("\r\n"))
		scanner.Split(lineSplitter())
		for scanner.Scan() {
			if !yield(scanner.Text(), nil) {
				return
			}
		}
		if err := scanner.Err(); errors.Is(err, bufio.ErrTooLong) {
			yield("", fmt.Errorf("it is longer than %d MiB", maxLineBytes>>20))
		} else if err != nil {
			yield("", err)
		}
	}
}

// lineSplitter rejects input that has carriage returns but no line feed, which would become a single record. Elsewhere,
// a carriage return within a line is data.
func lineSplitter() bufio.SplitFunc {
	first := true
	return func(data []byte, atEOF bool) (int, []byte, error) {
		if first && atEOF && textfile.HasOnlyCR(data) {
			return 0, nil, textfile.ErrOnlyCR
		}
		advance, line, err := bufio.ScanLines(data, atEOF)
		first = first && advance == 0
		return advance, line, err
	}
}

// literals yields the values of a flag in the form of lines.
func literals(values []string) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		for _, value := range values {
			if !yield(value, nil) {
				return
			}
		}
	}
}
