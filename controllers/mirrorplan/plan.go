package mirrorplan

import (
	"cmp"
	"maps"
	"slices"
	"time"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// maxSourceAge is the age of the source's description up to which it can add a topic or start a copy.
const maxSourceAge = time.Minute

// Input is what a plan depends on.
type Input struct {
	Spec
	Observed
	// The brokers' reports were requested at ReportsAt, and had arrived by Now.
	ReportsAt, Now time.Time
	// Source is the last description of the source that succeeded, or nil. It was requested at SourceAt.
	Source   *nodeapi.MirrorSource
	SourceAt time.Time
	// Reported has the problems in the Mirror's status. Without a Source, they replace what its description would reveal.
	Reported []hwv1alpha1.MirrorFinding
	// SpecAt is when the operator first saw this generation of the spec.
	SpecAt time.Time
	// Specified returns the configs that the Topic or Partition of a topic sets explicitly. The Mirror never writes those.
	// It may be nil without a Source, and the plan then sets no configs.
	Specified func(topic ident.UUID) map[string]string
	// HasBucket is set if the ReplicaSet has tiered storage.
	HasBucket bool
}

// Topic is the state of one topic, and at most one change to it.
type Topic struct {
	Name string
	// Local is nil if the ReplicaSet has no such topic. Link is zero unless it is this Mirror's.
	Local    *metadata.Topic
	Link     mirrorlink.Link
	Progress []*nodeapi.MirrorPartition
	// Problem is why the topic is not caught up, or nil.
	Problem *nodeapi.MirrorProblem
	// Awaits completes "waits for ..." while the topic is selected for a promotion.
	Awaits string

	// Next is the link to set, together with Configs. With Create, the topic is created with them and Partitions. Otherwise
	// Partitions is 0, or the count to grow it to.
	Next       *mirrorlink.Link
	Configs    map[string]string
	Create     bool
	Partitions int32

	source *nodeapi.SourceTopic
	// heads has the partitions that start after their source.
	heads []mirrorlink.Head
	holes holes
	// settled is set if a planned promotion waits for nothing in the topic itself.
	settled bool
}

// Changes reports whether the plan has a request for the topic.
func (t Topic) Changes() bool { return t.Next != nil || len(t.Configs) > 0 || t.Partitions > 0 }

// Closes reports whether the plan begins the part of a promotion that cannot be cancelled.
func (t Topic) Closes() bool { return t.Next != nil && t.Next.State == mirrorlink.Closing }

// Linked reports whether the Mirror has created or taken over the topic.
func (t Topic) Linked() bool { return t.Link.State != "" }

// NeverCopied reports whether a forced promotion leaves the whole topic behind.
func (t Topic) NeverCopied() bool {
	return t.Problem != nil && t.Problem.Reason == hwv1alpha1.ReasonNeverCopied
}

// Plan returns the Mirror's topics and the selected ones of the source, ordered by name.
func Plan(in Input) (topics []Topic) {
	byName := map[string]*Topic{}
	for local := range in.Image.Topics() {
		if link := mirrorlink.Of(in.Image, local.Name); link.Mirror == in.Name {
			byName[local.Name] = &Topic{Name: local.Name, Local: local, Link: link}
		}
	}
	for i, source := range cmp.Or(in.Source, &nodeapi.MirrorSource{}).Topics {
		if byName[source.Name] == nil && in.selects(source.Name) {
			byName[source.Name] = &Topic{Name: source.Name}
		}
		if t := byName[source.Name]; t != nil {
			t.source = &in.Source.Topics[i]
		}
	}
	reported := map[string]*nodeapi.MirrorProblem{}
	remembered := in.Reported
	if in.Source != nil {
		remembered = nil
	}
	for _, f := range remembered {
		// Pending and NeverCopied may be outdated, but the topic still has no copy.
		if f.Reason != hwv1alpha1.ReasonPending && f.Reason != hwv1alpha1.ReasonNeverCopied {
			reported[f.Topic] = &nodeapi.MirrorProblem{Reason: f.Reason, Message: f.Message, Partition: f.Partition}
		}
		if byName[f.Topic] == nil && in.selects(f.Topic) {
			byName[f.Topic] = &Topic{Name: f.Topic, Problem: cmp.Or(reported[f.Topic],
				nodeapi.Problemf(hwv1alpha1.ReasonPending, "the topic has no copy; it is added once the source and all brokers respond"))}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		switch t := byName[name]; {
		case t.Link.ReadOnly():
			// A partition's problem is over once its leader no longer reports it.
			if in.advance(t); t.Problem == nil && reported[name] != nil && reported[name].Partition == nil {
				t.Problem = reported[name]
			}
		case t.Link.State == mirrorlink.Promoted:
			// Only a Mirror that was created again after the promotion can have been meant to copy the topic.
			if in.cannotRetake(*t) && !in.promotedLater(t.Link) {
				t.Problem = nodeapi.Problemf(hwv1alpha1.ReasonTopicExists,
					"a Mirror of this name has promoted the topic; exclude it in spec.topics, or take it over under another name")
			}
		case in.Promotion(name) == hwv1alpha1.PromotionForced: // It would be promoted while it is empty.
			t.Problem = nodeapi.Problemf(hwv1alpha1.ReasonNeverCopied, "the forced promotion selects the topic, which has no copy; "+
				"list it in spec.promotion.exclude to copy it, or exclude it in spec.topics")
		default:
			in.begin(t)
		}
		topics = append(topics, *byName[name])
	}
	in.finishTogether(topics)
	return topics
}

// cannotRetake reports whether the spec asks to take over a topic that a Mirror of its name has promoted. While it has a
// promotion, the topic is one of an earlier step.
func (s Spec) cannotRetake(t Topic) bool {
	return t.Link.State == mirrorlink.Promoted && s.Spec.ExistingTopics == hwv1alpha1.ExistingTopicsTakeOver &&
		s.selects(t.Name) && s.Spec.Promotion == nil
}

// sourceIsCurrent reports whether the source's description is recent, and shows at least what the spec's author has seen.
func (in Input) sourceIsCurrent() bool {
	return in.Now.Sub(in.SourceAt) <= maxSourceAge && !in.SourceAt.Before(in.SpecAt)
}

// inCycle reports whether the source's topic is a copy of the local one.
func (t Topic) inCycle() bool {
	return t.Local != nil && t.source != nil && slices.Contains(t.source.Upstream, t.Local.ID)
}

// begin creates or takes over a topic that has no link of this Mirror.
func (in Input) begin(t *Topic) {
	current := mirrorlink.Of(in.Image, t.Name)
	t.Local, _ = in.Image.Topic(t.Name)
	t.Awaits = "its first copy"
	switch exists := t.Local != nil; {
	case t.source == nil: // It keeps its reported problem.
	case current.ReadOnly():
		t.Problem = nodeapi.Problemf(hwv1alpha1.ReasonTopicExists, "Mirror %s copies the topic; exclude it in spec.topics", current.Mirror)
	case exists && in.promotedLater(current):
		t.Problem = nodeapi.Problemf(hwv1alpha1.ReasonTopicExists,
			"Mirror %s promoted the topic after this one was created; exclude it in spec.topics, or create another Mirror to take it over", current.Mirror)
	case exists && !in.TakesOver(t.Name, current):
		t.Problem = nodeapi.Problemf(hwv1alpha1.ReasonTopicExists,
			"the ReplicaSet already has the topic; exclude it in spec.topics, delete it, or set spec.existingTopics to TakeOver while spec.promotion does not select it")
	case t.inCycle():
		t.Problem = nodeapi.Problemf(hwv1alpha1.ReasonMirrorCycle, "the source still copies the topic from this cluster, "+
			"so it stays writable here until it is promoted there; delete this Mirror if it is in the wrong cluster")
	case !in.sourceIsCurrent():
		t.Problem = cmp.Or(usable(t), nodeapi.Problemf(hwv1alpha1.ReasonPending, "the source has not listed the topic recently"))
	default:
		t.Problem = cmp.Or(usable(t), in.unsupported())
	}
	if t.Problem != nil {
		return
	}
	t.Problem = nodeapi.Problemf(hwv1alpha1.ReasonPending, "the topic is being set up")
	t.Next = &mirrorlink.Link{Serial: current.Serial + 1, Mirror: in.Name, State: mirrorlink.Checking, SourceCluster: in.Source.ClusterID, SourceTopic: t.source.ID}
	if t.Local != nil {
		t.Next.TakenOverAtMs = in.Now.UnixMilli()
		t.Next.SeededAtMs = current.SeededAtMs // It describes the records, which stay.
	} else {
		t.Next.State, t.Next.SeededAtMs, t.Next.Resync = mirrorlink.Seeding, in.Now.UnixMilli(), in.usedResync(in.Now)
		t.Create, t.Partitions, t.Configs = true, t.source.Partitions, in.configChanges(t)
	}
	t.recordSource(t.Next)
}

// usable returns why the description of a topic's source cannot be followed, or nil.
func usable(t *Topic) *nodeapi.MirrorProblem {
	switch {
	case t.source.Problem != nil:
		return t.source.Problem
	case t.source.Partitions > hwv1alpha1.MaxTopicPartitions:
		return nodeapi.Problemf(hwv1alpha1.ReasonInvalidSourceData, "the source's topic has more than %d partitions; exclude it in spec.topics", hwv1alpha1.MaxTopicPartitions)
	case t.Local != nil && int(t.source.Partitions) < t.Local.NumPartitions():
		return nodeapi.Problemf(hwv1alpha1.ReasonSourceMissing, "the source's topic has only %d partitions; add more there, or delete the topic here", t.source.Partitions)
	}
	return nil
}

// unsupported requires a report of every broker, because one without support for mirrors would let producers write to the topic.
func (in Input) unsupported() *nodeapi.MirrorProblem {
	if len(in.Outdated) > 0 {
		return OutdatedProblem(in.Observed)
	}
	for broker := range in.Image.Brokers() {
		if _, reported := in.Reports[broker.ID]; !reported {
			return nodeapi.Problemf(hwv1alpha1.ReasonPending, "topics are added only while all brokers respond, and broker %d does not", broker.ID)
		}
	}
	return nil
}

// OutdatedProblem describes the first of the outdated brokers.
func OutdatedProblem(o Observed) *nodeapi.MirrorProblem {
	return nodeapi.Problemf(hwv1alpha1.ReasonBrokersOutdated, "broker %d cannot copy topics: upgrade the ReplicaSet's image, or set its spec.restartedAt if it has this release", o.Outdated[0])
}
