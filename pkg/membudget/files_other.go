//go:build !unix

package membudget

import "math"

func openFileLimit() int { return math.MaxInt32 }
