package mirrorplan

import (
	"fmt"
	"slices"
	"strings"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// PatternHint is for a glob that is also a valid regular expression.
const PatternHint = "; patterns are regular expressions, such as orders-.*"

// Notices returns the differences from the source that may be intended, at most 1 for each reason. It needs in.Source.
func Notices(in Input, topics []Topic) (notices []hwv1alpha1.MirrorNotice) {
	add := func(reason string, names []string, total int, format string) {
		if len(names) > 0 {
			notices = append(notices,
				hwv1alpha1.MirrorNotice{Reason: reason, Message: fmt.Sprintf(format, listOf(names, total))})
		}
	}
	var untiered, replaced, promoted []string
	for _, t := range topics {
		if in.cannotRetake(t) {
			promoted = append(promoted, t.Name)
		}
		if !t.Link.State.Copies() || t.source == nil {
			continue
		}
		if t.source.Tiering != nil && !in.tiered(&t) && in.configChanges(&t)[topicconfig.RemoteStorageEnable] == "" {
			untiered = append(untiered, t.Name)
		}
		for _, name := range t.source.Replaced {
			replaced = append(replaced, fmt.Sprintf("%s=%s in %s", name, t.source.Configs[name], t.Name))
		}
	}
	unmatched := in.Unmatched(in.Source.Omitted, topics)
	add(hwv1alpha1.NoticeUnmatchedPattern, unmatched, len(unmatched), "nothing matches %s"+PatternHint)
	remedy := "set spec.tieredStorage in the ReplicaSet"
	if in.HasBucket {
		remedy = "set spec.tiering in a Topic for each that is not compacted"
	}
	add(hwv1alpha1.NoticeNotTiered, untiered, len(untiered),
		"these topics are tiered in the source, but all their records stay on the volumes here: %s; "+
			"size the volumes for that, or "+remedy)
	add(hwv1alpha1.NoticeConfigReplaced, replaced, len(replaced),
		"these replace values of the source that are not valid here: %s")
	var omitted []string
	if kinds := describeOmitted(in.Source.Omitted); len(kinds) > 0 {
		omitted = append(omitted,
			"the spec leaves out "+listOf(kinds, len(kinds))+"; kubectl highwater mirror omitted lists them")
	}
	if slices.ContainsFunc(topics, func(t Topic) bool { return t.Link.State.Copies() }) {
		groups := in.GroupsWithin(in.Name, MaxLag)
		add(hwv1alpha1.NoticeActiveGroups, groups.ActiveIDs, groups.Active,
			"these groups have members in this cluster, so their offsets are not copied: %s")
		if groups.Disabled > 0 {
			omitted = append(omitted, "the offsets of these share groups are not copied until the ReplicaSet has "+
				"spec.queues.enabled: "+listOf(groups.DisabledIDs, groups.Disabled))
		}
	}
	if len(omitted) > 0 {
		notices = append(notices,
			hwv1alpha1.MirrorNotice{Reason: hwv1alpha1.NoticeOmitted, Message: strings.Join(omitted, "; ")})
	}
	add(hwv1alpha1.NoticeNotTakenOver, promoted, len(promoted),
		"this Mirror has promoted these topics, so only one with another name can take them over: %s")
	return notices
}

func describeOmitted(o nodeapi.MirrorOmitted) (kinds []string) {
	if o.Topics.Count > 0 {
		kinds = append(kinds, fmt.Sprintf("topics (%s)", listOf(o.Topics.Names, o.Topics.Count)))
	}
	if o.Groups.Count > 0 {
		kinds = append(kinds, fmt.Sprintf("groups (%s)", listOf(o.Groups.Names, o.Groups.Count)))
	}
	if o.Problem != nil {
		kinds = append(kinds, "an unknown number of groups")
	}
	return kinds
}

// Unmatched names the patterns that match nothing, with their fields. The selectors apply to the names in the source,
// and the other patterns to the Mirror's topics.
func (s Spec) Unmatched(source nodeapi.MirrorOmitted, topics []Topic) (all []string) {
	add := func(field string, patterns []hwv1alpha1.NamePattern, unmatched func(pattern string) bool) {
		for _, pattern := range texts(patterns) {
			if unmatched(pattern) {
				all = append(all, fmt.Sprintf("'%s' in spec.%s", pattern, field))
			}
		}
	}
	noSourceTopic := func(pattern string) bool { return slices.Contains(source.Topics.Unmatched, pattern) }
	noGroup := func(pattern string) bool { return slices.Contains(source.Groups.Unmatched, pattern) }
	noTopic := func(pattern string) bool {
		matches, _ := nodeapi.Selector{Include: []string{pattern}}.Compile() // Parse has validated it.
		return !slices.ContainsFunc(topics, func(t Topic) bool { return matches(t.Name) })
	}
	add("topics.include", s.Spec.Topics.Include, noSourceTopic)
	add("topics.exclude", s.Spec.Topics.Exclude, noSourceTopic)
	if g := s.Spec.Groups; g != nil {
		add("groups.include", g.Include, noGroup)
		add("groups.exclude", g.Exclude, noGroup)
	}
	if p := s.Spec.Promotion; p != nil {
		add("promotion.topics", p.Topics, noTopic)
		add("promotion.exclude", p.Exclude, noTopic)
	}
	if r := s.Spec.Resync; r != nil {
		add("resync.topics", r.Topics, noTopic)
	}
	return all
}
