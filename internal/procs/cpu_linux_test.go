package procs

import (
	"math"
	"os"
	"testing"
)

func TestCPUTimeSumsProcessesThatExist(t *testing.T) {
	once, err := CPUTime(os.Getpid())
	if err != nil || once <= 0 {
		t.Fatalf("CPU time %s, error %v", once, err)
	}
	if twice, err := CPUTime(os.Getpid(), os.Getpid()); err != nil || twice < 2*once {
		t.Errorf("%s after %s, error %v", twice, once, err)
	}
	if _, err := CPUTime(math.MaxInt32 >> 4); err == nil {
		t.Error("a process that does not exist has a CPU time")
	}
}
