package status

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/internal/cli/partitionstate"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/kafka/topicname"
)

// partitionStates returns the committed state of all partitions, or else the reported state of those with an object.
func partitionStates(o *observed) []partitionstate.State {
	if o.metadata != nil {
		return partitionstate.OfImage(o.metadata.Image, o.rs)
	}
	var states []partitionstate.State
	for i := range o.partitions {
		if state, reported := partitionstate.OfObject(&o.partitions[i]); reported {
			states = append(states, state)
		}
	}
	return states
}

// coversAll reports whether the result of partitionStates has every partition of the cluster.
func coversAll(o *observed, states []partitionstate.State) bool {
	reported := o.rs.Status.Partitions
	return o.metadata != nil || reported != nil && int(reported.Total) == len(states)
}

// objectName qualifies a name unless the object is in the namespace in which the command runs.
func objectName(o *observed, object tenancy.Object) string {
	if session.TenantOf(o.rs) != "" {
		return object.GetName()
	}
	return tenancy.Name(object)
}

func objectNames(o *observed) map[partitionstate.Key]string {
	names := make(map[partitionstate.Key]string, len(o.partitions))
	for i := range o.partitions {
		if p := &o.partitions[i]; !partitionstate.Outbid(p) {
			names[partitionstate.KeyOf(p)] = objectName(o, p)
		}
	}
	return names
}

// countStates counts everything but the unmanaged partitions.
func countStates(states []partitionstate.State) hwv1alpha1.PartitionCounts {
	c := hwv1alpha1.PartitionCounts{Total: int32(len(states))}
	count := func(counter *int32, applies bool) {
		if applies {
			*counter++
		}
	}
	for i := range states {
		s := &states[i]
		count(&c.Offline, s.Leader < 0)
		count(&c.UnderMinISR, len(s.ISR) < int(s.MinISR))
		count(&c.UnderReplicated, len(s.OutOfSync()) > 0)
		count(&c.Damaged, len(s.Corrupt) > 0)
		count(&c.Reassigning, s.Reassigning())
	}
	return c
}

func counts(o *observed, states []partitionstate.State) Counts {
	c := Counts{PartitionCounts: countStates(states)}
	names, ofTopics := objectNames(o), map[string]int32{}
	for i := range o.topics {
		if t := &o.topics[i]; t.Status.TopicID != "" {
			ofTopics[t.EffectiveTopic()] = t.Spec.Partitions
		}
	}
	if o.metadata != nil {
		for topic := range o.metadata.Image.Topics() {
			if mirrorlink.Of(o.metadata.Image, topic.Name).ReadOnly() {
				ofTopics[topic.Name] = math.MaxInt32 // Its Mirror manages all of them.
			}
		}
	}
	for i := range states {
		if s := &states[i]; o.objectsErr == nil && names[s.Key] == "" && s.Index >= ofTopics[s.Topic] && !topicname.IsInternal(s.Topic) {
			c.Unmanaged++
		}
	}
	if o.metadata != nil {
		c.Topics = o.metadata.Image.NumTopics()
	} else if reported := o.rs.Status.Partitions; reported != nil {
		// The ReplicaSet also counts the partitions without an object, but up to 15 s later than the objects report.
		c.Total, c.Unmanaged = max(c.Total, reported.Total), reported.Unmanaged
		c.Offline, c.UnderMinISR = max(c.Offline, reported.Offline), max(c.UnderMinISR, reported.UnderMinISR)
		c.UnderReplicated, c.Damaged = max(c.UnderReplicated, reported.UnderReplicated), max(c.Damaged, reported.Damaged)
		c.Reassigning = max(c.Reassigning, reported.Reassigning)
	} else {
		c.Partial = true
	}
	return c
}

// flappingWindow is how long after its last ISR change a flapping replica is still a problem. The episode in its status
// lasts 10 minutes longer than the fault, which is too long for an exit code.
const flappingWindow = 2 * time.Minute

// flapping counts the Partitions with a flapping replica, and names the first.
func flapping(o *observed) (count int, first string) {
	recent := func(r hwv1alpha1.ReplicaStatus) bool {
		return r.Flapping != nil && o.now.Sub(r.Flapping.LastChange.Time) < flappingWindow
	}
	for i := range o.partitions {
		if p := &o.partitions[i]; slices.ContainsFunc(p.Status.Replicas, recent) {
			count, first = count+1, cmp.Or(first, p.Name)
		}
	}
	return count, first
}

// lostOffsets describes the Partitions whose leader has corrupt records that no other replica has.
func lostOffsets(o *observed) []string {
	hasLost := func(r hwv1alpha1.ReplicaStatus) bool { return r.Damage != nil && len(r.Damage.Lost) > 0 }
	var names []string
	for i := range o.partitions {
		if p := &o.partitions[i]; slices.ContainsFunc(p.Status.Replicas, hasLost) {
			names = append(names, objectName(o, p))
		}
	}
	if len(names) == 0 {
		return nil
	}
	return []string{session.Count(len(names), "partition") + " with lost offsets that no replica has, including " + names[0] + "."}
}

// needAttention puts the most severe problems first, and within them the user's topics before internal ones.
func needAttention(o *observed, states []partitionstate.State) []Partition {
	var list []Partition
	names := objectNames(o)
	for i := range states {
		if s := &states[i]; s.Health() != partitionstate.Healthy || s.Reassigning() {
			list = append(list, Partition{*s, s.Health(), names[s.Key]})
		}
	}
	slices.SortFunc(list, func(a, b Partition) int {
		return cmp.Or(
			cmp.Compare(a.Health.Rank(), b.Health.Rank()), falseFirst(topicname.IsInternal(a.Topic), topicname.IsInternal(b.Topic)),
			strings.Compare(a.Topic, b.Topic), cmp.Compare(a.Index, b.Index))
	})
	return list
}

func falseFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	default:
		return 1
	}
}
