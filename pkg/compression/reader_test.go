package compression

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/klauspost/compress/s2"
	"github.com/pierrec/lz4/v4"

	"github.com/highwater-io/highwater/pkg/membudget"
)

var formats = map[string]struct {
	codec  Codec
	xerial bool
}{"gzip": {Gzip, false}, "snappy": {Snappy, false}, "xerial": {Snappy, true}, "lz4": {LZ4, false}, "zstd": {Zstd, false}}

func compress(t *testing.T, codec Codec, xerial bool, plain []byte) []byte {
	t.Helper()
	w, err := NewWriter(nil, MaxBytes, codec, xerial)
	if err != nil {
		t.Fatal(err)
	}
	w.Append(plain)
	out, err := w.Finish()
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func decompressTo(w io.Writer, codec Codec, input []byte, options Options) error {
	var r Reader
	defer r.Close()
	err := r.Open(codec, input, options)
	for err == nil {
		var chunk []byte
		if chunk, err = r.Next(); errors.Is(err, io.EOF) {
			return nil
		}
		_, _ = w.Write(chunk)
	}
	return err
}

// zstdZeros returns a frame of n full RLE blocks that does not declare its size.
func zstdZeros(windowLog byte, n int) []byte {
	frame := append([]byte{0x28, 0xb5, 0x2f, 0xfd, 0, (windowLog - 10) << 3}, bytes.Repeat([]byte{2, 0, 0x10, 0}, n)...)
	frame[len(frame)-4] |= 1
	return frame
}

func lz4With(t *testing.T, option lz4.Option) []byte {
	t.Helper()
	var out bytes.Buffer
	w := lz4.NewWriter(&out)
	if err := w.Apply(option); err != nil {
		t.Fatal(err)
	}
	if _, err := w.Write(make([]byte, 1000)); errors.Join(err, w.Close()) != nil {
		t.Fatal("failed to compress")
	}
	return out.Bytes()
}

// The largest size makes gzip and LZ4 restart in a slot.
func TestRoundTripReleasesAllResources(t *testing.T) {
	plain, random := make([]byte, 8<<20), rand.New(rand.NewPCG(1, 2))
	for range 500 {
		plain[random.IntN(len(plain))] = byte(random.Uint32())
	}
	l := NewLimiter(membudget.NewPool(64<<20), 1)
	for name, f := range formats {
		for _, size := range []int{1, chunkBytes, 300_000, len(plain)} {
			input := compress(t, f.codec, f.xerial, plain[:size])
			var got bytes.Buffer
			if err := decompressTo(&got, f.codec, input, Options{Job: l.BackgroundJob(t.Context()), Strict: true}); err != nil || !bytes.Equal(got.Bytes(), plain[:size]) {
				t.Errorf("%s, %d bytes: got %d bytes, error %v", name, size, got.Len(), err)
			}
			if err := decompressTo(io.Discard, f.codec, input[:len(input)-1], Options{Job: l.BackgroundJob(t.Context())}); err == nil || IsLimit(err) {
				t.Errorf("%s, %d bytes, truncated: error %v", name, size, err)
			}
			if l.codecs.Used() != 0 || len(l.slots) != 0 {
				t.Fatalf("%s, %d bytes: %d bytes and %d slots are still held", name, size, l.codecs.Used(), len(l.slots))
			}
		}
	}
}

func TestMemoryIsCheckedBeforeItIsAllocated(t *testing.T) {
	const capacity = 8 << 20
	zeros := make([]byte, 2*capacity)
	for name, c := range map[string]struct {
		codec Codec
		input []byte
		want  error
	}{
		"zstd of 120 MiB":               {Zstd, zstdZeros(21, 960), nil},
		"zstd above MaxBytes":           {Zstd, zstdZeros(21, 1025), ErrTooLarge},
		"huge window, little content":   {Zstd, zstdZeros(27, 2), nil},
		"huge window, huge content":     {Zstd, zstdZeros(27, 960), ErrTooLarge},
		"huge window in a second frame": {Zstd, slices.Concat(zstdZeros(17, 1), zstdZeros(26, 900)), ErrTooLarge},
		"gzip":                          {Gzip, compress(t, Gzip, false, zeros), nil},
		"framed snappy":                 {Snappy, compress(t, Snappy, true, zeros), nil},
		"raw snappy":                    {Snappy, compress(t, Snappy, false, zeros), ErrTooLarge},
		"small LZ4 blocks":              {LZ4, compress(t, LZ4, false, zeros), nil},
		"large LZ4 blocks":              {LZ4, lz4With(t, lz4.BlockSizeOption(lz4.Block4Mb)), ErrTooLarge},
	} {
		job := NewLimiter(membudget.NewPool(capacity), 1).BackgroundJob(t.Context())
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		err := decompressTo(io.Discard, c.codec, c.input, Options{Job: job, Strict: true})
		runtime.ReadMemStats(&after)
		if allocated := after.TotalAlloc - before.TotalAlloc; !errors.Is(err, c.want) || allocated > capacity/2 {
			t.Errorf("%s: allocated %d bytes; error %v, want %v", name, allocated, err, c.want)
		}
	}
}

func TestStrictRejectsOnlyWhatJavaCannotRead(t *testing.T) {
	frame := lz4With(t, lz4.BlockChecksumOption(true))
	for name, c := range map[string]struct {
		codec    Codec
		input    []byte
		portable bool
	}{
		"LZ4 block checksums": {LZ4, frame, true},
		"LZ4 content size":    {LZ4, lz4With(t, lz4.SizeOption(1000)), true},
		"2 LZ4 frames":        {LZ4, slices.Concat(frame, frame), false},
		"legacy LZ4":          {LZ4, lz4With(t, lz4.LegacyOption(true)), false},
		"S2 repeat codes":     {Snappy, s2.Encode(nil, bytes.Repeat([]byte("abcdefgh"), 40)), false}, //nolint:staticcheck // the input is meant to be S2
	} {
		lenient, strict := decompressTo(io.Discard, c.codec, c.input, Options{}), decompressTo(io.Discard, c.codec, c.input, Options{Strict: true})
		if lenient != nil || (strict == nil) != c.portable {
			t.Errorf("%s: lenient %v, strict %v", name, lenient, strict)
		}
	}
}

func TestOrdinaryBatchesOvertakeHighlyCompressedOnes(t *testing.T) {
	for _, codec := range []Codec{Gzip, LZ4, Zstd} {
		large, small := compress(t, codec, false, make([]byte, 8<<20)), compress(t, codec, false, make([]byte, 1<<20))
		// Pooled decoders hold channels, which must not cross a synctest bubble.
		l := NewLimiter(membudget.NewPool(64<<20), 1)
		l.slots <- struct{}{}
		ctx := &waitContext{t.Context(), make(chan struct{})}
		done := make(chan error)
		go func() { done <- decompressTo(io.Discard, codec, large, Options{Job: l.BackgroundJob(ctx)}) }()
		select {
		case <-ctx.waiting:
		case err := <-done:
			t.Fatalf("codec %d: finished without a slot: %v", codec, err)
		}
		if err := decompressTo(io.Discard, codec, small, Options{Job: l.BoundedJob(t.Context())}); err != nil || l.codecs.Used() != 0 {
			t.Errorf("codec %d: error %v; the waiter holds %d bytes", codec, err, l.codecs.Used())
		}
		<-l.slots
		if err := <-done; err != nil {
			t.Errorf("codec %d: %v", codec, err)
		}
	}
}

// waitContext signals when its user starts to wait.
type waitContext struct {
	context.Context
	waiting chan struct{}
}

func (c *waitContext) Done() <-chan struct{} {
	close(c.waiting)
	return c.Context.Done()
}

func TestBoundedJobEnds(t *testing.T) {
	input := zstdZeros(21, 64)
	t.Run("output", func(t *testing.T) {
		job := NewLimiter(membudget.NewPool(64<<20), 1).BoundedJob(t.Context())
		job.count(0, maxExcessBytes-1<<20)
		for _, want := range []error{nil, ErrBusy} {
			if err := decompressTo(io.Discard, Zstd, input, Options{Job: job}); !errors.Is(err, want) {
				t.Fatalf("error %v, want %v", err, want)
			}
		}
	})
	synctest.Test(t, func(t *testing.T) {
		l := NewLimiter(membudget.NewPool(64<<20), 1)
		l.codecs.TryAcquire(l.codecs.Largest())
		if err := decompressTo(io.Discard, Zstd, input, Options{Job: l.BoundedJob(t.Context())}); !errors.Is(err, ErrBusy) || len(l.slots) != 0 {
			t.Fatalf("without memory: error %v, %d slots held", err, len(l.slots))
		}
	})
}
