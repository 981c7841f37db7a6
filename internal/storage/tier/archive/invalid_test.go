package archive

import (
	"errors"
	"testing"

	"github.com/highwater-io/highwater/internal/storage/tier/layout"
)

func TestObjectThatExceedsTheMemoryIsNotReportedAsCorrupt(t *testing.T) {
	err := History{}.CheckSize(layout.Extent{Name: "object", End: 1}, layout.Block{End: 1, Bytes: layout.BlockBytes + 1})
	if key, reported := InvalidKey(err); reported || !errors.Is(err, layout.ErrInvalid) {
		t.Errorf("got the key %q for %v", key, err)
	}
}
