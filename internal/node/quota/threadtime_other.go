//go:build !linux

package quota

import "time"

// threadTime does not advance outside of Linux, so each request costs requestOverhead.
func threadTime() time.Duration { return 0 }
