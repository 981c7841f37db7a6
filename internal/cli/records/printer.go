package records

import (
	"bytes"
	"io"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/cli/session"
)

// fieldNames are the values of --show.
var fieldNames = []string{"partition", "offset", "timestamp", "key", "headers"}

const timestampLayout = "2006-01-02T15:04:05.000Z07:00"

// printer writes records in the format that the flags select.
type printer struct {
	out    io.Writer
	format session.Format
	fields []string
	raw    bool
	// escaped is set once the text format has changed a record.
	escaped bool
}

func (p *printer) print(records []*kgo.Record) error {
	var out bytes.Buffer
	for _, record := range records {
		var err error
		switch p.format {
		case session.JSON:
			err = writeJSONLine(&out, recordOf(record))
		case session.YAML:
			out.WriteString("---\n")
			err = p.format.Print(&out, recordOf(record), nil)
		default:
			p.writeLine(&out, record)
		}
		if err != nil {
			return err
		}
	}
	_, err := out.WriteTo(p.out)
	return err
}

func (p *printer) writeLine(out *bytes.Buffer, record *kgo.Record) {
	for _, field := range p.fields {
		switch field {
		case "partition":
			out.WriteString(strconv.Itoa(int(record.Partition)))
		case "offset":
			out.WriteString(strconv.FormatInt(record.Offset, 10))
		case "timestamp":
			out.WriteString(record.Timestamp.UTC().Format(timestampLayout))
		case "key":
			out.WriteString(p.text(record.Key))
		case "headers":
			headers := make([]string, len(record.Headers))
			for i, header := range record.Headers {
				headers[i] = p.text(append([]byte{}, header.Key...)) + "=" + p.text(header.Value)
			}
			out.WriteString(strings.Join(headers, ","))
		}
		out.WriteByte('\t')
	}
	out.WriteString(p.text(record.Value))
	out.WriteByte('\n')
}

// text prints null as Kafka's console consumer does.
func (p *printer) text(data []byte) string {
	switch {
	case data == nil:
		return "null"
	case p.raw:
		return string(data)
	}
	text := session.Text(string(data))
	p.escaped = p.escaped || text != string(data)
	return text
}
