package status

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/apiview"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/internal/cli/partitionstate"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/ident"
)

// stuckReasons are the reasons of Progressing with which an operation cannot continue until something else changes.
var stuckReasons = []string{
	hwv1alpha1.ReasonRollBlocked, hwv1alpha1.ReasonRollStalled, hwv1alpha1.ReasonScaleDownBlocked, hwv1alpha1.ReasonVoterChangeBlocked,
	hwv1alpha1.ReasonResourceRejected, hwv1alpha1.ReasonSpecNotApplied, hwv1alpha1.ReasonVolumeExpansionRefused,
	hwv1alpha1.ReasonNodeUnreachable, hwv1alpha1.ReasonVolumeTerminating, hwv1alpha1.ReasonPodStalled, hwv1alpha1.ReasonVolumeReplacementBlocked,
	hwv1alpha1.ReasonRollbackRefused, hwv1alpha1.ReasonFullRestartRequired,
}

// derivedReasons are the reasons of Ready=False that only repeat what the quorum and the nodes show.
var derivedReasons = []string{hwv1alpha1.ReasonQuorumUnavailable, hwv1alpha1.ReasonReplicasUnavailable, hwv1alpha1.ReasonHibernated}

func evaluate(o *observed, states []partitionstate.State) *Report {
	status := &o.rs.Status
	r := &Report{
		Namespace: o.rs.Namespace, Name: o.rs.Name, ObservedAt: o.now, Health: Healthy, Live: o.metadata != nil,
		ClusterID: status.ClusterID, Quorum: quorum(o), Operations: operations(o.rs), Rejected: rejections(o), Nodes: []Node{},
		Listeners: status.Listeners, Security: security(o.rs), Transactions: status.Transactions, TieredStorage: tieredStorage(o),
		Format: status.Format,
	}
	if len(status.Listeners) > 0 {
		r.Bootstrap = status.Listeners[0].Bootstrap
	}
	if session.Hibernated(o.rs) {
		r.Health, r.Notes = Hibernated, []string{"All pods are stopped and the volumes are kept. Set spec.hibernate to false to start them."}
		return r
	}
	r.Counts, r.Partitions = counts(o, states), needAttention(o, states)
	r.Nodes, r.Mirrors, r.Notes = nodes(o, states), mirrors(o), append(notes(o, states), relayNotes(o)...)
	r.Versions = versionsOf(o.rs, r.Nodes)
	r.judge(outages(o, r), degradations(o, r))
	return r
}

// judge sets Health and Problems.
func (r *Report) judge(outages, degradations []string) {
	switch r.Problems = slices.Concat(outages, degradations); {
	case len(outages) > 0:
		r.Health = Unavailable
	case len(degradations) > 0:
		r.Health = Degraded
	}
}

// condition returns the zero value if the ReplicaSet does not have the condition.
func condition(rs *resolved.ReplicaSet, conditionType string) metav1.Condition {
	if found := meta.FindStatusCondition(rs.Status.Conditions, conditionType); found != nil {
		return *found
	}
	return metav1.Condition{}
}

func quorum(o *observed) Quorum {
	q := Quorum{Leader: -1, Voters: []int32{}}
	if m := o.metadata; m != nil {
		for _, voter := range m.Voters {
			q.Voters = append(q.Voters, int32(voter.ID))
		}
		slices.Sort(q.Voters)
		q.Leader, q.Epoch = int32(m.Leader), int32(m.Epoch)
		return q
	}
	if reported := o.rs.Status.Quorum; reported != nil {
		q.Epoch, q.Voters = reported.Epoch, ident.Int32s(reported.Voters)
		// The voters' own response outranks the status, which is stale while the operator is down.
		if condition(o.rs, hwv1alpha1.ReplicaSetQuorumAvailable).Status == metav1.ConditionTrue && !errors.Is(o.metadataErr, session.ErrNoQuorumLeader) {
			q.Leader = reported.LeaderID
		}
	}
	return q
}

func operations(rs *resolved.ReplicaSet) []Operation {
	var all []Operation
	if c := condition(rs, hwv1alpha1.ReplicaSetProgressing); c.Status == metav1.ConditionTrue {
		all = append(all, Operation{c.Reason, c.Message, c.LastTransitionTime.UTC(), rs.Status.Rollout})
	}
	if c := condition(rs, hwv1alpha1.ReplicaSetSnapshotInstalling); c.Status == metav1.ConditionTrue {
		all = append(all, Operation{Reason: c.Type, Message: c.Message, Since: c.LastTransitionTime.UTC()})
	}
	return all
}

// rejections omits the Partitions of a Topic that is rejected itself.
func rejections(o *observed) []Rejection {
	var all []Rejection
	add := func(kind, name string, conditions []metav1.Condition) bool {
		accepted := meta.FindStatusCondition(conditions, hwv1alpha1.PartitionAccepted)
		rejected := accepted != nil && accepted.Status == metav1.ConditionFalse
		if rejected {
			all = append(all, Rejection{kind, name, accepted.Reason, accepted.Message})
		}
		return rejected
	}
	rejectedTopics := map[string]bool{}
	for i := range o.topics {
		t := &o.topics[i]
		rejectedTopics[t.Namespace+"/"+t.Name] = add(hwv1alpha1.KindTopic, objectName(o, t), t.Status.Conditions)
	}
	for i := range o.partitions {
		p := &o.partitions[i]
		if owner := p.OwningTopic(); owner == nil || !rejectedTopics[p.Namespace+"/"+owner.Name] {
			add(hwv1alpha1.KindPartition, objectName(o, p), p.Status.Conditions)
		}
	}
	return all
}

// outages are the problems that make the ReplicaSet Unavailable.
func outages(o *observed, r *Report) []string {
	var problems []string
	switch {
	case len(o.rs.Status.Conditions) == 0 && !r.Live:
		return []string{"The operator has not reported on this ReplicaSet. Check that it runs and watches this namespace."}
	case r.Quorum.Leader < 0 && errors.Is(o.metadataErr, session.ErrNoQuorumLeader):
		problems = append(problems, "The metadata quorum has no leader. Partition leaders keep serving, but there are no elections or ISR changes. "+
			"Restore a majority of the voters, and do not restart brokers until then.")
	case r.Quorum.Leader < 0:
		c := condition(o.rs, hwv1alpha1.ReplicaSetQuorumAvailable)
		problems = append(problems, fmt.Sprintf("The metadata quorum is unavailable (%s): %s", c.Reason, c.Message))
	case !slices.ContainsFunc(r.Nodes, func(n Node) bool { return n.Broker == hwv1alpha1.NodeUnfenced }):
		problems = append(problems, "No broker is active.")
	}
	return slices.Concat(problems, partitionOutages(r.Counts), r.TieredStorage.outages(o))
}

func partitionOutages(c Counts) (problems []string) {
	if c.Offline > 0 {
		problems = append(problems, session.Count(c.Offline, "partition")+" without a leader: reads and writes fail.")
	}
	if c.UnderMinISR > 0 {
		problems = append(problems, session.Count(c.UnderMinISR, "partition")+" below min ISR: writes with acks=all are rejected.")
	}
	return problems
}

func partitionDegradations(c Counts) (problems []string) {
	if c.Damaged > 0 {
		problems = append(problems, session.Count(c.Damaged, "partition")+" with a corrupt replica.")
	}
	if c.UnderReplicated > 0 {
		problems = append(problems, session.Count(c.UnderReplicated, "partition")+" with a replica out of sync.")
	}
	return problems
}

func nodeProblems(nodes []Node) (problems []string) {
	for _, node := range nodes {
		if node.Problem != "" {
			problems = append(problems, node.Problem)
		}
	}
	return problems
}

// degradations are the other problems. Those of single nodes come last, because there can be many.
func degradations(o *observed, r *Report) []string {
	var problems []string
	if c := condition(o.rs, hwv1alpha1.ReplicaSetReady); c.Status == metav1.ConditionFalse && !slices.Contains(derivedReasons, c.Reason) {
		problems = append(problems, fmt.Sprintf("The ReplicaSet is not ready (%s): %s", c.Reason, c.Message))
	}
	if c := condition(o.rs, hwv1alpha1.ReplicaSetQuorumAvailable); r.Live && c.Reason == hwv1alpha1.ReasonObserverDisconnected {
		problems = append(problems, "The quorum has a leader, but the operator cannot reach it. Check NetworkPolicies and cluster DNS.")
	}
	for _, l := range r.Listeners {
		if l.RouteProblem != "" {
			problems = append(problems, fmt.Sprintf("Listener %s lacks a working route: %s", l.Name, l.RouteProblem))
		}
		if l.ConnectionProblem != "" {
			problems = append(problems, fmt.Sprintf("Listener %s may be unreachable: %s", l.Name, l.ConnectionProblem))
		}
	}
	if c := r.Security.CertificatesValid; c.Status == metav1.ConditionFalse {
		problems = append(problems, fmt.Sprintf("A certificate needs attention (%s): %s", c.Reason, c.Message))
	}
	problems = append(problems, r.TieredStorage.degradations()...)
	problems = append(problems, lostOffsets(o)...)
	problems = append(problems, partitionDegradations(r.Counts)...)
	if problem := overdueTransactions(o); problem != "" {
		problems = append(problems, problem)
	}
	if n, first := flapping(o); n > 0 {
		problems = append(problems, fmt.Sprintf("%s with a replica that keeps leaving the ISR, including %s.", session.Count(n, "partition"), first))
	}
	if c := condition(o.rs, hwv1alpha1.ReplicaSetProgressing); c.Status == metav1.ConditionTrue && slices.Contains(stuckReasons, c.Reason) {
		problems = append(problems, fmt.Sprintf("The operation in progress cannot continue (%s).", c.Reason))
	}
	if n := len(r.Rejected); n > 0 {
		problems = append(problems, session.Count(n, "object")+" with a spec that is not accepted.")
	}
	return append(problems, nodeProblems(r.Nodes)...)
}

func notes(o *observed, states []partitionstate.State) []string {
	var all []string
	if o.metadataErr != nil {
		all = append(all, fmt.Sprintf("Showing what the operator last reported, because the metadata cannot be read: %v.", o.metadataErr))
	}
	if !coversAll(o, states) {
		all = append(all, "The tables omit the nodes' counts and the partitions without a readable Partition object. See status.worstPartitions of the Topics.")
	}
	if len(o.rs.Status.Conditions) > 0 && o.rs.Status.ObservedGeneration < o.rs.Generation || statusIsBehind(o) {
		all = append(all, "The status of the ReplicaSet is behind. If that lasts, check that the operator runs.")
	}
	for _, err := range []error{o.podsErr, o.objectsErr, o.mirrorsErr} {
		if err != nil {
			all = append(all, fmt.Sprintf("The report is incomplete: %v.", err))
		}
	}
	if note := unversionedNote(o.rs); note != "" {
		all = append(all, note)
	}
	if note := unresponsiveBrokers(o); note != "" {
		all = append(all, note)
	}
	if c := condition(o.rs, hwv1alpha1.ReplicaSetBalanced); c.Status == metav1.ConditionFalse || c.Reason == hwv1alpha1.ReasonNoMoveHelps {
		all = append(all, "The brokers are not balanced: "+c.Message)
	}
	if note := partitionsWith(o, hwv1alpha1.PartitionCompacted, metav1.ConditionFalse); note != "" {
		all = append(all, "Compaction has a problem on "+note)
	}
	if note := fullTopics(o); note != "" {
		all = append(all, note)
	}
	if note := reportedTransactions(o); note != "" && o.metadata != nil {
		all = append(all, note)
	}
	if note := uncheckedTransactions(o); note != "" {
		all = append(all, note)
	}
	return all
}

// unresponsiveBrokers names the active brokers whose disk usage cannot be read. That is not a problem of the cluster
// if only the tunnel has failed, and a broker that hangs is fenced soon.
func unresponsiveBrokers(o *observed) string {
	ids := slices.DeleteFunc(slices.Sorted(maps.Keys(o.disks)), func(id int32) bool { return o.disks[id].Err == nil })
	if len(ids) == 0 {
		return ""
	}
	return fmt.Sprintf("Cannot query %s (%s): %v.", session.Count(len(ids), "active broker"), session.IDs(ids), o.disks[ids[0]].Err)
}

func statusIsBehind(o *observed) bool {
	if o.metadata == nil {
		return false
	}
	reported := o.rs.Status.Quorum
	return reported == nil || reported.Epoch < int32(o.metadata.Epoch) || slices.ContainsFunc(o.rs.Status.Nodes, func(n hwv1alpha1.NodeStatus) bool {
		return n.Role.HoldsData() && n.State != apiview.BrokerState(o.metadata.Image, n.ID)
	})
}
