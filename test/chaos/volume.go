package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/highwater-io/highwater/test/loopvolume"
)

// stage prepares the future content of a volume next to it: a copy of the directory from, or nothing if from is "".
func stage(ctx context.Context, from, volume string) (staged string, err error) {
	staged = volume + ".staged"
	if err := errors.Join(os.RemoveAll(staged), os.Mkdir(staged, 0o755)); err != nil || from == "" {
		return staged, err
	}
	_, err = loopvolume.Run(ctx, "cp", "-a", from+"/.", staged)
	return staged, err
}

// swapIn replaces a volume with a staged directory by renaming, because the kubelet can start the node at any moment and
// the node must never find a partial copy.
func swapIn(staged, volume string) error {
	old := volume + ".old"
	for {
		if err := errors.Join(os.RemoveAll(old), os.Rename(volume, old)); err != nil {
			return err
		}
		// Unlike os.Rename, this replaces an empty directory. It fails if a starting node has created more than that.
		if err := syscall.Rename(staged, volume); !errors.Is(err, fs.ErrExist) {
			return errors.Join(err, os.RemoveAll(old))
		}
	}
}

// freeze pauses a node and waits until all its threads have stopped. The signal alone lets a thread finish its system
// call, which can create or remove a file while the volume is being copied or changed.
func (c *chaos) freeze(ctx context.Context, pod string) error {
	return c.Eventually(ctx, 30*time.Second, func(context.Context) error {
		pids, err := pause(c.Dir, pod)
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
