package omission

import (
	"cmp"
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/loss"
)

type (
	mirrorSpec = hwv1alpha1.MirrorSpec
	patterns   = []hwv1alpha1.NamePattern
)

// mirrorFields has the selectors that limit what a Mirror does.
var mirrorFields = table[mirrorSpec]{
	{
		name: "topics.exclude", key: "topicsExclude", confirm: "[]",
		losses: limitEnds(func(s mirrorSpec) patterns { return s.Topics.Exclude },
			loss.AccessOpened, "topics such as %s are copied, and this cluster's clients may read them"),
	}, {
		name: "groups", key: "groups", confirm: `{include: [".*"]}`,
		losses: func(before, after mirrorSpec) loss.List {
			was := before.Groups
			limited := was != nil && (!slices.Contains(was.Include, ".*") || len(was.Exclude) > 0)
			return loss.If(limited && after.Groups == nil, loss.RecordsDeleted, "all groups get the source's offsets")
		},
	}, {
		in: "groups", name: "exclude", confirm: "[]",
		losses: limitEnds(func(s mirrorSpec) patterns { return cmp.Or(s.Groups, &hwv1alpha1.NameSelector{}).Exclude },
			loss.RecordsDeleted, "groups such as %s get the source's offsets"),
	}, {
		in: "promotion", name: "topics", key: "promotionTopics", confirm: `[".*"]`,
		losses: limitEnds(func(s mirrorSpec) patterns { return forced(s).Topics },
			loss.RecordsLeftBehind, "all topics, and not only those such as %s, are promoted without their latest records"),
	}, {
		in: "promotion", name: "exclude", key: "promotionExclude", confirm: "[]",
		losses: limitEnds(func(s mirrorSpec) patterns { return forced(s).Exclude },
			loss.RecordsLeftBehind, "topics such as %s are promoted without their latest records"),
	},
}

// limitEnds returns the losses of a list that limits a Mirror unless it is empty. format takes one of its patterns.
func limitEnds(list func(mirrorSpec) patterns, reason, format string) func(before, after mirrorSpec) loss.List {
	return func(before, after mirrorSpec) loss.List {
		if was := list(before); len(was) > 0 && len(list(after)) == 0 {
			return loss.If(true, reason, format, was[0])
		}
		return nil
	}
}

// forced returns the limits of a forced promotion. A planned one loses nothing, so it has none.
func forced(s mirrorSpec) (p hwv1alpha1.MirrorPromotion) {
	if s.Promotion != nil && s.Promotion.Mode == hwv1alpha1.PromotionForced {
		p = *s.Promotion
	}
	if slices.Contains(p.Topics, ".*") {
		p.Topics = nil
	}
	return p
}

// Mirror returns a shallow copy of m with the omitted selectors that stay in force, and with the next status.guarded. It
// does not modify m.
func Mirror(m *hwv1alpha1.Mirror) (inForce *hwv1alpha1.Mirror, held []Held) {
	var was tree
	if stored := m.Status.Guarded; stored != nil {
		was = mirrorFields.recorded(parseTree(stored.Settings)) // An unreadable record holds nothing.
	}
	is := treeOf(m.Spec)
	kept, held := mirrorFields.hold("spec", is, mirrorFields.omitted(was, is), decode[mirrorSpec])
	inForce = new(*m)
	if len(held) > 0 {
		inForce.Spec = decode[mirrorSpec](kept)
	}
	inForce.Status.Guarded = &hwv1alpha1.GuardedStatus{Settings: mirrorFields.record(kept).String(), Held: pathsOf(held)}
	return inForce, held
}
