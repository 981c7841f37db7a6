package status

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/partitionstate"
	"github.com/highwater-io/highwater/internal/cli/session"
)

var errHibernated = errors.New("the ReplicaSet is hibernated; set spec.hibernate to false")

// Snapshot is a report and what it rests on. It never changes.
type Snapshot struct {
	Report *Report
	// States has all partitions, or without the metadata those that have an object.
	States []partitionstate.State
	session.Inventory

	observed *observed
}

func snapshotOf(o *observed) *Snapshot {
	if session.TenantOf(o.rs) != "" {
		return tenantSnapshot(o)
	}
	s := &Snapshot{observed: o, Inventory: session.Inventory{
		ReplicaSet: o.rs, Metadata: o.metadata, MetadataErr: o.metadataErr, Pods: o.pods, PodsErr: o.podsErr,
		Topics: o.topics, Partitions: o.partitions, ObjectsErr: o.objectsErr,
	}}
	if session.Hibernated(o.rs) {
		s.Metadata, s.MetadataErr = nil, errHibernated
	} else {
		s.States = partitionStates(o)
	}
	s.Report = evaluate(o, s.States)
	return s
}

// Restrict returns the snapshot for a Kafka principal that may describe only some partitions. It has the nodes, the
// quorum and those partitions. It omits other topics' objects, and the messages of the ReplicaSet and the pods, which
// can name any topic or user.
// The states in visible are used only without the metadata, because they lack the min ISR.
func (s *Snapshot) Restrict(visible []partitionstate.State) *Snapshot {
	topics := map[string]bool{}
	for i := range visible {
		topics[visible[i].Topic] = true
	}
	restricted := &Snapshot{States: visible, Inventory: s.Inventory}
	if s.Metadata != nil {
		restricted.States = slices.DeleteFunc(slices.Clone(s.States), func(p partitionstate.State) bool { return !topics[p.Topic] })
	}
	restricted.Pods = withoutMessages(s.Pods)
	restricted.Topics = slices.DeleteFunc(slices.Clone(s.Topics), func(t hwv1alpha1.Topic) bool { return !topics[t.EffectiveTopic()] })
	restricted.Partitions = slices.DeleteFunc(slices.Clone(s.Partitions), func(p hwv1alpha1.Partition) bool { return !topics[p.EffectiveTopic()] })
	restricted.ReplicaSet = s.ReplicaSet.DeepCopy()
	for i := range restricted.ReplicaSet.Status.Conditions {
		restricted.ReplicaSet.Status.Conditions[i].Message = ""
	}

	o, states, whole := *s.observed, restricted.States, s.Report
	o.pods = restricted.Pods
	r := &Report{
		Namespace: whole.Namespace, Name: whole.Name, ObservedAt: whole.ObservedAt, Health: Healthy, Live: whole.Live, Quorum: whole.Quorum,
		Versions: whole.Versions, Nodes: nodes(&o, states), Counts: Counts{PartitionCounts: countStates(states), Topics: len(topics)}, Partitions: needAttention(&o, states),
	}
	if s.Metadata == nil {
		r.Notes = []string{fmt.Sprintf("The min ISR of the partitions is unknown, and the nodes' states are the operator's, because the metadata cannot be read: %v.", s.MetadataErr)}
		for i := range r.Nodes {
			r.Nodes[i].Leaders, r.Nodes[i].Replicas, r.Nodes[i].OutOfSync = nil, nil, nil
		}
	}
	var outages []string
	if r.Quorum.Leader < 0 {
		outages = append(outages, "The metadata quorum has no leader.")
	}
	r.judge(append(outages, partitionOutages(r.Counts)...), append(partitionDegradations(r.Counts), nodeProblems(r.Nodes)...))
	restricted.Report, restricted.observed = r, &o
	return restricted
}

// withoutMessages returns copies of the pods without the text that their processes and Kubernetes have written.
func withoutMessages(pods []corev1.Pod) []corev1.Pod {
	copies := make([]corev1.Pod, len(pods))
	for i := range pods {
		copies[i] = *pods[i].DeepCopy()
		status := &copies[i].Status
		status.Message = ""
		for j := range status.Conditions {
			status.Conditions[j].Message = ""
		}
		for _, container := range status.ContainerStatuses {
			cmp.Or(container.State.Waiting, &corev1.ContainerStateWaiting{}).Message = ""
			cmp.Or(container.LastTerminationState.Terminated, &corev1.ContainerStateTerminated{}).Message = ""
		}
	}
	return copies
}
