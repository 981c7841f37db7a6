package batch

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/highwater-io/highwater/pkg/compression"
	"github.com/highwater-io/highwater/pkg/membudget"
)

// events returns an idempotent producer's batch of compressible records.
func events(n int) []byte {
	random := rand.New(rand.NewPCG(1, 2))
	b := NewBuilder(0, -1, 3000).Producer(7, 2, 40)
	for i := range n {
		value := fmt.Appendf(nil, `{"user":%d,"page":"/item/%d","tags":%v}`, random.IntN(50), random.IntN(300), random.Perm(6))
		b.AppendAt(int64(3000-i%7), []byte("key"), value, RecordHeader{Key: "h"})
	}
	return b.Build()
}

func noise(n int) []byte {
	value := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{}).Read(value)
	return NewBuilder(0, -1, 1000).Append(nil, value).Build()
}

func recompressed(t testing.TB, raw []byte, target Target, maxBytes int, job *compression.Job) (Validated, error) {
	t.Helper()
	rules := Rules{MaxBytes: maxBytes, TimestampAfterMaxMs: -1, Compression: target}
	valid, err := Validate(raw, rules, job)
	if err != nil {
		t.Fatal(err)
	}
	return valid.Recompress(rules, job)
}

func TestRecompressChangesOnlyTheCodec(t *testing.T) {
	pool := membudget.NewPool(64 << 20)
	limiter := compression.NewLimiter(pool, 1)
	for _, plain := range [][]byte{withRecord(0, 0, 0, 1, 1, 0), events(2000), noise(200 << 10)} {
		want, _ := ParseHeader(plain)
		for _, from := range codecs {
			raw := packed(t, plain, from.c, from.framed)
			for to := range Zstd + 1 {
				got, err := recompressed(t, raw, Target{Enabled: true, Codec: to}, 0, limiter.BackgroundJob(t.Context()))
				if err != nil {
					t.Fatalf("%s to %s: %v", from.name, to, err)
				}
				h, _ := ParseHeader(got.Bytes())
				want.Attributes, want.Length, want.CRC = int16(to), h.Length, h.CRC
				if h != want || got.Header() != want || !reflect.DeepEqual(unpack(t, got.Bytes()), unpack(t, plain)) {
					t.Errorf("%s to %s: the records differ, or header %+v is not %+v", from.name, to, h, want)
				}
				if _, err := Validate(got.Bytes(), Rules{TimestampAfterMaxMs: -1}, nil); err != nil {
					t.Errorf("%s to %s: Kafka's clients could not read it: %v", from.name, to, err)
				}
				if to == Snappy && from.c != Snappy && !compression.IsXerial(got.Bytes()[HeaderSize:]) {
					t.Errorf("%s to snappy: not in Kafka's framing", from.name)
				}
				if charged := pool.Used(); to != from.c && charged < int64(h.Size()) {
					t.Errorf("%s to %s: %d bytes are charged for a batch of %d", from.name, to, charged, h.Size())
				}
				if got.Release(); pool.Used() != 0 {
					t.Fatalf("%s to %s: %d bytes remain reserved", from.name, to, pool.Used())
				}
			}
		}
	}
}

func TestRecompressCostsNothingIfTheCodecStays(t *testing.T) {
	raw := packed(t, events(10), Gzip, false)
	valid, err := Validate(raw, testRules, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, target := range []Target{{}, {Enabled: true, Codec: Gzip, Level: 9}} {
		allocations := testing.AllocsPerRun(100, func() {
			got, err := valid.Recompress(Rules{Compression: target}, nil)
			if err != nil || &got.Bytes()[0] != &raw[0] {
				t.Fatalf("%+v: the batch was copied, or %v", target, err)
			}
			got.Release()
		})
		if allocations != 0 {
			t.Errorf("%+v: %v allocations", target, allocations)
		}
	}
}

func TestRecompressUsesTheLevel(t *testing.T) {
	plain := events(2000)
	size := func(codec Compression, level int) int {
		got, err := recompressed(t, plain, Target{Enabled: true, Codec: codec, Level: level}, 0, nil)
		if err != nil {
			t.Fatalf("%s level %d: %v", codec, level, err)
		}
		defer got.Release()
		if body, err := decompress(got.Bytes(), got.Header()); err != nil || !bytes.Equal(body, plain[HeaderSize:]) {
			t.Fatalf("%s level %d: the records differ, or %v", codec, level, err)
		}
		return len(got.Bytes())
	}
	for codec, levels := range map[Compression][]int{Gzip: {1, -1, 9}, LZ4: {9, 17}, Zstd: {-131072, 22}} {
		for i := 1; i < len(levels); i++ {
			if weak, strong := size(codec, levels[i-1]), size(codec, levels[i]); strong >= weak {
				t.Errorf("%s: %d bytes at level %d, %d at level %d", codec, weak, levels[i-1], strong, levels[i])
			}
		}
	}
	for level := 1; level <= 17; level++ {
		size(LZ4, level)
	}
}

func TestRecompressAppliesLimitsToTheResult(t *testing.T) {
	pool := membudget.NewPool(16 << 20)
	limiter := compression.NewLimiter(pool, 1)
	small, large := events(100), NewBuilder(0, -1, 1000).Append(nil, make([]byte, 5<<20)).Build()
	for name, c := range map[string]struct {
		raw      []byte
		target   Target
		maxBytes int
		want     string
	}{
		"at max.message.bytes":       {packed(t, small, Gzip, false), Target{Codec: None}, len(small), ""},
		"above max.message.bytes":    {packed(t, small, Gzip, false), Target{Codec: None}, len(small) - 1, "raise max.message.bytes"},
		"grown by the framing":       {noise(1000), Target{Codec: Snappy}, len(noise(1000)), "raise max.message.bytes"},
		"above the memory limit":     {packed(t, large, Zstd, false), Target{Codec: None}, 0, "raise the node's memory limit"},
		"large only in the stream":   {packed(t, large, Zstd, false), Target{Codec: LZ4}, 1 << 20, ""},
		"zstd 22 with little memory": {small, Target{Codec: Zstd, Level: 22}, 0, ""},
	} {
		c.target.Enabled = true
		got, err := recompressed(t, c.raw, c.target, c.maxBytes, limiter.BackgroundJob(t.Context()))
		if c.want == "" && err != nil || c.want != "" && (!errors.Is(err, ErrTooLarge) || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: error %v, want %q", name, err, c.want)
		}
		if got.Release(); pool.Used() != 0 {
			t.Fatalf("%s: %d bytes remain reserved", name, pool.Used())
		}
	}
}

func TestRecompressEndsWithItsJob(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	job := compression.NewLimiter(membudget.NewPool(16<<20), 1).BackgroundJob(ctx)
	if _, err := recompressed(t, events(1), Target{Enabled: true, Codec: Gzip}, 0, job); !errors.Is(err, compression.ErrBusy) {
		t.Errorf("error %v", err)
	}
}

// BenchmarkRecompress validates an uncompressed batch of about 64 KiB and converts it at Kafka's default levels.
func BenchmarkRecompress(b *testing.B) {
	plain := events(1000)
	limiter := compression.NewLimiter(membudget.NewPool(64<<20), 1)
	for _, target := range []Target{{}, {true, Gzip, -1}, {true, Snappy, 0}, {true, LZ4, 9}, {true, Zstd, 3}} {
		b.Run(target.Codec.String(), func(b *testing.B) {
			b.SetBytes(int64(len(plain)))
			b.ReportAllocs()
			for b.Loop() {
				got, err := recompressed(b, plain, target, 1<<20, limiter.BackgroundJob(b.Context()))
				if err != nil {
					b.Fatal(err)
				}
				got.Release()
			}
		})
	}
}
