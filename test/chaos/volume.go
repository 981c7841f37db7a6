package main

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"syscall"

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
