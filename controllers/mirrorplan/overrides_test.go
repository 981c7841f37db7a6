package mirrorplan

import (
	"maps"
	"slices"
	"strconv"
	"testing"

	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/topicconfig"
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
		"cleanup.policy": "compact,delete", "retention.ms": "31536000000", "retention.bytes": "-1",
		"delete.retention.ms": "604800000", "min.compaction.lag.ms": "60000",
	}
	for name, override := range map[string]string{
		"retention.ms": "604800000", "retention.bytes": "1024",
		"delete.retention.ms": "1000", "min.compaction.lag.ms": "0",
	} {
		// The override is removed before the first of these steps.
		for _, steps := range [][]mirrorlink.State{{"", mirrorlink.Closing, promoted}, {mirrorlink.Closing, promoted}, {promoted}} {
			w := lostSource(t, source)
			specifies(name, override)(w)
			want := []mirrorlink.Override{{Name: name, Own: override, Source: source[name]}}
			if got := w.link.Overrides(topicconfig.In(w.image(t), "orders")); !slices.Equal(got, want) {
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

func TestATieredCopyOfACompactedTopicKeepsEverything(t *testing.T) {
	for name, tieredDuringOutage := range map[string]bool{"tiered before": false, "tiered during the outage": true} {
		w := newWorld(checking, bucket, compacted, own("remote.storage.enable", strconv.FormatBool(!tieredDuringOutage)))
		w.step(t, copying)
		sourceDown(w)
		w.configs["remote.storage.enable"], w.configs["cleanup.policy"] = "true", "delete"
		forced(w)
		w.step(t, mirrorlink.Closing)
		if w.configs["retention.ms"] != "-1" || w.configs["cleanup.policy"] != "delete" {
			t.Errorf("%s: the configs are %v", name, w.configs)
		}
	}
}

func TestACopyThatOverridesCompactionKeepsEverythingUntilTheOverrideGoes(t *testing.T) {
	described := newWorld(copying, compacted, specifies("cleanup.policy", "delete"))
	described.step(t, copying)
	lost := lostSource(t, map[string]string{"cleanup.policy": "compact"})
	specifies("cleanup.policy", "delete")(lost)
	lost.step(t, "")
	for name, w := range map[string]*world{"the source responds": described, "the source is down": lost} {
		if w.configs["retention.ms"] != "-1" || w.plan(t).Changes() {
			t.Errorf("%s: the configs are %v, followed by %v", name, w.configs, w.plan(t).Configs)
		}
		w.specified = nil
		w.step(t, "")
		if w.configs["cleanup.policy"] != "compact" || w.plan(t).Changes() {
			t.Errorf("%s: without the override, the configs are %v, followed by %v", name, w.configs, w.plan(t).Configs)
		}
	}
}
