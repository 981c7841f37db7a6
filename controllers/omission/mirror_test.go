package omission

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/equality"
	"sigs.k8s.io/yaml"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

func TestAMirrorKeepsTheOmittedSelectorsThatLimitIt(t *testing.T) {
	mirror := func(fields string) *hwv1alpha1.Mirror {
		m := &hwv1alpha1.Mirror{}
		if err := yaml.UnmarshalStrict([]byte("{"+fields+"}"), &m.Spec); err != nil {
			t.Fatal(err)
		}
		return m
	}
	for _, c := range []struct{ before, after, held string }{
		{"topics: {include: [a.*], exclude: [a.pii]}", "topics: {include: [a.*]}", "spec.topics.exclude"},
		{"topics: {include: [a.*], exclude: [a.pii]}", "topics: {include: [a.*], exclude: []}", ""},
		{"groups: {include: []}", "", "spec.groups"},
		{"groups: {include: [.*], exclude: [g]}", "", "spec.groups"},
		{"groups: {include: [.*], exclude: [g]}", "groups: {include: [.*]}", "spec.groups.exclude"},
		{"groups: {include: [.*]}", "", ""},
		{"promotion: {mode: Forced, topics: [a], exclude: [b]}", "promotion: {mode: Forced}", "spec.promotion.topics spec.promotion.exclude"},
		{"promotion: {mode: Forced, topics: [.*]}", "promotion: {mode: Forced}", ""},
		{"promotion: {mode: Forced, topics: [a]}", "promotion: {mode: Planned}", ""},
		{"promotion: {mode: Forced, topics: [a]}", "", ""},
	} {
		before, _ := Mirror(mirror(c.before))
		after, want := mirror(c.after), mirror(c.after).Spec
		if c.held != "" {
			want = before.Spec
		}
		after.Status = before.Status
		for reconciliation := range 2 {
			got, _ := Mirror(after)
			if held := strings.Join(got.Status.Guarded.Held, " "); held != c.held || !equality.Semantic.DeepEqual(got.Spec, want) {
				t.Errorf("%+v: reconciliation %d holds %q with the spec %+v", c, reconciliation, held, got.Spec)
			}
			if !equality.Semantic.DeepEqual(after.Spec, mirror(c.after).Spec) {
				t.Errorf("%+v: the argument was changed to %+v", c, after.Spec)
			}
			after.Status = got.Status
		}
	}
}
