package records

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/pkg/topicconfig"
)

func TestLinesBecomeRecords(t *testing.T) {
	var got [][2][]byte
	var last input
	for last = range (lineFormat{keySeparator: "::", nullMarker: "NULL"}).parse(t.Context(), lines(strings.NewReader("\ufeffa::1::2\r\n::\nb::NULL\nNULL::\xff\n\r\nno separator\nc::3"))) {
		if last.err == nil {
			got = append(got, [2][]byte{last.record.Key, last.record.Value})
		}
	}
	if diff := cmp.Diff([][2][]byte{{[]byte("a"), []byte("1::2")}, {{}, {}}, {[]byte("b"), nil}, {nil, {0xff}}}, got); diff != "" {
		t.Error(diff)
	}
	if last.line != 6 || last.err == nil {
		t.Errorf("the input ended with %+v, want an error on line 6", last)
	}
}

func TestUTF16InputIsDecoded(t *testing.T) {
	in := <-(lineFormat{}).parse(t.Context(), lines(strings.NewReader("\xff\xfe\xe4\x00\r\x00\n\x00")))
	if in.err != nil || string(in.record.Value) != "ä" {
		t.Errorf("got %+v, want the value ä", in)
	}
}

func TestCarriageReturnIsDataUnlessItEndsEveryLine(t *testing.T) {
	for text, want := range map[string][]string{"a\rb\nc\rd": {"a\rb", "c\rd"}, "a\r": {"a"}, "a\rb\r": nil} {
		var got []string
		for line, err := range lines(strings.NewReader(text)) {
			if err == nil {
				got = append(got, line)
			} else if want != nil || !strings.Contains(err.Error(), "carriage returns") {
				t.Errorf("%q: %v", text, err)
			}
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%q (-want +got):\n%s", text, diff)
		}
	}
}

func TestOverlongLineIsAnError(t *testing.T) {
	in := <-(lineFormat{}).parse(t.Context(), lines(strings.NewReader(strings.Repeat("x", maxLineBytes+3))))
	if in.err == nil || !strings.Contains(in.err.Error(), "longer than 16 MiB") {
		t.Errorf("got %v, want an error that names the limit", in.err)
	}
}

func partitionsWithLeaders(leaders ...int32) kadm.PartitionDetails {
	partitions := kadm.PartitionDetails{}
	for id, leader := range leaders {
		partitions[int32(id)] = kadm.PartitionDetail{Topic: "orders", Partition: int32(id), Leader: leader, Replicas: []int32{2, 1, 0}, ISR: []int32{0, 1, 2}}
	}
	return partitions
}

// The hashes are those that Apache Kafka's Utils.murmur2 returns.
func TestKeysSelectTheSamePartitionAsInJava(t *testing.T) {
	partitions := partitionsWithLeaders(make([]int32, 997)...)
	for key, hash := range map[string]int32{"21": -973932308, "foobar": -790332482, "abc": 479470107} {
		p := partitioner{selected: unset}
		if got, want := p.choose(&kgo.Record{Key: []byte(key)}, partitions), hash&0x7fffffff%997; got != want {
			t.Errorf("key %q selects partition %d, want %d", key, got, want)
		}
	}
}

func TestRecordsWithoutAKeyStickToPartitionsWithALeader(t *testing.T) {
	p, partitions := partitioner{selected: unset}, partitionsWithLeaders(0, -1, 0)
	var got []int32
	for range 5 {
		got = append(got, p.choose(&kgo.Record{Value: make([]byte, stickyBytes/2)}, partitions))
	}
	if diff := cmp.Diff([]int32{0, 0, 2, 2, 0}, got); diff != "" {
		t.Error(diff)
	}
}

func TestAStallIsExplainedOnlyByAPendingPartition(t *testing.T) {
	partitions := partitionsWithLeaders(0, 0, -1)
	shrunk := partitions[1]
	shrunk.ISR = []int32{0}
	partitions[1] = shrunk
	if err := belowMinISR(map[int]int32{1: 0, 2: 2}, partitions, 5); err != nil {
		t.Errorf("min ISR is capped at the replication factor, but got: %v", err)
	}
	want := "partition orders-1 has 1 in-sync replica and needs 2 (min.insync.replicas); brokers out of sync: 1,2"
	if err := belowMinISR(map[int]int32{1: 0, 2: 1}, partitions, 2); err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
	if err := timeoutCause(map[int]int32{1: 2}, partitions); err.Error() != "partition orders-2 has no leader" {
		t.Error(err)
	}
}

func TestRecordsThatTheLeaderWouldRejectAreNotSent(t *testing.T) {
	config := topicconfig.Values{MaxMessageBytes: 100, Compact: true}
	if err := checkRecord(&kgo.Record{Key: []byte{}, Value: make([]byte, 32)}, config); err != nil {
		t.Error(err)
	}
	for want, record := range map[string]*kgo.Record{"needs a key": {}, "max.message.bytes is 100": {Key: []byte{}, Value: make([]byte, 33)}} {
		if err := checkRecord(record, config); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}
