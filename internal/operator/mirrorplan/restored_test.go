package mirrorplan

import (
	"fmt"
	"strings"
	"testing"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/kafka/mirrorlink"
	"github.com/highwater-io/highwater/internal/nodeapi"
)

func TestHolesThatTheStatusDoesNotListAreReportedUntilAResync(t *testing.T) {
	var full []string
	for index := range nodeapi.MaxRestoreLosses {
		full = append(full, fmt.Sprintf("other-%d offsets 1-2", index))
	}
	for name, c := range map[string]struct{ first, later []string }{
		"the status is lost": {first: []string{"orders-1 offsets 5-9"}},
		"the list is full":   {first: full, later: full},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(finishing, planned, func(w *world) { w.skipped = c.first })
			w.step(t, finishing)
			w.skipped = c.later
			plan := w.plan(t)
			if plan.Changes() || reasonOf(plan) != hwv1alpha1.ReasonRecordsMissing || len(plan.Gaps()) != 1 {
				t.Fatalf("the plan is %+v", plan)
			}

			failover := *w
			forced(&failover)
			failover.step(t, closing)
			failover.step(t, promoted)
			topics := failover.plans(t)
			if text := DescribePromoted(topics); !strings.Contains(text, "status.gaps") || len(topics[0].Gaps()) != 1 {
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

func TestLinkForgetsDeletedHolesForGood(t *testing.T) {
	w := newWorld(mirrorlink.Copying, func(w *world) { w.skipped = []string{"orders-1 offsets 5-9"} })
	w.step(t, mirrorlink.Copying)
	w.partitions[1].LogStart = 10
	w.step(t, mirrorlink.Copying)
	silent(w) // The new link has raised the leader epoch.
	w.step(t, "")
	if w.link.Recopy {
		t.Errorf("the link is %v", w.link)
	}
}

func TestTakeOverKeepsTheHolesOfAnEarlierLink(t *testing.T) {
	w := newWorld(promoted, takeOver, func(w *world) { w.link.Mirror, w.link.Recopy = "earlier", true })
	w.step(t, mirrorlink.Checking)
	w.step(t, mirrorlink.Copying)
	if plan := w.plan(t); reasonOf(plan) != hwv1alpha1.ReasonRecordsMissing {
		t.Errorf("the plan is %+v", plan)
	}
}

func TestOnlyAForcedPromotionProceedsUntilABrokerHasReadTheLosses(t *testing.T) {
	unread := func(w *world) { w.unread = [2]bool{true, true} }
	w := newWorld(finishing, planned, unread)
	if plan := w.plan(t); plan.Changes() || reasonOf(plan) != hwv1alpha1.ReasonPending {
		t.Errorf("the plan is %+v", plan)
	}
	w.unread[0] = false
	w.step(t, closing)
	newWorld(finishing, forced, unread).step(t, closing)
}

func TestForcedPromotionDuringAResyncStillReportsTheHoles(t *testing.T) {
	w := newWorld(discarding, forced, func(w *world) { w.link.Recopy = true })
	w.step(t, closing)
	if !w.link.Recopy {
		t.Errorf("the link has forgotten the holes: %v", w.link)
	}
}
