package main

import (
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
)

func TestARestartingNodeNeverFindsAPartialVolume(t *testing.T) {
	const files = 200
	from, volume := t.TempDir(), filepath.Join(t.TempDir(), "volume")
	for i := range files {
		if err := os.WriteFile(filepath.Join(from, fmt.Sprint(i)), []byte("records"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.MkdirAll(filepath.Join(volume, "data"), 0o755); err != nil {
		t.Fatal(err)
	}
	var restored atomic.Bool
	var node sync.WaitGroup
	node.Go(func() {
		for !restored.Load() {
			_ = os.MkdirAll(filepath.Join(volume, "data"), 0o755) // fails if the volume is renamed meanwhile
			if found, _ := filepath.Glob(filepath.Join(volume, "[0-9]*")); len(found) != 0 && len(found) != files {
				t.Errorf("the node found %d of %d files", len(found), files)
				return
			}
		}
	})
	staged, err := stage(t.Context(), from, volume)
	if err == nil {
		err = swapIn(staged, volume)
	}
	restored.Store(true)
	node.Wait()
	if found, _ := filepath.Glob(filepath.Join(volume, "[0-9]*")); err != nil || len(found) != files {
		t.Errorf("the volume has %d of %d files: %v", len(found), files, err)
	}
	if left, _ := filepath.Glob(volume + ".*"); len(left) > 0 {
		t.Errorf("%v remain", left)
	}
}
