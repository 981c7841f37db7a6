package batch

import (
	"bytes"
	"errors"
	"maps"
	"slices"
	"testing"

	"github.com/highwater-io/highwater/pkg/ident"
)

func validateStored(t *testing.T, raw []byte) error {
	t.Helper()
	one, _, h, err := Next(bytes.Clone(raw))
	if err != nil {
		t.Fatal(err)
	}
	if err = ValidateStored(one, h, nil); !bytes.Equal(one, raw) {
		t.Error("ValidateStored changed the batch")
	}
	return err
}

// withOddOffsets returns the batch as compaction leaves it after removing the records at even offsets.
func withOddOffsets(t *testing.T, raw []byte) []byte {
	t.Helper()
	h, _ := ParseHeader(raw)
	result, err := new(Rewriter).Rewrite(raw, h, Filter{Keep: func(r *RecordView) bool { return r.Offset%2 == 1 }, DeleteHorizonMs: 1 << 40})
	if err != nil {
		t.Fatal(err)
	}
	return result.Batch
}

func checksumsOf(t *testing.T, raw []byte) map[ident.Offset]uint32 {
	t.Helper()
	h, _ := ParseHeader(raw)
	all := map[ident.Offset]uint32{}
	if err := Checksums(raw, h, nil, func(offset ident.Offset, checksum uint32) { all[offset] = checksum }); err != nil {
		t.Fatal(err)
	}
	return all
}

func TestValidateStoredAcceptsWhatALogCanHold(t *testing.T) {
	emptied := func(raw []byte) []byte {
		h, _ := ParseHeader(raw)
		return h.Emptied(nil)
	}
	commit := Marker{ProducerID: 4, Commit: true}.Batch(5)
	stored := map[string][]byte{
		"transactional":  NewBuilder(9, 0, 5).Producer(4, 0, 0).Transactional().Append(nil, nil).Build(),
		"commit marker":  commit,
		"abort marker":   Marker{ProducerID: 4}.Batch(5),
		"emptied batch":  emptied(story(9)),
		"emptied marker": emptied(commit),
	}
	for _, c := range codecs {
		stored[c.name] = packed(t, story(9), c.c, c.framed)
		stored["compacted "+c.name] = withOddOffsets(t, stored[c.name])
	}
	for name, raw := range stored {
		if err := validateStored(t, raw); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestValidateStoredRejectsCorruptBatches(t *testing.T) {
	flipped := story(3)
	flipped[len(flipped)-1] ^= 1
	control := func() *Builder { return NewBuilder(0, 0, 5).Producer(4, 0, -1).Transactional() }
	atDeltas := func(a, b byte) []byte { // They are zigzag encoded.
		return setLengthAndCRC(slices.Concat(timed(1, 1, 1)[:posNumRecords], []byte{0, 0, 0, 2, 12, 0, 0, a, 1, 1, 0, 12, 0, 0, b, 1, 1, 0}))
	}
	if err := validateStored(t, atDeltas(0, 4)); err != nil {
		t.Fatal(err)
	}
	corrupt := map[string][]byte{
		"checksum":                   flipped,
		"more records than offsets":  withHeader(story(3), func(h *Header) { h.LastOffsetDelta = 1 }),
		"transaction without an id":  NewBuilder(0, 0, 5).Transactional().Append(nil, nil).Build(),
		"negative producer epoch":    NewBuilder(0, 0, 5).Producer(4, -1, 0).Transactional().Append(nil, nil).Build(),
		"compressed marker":          packed(t, Marker{ProducerID: 4}.Batch(5), Gzip, false),
		"oversized marker":           control().AppendControl(Commit, make([]byte, maxControlBytes)).Build(),
		"control record without key": withHeader(control().Append(nil, nil).Build(), func(h *Header) { h.Attributes |= attrControl }),
	}
	for name, raw := range map[string][]byte{
		"count too low":      withHeader(story(3), func(h *Header) { h.NumRecords = 2 }),
		"count 0":            withHeader(story(3), func(h *Header) { h.NumRecords = 0 }),
		"count too high":     withHeader(story(3), func(h *Header) { h.NumRecords, h.LastOffsetDelta = 4, 9 }),
		"repeated offset":    atDeltas(2, 2),
		"descending offsets": atDeltas(4, 2),
		"negative offset":    atDeltas(1, 2),
		"offset beyond end":  atDeltas(0, 6),
		"key exceeds record": withRecord(0, 0, 0, 20, 1, 0),
	} {
		for _, c := range codecs {
			corrupt[name+", "+c.name] = packed(t, raw, c.c, c.framed)
		}
	}
	for name, raw := range corrupt {
		if err := validateStored(t, raw); !errors.Is(err, ErrCorrupt) {
			t.Errorf("%s: error %v", name, err)
		}
	}
	if err := validateStored(t, withHeader(story(3), func(h *Header) { h.Attributes |= 5 })); !errors.Is(err, ErrCompression) {
		t.Errorf("unknown codec: error %v", err)
	}
}

func TestChecksumsSurviveCompressionAndCompaction(t *testing.T) {
	const records = 3000 // They span several chunks of a decompressor.
	all := checksumsOf(t, story(records))
	odd := maps.Clone(all)
	if maps.DeleteFunc(odd, func(offset ident.Offset, _ uint32) bool { return offset%2 == 0 }); len(odd) != records/2 {
		t.Fatalf("%d checksums at odd offsets", len(odd))
	}
	for _, c := range codecs {
		raw := packed(t, story(records), c.c, c.framed)
		if !maps.Equal(checksumsOf(t, raw), all) || !maps.Equal(checksumsOf(t, withOddOffsets(t, raw)), odd) {
			t.Errorf("%s: the checksums have changed", c.name)
		}
	}
}

func TestChecksumsCoverWhatAConsumerSees(t *testing.T) {
	k, v := []byte("k"), []byte("v")
	record := func(timestampMs int64, key, value []byte, headers ...RecordHeader) []byte {
		return NewBuilder(7, 0, 1).AppendAt(timestampMs, key, value, headers...).Build()
	}
	seen := map[uint32]string{}
	for name, raw := range map[string][]byte{
		"original":     record(5, k, v),
		"timestamp":    record(6, k, v),
		"key":          record(5, v, v),
		"value":        record(5, k, k),
		"tombstone":    record(5, k, nil),
		"empty value":  record(5, k, []byte{}),
		"key in value": record(5, nil, []byte("kv")),
		"header":       record(5, k, v, RecordHeader{Key: "h"}),
		"header value": record(5, k, v, RecordHeader{Key: "h", Value: v}),
	} {
		checksum := checksumsOf(t, raw)[7]
		if other, taken := seen[checksum]; taken {
			t.Errorf("%s and %s have the same checksum", name, other)
		}
		seen[checksum] = name
	}
	stamped := withHeader(record(5, k, v), func(h *Header) { h.Attributes |= attrLogAppendTime; h.MaxTimestamp = 6 })
	if name := seen[checksumsOf(t, stamped)[7]]; name != "timestamp" {
		t.Errorf("a record with the LogAppendTime 6 has the checksum of %q", name)
	}
}

func FuzzValidatedStoredBatchHasAChecksumPerRecord(f *testing.F) {
	f.Add(Marker{ProducerID: 4}.Batch(5))
	for _, c := range codecs {
		f.Add(packed(f, story(4), c.c, c.framed))
	}
	f.Fuzz(func(t *testing.T, raw []byte) {
		if len(raw) < HeaderSize {
			return
		}
		one, _, h, err := Next(setLengthAndCRC(bytes.Clone(raw)))
		if err != nil || ValidateStored(one, h, nil) != nil || h.IsControl() || h.NumRecords == 0 {
			return
		}
		if n := len(checksumsOf(t, one)); n != int(h.NumRecords) {
			t.Fatalf("%d checksums for %d records", n, h.NumRecords)
		}
	})
}
