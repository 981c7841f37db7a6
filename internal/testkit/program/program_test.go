package program

import (
	"errors"
	"os"
	"strings"
	"testing"
)

func TestOnlyAFailureKeepsItsDirectory(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	for result, keep := range map[error]bool{nil: false, ErrNotRun: false, errors.New("lost a record"): true} {
		var dir string
		err := InTempDir("test", func(created string) error {
			dir = created
			return result
		})
		_, statErr := os.Stat(dir)
		if !errors.Is(err, result) || (statErr == nil) != keep || keep && !strings.Contains(err.Error(), dir) {
			t.Errorf("after %v: got %v, and %v for the directory", result, err, statErr)
		}
	}
}
