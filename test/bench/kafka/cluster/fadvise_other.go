//go:build !linux

package cluster

import (
	"errors"
	"os"
)

func dropPages(*os.File) error { return errors.ErrUnsupported }
