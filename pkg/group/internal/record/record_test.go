package record

import (
	"encoding/hex"
	"reflect"
	"testing"

	"github.com/highwater-io/highwater/pkg/ident"
)

// The expected bytes were written by the message classes of Apache Kafka 4.1.2, and 4.4.0 for assignment epochs.

func TestKeysHaveKafkasBytes(t *testing.T) {
	for want, key := range map[string]Key{
		"000100016700017400000003":                 {Offset, "g", "t", 3, 0},
		"2712000167000174000000030000000000000009": {ShareRun, "g", "t", 3, 9}, // Highwater's own
		"0002000167":           {ClassicGroup, "g", "", 0, 0},
		"0003000167":           {GroupEpoch, "g", "", 0, 0},
		"0004000167":           {PartitionMetadata, "g", "", 0, 0},
		"000500016700016d":     {Member, "g", "m", 0, 0},
		"0006000167":           {AssignmentEpoch, "g", "", 0, 0},
		"000700016700016d":     {TargetAssignment, "g", "m", 0, 0},
		"000800016700016d":     {CurrentAssignment, "g", "m", 0, 0},
		"00100001670003742e2a": {Regex, "g", "t.*", 0, 0},
	} {
		if got := hex.EncodeToString(key.Encode()); got != want {
			t.Errorf("%+v: got %s, want %s", key, got, want)
		}
		if decoded, err := DecodeKey(key.Encode()); err != nil || decoded != key {
			t.Errorf("%+v: decoded %+v, %v", key, decoded, err)
		}
	}
}

var (
	first, second = ident.UUID{1}, ident.UUID{2}

	kafkasValues = map[string]Value{
		"000000000005010008fffffffffffffffe": &GroupEpochValue{Epoch: 5, MetadataHash: -2},
		"00000002720263032f68030261026204742e2a0000012c0672616e676501000100": &MemberValue{
			RackID: new("r"), ClientID: "c", ClientHost: "/h", Topics: []string{"a", "b"}, Regex: "t.*", RebalanceTimeoutMillis: 300, Assignor: new("range"),
		},
		"00000269000263032f68020261010000012c00010011010000002d020672616e67650301020000": &MemberValue{
			InstanceID: new("i"), ClientID: "c", ClientHost: "/h", Topics: []string{"a"}, RebalanceTimeoutMillis: 300,
			Classic: &ClassicMember{SessionTimeoutMillis: 45, Protocols: []Protocol{{"range", []byte{1, 2}}}},
		},
		"00000000000400": &AssignmentEpochValue{Epoch: 4},
		"00000301000000000000000000000000000000030000000000000002000200000000000000000000000000000002000000010000": &TargetAssignmentValue{
			Partitions: []ident.TopicPartition{{Topic: first, Index: 0}, {Topic: first, Index: 2}, {Topic: second, Index: 1}},
		},
		"000000000004000000030102010000000000000000000000000000000200000000010005020000000202020000000000000000000000000000000200000001010005020000000300": &CurrentAssignmentValue{
			Epoch: 4, PreviousEpoch: 3, State: Unrevoked, Assigned: []ident.TopicPartition{{Topic: first}}, Revoking: []ident.TopicPartition{{Topic: second, Index: 1}},
			AssignedSince: []int32{2}, RevokingSince: []int32{3},
		},
		"000000000004000000030002010000000000000000000000000000000200000000010001000100": &CurrentAssignmentValue{
			Epoch: 4, PreviousEpoch: 3, Assigned: []ident.TopicPartition{{Topic: first}},
		},
		"0000020374310000000000000007000000000000000900": &RegexValue{Topics: []string{"t1"}, Version: 7, TimestampMillis: 9},
	}
)

func emptyLike(v Value) Value { return reflect.New(reflect.TypeOf(v).Elem()).Interface().(Value) }

func TestValuesHaveKafkasBytes(t *testing.T) {
	for want, value := range kafkasValues {
		encoded := Encode(value)
		if got := hex.EncodeToString(encoded); got != want {
			t.Errorf("%T: got %s, want %s", value, got, want)
		}
		decoded := emptyLike(value)
		if err := Decode(encoded, decoded); err != nil || !reflect.DeepEqual(decoded, value) {
			t.Errorf("%+v: decoded %+v, %v", value, decoded, err)
		}
		for n := range encoded {
			if Decode(encoded[:n], decoded) == nil {
				t.Errorf("%T: accepted the first %d of %d bytes", value, n, len(encoded))
			}
		}
	}
}

func TestCurrentAssignmentsOfKafkaAreDecoded(t *testing.T) {
	assigned, revoking := []ident.TopicPartition{{Topic: first}}, []ident.TopicPartition{{Topic: second, Index: 1}}
	for name, c := range map[string]struct {
		encoded string
		want    CurrentAssignmentValue
	}{
		"Kafka 4.1 has no epochs": {
			"00000000000400000003010201000000000000000000000000000000020000000000020200000000000000000000000000000002000000010000",
			CurrentAssignmentValue{Epoch: 4, PreviousEpoch: 3, State: Unrevoked, Assigned: assigned, Revoking: revoking},
		},
		"epochs are sorted with their partitions": {
			"000000000004000000030003020000000000000000000000000000000200000001010005020000000301000000000000000000000000000000020000000001000502000000020100",
			CurrentAssignmentValue{Epoch: 4, PreviousEpoch: 3, Assigned: append(assigned, revoking...), AssignedSince: []int32{2, 3}},
		},
	} {
		encoded, _ := hex.DecodeString(c.encoded)
		var got CurrentAssignmentValue
		if err := Decode(encoded, &got); err != nil || !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: decoded %+v, %v", name, got, err)
		}
	}
}

// FuzzDecode checks that whatever decodes can be encoded again without change.
func FuzzDecode(f *testing.F) {
	for _, value := range kafkasValues {
		f.Add(Encode(value))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		for _, kind := range kafkasValues {
			value, again := emptyLike(kind), emptyLike(kind)
			if Decode(b, value) != nil {
				continue
			}
			if err := Decode(Encode(value), again); err != nil || !reflect.DeepEqual(value, again) {
				t.Errorf("%+v became %+v, %v", value, again, err)
			}
		}
	})
}
