package mirrorplan

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const (
	seeding    = mirrorlink.Seeding
	checking   = mirrorlink.Checking
	discarding = mirrorlink.Discarding
	copying    = mirrorlink.Copying
	finishing  = mirrorlink.Finishing
	closing    = mirrorlink.Closing
	promoted   = mirrorlink.Promoted
)

func TestEveryTransition(t *testing.T) {
	overtaken, consent := stopped(nodeapi.MirrorOvertaken), resync("orders", now)
	empty := func(w *world) { w.partitions[0].Empty, w.partitions[1].Empty = true, true }
	from := [...]mirrorlink.State{seeding, checking, discarding, copying, finishing, closing, promoted}
	type next = [len(from)]mirrorlink.State // "" keeps the link.
	for name, c := range map[string]struct {
		edits []edit
		want  next
	}{
		"done":                    {nil, next{copying, copying, seeding, "", copying, promoted, ""}},
		"done and empty":          {[]edit{empty}, next{copying, seeding, seeding, "", copying, promoted, ""}},
		"not done":                {[]edit{notDone}, next{"", "", "", "", copying, "", ""}},
		"planned":                 {[]edit{planned}, next{copying, copying, seeding, finishing, closing, promoted, ""}},
		"planned, stopped":        {[]edit{planned, overtaken}, next{"", "", "", finishing, "", "", ""}},
		"others are promoted":     {[]edit{promote(hwv1alpha1.PromotionForced, "billing")}, next{copying, copying, seeding, "", copying, promoted, ""}},
		"forced":                  {[]edit{forced, sourceDown}, next{closing, closing, closing, closing, closing, promoted, ""}},
		"forced, no report":       {[]edit{forced, sourceDown, silent}, next{closing, closing, closing, closing, closing, "", ""}},
		"stopped":                 {[]edit{overtaken}, next{"", "", "", "", copying, "", ""}},
		"resync":                  {[]edit{overtaken, consent}, next{discarding, discarding, discarding, discarding, discarding, "", ""}},
		"resync of others":        {[]edit{overtaken, resync("billing", now)}, next{"", "", "", "", copying, "", ""}},
		"resync has lapsed":       {[]edit{overtaken, resync("orders", now.Add(-time.Hour))}, next{"", "", "", "", copying, "", ""}},
		"resync in the future":    {[]edit{overtaken, resync("orders", now.Add(time.Hour))}, next{"", "", "", "", copying, "", ""}},
		"resync without a source": {[]edit{overtaken, consent, sourceDown}, next{"", "", "", "", copying, "", ""}},
		"forced precedes resync":  {[]edit{overtaken, consent, forced}, next{closing, closing, closing, closing, closing, "", ""}},
	} {
		for i, state := range from {
			if got := nextState(newWorld(state, c.edits...).plan(t)); got != c.want[i] {
				t.Errorf("%s: %s leads to %q, want %q", name, state, got, c.want[i])
			}
		}
	}
}

func TestStaleReportAdvancesNothing(t *testing.T) {
	for name, stale := range map[string]edit{
		"previous epoch":  func(w *world) { w.partitions[1].LeaderEpoch-- },
		"later epoch":     func(w *world) { w.partitions[1].LeaderEpoch++ },
		"former leader":   func(w *world) { w.partitions[0], w.partitions[1] = w.partitions[1], w.partitions[0] },
		"recreated topic": func(w *world) { w.partitions[1].TopicID = ident.UUID{7} },
		"none":            silent,
	} {
		for _, w := range []*world{
			newWorld(seeding, stale), newWorld(checking, stale), newWorld(discarding, stale), newWorld(finishing, planned, stale), newWorld(closing, stale),
			newWorld(copying, resync("orders", now), stopped(nodeapi.MirrorTruncated), stale),
		} {
			if plan := w.plan(t); plan.Next != nil || reasonOf(plan) != hwv1alpha1.ReasonPending {
				t.Errorf("%s: %s leads to %q with the problem %v", name, w.link.State, nextState(plan), plan.Problem)
			}
		}
	}
}

func TestPlannedPromotionWaitsUntilNothingIsMissing(t *testing.T) {
	const catchUp, quiet, groups, describe = "partition 1 to catch up", "stop its producers", "group offsets", "to be read once more"
	for name, c := range map[string]struct {
		edit   edit
		awaits string
	}{
		"problem":             {stopped(nodeapi.MirrorUnreachable), catchUp},
		"unknown lag":         {func(w *world) { w.partitions[1].LagMillis = -1 }, catchUp},
		"no recent response":  {func(w *world) { w.partitions[1].LagMillis = 3001 }, catchUp},
		"open transaction":    {func(w *world) { w.partitions[1].OpenTransactions = 1 }, "open transactions in partition 1"},
		"recent record":       {func(w *world) { w.partitions[1].SettledMillis = 9999 }, quiet},
		"longer quiet period": {func(w *world) { w.spec.Promotion.QuietPeriod = new(hwv1alpha1.Duration("21s")) }, quiet},
		"early group offsets": {func(w *world) { w.groups[1].Groups.AgeMillis = 10_001 }, groups},
		"no group offsets":    {func(w *world) { w.groups[1].Groups = nil }, groups},
		"coordinator moved":   {func(w *world) { w.groups[1].Groups.Shards = []int32{0} }, groups},
		"earlier selector":    {func(w *world) { w.groups[1].Revision = "earlier" }, "receive the current spec"},
		"another's offsets":   {func(w *world) { w.groups[1].Name = "other" }, groups},
		"groups denied": {func(w *world) {
			w.groups[1].Groups, w.groups[1].GroupsProblem = nil, nodeapi.Problemf(nodeapi.MirrorDenied, "denied")
		}, "group offsets: denied"},
		"early description": {func(w *world) { w.sourceAge = 11 * time.Second }, describe},
		"no description":    {sourceDown, describe},
		"added partition":   {func(w *world) { w.source.Topics[0].Partitions++ }, "partitions are being added"},
		"changed config":    {func(w *world) { w.source.Topics[0].Configs["segment.ms"] = "70000" }, describe},
		"recreated source":  {func(w *world) { w.source.Topics[0].ID = ident.UUID{7} }, describe},
	} {
		if plan := newWorld(finishing, planned, c.edit).plan(t); plan.Next != nil || !strings.Contains(plan.Awaits, c.awaits) {
			t.Errorf("%s: it leads to %q and waits for %q, want %q", name, nextState(plan), plan.Awaits, c.awaits)
		}
	}

	w := newWorld(copying, planned, func(w *world) { w.groups[1].Groups.AgeMillis, w.sourceAge = 10_000, 10*time.Second })
	for _, state := range []mirrorlink.State{finishing, closing, promoted, ""} {
		w.step(t, state)
	}
	if w.link.Forced != nil || w.link.PromotedAtMs != now.UnixMilli() {
		t.Errorf("after the promotion, the link is %v", w.link)
	}
}

func TestPlannedPromotionClosesItsTopicsTogether(t *testing.T) {
	w := newWorld(finishing, planned)
	w.source.Topics = append(w.source.Topics, nodeapi.SourceTopic{Name: "billing", Partitions: 1})
	if orders := w.plans(t)[1]; orders.Next != nil || !strings.Contains(orders.Awaits, "topic billing") {
		t.Errorf("with billing, the plan is %+v", orders)
	}
	promote(hwv1alpha1.PromotionPlanned, "orders")(w)
	if orders := w.plans(t)[1]; nextState(orders) != closing {
		t.Errorf("without billing, the plan is %+v", orders)
	}
}

func TestLinkRemembersATruncationUntilAllPartitionsHaveCaughtUp(t *testing.T) {
	w := newWorld(copying, stopped(nodeapi.MirrorTruncated))
	w.step(t, copying)
	w.step(t, "")
	w.partitions[1].Problem = nil // A new leader has not compared its log yet.
	if w.step(t, ""); !w.link.Truncated {
		t.Errorf("while stopped, the link is %v", w.link)
	}
	recovered(w)
	if w.step(t, copying); w.link.Truncated {
		t.Errorf("after catching up, the link is %v", w.link)
	}
	w.link.State, w.link.Truncated = discarding, true // The flag would keep the group offsets from being copied.
	if w.step(t, seeding); w.link.Truncated {
		t.Errorf("after a resync, the link is %v", w.link)
	}
}

func TestLinkCollectsTheGapsOfItsPartitions(t *testing.T) {
	w := newWorld(seeding, stopped(nodeapi.MirrorPending))
	for _, gap := range []mirrorlink.Gaps{mirrorlink.SkippedRecords, mirrorlink.MissedTombstones} {
		w.partitions[1].Gaps = gap
		w.step(t, seeding)
		w.step(t, "")
	}
	recovered(w)
	if w.step(t, copying); w.link.Gaps != mirrorlink.SkippedRecords|mirrorlink.MissedTombstones {
		t.Errorf("the link is %v", w.link)
	}
}

func TestResyncWithAWrongTimeIsReported(t *testing.T) {
	for offset, want := range map[time.Duration]bool{-2 * time.Hour: true, 0: false, 2 * time.Hour: true} {
		problem := newWorld(checking, stopped(nodeapi.MirrorDiverged), resync("orders", now.Add(offset))).plan(t).Problem
		if strings.Contains(problem.Message, "requestedAt") != want {
			t.Errorf("a consent at %v: %v", offset, problem)
		}
	}
}

func TestResyncWithAWrongTimeDoesNotOutrankItsCorrection(t *testing.T) {
	w := newWorld("", absent, resync("orders", now.Add(48*time.Hour)))
	w.link, w.absent = *w.plan(t).Next, false
	stopped(nodeapi.MirrorTruncated)(w)
	resync("orders", now)(w)
	w.step(t, discarding)
}

func TestForcedPromotionRecordsWhatMayBeMissing(t *testing.T) {
	behind := func(w *world) {
		w.partitions[0].SourceEnd, w.partitions[0].LagMillis = 53, 5000
		w.partitions[1].SourceEnd, w.partitions[1].LagMillis = 54, 2000
	}
	for want, unknown := range map[string]edit{
		"after 2026-01-02T03:03:59Z may be missing, at least 7 offsets": func(*world) {},
		"latest records may be missing, at least 3 offsets":             silent,
		"latest records may be missing, at least 4 offsets":             func(w *world) { w.partitions[0].SourceEnd, w.partitions[0].LagMillis = -1, -1 },
	} {
		w := newWorld(copying, forced, sourceDown, behind, unknown)
		w.step(t, closing)
		w.silent, w.spec.Promotion = [2]bool{}, nil // It cannot be undone.
		w.step(t, promoted)
		if got := DescribeLoss([]*mirrorlink.Forced{w.link.Forced}); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestResyncDiscardsOnlyWhereThatHelps(t *testing.T) {
	for reason, want := range map[string]mirrorlink.State{
		nodeapi.MirrorTruncated: discarding, nodeapi.MirrorRecreated: discarding, nodeapi.MirrorDiverged: discarding, nodeapi.MirrorOvertaken: discarding,
		nodeapi.MirrorUnreachable: "", nodeapi.MirrorDenied: "", nodeapi.MirrorMissing: "", nodeapi.MirrorInvalid: "", nodeapi.MirrorLocalError: "",
	} {
		w := newWorld(copying, resync("orders", now), stopped(reason))
		if reason == nodeapi.MirrorRecreated {
			w.source.Topics[0].ID = ident.UUID{7}
		}
		if got := nextState(w.plan(t)); got != want {
			t.Errorf("%s leads to %q, want %q", reason, got, want)
		}
	}
}

func TestResyncConsentsOnceAndPinsTheNewSource(t *testing.T) {
	w := newWorld(copying, resync("orders", now), stopped(nodeapi.MirrorRecreated))
	w.source.ClusterID, w.source.Topics[0].ID = "west", ident.UUID{7}
	w.step(t, discarding)
	w.step(t, "")
	recovered(w)
	w.step(t, seeding)
	w.step(t, copying)
	if l := w.link; l.SourceCluster != "west" || l.SourceTopic != (ident.UUID{7}) || l.SeededAtMs != now.UnixMilli() {
		t.Errorf("the link is %v", l)
	}

	stopped(nodeapi.MirrorOvertaken)(w)
	for _, used := range []time.Time{now, now.Add(-time.Minute), now.In(time.FixedZone("east", 3600))} {
		resync("orders", used)(w)
		w.step(t, "")
	}
	resync("orders", now.Add(time.Second))(w)
	w.step(t, discarding)
}

func TestUnusedResyncDoesNotCoverALaterDivergence(t *testing.T) {
	for name, w := range map[string]*world{"copying": newWorld(copying), "seeding": newWorld(seeding), "checking": newWorld(checking), "new": newWorld("", absent)} {
		t.Run(name, func(t *testing.T) {
			resync("orders", now)(w)
			plan := w.plan(t)
			if plan.Next == nil || plan.Next.State == discarding {
				t.Fatalf("the next link is %v", plan.Next)
			}
			w.link, w.absent = *plan.Next, false
			stopped(nodeapi.MirrorOvertaken)(w)
			w.step(t, "")
		})
	}
}

func TestResyncExpiresForALaggingTopic(t *testing.T) {
	w := newWorld(copying, resync("orders", now), func(w *world) { w.partitions[1].LagMillis = 60_000 })
	w.step(t, copying)
	stopped(nodeapi.MirrorOvertaken)(w)
	w.step(t, "")
}

func TestResyncWaitsForADescriptionThatIsNewerThanTheProblem(t *testing.T) {
	w := newWorld(copying, resync("orders", now), stopped(nodeapi.MirrorRecreated))
	w.step(t, "")
	w.source.Topics[0].ID, w.sourceAge, w.specAt = ident.UUID{7}, time.Second, now // It may have been recreated again.
	w.step(t, "")
	w.source.Topics[0].ID, w.sourceAge = ident.UUID{8}, 0
	w.step(t, discarding)
	if w.link.SourceTopic != (ident.UUID{8}) {
		t.Errorf("the link is %v", w.link)
	}
}

func TestPromotionNamesTheTopicThatDelaysItAndCanExcludeIt(t *testing.T) {
	w := newWorld(finishing, planned)
	w.source.Topics = append(w.source.Topics, nodeapi.SourceTopic{Name: "pulse", Partitions: 1})
	got := w.input(t).DescribeWait(w.plans(t))
	if !strings.HasPrefix(got, "2 left; topic pulse waits") || !strings.HasSuffix(got, "spec.promotion.exclude: pulse") {
		t.Errorf("the message is %q", got)
	}
	w.spec.Promotion.Exclude = []hwv1alpha1.NamePattern{"pul.*"}
	if orders := w.plans(t)[0]; !orders.Closes() {
		t.Errorf("the plan is %+v", orders)
	}
	for _, mode := range []edit{planned, forced} {
		w := newWorld(finishing, mode)
		w.spec.Promotion.Exclude = []hwv1alpha1.NamePattern{"orders"}
		w.step(t, copying)
	}
}

func missingHead(w *world) { w.partitions[1].MissingHead = &nodeapi.OffsetRange{From: 5, To: 20} }

const missingText = "orders-1 lacks the source's offsets 5 to 19"

func TestMissingHeadIsNamedAndDelaysAPlannedPromotionUntilAResync(t *testing.T) {
	w := newWorld(finishing, planned, missingHead)
	plan := w.plan(t)
	if plan.Changes() || reasonOf(plan) != hwv1alpha1.ReasonRecordsMissing || len(plan.Gaps()) != 1 {
		t.Fatalf("the plan is %+v", plan)
	}
	for _, message := range []string{plan.Problem.Message, plan.Awaits, plan.Gaps()[0].Message} {
		if !strings.Contains(message, missingText) {
			t.Errorf("%q lacks the range", message)
		}
	}
	resync("orders", now)(w)
	w.sourceAge, w.specAt = time.Second, now
	w.step(t, "") // The consent does not expire while it waits for the description.
	w.sourceAge = 0
	w.step(t, discarding)
}

func TestForcedPromotionRemembersAMissingHead(t *testing.T) {
	w := newWorld(copying, forced, missingHead)
	w.step(t, closing)
	w.step(t, promoted)
	got := DescribePromoted(w.plans(t))
	if !strings.Contains(got, missingText) || !strings.Contains(got, "retention applies from 2026-01-02T04:04:05Z") {
		t.Errorf("the message is %q", got)
	}
	if gaps := w.plan(t).Gaps(); len(gaps) != 1 || gaps[0].Message != missingText {
		t.Errorf("the gaps are %+v", gaps)
	}
}

func TestForcedPromotionDuringAResyncMayLoseAnyRecord(t *testing.T) {
	for state, want := range map[mirrorlink.State]string{copying: "written to the source after", discarding: "any record may be missing"} {
		w := newWorld(state, forced)
		w.step(t, closing)
		if got := DescribeLoss([]*mirrorlink.Forced{w.link.Forced}); !strings.Contains(got, want) {
			t.Errorf("in %s, the message is %q", state, got)
		}
	}
}

func TestLargestLinkIsValid(t *testing.T) {
	const most = math.MaxInt64
	p := &nodeapi.MirrorPartition{Index: math.MaxInt32, SourceEnd: most / 1000, MissingHead: &nodeapi.OffsetRange{From: most, To: most}}
	topic := Topic{Progress: slices.Repeat([]*nodeapi.MirrorPartition{p}, 1000)}
	topic.heads = Input{}.missingHeads(&topic)
	link := mirrorlink.Link{
		Serial: most, Mirror: strings.Repeat("m", 63), State: promoted, SourceCluster: strings.Repeat("c", 128),
		SourceTopic: sourceID, Origin: localID, Gaps: math.MaxUint8, Truncated: true, Recopy: true, Resync: now.Format(time.RFC3339),
		SeededAtMs: now.UnixMilli(), TakenOverAtMs: now.UnixMilli(), PromotedAtMs: now.UnixMilli(),
		Compaction: mirrorlink.Compaction{Known: true, Enabled: true, DeleteRetentionMs: most, MinLagMs: most},
		Forced:     topic.Loss(now),
	}
	padded := strings.Repeat("0", 40) + strconv.FormatInt(most, 10)
	link.Retention = mirrorlink.RetentionOf(map[string]string{"cleanup.policy": "delete, compact", "retention.ms": padded, "retention.bytes": padded})
	link.Forced.MidResync = true
	if _, err := mirrorlink.Parse(link.String()); err != nil || link.Forced.MoreHeads != 1000-mirrorlink.MaxHeads {
		t.Errorf("%v: %v", link, err)
	}
}

func TestPromotionMentionsEveryKindOfGap(t *testing.T) {
	for _, gap := range []mirrorlink.Gaps{mirrorlink.SkippedRecords, mirrorlink.MissedTombstones, mirrorlink.MissedMarker} {
		topics := newWorld(promoted, func(w *world) { w.link.Gaps = gap }).plans(t)
		if got := DescribePromoted(topics); len(topics[0].Gaps()) != 1 || !strings.Contains(got, "status.gaps for orders") {
			t.Errorf("gap %d: got %v and %q", gap, topics[0].Gaps(), got)
		}
	}
}

func TestMissingHeadOutlastsAnElectionWhileTheSourceIsDown(t *testing.T) {
	gap := newWorld(copying, missingHead).plan(t).Gaps()[0]
	inStatus := func(w *world) {
		w.gaps = []hwv1alpha1.MirrorFinding{{TopicID: localID.String(), Partition: gap.Partition, Message: gap.Message}}
	}
	if gaps := newWorld(copying, inStatus).plan(t).Gaps(); len(gaps) > 0 {
		t.Errorf("the gaps after a new comparison are %+v", gaps)
	}
	for _, election := range []edit{silent, func(w *world) { w.partitions[1].SourceEnd = -1 }} {
		w := newWorld(copying, inStatus, sourceDown, election)
		if gaps := w.plan(t).Gaps(); len(gaps) != 1 || gaps[0].Message != gap.Message {
			t.Errorf("the gaps are %+v", gaps)
		}
		forced(w)
		w.step(t, closing)
		if got := DescribePromoted(w.plans(t)); !strings.Contains(got, missingText) {
			t.Errorf("the message is %q", got)
		}
	}
}

func TestLostMarkerIsReportedUnlessTheStoppedCopyIsReplaced(t *testing.T) {
	for reason, want := range map[string]int{hwv1alpha1.ReasonOvertakenByRetention: 0, hwv1alpha1.ReasonSourceTruncated: 1} {
		w := newWorld(copying, stopped(reason), resync("orders", now))
		w.link.Gaps = mirrorlink.StoppedAtMarker
		w.step(t, discarding)
		if gaps := w.plan(t).Gaps(); len(gaps) != want {
			t.Errorf("the gaps after a resync for %s are %+v", reason, gaps)
		}
	}
}

func TestOffsetsThatARestoreSkippedAreMissingUntilTheyAreCopiedOrDeleted(t *testing.T) {
	skipped := func(w *world) {
		w.skipped = []marks.Loss{
			ordersHole,
			{Kind: marks.LostOffsets, Topic: localID, Name: "orders", Partition: 1, From: 15, Below: 20},
			{Kind: marks.LostPartition, Topic: localID, Name: "orders"},
			{Kind: marks.LostOffsets, Name: "gone", From: 1, Below: 3},
		}
	}
	newWorld(finishing, planned, skipped, func(w *world) { w.partitions[1].LogStart = 20 }).step(t, closing)
	w := newWorld(finishing, planned, skipped)
	plan := w.plan(t)
	if plan.Changes() || reasonOf(plan) != hwv1alpha1.ReasonRecordsMissing || !strings.Contains(plan.Awaits, missingText) {
		t.Fatalf("the plan is %+v", plan)
	}
	resync("orders", now)(w)
	w.step(t, discarding)
	if !w.link.Recopy {
		t.Error("the resync keeps the hole")
	}
	w.step(t, mirrorlink.Seeding)
	if gaps := w.plan(t).Gaps(); len(gaps) > 0 || w.link.Recopy {
		t.Errorf("after the resync, the link is %v and the gaps are %+v", w.link, gaps)
	}
}
