package cluster

import (
	"cmp"
	"slices"

	"k8s.io/apimachinery/pkg/types"

	"github.com/highwater-io/highwater/internal/wire/observer"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/kafka/deletedtopic"
	"github.com/highwater-io/highwater/pkg/kafka/reserved"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// Change tells that something in a ReplicaSet's cluster changed.
type Change struct {
	ReplicaSet types.NamespacedName
	// Topics are the names of the topics that changed. With Everything, they are the most urgent.
	Topics []string
	// Partitions is the number of partitions that changed, or are about to because their broker was unfenced. One
	// partition can count more than once.
	Partitions int
	// Single lists the partitions whose metadata, or whose state as the nodes report it, changed. The rest of their topics is
	// not affected.
	Single []PartitionRef
	// Principals are those whose ACLs, credentials, quotas or uses of a previous password changed. The list may contain repetitions.
	Principals []string
	// Groups are those whose configs changed, likewise.
	Groups []string
	// Everything indicates that any Partition of the ReplicaSet may be affected: a broker was fenced, the quorum was lost
	// or found, or the metadata was reloaded.
	Everything bool
	// Routine means that only metadata has changed, and no broker, voter or existing partition. Examples are new topics and ACLs.
	Routine bool
}

// Merge adds a later change of the same ReplicaSet. c must be zero or come from Subscribe, whose Topics are sorted.
func (c *Change) Merge(later Change) {
	c.Routine = later.Routine && (c.Routine || c.ReplicaSet == types.NamespacedName{})
	c.ReplicaSet, c.Everything = later.ReplicaSet, c.Everything || later.Everything
	c.Partitions += later.Partitions
	for _, topic := range slices.Sorted(slices.Values(later.Topics)) { // so that a long list is appended, not inserted
		if i, found := slices.BinarySearch(c.Topics, topic); !found {
			c.Topics = slices.Insert(c.Topics, i, topic)
		}
	}
	c.Single = mergeRefs(c.Single, later.Single)
	c.Groups = append(c.Groups, later.Groups...)
	if c.Principals = append(c.Principals, later.Principals...); c.Everything {
		c.Principals, c.Groups = nil, nil
	}
}

func mergeRefs(refs, later []PartitionRef) []PartitionRef {
	if len(later) == 0 {
		return refs
	}
	all := slices.Concat(refs, later)
	slices.SortFunc(all, func(a, b PartitionRef) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Index, b.Index))
	})
	return slices.Compact(all)
}

// ChangeOf returns what a step of the metadata log affects. It reports false for a step that only shows that the quorum is alive.
func ChangeOf(replicaSet types.NamespacedName, s observer.Step) (Change, bool) {
	partitions := s.Delta.ChangedPartitions()
	change := Change{
		ReplicaSet: replicaSet, Partitions: len(partitions) + rejoining(s), Principals: s.Delta.ChangedPrincipals(),
		Everything: len(s.Delta.ChangedBrokers()) > 0 || slices.Contains(s.Delta.ChangedFeatures(), metadata.FeatureACL),
	}
	indexes := map[ident.UUID][]int32{}
	for _, p := range partitions {
		indexes[p.Topic] = append(indexes[p.Topic], p.Index)
	}
	for _, id := range s.Delta.ChangedTopics() {
		if topic, found := s.New.TopicByID(id); found {
			change.addPartitions(s.Delta.Base(), topic, indexes[id])
		}
	}
	for _, topic := range s.Delta.DeletedTopics() {
		change.Topics = append(change.Topics, topic.Name)
	}
	for _, resource := range s.Delta.ChangedConfigs() {
		switch resource.Type {
		case metadata.ResourceTopic:
			change.Topics = append(change.Topics, resource.Name)
		case metadata.ResourceGroup:
			change.Groups = append(change.Groups, resource.Name)
		case metadata.ResourceBroker:
			own, isReserved := reserved.Lookup(resource) // Any other resource has defaults for topics.
			change.Everything = change.Everything || !isReserved || own.AffectsTopics(s.Old, s.New)
		}
	}
	change.Topics = slices.Concat(change.Topics, restorableChanged(s), readersChanged(s, change.Principals))
	change.Routine = !change.Everything && !s.VotersChanged && !slices.ContainsFunc(partitions, func(p ident.TopicPartition) bool {
		_, existed := s.Delta.Base().Partition(p)
		return existed
	})
	return change, s.Delta.Changed() || s.VotersChanged
}

// singleShare decides how a change is reported: if at least 1 in this many partitions of a topic changed, its name is cheaper than a list.
const singleShare = 8

// addPartitions adds the changed partitions of a topic, so that the work for them is proportional to their number.
func (c *Change) addPartitions(before *metadata.Image, topic *metadata.Topic, indexes []int32) {
	old, existed := before.TopicByID(topic.ID)
	if !existed || len(indexes) == 0 || len(indexes)*singleShare >= topic.NumPartitions() {
		c.Topics = append(c.Topics, topic.Name)
		return
	}
	if count := topic.NumPartitions(); count != old.NumPartitions() {
		// The size of a topic concerns the Partition of index 0, and that of the first missing index.
		indexes = append(indexes, 0, int32(count)) //nolint:gosec // Kafka counts partitions in 32 bits
	}
	for _, index := range indexes {
		c.Single = append(c.Single, PartitionRef{Topic: topic.Name, Index: index})
	}
}

// restorableChanged returns the names of the deleted topics whose replicas were reported or have expired.
func restorableChanged(s observer.Step) (names []string) {
	if s.Old == nil || deletedtopic.Records(s.Old) == deletedtopic.Records(s.New) && deletedtopic.Notes(s.Old) == deletedtopic.Notes(s.New) {
		return nil
	}
	for _, t := range deletedtopic.All(s.Old) {
		if !deletedtopic.Has(s.New, t.ID) || slices.ContainsFunc(t.Brokers, func(id ident.NodeID) bool {
			before, _ := t.Holding(s.Old, id)
			after, _ := t.Holding(s.New, id)
			return before.Replicas != after.Replicas
		}) {
			names = append(names, t.Name)
		}
	}
	return names
}

// readersChanged returns the topics for whose names a tenant's principal has gained or lost an Allow.
func readersChanged(s observer.Step, principals []string) (names []string) {
	if s.Old == nil {
		return nil
	}
	onlyIn := func(image, other *metadata.Image, principal string) {
		tenant := access.TenantOf(image, principal)
		if tenant == "" {
			return
		}
		handedOver := tenant != access.TenantOf(other, principal)
		for e := range image.ACLsOfPrincipal(principal) {
			if access.AllowsOneTopic(e) && (handedOver || !other.HasACL(*e)) {
				names = append(names, e.ResourceName)
			}
		}
	}
	for _, principal := range principals {
		onlyIn(s.Old, s.New, principal)
		onlyIn(s.New, s.Old, principal)
	}
	return names
}

// rejoining counts the partitions with a replica on a broker that the step unfences.
func rejoining(s observer.Step) (n int) {
	unfenced := slices.DeleteFunc(s.Delta.ChangedBrokers(), func(id ident.NodeID) bool {
		before, existed := s.Old.Broker(id)
		after, exists := s.New.Broker(id)
		return !exists || after.Fenced || existed && !before.Fenced
	})
	if len(unfenced) == 0 {
		return 0
	}
	for topic := range s.New.Topics() {
		for _, p := range topic.Partitions() {
			if slices.ContainsFunc(p.Replicas, func(id ident.NodeID) bool { return slices.Contains(unfenced, id) }) {
				n++
			}
		}
	}
	return n
}
