package procs

import (
	"bytes"
	"os"
	"runtime"
	"testing"
)

func TestPeakRSSIsInBytesAndNeedsAProcess(t *testing.T) {
	const size = 32 << 20
	touched := bytes.Repeat([]byte{1}, size)
	if peak, err := PeakRSS(os.Getpid()); err != nil || peak < size/2 || peak > 256*size {
		t.Errorf("after touching %d bytes: %d, %v", size, peak, err)
	}
	runtime.KeepAlive(touched)
	if _, err := PeakRSS(-1); err == nil {
		t.Error("a process that does not exist has a peak")
	}
}
