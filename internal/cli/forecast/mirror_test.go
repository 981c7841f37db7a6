package forecast

import (
	"strings"
	"testing"
	"time"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/operator/mirrorplan"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestTopicWithoutACopyBlocksAPlannedPromotionAndIsLostInAForcedOne(t *testing.T) {
	m := &hwv1alpha1.Mirror{Spec: hwv1alpha1.MirrorSpec{Topics: hwv1alpha1.NameSelector{Include: []hwv1alpha1.NamePattern{".*"}}}}
	m.Status.Problems = []hwv1alpha1.MirrorFinding{{Topic: "payments", Reason: hwv1alpha1.ReasonNotAuthorized}}
	plan := func(mode hwv1alpha1.PromotionMode) *Plan {
		m.Spec.Promotion = &hwv1alpha1.MirrorPromotion{Mode: mode}
		return OfMirror(m, mirrorplan.Observed{Image: metadata.Empty()}, time.Unix(1, 0))
	}
	if p := plan(hwv1alpha1.PromotionPlanned); len(p.Blockers) != 1 || p.Blockers[0].Reason != hwv1alpha1.ReasonNotAuthorized {
		t.Errorf("planned: %+v", p)
	}
	if p := plan(hwv1alpha1.PromotionForced); len(p.Blockers) != 0 || len(p.Losses) != 1 || !strings.Contains(p.Losses[0].Message, "payments was never copied") {
		t.Errorf("forced: %+v", p)
	}
	m.Spec.Topics.Exclude = []hwv1alpha1.NamePattern{"payments"}
	if p := plan(hwv1alpha1.PromotionPlanned); len(p.Blockers) != 0 {
		t.Errorf("excluded: %+v", p)
	}
}
