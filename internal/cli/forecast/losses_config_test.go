package forecast

import (
	"strings"
	"testing"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

func (f *fixture) config(entries string) *hwv1alpha1.ReplicaSet {
	return f.spec(func(s *spec) {
		s.Config = nil
		withFields(f, s, "config: {"+entries+"}")
	})
}

func TestPlanShowsWhatAChangeOfBrokerConfigsLoses(t *testing.T) {
	f := newFixture(t, newReplicaSet(3), partitions("orders", 2, 3)...)
	const kept = "log.retention.hours: -1, offsets.retention.minutes: 43200, log.flush.interval.messages: 1"
	plan := f.plan(f.config(kept + ", num.io.threads: 16"))
	f.expect(plan, "1 AlterConfigs all brokers: log.flush.interval.messages: default -> 1, log.retention.ms: default -> -1, offsets.retention.minutes: default -> 43200")
	f.equal([]string{}, lossTexts(plan.Losses))
	if len(plan.Warnings) != 1 || plan.Warnings[0].Reason != hwv1alpha1.EventConfigWithoutEffect {
		t.Errorf("the warnings are %v", plan.Warnings)
	}

	f.apply(f.config(kept))
	plan = f.plan(f.config(""))
	f.equal([]any{0, 0, 1}, []any{len(plan.Steps), len(plan.Losses), len(plan.Blockers)})
	f.expectText(lossTexts(plan.Blockers), "spec.config[log.retention.ms] was -1 and stays in force; restore it, or write 604800000")
	f.equal([]string{
		"RecordsDeleted: topic orders loses the records that are older than 7d [2000]",
		"RecordsDeleted: groups lose the committed offsets that are unused for 7d",
		"DurabilityLowered: by default, replicas acknowledge records before fsync",
	}, lossTexts(f.plan(f.config("log.retention.hours: 168, offsets.retention.minutes: 10080, log.flush.interval.messages: 1000")).Losses))

	plan = f.plan(f.config("log.retention.hour: -1"))
	if len(plan.Steps)+len(plan.Losses) > 0 || len(plan.Blockers) != 1 || !strings.Contains(plan.Blockers[0].Message, `unknown broker config "log.retention.hour"`) {
		t.Errorf("an invalid config has the plan %+v", plan)
	}

	f.apply(f.spec(func(s *spec) { s.Hibernate = true }))
	in := f.input(nil)
	in.Observed, in.Applied = Observed{}, append(in.Applied, f.config(strings.Replace(kept, "-1", "1", 1)))
	plan, err := Change(t.Context(), in)
	if err != nil {
		t.Fatal(err)
	}
	f.equal([]string{"RecordsDeleted: a topic that uses the cluster's defaults loses the records that are older than 1h"}, lossTexts(plan.Losses))
}

func TestRetentionMovesFromATopicToTheReplicaSetWithoutALoss(t *testing.T) {
	f, p := &fixture{TB: t}, pinned("orders", 0, 1, 2)
	withFields(f, &p.Spec, "retention: {time: 30d}")
	f.apply(p, newReplicaSet(3))
	for entries, blockers := range map[string]int{"log.retention.hours: 720": 0, "log.retention.hours: 30d": 2} {
		plan := f.plan(f.config(entries), edited(f, "orders", func(p *hwv1alpha1.Partition) { p.Spec.Retention = nil }))
		if len(plan.Losses) > 0 || len(plan.Blockers) != blockers {
			t.Errorf("%s: the losses are %v and the blockers %v", entries, plan.Losses, plan.Blockers)
		}
	}
}
