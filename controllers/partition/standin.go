package partition

import (
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/apiview"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// StandIns evaluates and changes the partitions of a Topic with the code for standalone Partitions, whether or not the
// Topic has objects. It is valid for one reconciliation.
type StandIns struct {
	// first are the facts of index 0. Its Partition has no name, and its status is taken from the Topic's.
	first   facts
	recheck time.Duration
	// current is the Partition of the last call of at.
	current hwv1alpha1.Partition
}

// NewStandIns returns the stand-ins of a Topic whose status has a topic ID. All methods except Unavailable require that
// state has that topic.
func NewStandIns(
	t *hwv1alpha1.Topic, set *resolved.ReplicaSet, state cluster.State, reports *cluster.FactBook, now time.Time,
) *StandIns {
	owner := metav1.NewControllerRef(t, hwv1alpha1.GroupVersion.WithKind(hwv1alpha1.KindTopic))
	first := []hwv1alpha1.Partition{{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: t.Namespace, UID: t.UID, Generation: t.Generation,
			OwnerReferences: []metav1.OwnerReference{*owner},
		},
		Spec: t.PartitionSpec(0),
		Status: hwv1alpha1.PartitionStatus{
			ObservedGeneration: t.Status.ObservedGeneration, TopicID: t.Status.TopicID, Origin: t.Status.Origin,
			Config: t.Status.Config, ManagedConfigKeys: t.Status.ManagedConfigKeys, AsOf: t.Status.AsOf,
			Conditions: t.Status.Conditions,
		},
	}}
	if reports == nil {
		reports = cluster.NewFactBook()
	}
	s := &StandIns{first: facts{
		p: &first[0], state: state, told: reports, now: metav1.NewTime(now.Truncate(time.Second)), leftAfter: -1,
		defaultMinISR: specs.MinInSyncReplicas(set), backedUp: set.Spec.TieredStorage.BackupInterval() > 0,
		unavailable: apiview.Hibernated(set),
		family:      newFamily(t.EffectiveTopic(), first, state.Image).withOwner(t),
	}}
	s.first.family.set, s.first.family.now = set, now
	s.recheck = s.first.checkAvailable(now)
	return s
}

// Unavailable reports whether the quorum has been away for too long to trust the ISR. Otherwise recheck is when it will
// have been, or 0.
func (s *StandIns) Unavailable() (unavailable bool, recheck time.Duration) {
	return s.first.unavailable, s.recheck
}

// at returns the facts of an index whose previous conditions are given. They are valid until the next call.
func (s *StandIns) at(index int32, previous []metav1.Condition) facts {
	f := s.first
	s.current = hwv1alpha1.Partition{ObjectMeta: f.p.ObjectMeta, Spec: f.p.Spec}
	s.current.Spec.Index, s.current.Status.Conditions, f.p = index, previous, &s.current
	return f
}

// Conditions returns those of an existing partition, without Reconciling and Stalled. Accepted is always True. Problems
// that brokers report stay as in previous until a broker reports otherwise.
func (s *StandIns) Conditions(index int32, previous []metav1.Condition) *report.Conditions {
	f := s.at(index, previous)
	partition := f.family.partition(index)
	replicas := make([]hwv1alpha1.ReplicaStatus, len(partition.Replicas))
	for i, id := range partition.Replicas {
		replicas[i] = replicaStatus(f, partition, id)
	}
	c := report.NewConditions(hwv1alpha1.KindPartition, f.p.Generation, previous, f.now)
	c.Set(hwv1alpha1.PartitionAccepted, metav1.ConditionTrue, hwv1alpha1.ReasonAccepted, "")
	minISR := effectiveMinISR(f.state.Image, f.family.topic, f.defaultMinISR, partition)
	setISRConditions(c, replicas, toInts(partition.ISR), minISR)
	setIntact(c, replicas, int32(partition.Leader))
	setReassigning(c, f, partition)
	if f.unavailable {
		doubtISR(c)
	}
	setCompacted(c, f, partition)
	setTransactionOverdue(c, f, partition)
	setUploadsCurrent(c, f, partition)
	setReady(c, f, partition)
	return c
}

// LossyElection returns the last election of an existing partition that may have lost records.
func (s *StandIns) LossyElection(index int32) (election metadata.Election, found bool) {
	f := s.at(index, nil)
	if seen := f.state.LossyElection(f.key()); seen.Kind.Lossy() {
		return seen, true
	}
	// The mark outlasts an operator that was away, as long as the leader has not recovered.
	p := f.family.partition(index)
	return metadata.Election{Leader: p.Leader, LeaderEpoch: p.LeaderEpoch, Kind: metadata.ElectedUnclean},
		p.RecoveryState == metadata.Recovering && p.Leader >= 0 && !cluster.AwaitsRestore(f.state.Image, f.key())
}

// ConfigStatus is the state of a topic's configs.
type ConfigStatus struct {
	// Committed and ManagedKeys are the values of status.config and status.managedConfigKeys.
	Committed   map[string]string
	ManagedKeys []string
	// Pending means that the committed configs differ from the spec.
	Pending bool
	// Held describes the omitted configs that stay in force, or is empty.
	Held string
	// Warnings are due if the status is written.
	Warnings []report.Event
}

// Config returns the state of the configs. A spec that does not apply leaves the managed keys as they are.
func (s *StandIns) Config(applies bool) ConfigStatus {
	f, before := s.first, &s.first.p.Status
	next := hwv1alpha1.PartitionStatus{
		Origin: before.Origin, Config: committedConfig(f.state.Image, f.family.topic), ManagedConfigKeys: slices.Clone(before.ManagedConfigKeys),
	}
	if !applies {
		return ConfigStatus{Committed: next.Config, ManagedKeys: next.ManagedConfigKeys}
	}
	recordManagedKeys(f, &next)
	return ConfigStatus{
		Committed: next.Config, ManagedKeys: next.ManagedConfigKeys,
		Held:    f.family.heldText(&next, f.state.Image),
		Pending: f.family.configChange(&next, f.state.Image) != nil, Warnings: unmanagedWarning(&f, &next),
	}
}

// inForce reports whether the Topic's status shows a condition with a value for the current spec.
func (s *StandIns) inForce(condition string, status metav1.ConditionStatus) bool {
	p := s.first.p
	return p.Status.ObservedGeneration == p.Generation &&
		meta.IsStatusConditionPresentAndEqual(p.Status.Conditions, condition, status)
}
