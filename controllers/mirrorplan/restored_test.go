package mirrorplan

import (
	"strings"
	"testing"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
)

var ordersHole = marks.Loss{Kind: marks.LostOffsets, Topic: localID, Name: "orders", Partition: 1, From: 5, Below: 10}

func TestHolesAreReportedUntilAResync(t *testing.T) {
	var full []marks.Loss
	for index := range int32(marks.MaxLosses) {
		full = append(full, marks.Loss{Kind: marks.LostOffsets, Name: "other", Partition: index, From: 1, Below: 3})
	}
	others := newWorld(finishing, planned, func(w *world) { w.skipped, w.restoredAlone = full, true })
	if gaps := others.plan(t).Gaps(); len(gaps) > 0 {
		t.Errorf("a topic that was never restored has the gaps %+v", gaps)
	}
	for name, skipped := range map[string][]marks.Loss{"listed": {ordersHole}, "the list is full": full} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(finishing, planned, func(w *world) { w.skipped = skipped })
			plan := w.plan(t)
			if plan.Changes() || reasonOf(plan) != hwv1alpha1.ReasonRecordsMissing || len(plan.Gaps()) != 1 {
				t.Fatalf("the plan is %+v", plan)
			}

			failover := *w
			forced(&failover)
			failover.step(t, closing)
			failover.step(t, promoted)
			topics := failover.plans(t)
			if text := DescribePromoted(topics); !strings.Contains(text, "status.gaps") || len(topics[0].Gaps()) == 0 {
				t.Errorf("a forced promotion reports %q and %+v", text, topics[0].Gaps())
			}

			resync("orders", now)(w)
			w.step(t, discarding)
			if !w.link.Recopy {
				t.Error("the resync keeps the holes")
			}
			w.step(t, mirrorlink.Seeding)
			if gaps := w.plan(t).Gaps(); len(gaps) > 0 {
				t.Errorf("after the resync, the gaps are %+v", gaps)
			}
		})
	}
}

func TestTakeOverKeepsTheHolesOfAnEarlierLink(t *testing.T) {
	w := newWorld(promoted, takeOver, func(w *world) { w.link.Mirror, w.skipped = "earlier", []marks.Loss{ordersHole} })
	w.step(t, mirrorlink.Checking)
	w.step(t, mirrorlink.Copying)
	if plan := w.plan(t); reasonOf(plan) != hwv1alpha1.ReasonRecordsMissing {
		t.Errorf("the plan is %+v", plan)
	}
}

func TestForcedPromotionDuringAResyncStillReportsTheHoles(t *testing.T) {
	w := newWorld(discarding, forced, func(w *world) { w.link.Recopy = true })
	w.step(t, closing)
	if !w.link.Recopy {
		t.Errorf("the link has forgotten the holes: %v", w.link)
	}
}
