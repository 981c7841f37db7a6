package tierlog

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"reflect"
	"testing"

	"github.com/highwater-io/highwater/pkg/epoch"
)

var exampleSeed = Seed{Start: 3, Offset: 90, Epochs: []epoch.Entry{{Epoch: 1, Start: 3}, {Epoch: 4, Start: 50}}, Producers: []byte("producers")}

func TestParseSeedRejectsEveryTruncationAndChangedByte(t *testing.T) {
	data := exampleSeed.Encode()
	if got, err := ParseSeed(data); err != nil || !reflect.DeepEqual(got, exampleSeed) {
		t.Fatalf("got %+v, %v", got, err)
	}
	for i := range data {
		changed := bytes.Clone(data)
		changed[i] ^= 1
		for _, damaged := range [][]byte{data[:i], changed} {
			if _, err := ParseSeed(damaged); err == nil {
				t.Errorf("accepted %x", damaged)
			}
		}
	}
}

// FuzzParseSeed adds the right checksum, or no input would get past it.
func FuzzParseSeed(f *testing.F) {
	f.Add(exampleSeed.Encode()[4:])
	f.Add(Seed{Offset: -1}.Encode()[4:])
	f.Fuzz(func(t *testing.T, body []byte) {
		data := append(binary.BigEndian.AppendUint32(nil, crc32.Checksum(body, castagnoli)), body...)
		if s, err := ParseSeed(data); err == nil && (s.Start < 0 || !bytes.Equal(s.Encode(), data)) {
			t.Errorf("accepted %+v", s)
		}
	})
}
