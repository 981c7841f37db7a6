package replicas

import (
	"errors"
	"runtime"
	"sync"
	"syscall"
	"testing"
)

func TestCallersThatArriveDuringASyncShareTheNextOne(t *testing.T) {
	const callers = 5
	var g groupSync
	var waiting sync.WaitGroup
	syncs := 0
	if err := g.do(func() error {
		for range callers {
			waiting.Go(func() {
				if err := g.do(func() error { syncs++; return syscall.EIO }); !errors.Is(err, syscall.EIO) {
					t.Errorf("got %v", err)
				}
			})
		}
		for g.requested.Load() <= callers {
			runtime.Gosched()
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	if waiting.Wait(); syncs != 1 {
		t.Errorf("%d syncs followed", syncs)
	}
}
