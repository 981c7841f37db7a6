package mirrorplan

import (
	"strings"
	"testing"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestNoticesNameWhatIsNotCopied(t *testing.T) {
	w := newWorld(copying)
	w.source.Omitted.Topics.Unmatched = []string{"__.*"}
	if got := Notices(w.input(t), w.plans(t)); len(got) > 0 {
		t.Errorf("a complete copy has the notices %v", got)
	}
	w.spec.Topics.Include = []hwv1alpha1.NamePattern{"orders", "billing-*"}
	w.spec.Groups = &hwv1alpha1.NameSelector{Include: []hwv1alpha1.NamePattern{"shop", "til"}}
	promote(hwv1alpha1.PromotionPlanned, "orders", "order")(w)
	w.source.Omitted = nodeapi.MirrorOmitted{
		Topics: nodeapi.Omitted{Count: 3, Names: []string{"billing-eu"}, Unmatched: []string{"__.*", "billing-*"}},
		Groups: nodeapi.Omitted{Count: 1, Names: []string{"till"}, Unmatched: []string{"til"}},
	}
	w.source.Topics[0].Replaced = []string{"retention.ms"}
	w.groups[1].Groups.Active, w.groups[1].Groups.ActiveIDs = 1, []string{"shop"}
	w.groups[1].Groups.Disabled, w.groups[1].Groups.DisabledIDs = 1, []string{"jobs"}
	for reason, want := range map[string]string{
		hwv1alpha1.NoticeUnmatchedPattern: "matches 'billing-*' in spec.topics.include, 'til' in spec.groups.include, " +
			"'order' in spec.promotion.topics;",
		hwv1alpha1.NoticeOmitted: "topics (billing-eu and 2 more), groups (till); " +
			"kubectl highwater mirror omitted lists them; " +
			"the offsets of these share groups are not copied until the ReplicaSet has spec.queues.enabled: jobs",
		hwv1alpha1.NoticeConfigReplaced: "retention.ms=1000 in orders",
		hwv1alpha1.NoticeActiveGroups:   "not copied: shop",
	} {
		if got := w.notice(t, reason); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", reason, got, want)
		}
	}
}
