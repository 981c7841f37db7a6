package simulator

import (
	"fmt"

	"github.com/highwater-io/highwater/internal/storage/log"
)

// sceneEpochMs is the wall clock at the start of a scene.
const sceneEpochMs = 1_700_000_000_000

// scene is what the schedules that run on trios have in common.
type scene struct {
	w    *World
	plan *schedule
	// failed is the first violation.
	failed string
}

func (s *scene) wallMillis() int64 { return sceneEpochMs + int64(s.w.Now())/1e6 }

func (s *scene) fail(format string, args ...any) {
	if s.failed == "" {
		s.failed = fmt.Sprintf(format, args...)
		s.w.Trace("%s", s.failed)
	}
}

func (s *scene) must(err error) {
	if err != nil {
		s.fail("Runs: %v", err)
	}
}

func (s *scene) bytesOf(chunk log.Chunk) []byte {
	defer chunk.Release()
	records, err := chunk.AppendTo(nil)
	s.must(err)
	return records
}
