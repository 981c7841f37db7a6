package compression

import (
	"math/rand/v2"
	"runtime"
	"testing"
)

func TestEncodersStayWithinTheirReservation(t *testing.T) {
	plain := make([]byte, encoderWindowBytes+2*zstdBlockBytes)
	_, _ = rand.NewChaCha8([32]byte{}).Read(plain[:4096])
	dst := make([]byte, 0, 2*len(plain))
	for codec, levels := range map[Codec][]int{None: {0}, Snappy: {0}, Gzip: {1, -1, 9}, LZ4: {9, 1}, Zstd: {1, 3, 6, 22}} {
		input := plain
		if codec != Zstd {
			// Their tables come from a sync.Pool for each block, which may drop them. With 1 block, garbage is not counted.
			input = plain[:xerialBlockBytes/2]
		}
		for _, level := range levels {
			e := encodingFor(codec, level)
			writers.Delete(e)
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			w, err := newWriter(dst, cap(dst), e, true)
			if err != nil {
				t.Fatal(err)
			}
			w.Append(input)
			if _, err := w.Finish(); err != nil {
				t.Fatal(err)
			}
			runtime.ReadMemStats(&after)
			if got := int64(after.TotalAlloc - before.TotalAlloc); got > e.memoryBytes() {
				t.Errorf("codec %d, level %d: %d bytes allocated, %d reserved", codec, level, got, e.memoryBytes())
			}
		}
	}
}
