//go:build !linux

package usage

import (
	"errors"
	"os"
)

func syscallTracepoint() (uint64, error) { return 0, errors.ErrUnsupported }

func openTracepoint(uint64, int) (*os.File, error) { return nil, errors.ErrUnsupported }
