package mirrorplan

import (
	"cmp"
	"maps"

	"github.com/twmb/franz-go/pkg/kmsg"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// follow applies the source's partition count and configs, and reports whether the topic has them.
func (in Input) follow(t *Topic) bool {
	if !in.describes(t) {
		return false
	}
	if int(t.source.Partitions) > t.Local.NumPartitions() {
		t.Partitions = t.source.Partitions
		t.Problem = Worse(t.Problem, nodeapi.Problemf(hwv1alpha1.ReasonPending, "partitions are being added"))
		return false
	}
	link := t.Link
	t.recordSource(&link)
	if link != t.Link {
		t.recordSource(t.enter(link.State))
	}
	t.Configs = in.configChanges(t)
	conflict := in.conflict(t)
	t.Problem = Worse(t.Problem, conflict)
	return conflict == nil && !t.Changes()
}

// describes reports whether the source's description is usable, and about the topic that the link pins. It records a
// problem with the description.
func (in Input) describes(t *Topic) bool {
	if t.source == nil || !in.pinned(t) {
		return false
	}
	problem := usable(t)
	t.Problem = Worse(t.Problem, problem)
	return problem == nil
}

// recordSource sets the fields of a link that follow the source's description.
func (t *Topic) recordSource(link *mirrorlink.Link) {
	link.Compaction = mirrorlink.CompactionOf(t.source.Configs)
	if link.State.Copies() { // Before that, the topic has its own records and configs.
		link.Retention = mirrorlink.RetentionOf(t.source.Configs)
	}
	switch upstream := t.source.Upstream; {
	case len(upstream) == 0:
		link.Origin = ident.UUID{}
	case !t.inCycle(): // A cycle has no origin, so its links would change forever.
		link.Origin = upstream[len(upstream)-1]
	}
}

// configChanges returns the configs to set, so that the topic has those of its source, except where its Topic or
// Partition specifies a value. The controller accepts them together.
func (in Input) configChanges(t *Topic) map[string]string {
	current, wanted := topicconfig.In(in.Image, t.Name), map[string]string{}
	maps.Copy(wanted, t.source.Configs)
	if in.HasBucket && !compacts(t.source) {
		for name, value := range t.source.Tiering {
			if _, own := current.Topic(name); !own {
				wanted[name] = value
			}
		}
	}
	if in.tiered(t) && compacts(t.source) { // conflict reports it.
		delete(wanted, topicconfig.CleanupPolicy)
	}
	var specified map[string]string
	if t.Local != nil {
		specified = in.Specified(t.Local.ID)
	}
	if _, overridden := specified[topicconfig.CleanupPolicy]; overridden || in.tiered(t) {
		maps.Copy(wanted, mirrorlink.RetentionOf(t.source.Configs).Unlimited(current))
	}
	for name := range specified {
		delete(wanted, name)
	}
	fitLocalRetention(current, wanted, specified)
	if len(specified) > 0 { // A specified value also overrides those of the source that contradict it.
		mirrorlink.DropContradictions(current, wanted)
	}
	maps.DeleteFunc(wanted, func(name, value string) bool {
		own, set := current.Topic(name)
		return set && own == value
	})
	return wanted
}

// undoRemovedOverrides gives a topic the source's last known value for each override that its Topic or Partition no
// longer specifies. After the promotion, the Partition controller does that.
func (in Input) undoRemovedOverrides(t *Topic) {
	if in.Specified == nil {
		return
	}
	if len(t.Configs) > 0 || t.Partitions > 0 { // The source has responded, and its description is newer than the link.
		return
	}
	t.Configs = cmp.Or(t.Next, &t.Link).UndoOverrides(topicconfig.In(in.Image, t.Name), func(name string) bool {
		_, specified := in.Specified(t.Local.ID)[name]
		return !specified
	})
}

// fitLocalRetention makes an unspecified local retention follow the total one if the wanted or specified configs would
// contradict it.
func fitLocalRetention(current topicconfig.Set, wanted, specified map[string]string) {
	all := maps.Clone(wanted)
	maps.Copy(all, specified)
	for _, local := range []string{topicconfig.LocalRetentionBytes, topicconfig.LocalRetentionMs} {
		if _, explicit := specified[local]; !explicit && mirrorlink.Contradicts(current, all, local) {
			key, _ := topicconfig.Lookup(local)
			wanted[local] = key.Default
		}
	}
}

func (in Input) tiered(t *Topic) bool {
	return topicconfig.Defaults{}.Tiered(topicconfig.In(in.Image, t.Name))
}

func compacts(source *nodeapi.SourceTopic) bool {
	return mirrorlink.CompactionOf(source.Configs).Enabled
}

// conflict returns a problem if configs that the Mirror cannot change would delete records after a promotion.
func (in Input) conflict(t *Topic) *nodeapi.MirrorProblem {
	if in.tiered(t) && compacts(t.source) {
		return nodeapi.Problemf(hwv1alpha1.ReasonConflictingConfig,
			"the source compacts the topic, but a tiered topic cannot be compacted; delete it here to copy it again")
	}
	return in.checkRetention(t)
}

// checkRetention returns a problem if a config that does not follow the source would delete records that the source
// keeps, or is left to a default that is not the source's value.
func (in Input) checkRetention(t *Topic) *nodeapi.MirrorProblem {
	for _, name := range []string{topicconfig.CleanupPolicy, topicconfig.RetentionMs, topicconfig.RetentionBytes} {
		key, _ := topicconfig.Lookup(name)
		own, from := topicconfig.Defaults{}.Value(key, topicconfig.In(in.Image, t.Name))
		theirs, known := t.source.Configs[name]
		if _, follows := t.Configs[name]; known && !follows && own != theirs && (from != kmsg.ConfigSourceDynamicTopicConfig || mirrorlink.KeepsLess(name, own, theirs)) {
			return nodeapi.Problemf(hwv1alpha1.ReasonConflictingConfig,
				"%s is %s here, but %s in the source; set that value in the Topic or Partition that manages the topic", name, own, theirs)
		}
	}
	return nil
}

func (in Input) pinned(t *Topic) bool {
	return cmp.Or(t.Link.SourceCluster, in.Source.ClusterID) == in.Source.ClusterID &&
		(t.source.Problem != nil || cmp.Or(t.Link.SourceTopic, t.source.ID) == t.source.ID)
}
