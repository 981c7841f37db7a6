package topic

import (
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/controllers/topicplan"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// state is that of one index of the spec. A missing condition counts as Unknown.
type state struct {
	conditions []metav1.Condition
	// committed is nil if the partition does not exist, or the metadata has not been read.
	committed *metadata.Partition
	isr       []int32
}

func (s *state) get(conditionType string) metav1.Condition {
	if c := meta.FindStatusCondition(s.conditions, conditionType); c != nil {
		return *c
	}
	return metav1.Condition{Type: conditionType, Status: metav1.ConditionUnknown}
}

func (s *state) set(c metav1.Condition) {
	if existing := meta.FindStatusCondition(s.conditions, c.Type); existing != nil {
		*existing = c
	} else {
		s.conditions = append(s.conditions, c)
	}
}

func (s *state) forget(conditionType string) {
	s.set(metav1.Condition{Type: conditionType, Status: metav1.ConditionUnknown})
}

// states derives each partition's health from the metadata and the brokers' reports, whether or not it has an object.
// Objects contribute only whether they have seen the spec, and the result of a pin.
func (o observed) states(topicID string, config topicplan.ConfigState) []state {
	all := make([]state, o.t.Spec.Partitions)
	known, d := o.manages(topicID) && o.state.Image != nil, o.desired()
	for index := range o.t.Spec.Partitions {
		s := &all[index]
		if known && index < o.count() {
			reporter := o.reporter(index, topicID)
			s.committed, _ = o.kafkaTopic().Partition(index)
			s.isr, s.conditions = ident.Int32s(s.committed.ISR), make([]metav1.Condition, 0, len(problems)+1)
			c := o.health(d, index, s.committed, o.previous(index, reporter))
			for _, kind := range problems {
				if own := c.Get(kind.conditionType); own.Type != "" {
					s.conditions = append(s.conditions, own)
				}
			}
			s.dampFlapping(reporter)
			// Without this, a client that waits for Ready could find no Partitions.
			if reporter == nil && o.wantsChild(index) &&
				s.get(hwv1alpha1.PartitionReady).Status == metav1.ConditionTrue && !o.wasReady() {
				s.forget(hwv1alpha1.PartitionReady)
			}
		}
		o.addProgress(s, index)
	}
	switch first := all[0].get(hwv1alpha1.PartitionAccepted); {
	case first.Status != metav1.ConditionTrue:
	case config.Pending:
		all[0].forget(hwv1alpha1.PartitionAccepted)
	case config.Held != "":
		first.Reason, first.Message = hwv1alpha1.ReasonOmissionHeld, config.Held
		all[0].set(first)
	}
	return all
}

// health returns the conditions of an existing partition, given its last known ones.
func (o observed) health(d topicplan.Desired, index int32, committed *metadata.Partition, previous []metav1.Condition) *report.Conditions {
	p := topicplan.Observed{
		Topic: o.kafkaTopic(), Index: index, Partition: committed, State: o.state, Reports: o.facts,
		Previous: &hwv1alpha1.PartitionStatus{Conditions: previous}, Now: metav1.NewTime(o.now.Truncate(time.Second)),
		DefaultMinISR: specs.MinInSyncReplicas(o.set), BackedUp: o.set.Spec.TieredStorage.BackupInterval() > 0,
		Reassigns: d.Reassigns(o.state.Image, index), Tenant: tenancy.IsTenant(o.t), LeftAfter: -1,
	}
	if o.facts == nil {
		p.Reports = cluster.NewFactBook()
	}
	p.Unavailable, _ = topicplan.QuorumLost(o.set, o.state, o.t.UID, o.now)
	if committed.Leader < 0 {
		p.Election = fmt.Sprintf("To compare the replicas that an unclean election can choose, run: kubectl highwater partition %s/%d -n %s -r %s",
			d.Name, index, o.t.ReplicaSetKey().Namespace, o.t.Spec.ReplicaSetRef.Name)
	}
	c := report.NewConditions(hwv1alpha1.KindPartition, o.t.Generation, previous, p.Now)
	topicplan.Health(c, p, p.Replicas())
	return c
}

// wasReady reports whether the stored status shows all partitions of the spec as ready.
func (o observed) wasReady() bool {
	stored := &o.t.Status
	return stored.Partitions == o.t.Spec.Partitions &&
		meta.IsStatusConditionTrue(stored.Conditions, hwv1alpha1.TopicReady)
}

// addProgress sets Accepted, and corrects the conditions that depend on whether a Partition has seen the spec.
func (o observed) addProgress(s *state, index int32) {
	const accepted, reassigning = hwv1alpha1.PartitionAccepted, hwv1alpha1.PartitionReassigning
	p := o.progressOf(index)
	if p == nil && !o.wantsChild(index) {
		stored := meta.FindStatusCondition(o.t.Status.Conditions, hwv1alpha1.TopicAccepted)
		kept := o.state.Image == nil && stored != nil && stored.Status == metav1.ConditionTrue &&
			stored.ObservedGeneration == o.t.Generation
		if s.committed != nil || kept {
			s.set(metav1.Condition{Type: accepted, Status: metav1.ConditionTrue})
		}
		return
	}
	if s.get(reassigning).Status != metav1.ConditionTrue {
		s.set(o.currentCondition(p, reassigning))
	}
	switch own := o.currentCondition(p, accepted); {
	case own.Status == metav1.ConditionFalse && s.get(hwv1alpha1.PartitionReady).Status == metav1.ConditionTrue:
		s.forget(hwv1alpha1.PartitionReady)
		s.set(own)
	case own.Status == metav1.ConditionTrue && !p.IsView() && o.surplus(p): // The spec also requires its deletion.
	default:
		s.set(own)
	}
}

// currentCondition returns a condition of a Partition, which may be nil, if it reflects the Topic's current spec.
func (o observed) currentCondition(p *hwv1alpha1.Partition, conditionType string) metav1.Condition {
	unknown := metav1.Condition{Type: conditionType, Status: metav1.ConditionUnknown}
	if p == nil {
		return unknown
	}
	c := meta.FindStatusCondition(p.Status.Conditions, conditionType)
	switch {
	case c == nil || c.ObservedGeneration != p.Generation || !p.IsView() && !inStep(o.t, p):
		return unknown
	case p.IsView() && len(p.Spec.Assignment) != int(*o.t.Spec.ReplicationFactor) &&
		!meta.IsStatusConditionFalse(p.Status.Conditions, hwv1alpha1.PartitionAccepted):
		return unknown // It has yet to notice the conflict.
	}
	return *c
}

// previous returns the last known conditions of an index. Of several with one type, the first counts.
func (o observed) previous(index int32, reporter *hwv1alpha1.Partition) (all []metav1.Condition) {
	if reporter != nil {
		all = slices.Clone(reporter.Status.Conditions)
	}
	stored := &o.t.Status
	for _, worst := range stored.WorstPartitions {
		if worst.Index == index {
			all = append(all, conditionsOf(worst)...)
		}
	}
	if meta.FindStatusCondition(stored.Conditions, hwv1alpha1.TopicTransactionOverdue) != nil {
		all = append(all, metav1.Condition{Type: hwv1alpha1.PartitionTransactionOverdue, Status: metav1.ConditionFalse})
	}
	if c := meta.FindStatusCondition(stored.Conditions, hwv1alpha1.TopicUploadsCurrent); c != nil &&
		c.Status == metav1.ConditionTrue {
		all = append(all, *c)
	}
	return all
}

// dampFlapping takes the ISR from a Partition that delays its changes because a replica flaps, so that the Topic is
// written no more often than that Partition.
func (s *state) dampFlapping(p *hwv1alpha1.Partition) {
	flaps := func(r hwv1alpha1.ReplicaStatus) bool { return r.Flapping != nil }
	if p == nil || !slices.ContainsFunc(p.Status.Replicas, flaps) || p.Status.Leader == nil ||
		*p.Status.Leader != int32(s.committed.Leader) {
		return
	}
	shown := state{conditions: p.Status.Conditions}
	if minISR := shown.get(hwv1alpha1.PartitionMinISRSatisfied); minISR.Status == s.get(minISR.Type).Status {
		s.isr = p.Status.ISR
		s.set(minISR)
		s.set(shown.get(hwv1alpha1.PartitionInSync))
	}
}
