package forecast

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/gate/gatetest"
	"github.com/highwater-io/highwater/controllers/mirrorplan"
	"github.com/highwater-io/highwater/internal/testkit/imagetest"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestTopicWithoutACopyBlocksAPlannedPromotionAndIsLostInAForcedOne(t *testing.T) {
	m := &hwv1alpha1.Mirror{Spec: hwv1alpha1.MirrorSpec{Topics: hwv1alpha1.NameSelector{Include: []hwv1alpha1.NamePattern{".*"}}}}
	m.Status.Problems = []hwv1alpha1.MirrorFinding{{Topic: "payments", Reason: hwv1alpha1.ReasonNotAuthorized}}
	plan := func(mode hwv1alpha1.PromotionMode) *Plan {
		m.Spec.Promotion = &hwv1alpha1.MirrorPromotion{Mode: mode}
		return OfMirror(m, false, mirrorplan.Observed{Image: metadata.Empty()}, time.Unix(1, 0))
	}
	if p := plan(hwv1alpha1.PromotionPlanned); len(p.Blockers) != 1 || p.Blockers[0].Reason != hwv1alpha1.ReasonNotAuthorized {
		t.Errorf("planned: %+v", p)
	}
	if p := plan(hwv1alpha1.PromotionForced); len(p.Blockers) != 0 || len(p.Losses) != 1 || !strings.Contains(p.Losses[0].Message, "payments was never copied") {
		t.Errorf("forced: %+v", p)
	}
	m.Status.Problems[0].Reason = hwv1alpha1.ReasonPending
	if p := plan(hwv1alpha1.PromotionPlanned); len(p.Blockers) != 1 || p.Blockers[0].Reason != hwv1alpha1.ReasonPending {
		t.Errorf("pending: %+v", p)
	}
	m.Spec.Topics.Exclude = []hwv1alpha1.NamePattern{"payments"}
	if p := plan(hwv1alpha1.PromotionPlanned); len(p.Blockers) != 0 {
		t.Errorf("excluded: %+v", p)
	}
}

func TestForcedPromotionNamesARetentionBelowThatOfTheSource(t *testing.T) {
	m := &hwv1alpha1.Mirror{Spec: hwv1alpha1.MirrorSpec{
		Topics:    hwv1alpha1.NameSelector{Include: []hwv1alpha1.NamePattern{".*"}},
		Promotion: &hwv1alpha1.MirrorPromotion{Mode: hwv1alpha1.PromotionForced},
	}}
	m.Name = "dr"
	link := mirrorlink.Link{Serial: 1, Mirror: m.Name, State: mirrorlink.Copying, Retention: mirrorlink.Retention{Ms: "2000"}}
	image := imagetest.WithConfig(gatetest.Image(gatetest.Partition{Replicas: gatetest.IDs{0}, ISR: gatetest.IDs{0}}), "t0", mirrorlink.ConfigName, link.String())
	for retention, loses := range map[string]bool{"1000": true, "2000": false, "-1": false} {
		p := OfMirror(m, false, mirrorplan.Observe(imagetest.WithConfig(image, "t0", "retention.ms", retention), nil), time.Unix(1, 0))
		if got := strings.Contains(fmt.Sprint(p.Losses), "retention.ms is "+retention+" here, but 2000 in the source"); got != loses {
			t.Errorf("with a retention of %s, the losses are %v", retention, p.Losses)
		}
	}
}

func TestOnlyANewMirrorHasAStepWithWhatItSelects(t *testing.T) {
	type patterns = []hwv1alpha1.NamePattern
	m := &hwv1alpha1.Mirror{Spec: hwv1alpha1.MirrorSpec{
		Source: hwv1alpha1.MirrorSource{BootstrapServers: []string{"kafka:9092"}},
		Topics: hwv1alpha1.NameSelector{Include: patterns{"orders", "billing-.*"}, Exclude: patterns{"billing-test"}},
	}}
	m.Name = "dr"
	for groups, selector := range map[string]*hwv1alpha1.NameSelector{"all groups": nil, "no groups": {}, "groups [shop]": {Include: patterns{"shop"}}} {
		m.Spec.Groups = selector
		want := []Step{{Stage: 1, Action: CreateMirror, Target: "dr", Detail: "copies topics [orders billing-.*] except [billing-test] and the offsets of " + groups + " from kafka:9092"}}
		for _, observed := range []mirrorplan.Observed{{}, {Image: metadata.Empty()}} {
			if got := OfMirror(m, true, observed, time.Unix(1, 0)).Steps; !slices.Equal(got, want) {
				t.Errorf("got %+v, want %+v", got, want)
			}
			if got := OfMirror(m, false, observed, time.Unix(1, 0)).Steps; len(got) > 0 {
				t.Errorf("an existing Mirror has the steps %+v", got)
			}
		}
	}
}

func TestPlanOfAPromotionHonoursExcludeAndWarnsOfWhatIsLeftOut(t *testing.T) {
	m := &hwv1alpha1.Mirror{Spec: hwv1alpha1.MirrorSpec{
		Topics:    hwv1alpha1.NameSelector{Include: []hwv1alpha1.NamePattern{".*"}},
		Promotion: &hwv1alpha1.MirrorPromotion{Mode: hwv1alpha1.PromotionPlanned, Exclude: []hwv1alpha1.NamePattern{"payments", "pulse"}},
	}}
	m.Status.Problems = []hwv1alpha1.MirrorFinding{{Topic: "payments", Reason: hwv1alpha1.ReasonNotAuthorized}}
	m.Status.Notices = []hwv1alpha1.MirrorNotice{{Reason: hwv1alpha1.NoticeOmitted}}
	p := OfMirror(m, false, mirrorplan.Observed{Image: metadata.Empty()}, time.Unix(1, 0))
	if len(p.Blockers) != 0 || len(p.Warnings) != 2 || !strings.Contains(p.Warnings[0].Message, "matches 'pulse' in spec.promotion.exclude") {
		t.Errorf("the plan is %+v", p)
	}
}
