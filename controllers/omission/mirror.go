package omission

import (
	"encoding/json"
	"fmt"
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

type patterns = []hwv1alpha1.NamePattern

// mirrorRecord has the lists that limit what a Mirror does. It is stored as JSON, so its names must not change.
type mirrorRecord struct {
	TopicsExclude    patterns                 `json:"topicsExclude,omitempty"`
	Groups           *hwv1alpha1.NameSelector `json:"groups,omitempty"`
	PromotionTopics  patterns                 `json:"promotionTopics,omitempty"`
	PromotionExclude patterns                 `json:"promotionExclude,omitempty"`
}

// Mirror returns a shallow copy of m with the omitted selectors that stay in force, and with the next status.guarded. It
// does not modify m.
func Mirror(m *hwv1alpha1.Mirror) (inForce *hwv1alpha1.Mirror, held []Held) {
	inForce = new(*m)
	var was mirrorRecord
	if stored := m.Status.Guarded; stored != nil {
		_ = json.Unmarshal([]byte(stored.Settings), &was) // An unreadable record holds nothing.
	}
	hold := func(field string, is *patterns, was patterns, confirm, effect string) {
		if *is == nil && len(was) > 0 { // An empty list is an explicit value.
			*is = was
			held = append(held, Held{Field: "spec." + field, Confirm: confirm, Effect: fmt.Sprintf(effect, was[0])})
		}
	}

	spec := &inForce.Spec
	hold("topics.exclude", &spec.Topics.Exclude, was.TopicsExclude, "[]", "topics such as %s are copied, and this cluster's clients may read them")
	switch {
	case was.Groups == nil:
	case spec.Groups != nil:
		spec.Groups = new(*spec.Groups)
		hold("groups.exclude", &spec.Groups.Exclude, was.Groups.Exclude, "[]", "groups such as %s get the source's offsets")
	case !selectsAll(was.Groups.Include) || len(was.Groups.Exclude) > 0:
		spec.Groups = was.Groups
		held = append(held, Held{Field: "spec.groups", Confirm: `{include: [".*"]}`, Effect: "all groups get the source's offsets"})
	}
	next := mirrorRecord{}
	if spec.Promotion != nil {
		p := new(*spec.Promotion)
		spec.Promotion = p
		if p.Mode == hwv1alpha1.PromotionForced { // A planned promotion loses nothing.
			if !selectsAll(was.PromotionTopics) {
				hold("promotion.topics", &p.Topics, was.PromotionTopics, `[".*"]`, "all topics, and not only those such as %s, are promoted without their latest records")
			}
			hold("promotion.exclude", &p.Exclude, was.PromotionExclude, "[]", "topics such as %s are promoted without their latest records")
		}
		next.PromotionTopics, next.PromotionExclude = p.Topics, p.Exclude
	}
	next.TopicsExclude, next.Groups = spec.Topics.Exclude, spec.Groups

	settings, _ := json.Marshal(next) // API types always encode.
	inForce.Status.Guarded = &hwv1alpha1.GuardedStatus{Settings: string(settings), Held: pathsOf(held)}
	return inForce, held
}

func selectsAll(include patterns) bool { return slices.Contains(include, ".*") }
