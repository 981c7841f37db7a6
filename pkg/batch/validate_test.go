package batch

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"runtime"
	"slices"
	"testing"

	"github.com/highwater-io/highwater/pkg/compression"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/membudget"
)

var testRules = Rules{NowMs: 5000, TimestampAfterMaxMs: 1000}

// timed returns a batch with one keyless record per timestamp.
func timed(timestamps ...int64) []byte {
	b := NewBuilder(0, -1, timestamps[0])
	for _, ts := range timestamps {
		b.AppendAt(ts, nil, []byte("a value"), RecordHeader{Key: "h"})
	}
	return b.Build()
}

func withHeader(raw []byte, change func(*Header)) []byte {
	h, _ := ParseHeader(raw)
	change(&h)
	return setLengthAndCRC(append(h.appendTo(nil), raw[HeaderSize:]...))
}

// withRecord returns a batch of one record with the given encoding, not including its length.
func withRecord(record ...byte) []byte {
	return setLengthAndCRC(slices.Concat(timed(1)[:HeaderSize], []byte{byte(2 * len(record))}, record))
}

func TestValidateCorrectsTheHeader(t *testing.T) {
	for name, change := range map[string]func(*Header){
		"correct":        func(*Header) {},
		"last timestamp": func(h *Header) { h.MaxTimestamp = 100 },
		"unset":          func(h *Header) { h.MaxTimestamp = -1 },
		"far future":     func(h *Header) { h.MaxTimestamp = math.MaxInt64 },
		"LogAppendTime":  func(h *Header) { h.Attributes |= attrLogAppendTime; h.MaxTimestamp = 1 },
		"delete horizon": func(h *Header) { h.Attributes |= attrDeleteHorizon },
	} {
		for _, c := range codecs {
			want := packed(t, timed(3000, 6000, 100), c.c, c.framed)
			got, err := Validate(withHeader(want, change), testRules, nil)
			if h, _ := ParseHeader(want); err != nil || !bytes.Equal(got.Bytes(), want) || got.Header() != h {
				t.Errorf("%s, %s: header %+v, error %v", name, c.name, got.Header(), err)
			}
		}
	}
}

func TestValidateRejectsMalformedRecords(t *testing.T) {
	counted := func(n int32) []byte {
		return withHeader(timed(1, 2, 3), func(h *Header) { h.NumRecords, h.LastOffsetDelta = n, n-1 })
	}
	for _, c := range codecs {
		pack := func(raw []byte) []byte { return packed(t, raw, c.c, c.framed) }
		good := pack(withRecord(0, 0, 0, 1, 1, 0))
		if _, err := Validate(good, testRules, nil); err != nil {
			t.Fatalf("%s: %v", c.name, err)
		}
		for name, raw := range map[string][]byte{
			"count too low":         pack(counted(2)),
			"count too high":        pack(counted(4)),
			"negative count":        withHeader(good, func(h *Header) { h.NumRecords = -1 }),
			"offset delta":          pack(withRecord(0, 0, 2, 1, 1, 0)),
			"key exceeds record":    pack(withRecord(0, 0, 0, 20, 1, 0)),
			"key length -2":         pack(withRecord(0, 0, 0, 3, 1, 0)),
			"negative header count": pack(withRecord(0, 0, 0, 1, 1, 1)),
			"null header key":       pack(withRecord(0, 0, 0, 1, 1, 2, 1, 1)),
			"padded record":         pack(withRecord(0, 0, 0, 1, 1, 0, 0)),
			"6-byte varint":         pack(withRecord(0, 0, 0x80, 0x80, 0x80, 0x80, 0x80, 0, 1, 1, 0)),
			"truncated stream":      setLengthAndCRC(bytes.Clone(good[:len(good)-1])),
			"trailing bytes":        setLengthAndCRC(append(bytes.Clone(good), 0, 0, 0)),
			"other codec":           withHeader(good, func(h *Header) { h.Attributes = (h.Attributes + 1) % 5 }),
		} {
			if _, err := Validate(raw, testRules, nil); !errors.Is(err, ErrInvalid) {
				t.Errorf("%s, %s: error %v", name, c.name, err)
			}
		}
	}
}

func TestValidateAppliesTopicRules(t *testing.T) {
	future := withHeader(timed(1, 6001, 1), func(h *Header) { h.MaxTimestamp = 1 })
	ageLimited := Rules{NowMs: 5000, LimitAge: true, TimestampBeforeMaxMs: 1000}
	corrupt := timed(1)
	corrupt[posMaxTimestamp] ^= 1
	for name, c := range map[string]struct {
		raw   []byte
		rules Rules
		want  error
	}{
		"future record":                {future, testRules, ErrTimestamp},
		"no limit":                     {future, Rules{TimestampAfterMaxMs: -1}, nil},
		"largest limit":                {future, Rules{NowMs: 5000, TimestampAfterMaxMs: math.MaxInt64}, nil},
		"smallest timestamp":           {timed(math.MinInt64), testRules, nil},
		"LogAppendTime topic":          {future, Rules{LogAppendTime: true}, nil},
		"LogAppendTime batch":          {withHeader(future, func(h *Header) { h.Attributes |= attrLogAppendTime }), Rules{LogAppendTime: true}, ErrTimestamp},
		"at the age limit":             {timed(4000), ageLimited, nil},
		"too old":                      {timed(4000, 3999), ageLimited, ErrTimestamp},
		"oldest":                       {timed(math.MinInt64), ageLimited, ErrTimestamp},
		"no timestamp":                 {timed(-1), ageLimited, nil},
		"old on a LogAppendTime topic": {timed(1), Rules{NowMs: 5000, LimitAge: true, LogAppendTime: true}, nil},
		"no key":                       {timed(0), Rules{RequireKeys: true}, ErrNoKey},
		"checksum is not corrected":    {corrupt, testRules, ErrCRC},
	} {
		if _, err := Validate(bytes.Clone(c.raw), c.rules, nil); !errors.Is(err, c.want) {
			t.Errorf("%s: error %v, want %v", name, err, c.want)
		}
	}
}

func TestValidateDoesNotAllocatePerRecord(t *testing.T) {
	for _, c := range codecs {
		raw := packed(t, timed(make([]int64, 20_000)...), c.c, c.framed)
		// The race detector empties pools at random, so the bound allows for a new decoder.
		if n := testing.AllocsPerRun(5, func() {
			if _, err := Validate(raw, testRules, nil); err != nil {
				t.Fatal(err)
			}
		}); n > 100 {
			t.Errorf("%s: %.0f allocations", c.name, n)
		}
	}
}

func TestRewriterStreamsHugeKeys(t *testing.T) {
	const size = 16 << 20
	key, other := make([]byte, size), append(make([]byte, size-1), 1)
	raw := packed(t, NewBuilder(0, 0, 1).Append(key, []byte("a")).Append(other, []byte("b")).Append(key, []byte("c")).Build(), Gzip, false)
	h, _ := ParseHeader(raw)
	w := Rewriter{Job: compression.NewLimiter(membudget.NewPool(size), 1).BackgroundJob(t.Context())}
	seen := map[string]int{}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	res, err := w.Rewrite(raw, h, Filter{Keep: func(r *RecordView) bool {
		seen[string(r.Key)]++
		return seen[string(r.Key)] == 1
	}})
	runtime.ReadMemStats(&after)
	if allocated := after.TotalAlloc - before.TotalAlloc; err != nil || allocated > size {
		t.Fatalf("allocated %d bytes, error %v", allocated, err)
	}
	if got := unpack(t, res.Batch); len(got) != 2 || !bytes.Equal(got[0].Key, key) || !bytes.Equal(got[1].Key, other) {
		t.Fatalf("kept %d records, want the first 2 unchanged", len(got))
	}
}

// FuzzValidate checks accepted batches against Records, which has its own record parser.
func FuzzValidate(f *testing.F) {
	for _, c := range codecs {
		f.Add(packed(f, timed(3000, 6000, 100), c.c, c.framed))
	}
	pool := membudget.NewPool(16 << 20)
	limiter := compression.NewLimiter(pool, 1)
	f.Fuzz(func(t *testing.T, data []byte) {
		raw := bytes.Clone(data)
		if len(raw) >= HeaderSize {
			setLengthAndCRC(raw)
		}
		valid, err := Validate(raw, testRules, limiter.BackgroundJob(t.Context()))
		if pool.Used() != 0 {
			t.Fatalf("%d bytes are still reserved", pool.Used())
		}
		if err != nil {
			return
		}
		largest := int64(-1)
		for i, r := range unpack(t, raw) {
			if largest = max(largest, r.Timestamp); r.Offset != ident.Offset(i) {
				t.Fatalf("record %d has offset %d", i, r.Offset)
			}
		}
		if h, _ := ParseHeader(raw); h != valid.Header() || h.MaxTimestamp != largest || largest > 6000 {
			t.Fatalf("header %+v, largest timestamp %d", h, largest)
		}
	})
}

func BenchmarkValidate(b *testing.B) {
	builder := NewBuilder(0, -1, 1)
	for i := range 1000 {
		builder.Append(nil, fmt.Appendf(nil, `{"id":%20d,"status":"shipped","carrier":"postal","ref":"%024x"}`, i, uint64(i)*0x9e3779b97f4a7c15))
	}
	limiter := compression.NewLimiter(membudget.NewPool(64<<20), 1)
	for _, c := range codecs {
		b.Run(c.name, func(b *testing.B) {
			raw := packed(b, builder.Build(), c.c, c.framed)
			b.SetBytes(int64(builder.Size()))
			b.ReportAllocs()
			job := limiter.BackgroundJob(b.Context())
			for b.Loop() {
				if _, err := Validate(raw, testRules, job); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
