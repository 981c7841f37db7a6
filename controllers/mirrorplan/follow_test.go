package mirrorplan

import (
	"maps"
	"strings"
	"testing"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

func compacted(w *world) { w.source.Topics[0].Configs["cleanup.policy"] = "compact" }
func bucket(w *world)    { w.bucket = true }

func tieredSource(w *world) {
	w.source.Topics[0].Tiering = map[string]string{"remote.storage.enable": "true", "local.retention.ms": "100"}
}

func own(name, value string) edit { return func(w *world) { w.configs[name] = value } }

// specifies gives the topic a config that its Topic sets.
func specifies(name, value string) edit {
	return func(w *world) { w.configs[name], w.specified = value, map[string]string{name: value} }
}

func TestConfigsThatATopicOmitsFollowTheSource(t *testing.T) {
	w := newWorld(checking, compacted, specifies("segment.ms", "60000"))
	source := w.source.Topics[0].Configs
	source["segment.ms"] = "70000"
	w.step(t, copying)
	source["retention.ms"] = "-1"
	if plan := w.plan(t); plan.Problem != nil {
		t.Errorf("a change in the source gives %v", plan.Problem)
	}
	w.step(t, copying) // The link records the new retention.
	want := map[string]string{"cleanup.policy": "compact", "retention.ms": "-1", "segment.ms": "60000"}
	if !maps.Equal(w.configs, want) || w.plan(t).Changes() {
		t.Errorf("the configs are %v, followed by %v", w.configs, w.plan(t).Configs)
	}
}

func TestSpecifiedConfigOverridesThoseThatContradictIt(t *testing.T) {
	inSource := func(name, value string) edit { return func(w *world) { w.source.Topics[0].Configs[name] = value } }
	for name, w := range map[string]*world{
		"local retention": newWorld(copying, bucket, own("remote.storage.enable", "true"),
			specifies("local.retention.ms", "900"), inSource("retention.ms", "500")),
		"compaction lag": newWorld(copying, specifies("max.compaction.lag.ms", "10"), inSource("min.compaction.lag.ms", "20")),
		"compaction":     newWorld(copying, bucket, tieredSource, own("local.retention.ms", "100"), specifies("cleanup.policy", "compact")),
	} {
		if configs := w.plan(t).Configs; len(configs) > 0 {
			t.Errorf("%s: the plan sets %v", name, configs)
		}
	}
}

func TestCopiedLocalRetentionYieldsToASpecifiedRetention(t *testing.T) {
	w := newWorld(copying, bucket, own("remote.storage.enable", "true"), own("local.retention.ms", "900"), specifies("retention.ms", "500"))
	delete(w.configs, "retention.ms") // The controller has rejected it.
	if got := w.plan(t).Configs["local.retention.ms"]; got != "-2" {
		t.Errorf("the plan sets local.retention.ms to %q, want -2", got)
	}
}

func TestCopyStartsTogetherWithTheConfigsOfItsSource(t *testing.T) {
	empty := func(w *world) { w.partitions[0].Empty, w.partitions[1].Empty = true, true }
	for _, w := range []*world{newWorld(checking, compacted), newWorld(checking, compacted, empty), newWorld(discarding, compacted)} {
		plan := w.plan(t)
		if !nextState(plan).Copies() || plan.Configs["cleanup.policy"] != "compact" || !plan.Next.Compaction.Enabled {
			t.Errorf("from %s, the plan is %+v", w.link.State, plan)
		}
		w.sourceAge = 2 * maxSourceAge
		w.step(t, "")
		w.source, w.sourceAge = nil, 0
		w.step(t, "")
	}
}

func TestLinkFollowsTheCompactionOfTheSourceAlsoForAManagedTopic(t *testing.T) {
	w := newWorld(copying, specifies("cleanup.policy", "delete"), compacted)
	w.step(t, copying)
	w.step(t, "")
	if !w.link.Compaction.Enabled || w.configs["cleanup.policy"] != "delete" {
		t.Errorf("the link is %v, and the configs are %v", w.link, w.configs)
	}
}

func TestCopyOfATieredTopicIsTieredOrReported(t *testing.T) {
	for name, c := range map[string]struct {
		world                 *world
		tiered, local, notice string
	}{
		"new":             {newWorld("", absent, bucket), "true", "100", ""},
		"taken over":      {newWorld(checking, bucket), "true", "100", ""},
		"copied earlier":  {newWorld(copying, bucket), "true", "100", ""},
		"own retention":   {newWorld(copying, bucket, own("local.retention.ms", "7")), "true", "7", ""},
		"above the total": {newWorld(copying, bucket, own("local.retention.ms", "1001")), "true", "-2", ""},
		"turned off":      {newWorld(copying, bucket, own("remote.storage.enable", "false")), "false", "100", "spec.tiering"},
		"no bucket":       {newWorld("", absent), "", "", "spec.tieredStorage"},
		"managed":         {newWorld(copying, bucket, specifies("local.retention.ms", "7")), "true", "7", ""},
		"compacted":       {newWorld("", absent, bucket, compacted), "", "", "not compacted"},
	} {
		w := c.world
		tieredSource(w)
		w.step(t, nextState(w.plan(t)))
		if w.configs["remote.storage.enable"] != c.tiered || w.configs["local.retention.ms"] != c.local || len(w.plan(t).Configs) > 0 {
			t.Errorf("%s: the configs are %v, followed by %v", name, w.configs, w.plan(t).Configs)
		}
		if got := w.notice(t, hwv1alpha1.NoticeNotTiered); !strings.Contains(got, c.notice) || c.notice == "" && got != "" {
			t.Errorf("%s: the notice is %q, want %q", name, got, c.notice)
		}
	}
}

func TestTieredCopyOfACompactedTopicContinuesAndIsReported(t *testing.T) {
	w := newWorld(checking, bucket, compacted, own("remote.storage.enable", "true"))
	w.step(t, copying)
	if plan := w.plan(t); w.configs["cleanup.policy"] != "" || reasonOf(plan) != hwv1alpha1.ReasonConflictingConfig {
		t.Errorf("the configs are %v, and the plan is %+v", w.configs, plan)
	}
}
