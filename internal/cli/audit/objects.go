package audit

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/apiview"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/internal/cli/partitionstate"
)

func compareObjects(s *sample, partitions committed) []Finding {
	var all []Finding
	add := func(kind string, object metav1.Object, observedGeneration int64, d diff) {
		if observedGeneration < object.GetGeneration() {
			d = append(d, fmt.Sprintf("the operator has not observed generation %d", object.GetGeneration()))
		}
		name := object.GetName()
		if referrer, is := object.(tenancy.Object); is {
			name = tenancy.Name(referrer)
		}
		all = append(all, d.finding(StatusStale, kind+" "+name, object.GetResourceVersion())...)
	}
	add(hwv1alpha1.KindReplicaSet, s.rs, s.rs.Status.ObservedGeneration, replicaSetDiff(s))
	for i := range s.topics {
		if t := &s.topics[i]; t.DeletionTimestamp == nil {
			add(hwv1alpha1.KindTopic, t, t.Status.ObservedGeneration, topicDiff(s, t))
		}
	}
	for i := range s.partitions {
		if p := &s.partitions[i]; p.DeletionTimestamp == nil {
			add(hwv1alpha1.KindPartition, p, p.Status.ObservedGeneration, partitionDiff(p, partitions))
		}
	}
	return all
}

// replicaSetDiff leaves out status.partitions, whose counts are allowed to be 15 s old.
func replicaSetDiff(s *sample) (d diff) {
	m, status := s.metadata, &s.rs.Status
	if status.Quorum == nil {
		return diff{"the status has no quorum"}
	}
	d.field("quorum leader", status.Quorum.LeaderID, int32(m.Leader))
	d.field("quorum epoch", status.Quorum.Epoch, int32(m.Epoch))
	var voters []int32
	for _, voter := range m.Voters {
		voters = append(voters, int32(voter.ID))
	}
	d.set("the voter set", status.Quorum.Voters, voters)
	for _, node := range status.Nodes {
		if node.Role.HoldsData() {
			d.field(fmt.Sprintf("broker %d", node.ID), node.State, apiview.BrokerState(m.Image, node.ID))
		}
	}
	return d
}

// topicDiff accepts a Topic whose Kafka topic is gone or was recreated, as long as the Topic reports no ready partition.
func topicDiff(s *sample, t *hwv1alpha1.Topic) (d diff) {
	switch topic, found := s.metadata.Image.Topic(t.EffectiveTopic()); {
	case found && topic.ID.String() == t.Status.TopicID:
		d.field("the number of partitions", int(t.Status.Partitions), topic.NumPartitions())
		if t.Status.PartitionObjects == hwv1alpha1.PartitionObjectsNone && reportsISR(t) && !hasFlappingReplica(s, t) {
			var online, inSync int32
			for index, p := range topic.Partitions() {
				if index < t.Spec.Partitions && p.Leader >= 0 {
					online++
				}
				if index < t.Spec.Partitions && !p.UnderReplicated() {
					inSync++
				}
			}
			d.field("the number of online partitions", t.Status.OnlinePartitions, online)
			d.field("the number of partitions in sync", t.Status.InSyncPartitions, inSync)
		}
	case t.Status.ReadyPartitions > 0:
		d = diff{"it reports ready partitions of a topic that does not exist"}
	}
	return d
}

// reportsISR is false if the conditions indicate why the counts are incomplete.
func reportsISR(t *hwv1alpha1.Topic) bool {
	c := meta.FindStatusCondition(t.Status.Conditions, hwv1alpha1.TopicInSync)
	return c != nil && c.Status != metav1.ConditionUnknown
}

// hasFlappingReplica reports whether one of a Topic's Partitions delays its counts.
func hasFlappingReplica(s *sample, t *hwv1alpha1.Topic) bool {
	return slices.ContainsFunc(s.partitions,
		func(p hwv1alpha1.Partition) bool { return p.EffectiveTopic() == t.EffectiveTopic() && flaps(&p) })
}

func flaps(p *hwv1alpha1.Partition) bool {
	return slices.ContainsFunc(p.Status.Replicas, func(r hwv1alpha1.ReplicaStatus) bool { return r.Flapping != nil })
}

func partitionDiff(p *hwv1alpha1.Partition, partitions committed) (d diff) {
	got, reported := partitionstate.OfObject(p)
	if !reported {
		return nil // The conditions say why, once the operator has observed the spec.
	}
	want := partitions[got.Key]
	if want == nil {
		return diff{fmt.Sprintf("it reports %s, which does not exist", got.Key)}
	}
	flapping := flaps(p)
	d.state(&got, want, flapping)
	d.set("adding", got.Adding, want.Adding)
	d.set("removing", got.Removing, want.Removing)
	d.set("corrupt", got.Corrupt, want.Corrupt)
	if !flapping {
		d.set("ELR", got.ELR, want.ELR)
	}
	return d
}
