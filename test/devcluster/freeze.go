package devcluster

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/highwater-io/highwater/internal/localkube"
)

// Freeze pauses a node and waits until all its threads have stopped. The signal alone lets a thread finish its system
// call, which can create or remove a file while the volume is being copied or changed.
func (c *Cluster) Freeze(ctx context.Context, pod string) error {
	return c.Eventually(ctx, 30*time.Second, func(context.Context) error {
		pids, err := localkube.Signal(c.Dir, pod, localkube.Pause)
		for _, pid := range pids {
			threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", pid)) // none without procfs
			for _, thread := range threads {
				if status, readErr := os.ReadFile(thread); readErr == nil && !bytes.Contains(status, []byte("\nState:\tT")) {
					return fmt.Errorf("a thread of %s has not stopped", pod)
				}
			}
		}
		return err
	})
}
