// Package mirrorplan decides what the operator does for a Mirror. It is pure, and keeps no state: a topic's progress is the
// state of its link in the metadata.
//
//	new topic ──► Seeding ──► Copying ◄──► Finishing ──► Closing ──► Promoted
//	                 ▲           ▲
//	            Discarding    Checking ◄── existing topic
//
// spec.resync leads from any stopped state to Discarding, and a forced promotion from any state to Closing.
package mirrorplan

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const defaultQuietPeriod, minQuietPeriod, maxQuietPeriod = 10 * time.Second, 5 * time.Second, time.Hour

// consentWindow keeps a spec.resync that stays in a manifest from covering a later divergence. It also applies before the
// consent's time, because the user's clock may be ahead.
const consentWindow = time.Hour

// Spec is a validated Mirror.
type Spec struct {
	*hwv1alpha1.Mirror
	selects, resyncs, promotes func(topic string) bool
	// resync orders like the time of the consent.
	resync      string
	quietPeriod time.Duration
}

func texts(patterns []hwv1alpha1.NamePattern) (all []string) {
	for _, p := range patterns {
		all = append(all, string(p))
	}
	return all
}

// Selectors returns the Mirror's selectors for the brokers.
func Selectors(m *hwv1alpha1.Mirror) (topics, groups nodeapi.Selector) {
	g := cmp.Or(m.Spec.Groups, &hwv1alpha1.NameSelector{Include: []hwv1alpha1.NamePattern{".*"}})
	return nodeapi.Selector{Include: texts(m.Spec.Topics.Include), Exclude: append(texts(m.Spec.Topics.Exclude), "__.*")},
		nodeapi.Selector{Include: texts(g.Include), Exclude: texts(g.Exclude)}
}

// Parse returns an error that names the invalid field.
func Parse(m *hwv1alpha1.Mirror) (s Spec, err error) {
	compile := func(field string, selector nodeapi.Selector) func(string) bool {
		matches, invalid := selector.Compile()
		if invalid != nil && err == nil {
			err = fmt.Errorf("spec.%s: %w; write it in RE2 syntax, such as orders-.*", field, invalid)
		}
		return matches
	}
	var resyncs, promotes nodeapi.Selector
	s = Spec{Mirror: m, quietPeriod: defaultQuietPeriod}
	if r := m.Spec.Resync; r != nil {
		resyncs.Include, s.resync = texts(r.Topics), r.RequestedAt.UTC().Format(time.RFC3339)
	}
	if p := m.Spec.Promotion; p != nil {
		if promotes.Include = texts(p.Topics); len(p.Topics) == 0 {
			promotes.Include = []string{".*"}
		}
		promotes.Exclude = texts(p.Exclude)
		compile("promotion.exclude", nodeapi.Selector{Exclude: promotes.Exclude})
		if p.QuietPeriod != nil {
			if s.quietPeriod, _ = p.QuietPeriod.Parse(); s.quietPeriod < minQuietPeriod || s.quietPeriod > maxQuietPeriod {
				return s, fmt.Errorf("spec.promotion.quietPeriod is %q: write a duration from 5s to 1h", *p.QuietPeriod)
			}
		}
	}
	topics, groups := Selectors(m)
	compile("groups", groups)
	s.selects, s.resyncs, s.promotes = compile("topics", topics), compile("resync.topics", resyncs), compile("promotion.topics", promotes)
	return s, err
}

// Promotion returns the mode in which the spec promotes a topic, or "".
func (s Spec) Promotion(topic string) hwv1alpha1.PromotionMode {
	if !s.promotes(topic) {
		return ""
	}
	return s.Spec.Promotion.Mode
}

// TakesOver reports whether the spec makes an existing topic with that link read-only, once the source lists it. A Mirror that
// is left over from a failback does not: the source may then have copies of this cluster's topics.
func (s Spec) TakesOver(topic string, link mirrorlink.Link) bool {
	return s.Spec.ExistingTopics == hwv1alpha1.ExistingTopicsTakeOver && s.selects(topic) && !link.ReadOnly() && link.Mirror != s.Name &&
		s.Promotion(topic) == "" && !s.promotedLater(link)
}

// promotedLater reports whether a topic was promoted after the Mirror was created, so that its author cannot have meant to stop
// the topic's producers.
func (s Spec) promotedLater(link mirrorlink.Link) bool {
	return !s.CreationTimestamp.IsZero() && link.PromotedAtMs/1000 > s.CreationTimestamp.Unix()
}

// Consents reports whether spec.resync would apply to a topic if it stopped.
func (s Spec) Consents(t Topic, now time.Time) bool {
	return s.requestsResync(t) && now.Sub(s.Spec.Resync.RequestedAt.Time).Abs() < consentWindow
}

// requestsResync reports whether spec.resync selects a topic that has not used it yet, whatever its time.
func (s Spec) requestsResync(t Topic) bool { return s.resyncs(t.Name) && s.resync > t.Link.Resync }

// usedResync returns the consent that a new topic starts with, so that it does not cover that topic's first divergence. A mistyped
// time far in the future is left out, because it would outrank every corrected one.
func (s Spec) usedResync(now time.Time) string {
	if s.Spec.Resync == nil || s.Spec.Resync.RequestedAt.Sub(now) >= consentWindow {
		return ""
	}
	return s.resync
}

// Discards reports whether spec.resync applies to a topic.
func (s Spec) Discards(t Topic, now time.Time) bool {
	return s.Consents(t, now) && s.Promotion(t.Name) != hwv1alpha1.PromotionForced && t.needsResync()
}

// List joins the first names for a message.
func List(names []string) string { return listOf(names, len(names)) }

// listOf is List for the first of total names.
func listOf(names []string, total int) string {
	names = names[:min(len(names), 5)]
	if total <= len(names) {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names, ", "), total-len(names))
}
