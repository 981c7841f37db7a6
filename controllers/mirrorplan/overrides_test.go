package mirrorplan

import (
	"maps"
	"slices"
	"testing"

	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
)

// lostSource returns a copy of a source with the configs. The source is down, and the operator has restarted since.
func lostSource(t *testing.T, configs map[string]string, edits ...edit) *world {
	t.Helper()
	w := newWorld(checking, edits...)
	maps.Copy(w.source.Topics[0].Configs, configs)
	w.step(t, copying)
	sourceDown(w)
	return w
}

func TestARemovedOverrideReturnsToTheValueOfALostSource(t *testing.T) {
	source := map[string]string{
		"cleanup.policy": "compact", "retention.ms": "31536000000", "retention.bytes": "-1",
		"delete.retention.ms": "604800000", "min.compaction.lag.ms": "60000",
	}
	for name, override := range map[string]string{
		"cleanup.policy": "delete", "retention.ms": "604800000", "retention.bytes": "1024",
		"delete.retention.ms": "1000", "min.compaction.lag.ms": "0",
	} {
		// The override is removed before the first of these steps.
		for _, steps := range [][]mirrorlink.State{{"", mirrorlink.Closing, promoted}, {mirrorlink.Closing, promoted}, {promoted}} {
			w := lostSource(t, source)
			specifies(name, override)(w)
			if got, want := w.input(t).Overrides(w.plan(t)), (Override{name, override, source[name]}); !slices.Equal(got, []Override{want}) {
				t.Errorf("got the overrides %v, want %v", got, want)
			}
			if steps[0] == promoted {
				forced(w)
				w.step(t, mirrorlink.Closing)
			}
			w.specified = nil
			for _, state := range steps {
				if state != "" {
					forced(w)
				}
				w.step(t, state)
				if !maps.Equal(w.configs, source) {
					t.Errorf("%s, removed before %q: the configs are %v after %q", name, steps[0], w.configs, state)
				}
			}
			if w.link.Retention != (mirrorlink.Retention{}) {
				t.Errorf("the promoted link is %v", w.link)
			}
		}
	}
}

func TestAForcedPromotionChangesNoOtherConfig(t *testing.T) {
	specified := lostSource(t, map[string]string{"retention.ms": "-1"})
	specifies("retention.ms", "5")(specified)
	longer := lostSource(t, nil)
	own("retention.ms", "2000")(longer)
	takenOver := newWorld("", takeOver, own("retention.ms", "5"))
	takenOver.step(t, checking)
	for name, w := range map[string]*world{
		"specified": specified, "keeps more": longer, "not compared yet": takenOver,
		"tiered": lostSource(t, map[string]string{"cleanup.policy": "compact"}, bucket, own("remote.storage.enable", "true")),
	} {
		before := maps.Clone(w.configs)
		forced(w)
		w.step(t, mirrorlink.Closing)
		w.step(t, promoted)
		if !maps.Equal(w.configs, before) {
			t.Errorf("%s: the configs went from %v to %v", name, before, w.configs)
		}
	}
}
