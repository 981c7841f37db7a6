package records

import (
	"encoding/binary"
	"encoding/json"
	"hash/crc32"
	"io"
	"strings"
	"testing"
	"time"
	"unicode"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/highwater-io/highwater/internal/cli/session"
)

func TestFlagsSelectWhereToStart(t *testing.T) {
	const outOfRange = -1
	for _, c := range []struct{ offset, tail, committed, want int64 }{
		{unset, unset, unset, 10},
		{15, unset, unset, 15}, {20, unset, unset, 20}, {9, unset, unset, outOfRange}, {21, unset, unset, outOfRange},
		{unset, 0, unset, 20}, {unset, 3, unset, 17}, {unset, 1<<63 - 1, unset, 10},
		{unset, unset, 12, 12}, {unset, unset, 20, 20}, {unset, unset, 3, 10}, {unset, unset, 21, 10},
	} {
		got, err := (&consumeOptions{offset: c.offset, tail: c.tail}).narrow(span{10, 20}, c.committed)
		if (err != nil) != (c.want == outOfRange) || err == nil && got != (span{c.want, 20}) {
			t.Errorf("%+v: got %v, %v", c, got, err)
		}
	}
}

func TestRecordsWrittenAfterTheStartAreNotPrinted(t *testing.T) {
	remaining := spans{0: {0, 2}, 1: {0, 5}, 2: {0, 5}}
	taken := remaining.take([]*kgo.Record{{Offset: 1}, {Offset: 2}, {Partition: 1, Offset: 3}, {Partition: 2, Offset: 7}})
	if len(taken) != 2 || taken[0].Offset != 1 || taken[1].Offset != 3 {
		t.Errorf("took %+v", taken)
	}
	if diff := cmp.Diff([][]int32{{1}, {0, 2}}, [][]int32{remaining.open(), remaining.closed()}); diff != "" {
		t.Error(diff)
	}
}

func TestRecordsThatAreLoadingFromTheBucketAreNoGap(t *testing.T) {
	for _, isolation := range []kgo.IsolationLevel{kgo.ReadUncommitted(), kgo.ReadCommitted()} {
		if got := endOfGap(&kmsg.FetchResponseTopicPartition{HighWatermark: 10, LastStableOffset: 10}, 5, isolation, func() bool { return false }); got != 5 {
			t.Errorf("skipped to offset %d", got)
		}
	}
}

func TestAGapEndsWhereTheLogContinues(t *testing.T) {
	local := func() bool { return true }
	batch := func(records ...kmsg.Record) []byte {
		b := kmsg.RecordBatch{FirstOffset: 4, Magic: 2, LastOffsetDelta: 3, NumRecords: int32(len(records))}
		for _, record := range records {
			record.Length = int32(len(record.AppendTo(nil)) - 1)
			b.Records = record.AppendTo(b.Records)
		}
		raw := b.AppendTo(nil)
		binary.BigEndian.PutUint32(raw[8:], uint32(len(raw)-12))
		binary.BigEndian.PutUint32(raw[17:], crc32.Checksum(raw[21:], crc32.MakeTable(crc32.Castagnoli)))
		return raw
	}
	for want, response := range map[int64]kmsg.FetchResponseTopicPartition{
		10: {HighWatermark: 10},
		8:  {HighWatermark: 10, RecordBatches: batch()},
		6:  {HighWatermark: 10, RecordBatches: batch(kmsg.Record{OffsetDelta: 2})},
		5:  {HighWatermark: 10, ErrorCode: kerr.NotLeaderForPartition.Code},
	} {
		if got := endOfGap(&response, 5, kgo.ReadUncommitted(), local); got != want {
			t.Errorf("got %d, want %d", got, want)
		}
	}
	if got := endOfGap(&kmsg.FetchResponseTopicPartition{HighWatermark: 10, LastStableOffset: 7}, 5, kgo.ReadCommitted(), local); got != 7 {
		t.Errorf("got %d, want the last stable offset", got)
	}
}

func TestOnlyRawOutputHasControlCharacters(t *testing.T) {
	const value = "grüß\x1b[2J\u009b\x7f\u202e\U000e0001\n"
	record := &kgo.Record{
		Partition: 1, Offset: 2, Timestamp: time.UnixMilli(1500), Key: []byte{0xff}, Value: []byte(value),
		Headers: []kgo.RecordHeader{{Key: "a\t", Value: []byte{}}, {Key: "b"}},
	}
	render := func(p printer) string {
		var out strings.Builder
		p.out = &out
		if err := p.print([]*kgo.Record{record}); err != nil {
			t.Fatal(err)
		}
		return out.String()
	}
	if got := render(printer{raw: true}); got != value+"\n" {
		t.Errorf("raw: %q", got)
	}
	want := strings.Join([]string{"1", "2", "1970-01-01T00:00:01.500Z", `\xff`, `a\t=,b=null`, `grüß\x1b[2J\u009b\x7f\u202e\U000e0001\n`}, "\t") + "\n"
	if got := render(printer{fields: fieldNames}); got != want {
		t.Errorf("text: %q, want %q", got, want)
	}
	for _, format := range []session.Format{session.JSON, session.YAML} {
		if got := render(printer{format: format}); strings.ContainsFunc(got, func(r rune) bool { return r != '\n' && unicode.IsControl(r) }) {
			t.Errorf("%s: %q", format, got)
		}
	}
	var decoded Record
	if err := json.Unmarshal([]byte(render(printer{format: session.JSON})), &decoded); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(Record{
		Partition: 1, Offset: 2, Timestamp: "1970-01-01T00:00:01.500Z", KeyBase64: []byte{0xff}, Value: new(value),
		Headers: []Header{{Key: "a\t", Value: new("")}, {Key: "b"}},
	}, decoded); diff != "" {
		t.Error(diff)
	}
}

func TestInvalidFlagsFailBeforeConnecting(t *testing.T) {
	for args, want := range map[string]string{
		"produce":                               "expected 1 argument",
		"produce a/b":                           "invalid topic name",
		"produce __consumer_offsets":            "only brokers write",
		"produce t -H novalue":                  "NAME=VALUE",
		"produce t -p -1":                       "0 or more",
		"produce t -p 4294967296":               "0 or more",
		"consume t --count 0":                   "at least 1",
		"consume t --show size":                 "no field",
		"consume t --from-beginning=false":      "--tail=0",
		"consume t -g g --tail 1":               "committed offsets",
		"consume t -g g -f -p 0":                "assigns the partitions",
		"consume t -g g -f --group-protocol=v2": "classic or consumer",
		"consume t --group-protocol=consumer":   "needs --group and --follow",
		"consume t --ack reject":                "needs --queue",
		"consume t --queue=":                    "needs the name",
		"consume t --queue q -g g":              "combined with --group",
		"consume t --queue q --tail 1":          "combined with --tail",
		"consume t --queue q --ack renew":       "accept, release or reject",
		"consume t --queue q --ack release -c2": "needs --count 1",
		"consume t --queue q":                   "needs --count or --ack accept",
		"consume t --queue q -f":                "needs --count or --ack accept",
		"consume t --queue q --ack reject":      "needs --count,",

		"consume t -k a -g g":                                 "--key cannot be combined with --group",
		"consume t -H a=b --queue q":                          "--header cannot be combined with --group or --queue",
		"consume t -H a":                                      "NAME=VALUE",
		"consume t --from-timestamp 1h --to-timestamp 2h":     "must be before",
		"consume t --from-timestamp 2026-01-31T12:00:00":      "use a time such as",
		"consume t --from-timestamp 1769860800":               "Unix milliseconds",
		"consume t --to-timestamp 1h -f":                      "--follow has no end",
		"consume t --max-lateness 1m":                         "needs --to-timestamp",
		"consume t --partitioner crc32 --key=":                "not empty",
		"consume t --partitioner crc32 -k a -p 0":             "combined with --partition",
		"consume t --partitioner md5 -k a":                    "crc32 (librdkafka)",
		"produce t --input-format yaml":                       "text or json",
		"produce t --input-format json -K :":                  "combined with --key-separator",
		"produce t --keep partition":                          "needs --input-format json",
		"produce t --input-format json --keep offset":         "partition and timestamp",
		"produce t --input-format json --keep partition -p 0": "combined with --partition",
	} {
		s := session.New("highwater", genericiooptions.IOStreams{Out: io.Discard, ErrOut: io.Discard})
		root := &cobra.Command{SilenceErrors: true, SilenceUsage: true}
		root.AddCommand(ProduceCommand(s), ConsumeCommand(s))
		root.SetArgs(append(strings.Fields(args), "--kubeconfig", t.TempDir()+"/missing"))
		if err := root.ExecuteContext(t.Context()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error with %q", args, err, want)
		}
	}
}
