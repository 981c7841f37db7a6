package mirrorlink

import (
	"math"
	"testing"

	"github.com/highwater-io/highwater/pkg/topicconfig"
)

func TestCopyIsCompactedOnlyAsItsSourceIs(t *testing.T) {
	type configs = map[string]string
	const policy, tombstones = topicconfig.CleanupPolicy, topicconfig.DeleteRetentionMs
	plain, eager := configs{policy: "delete", tombstones: "1"}, configs{policy: "compact", tombstones: "1"}
	patient := configs{policy: "compact", tombstones: "9", topicconfig.MinCompactionLagMs: "5"}
	tiered := configs{topicconfig.RemoteStorageEnable: "true", tombstones: "1"}
	for name, c := range map[string]struct {
		state               State
		source, own         configs
		compact             bool
		tombstonesMs, lagMs int64
	}{
		"only the Topic compacts":  {Copying, plain, eager, false, 1, 0},
		"only the source compacts": {Seeding, patient, plain, true, 9, 5},
		"the Topic keeps less":     {Finishing, patient, eager, true, 9, 5},
		"the Topic keeps more":     {Copying, eager, patient, true, 9, 5},
		"the Topic is tiered":      {Copying, eager, tiered, false, 1, 0},
		"unknown source":           {Copying, nil, eager, true, 1, 0},
		"not compared yet":         {Checking, eager, eager, true, 1, math.MaxInt64},
		"diverged, and kept":       {Closing, eager, plain, false, 1, math.MaxInt64},
		"promoted":                 {Promoted, plain, eager, true, 1, 0},
	} {
		own, _ := topicconfig.Defaults(c.own).Values(topicconfig.Set{})
		link, err := Parse(Link{Mirror: "m", State: c.state, Compaction: CompactionOf(c.source)}.String())
		v := link.Effective(own)
		if err != nil || v.Compact != c.compact || v.DeleteRetentionMs != c.tombstonesMs || v.MinCompactionLagMs != c.lagMs {
			t.Errorf("%s: got %+v, %v", name, v, err)
		}
	}
}
