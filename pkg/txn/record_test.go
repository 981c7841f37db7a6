package txn

import (
	"reflect"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/batch"
)

func TestRecordsHaveTaggedFieldsOnlyIfTheLevelOrTheClientHasThem(t *testing.T) {
	for _, c := range []struct {
		level, client Version
		want          int16
	}{{TV0, TV0, 0}, {TV0, TV2, 1}, {TV1, TV0, 1}, {TV2, TV2, 1}} {
		var v kmsg.TxnMetadataValue
		e, err := decodeValue(v.AppendTo(nil))
		if err != nil {
			t.Fatal(err)
		}
		e.version = c.client
		if err := v.ReadFrom(encodeValue(e, c.level)); err != nil || v.Version != c.want {
			t.Errorf("%+v: version %d, error %v", c, v.Version, err)
		}
	}
}

func TestLoadFailsOnAnUnreadableValueAndSkipsOtherTypes(t *testing.T) {
	valid := (&kmsg.TxnMetadataValue{}).AppendTo(nil)
	for want, record := range map[string]batch.Record{
		"":                       {Key: []byte{0, 9}, Value: []byte{1}},
		"key":                    {Key: []byte{0, 0, 0, 5, 'a'}, Value: valid},
		`transactional id "app"`: {Key: encodeKey(testID), Value: valid[:len(valid)-1]},
		"unsupported version 2":  {Key: encodeKey(testID), Value: []byte{0, 2}},
		"invalid state 9":        {Key: encodeKey(testID), Value: (&kmsg.TxnMetadataValue{State: 9}).AppendTo(nil)},
	} {
		err := NewShard(newHarness(t).config()).Load(batch.NewBuilder(0, 0, 0).Append(record.Key, record.Value).Build())
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("error %v, want %q", err, want)
		}
	}
}

func FuzzDecodeValue(f *testing.F) {
	f.Add((&kmsg.TxnMetadataValue{}).AppendTo(nil))
	f.Add((&kmsg.TxnMetadataValue{Version: 1, State: prepareCommit, ClientTransactionVersion: 2, Topics: encodeTopics([]Partition{orders, payments})}).AppendTo(nil))
	f.Fuzz(func(t *testing.T, value []byte) {
		e, err := decodeValue(value)
		if err != nil {
			return
		}
		if again, err := decodeValue(encodeValue(e, TV2)); err != nil || !reflect.DeepEqual(again, e) {
			t.Errorf("%+v was read back as %+v, error %v", e, again, err)
		}
	})
}
