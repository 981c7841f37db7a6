package partition

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/cli/partitionstate"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/kafka/topicname"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// diagnose adds the problems, remedies and notes to a report. Remedies that risk data come last.
func diagnose(o *observed, r *Report) {
	if r.Leader < 0 {
		r.add("The partition has no leader.", awaitedLeader(&r.State))
	}
	lostOffsets := diagnoseLoss(o, r)
	stalled, reachable := stalledFollowers(r), slices.ContainsFunc(r.Replicas, func(r Replica) bool { return r.View != nil })
	for _, replica := range r.Replicas {
		id := replica.Broker
		switch cause, remedy := brokerCause(o, id); {
		case slices.Contains(r.Corrupt, id) && lostOffsets:
			r.add(fmt.Sprintf("The replica on broker %d has corrupt records.", id), "")
		case slices.Contains(r.Corrupt, id):
			r.add(fmt.Sprintf("The replica on broker %d has corrupt records.", id),
				fmt.Sprintf("Check the disk of broker %d. It copies the records from any replica or bucket that has them.", id))
		case cause != "":
			r.add(fmt.Sprintf("Broker %d %s.", id, strings.TrimSuffix(cause, ".")), remedy)
		case o.awaitsBucket(): // The followers have nothing to fetch yet.
		case r.Leader >= 0 && (!slices.Contains(r.ISR, id) || slices.Contains(stalled, id)):
			diagnoseFollower(o, r, replica)
		case replica.View == nil && (reachable || r.Source == SourceMetadata):
			r.Notes = append(r.Notes, fmt.Sprintf("The offsets on broker %d are unknown: %s.", id, replica.Error))
		}
		if flapping := o.reported(id).Flapping; flapping != nil {
			r.Notes = append(r.Notes, fmt.Sprintf("Broker %d is flapping: it has left the ISR %d times in %s, last because of %s.",
				id, flapping.Exits, session.Age(flapping.Since.Time, o.now), cmp.Or(flapping.Reason, hwv1alpha1.ReasonOutOfSync)))
		}
	}
	if leader := viewOf(o.views, r.Leader); leader != nil && leader.PendingISRMillis > stallTime.Milliseconds() {
		r.add(fmt.Sprintf("The leader has waited %s for the controller to commit an ISR change.", millis(leader.PendingISRMillis)),
			fmt.Sprintf("Check that the quorum has a leader, and that broker %d reaches it on port %d.", r.Leader, specs.PortController))
	}
	diagnoseTransaction(o, r)
	diagnoseUploads(o, r)
	diagnoseObject(o, r)
	if o.asTenant() {
		adaptToTenant(o, r)
	}
	switch {
	case r.Health == partitionstate.Offline && o.asTenant(): // It cannot request an election.
	case r.Health == partitionstate.Offline:
		lost := "it lacks"
		if o.tiered() {
			lost = "neither it nor the bucket has"
		}
		r.add("", fmt.Sprintf("As a last resort, elect another replica and lose the records that %s: kubectl highwater elect %s/%d -r %s -n %s",
			lost, r.Topic, r.Index, o.rs.Name, o.rs.Namespace))
	case r.Health == partitionstate.UnderMinISR && !o.awaitsBucket() && !lostOffsets:
		r.add("", fmt.Sprintf("As a last resort, %s. Writes then resume with fewer copies, so a further failure can lose them.",
			minISRSetting(o, r, len(r.ISR))))
	}
	if !r.Writes.Accepted && len(r.Problems) == 0 {
		r.add(r.Writes.Detail, "")
	}
	if r.Source != SourceMetadata {
		from := map[string]string{SourceStatus: "what the operator last reported", SourceReplicas: "the newest that a replica knows"}
		r.Notes = append(r.Notes, "The leader and the ISR are "+from[r.Source]+".")
	}
}

// diagnoseLoss reports whether the partition has lost offsets.
func diagnoseLoss(o *observed, r *Report) bool {
	lost := o.lostOffsets()
	if lost != "" {
		r.add(fmt.Sprintf("Offsets %s are lost: no replica or bucket has them. The followers that lack them stay out of the ISR.", lost),
			fmt.Sprintf("Check the disks. Unless you can restore a copy, skip these offsets and keep all other records: "+
				"kubectl highwater accept-loss %s/%d -r %s -n %s", r.Topic, r.Index, o.rs.Name, o.rs.Namespace))
	}
	return lost != ""
}

func (r *Report) add(problem, remedy string) {
	if problem != "" {
		r.Problems = append(r.Problems, problem)
	}
	if remedy != "" {
		r.Remedies = append(r.Remedies, remedy)
	}
}

func awaitedLeader(s *partitionstate.State) string {
	if candidates := slices.Concat(s.ISR, s.ELR); len(candidates) > 0 {
		return fmt.Sprintf("Restore %s. Each has all committed records, and the first to return becomes leader.", session.Brokers(candidates, "or"))
	}
	if s.LastKnownLeader != nil {
		return fmt.Sprintf("Restore broker %d, the last leader. No replica is known to have all committed records.", *s.LastKnownLeader)
	}
	return "Restore the brokers " + session.IDs(s.Assignment) + "."
}

// brokerCause returns what is wrong with a broker as a whole, as a predicate, or "" if nothing is.
func brokerCause(o *observed, id int32) (cause, remedy string) {
	node, state, pod := o.node(id), o.brokerState(id), specs.PodName(o.rs, id)
	podState, podDetail := o.podState(id)
	restarting := slices.ContainsFunc(o.rs.Status.Disruptions, func(d hwv1alpha1.Disruption) bool { return d.NodeID == id })
	switch {
	case node.LogDirReason == nodeapi.DiskFull && node.LogDir == hwv1alpha1.LogDirOffline:
		return "has a full disk", fmt.Sprintf(
			"Raise spec.storage.size of ReplicaSet %s, or reassign partitions to other brokers. The broker then recovers automatically.", o.rs.Name)
	case node.LogDir == hwv1alpha1.LogDirOffline || o.views[id].Value.DirOffline:
		return strings.TrimSuffix("cannot use its data directory: "+node.LogDirReason, ": "),
			fmt.Sprintf("Repair the volume of PVC %s, then delete pod %s.", specs.ClaimName(o.rs, id), pod)
	case node.SnapshotInstall != nil:
		return "is installing a metadata snapshot", fmt.Sprintf("Wait for broker %d. It rejoins the ISR after the install.", id)
	case state == hwv1alpha1.NodeShuttingDown || restarting && podState == session.PodTerminating:
		return "is shutting down", fmt.Sprintf("Wait for pod %s to restart.", pod)
	case o.podDown(id):
		return strings.TrimSuffix(fmt.Sprintf("is down: pod %s is %s: %s", pod, podState, podDetail), ": "),
			fmt.Sprintf("Find out why the pod does not run: kubectl describe pod %s -n %s", pod, o.rs.Namespace)
	case state != hwv1alpha1.NodeUnfenced && o.asTenant():
		return "is " + string(state), fmt.Sprintf("Restore broker %d.", id)
	case state != hwv1alpha1.NodeUnfenced:
		return fmt.Sprintf("is %s, although its pod runs", cmp.Or(state, hwv1alpha1.NodeUnregistered)),
			fmt.Sprintf("Check whether broker %d is still starting, or cannot reach the voters on port %d: kubectl logs %s -n %s",
				id, specs.PortController, pod, o.rs.Namespace)
	}
	return "", ""
}

// diagnoseFollower explains a lagging replica on an active broker.
func diagnoseFollower(o *observed, r *Report, replica Replica) {
	id := replica.Broker
	lag := "is out of sync"
	if replica.LagRecords != nil && *replica.LagRecords > 0 {
		lag = "is " + session.Count(*replica.LagRecords, "record") + " behind"
	}
	before := viewOf(o.earlier, id)
	sampled := before != nil && replica.View != nil
	if sampled && replica.View.LogEndOffset > before.LogEndOffset {
		text := fmt.Sprintf("Broker %d %s, and copied %s in %s.", id, lag, session.Count(copiedBetween(before, replica.View), "record"), sampleInterval)
		if replica.State == hwv1alpha1.ReplicaAdding {
			r.Notes = append(r.Notes, text)
			return
		}
		r.add(text, fmt.Sprintf("Wait for broker %d to catch up. If its lag grows, check its disk and network, and any replication throttle.", id))
		return
	}
	if sampled {
		lag += ", and copied nothing in " + sampleInterval.String()
	}
	r.add(fmt.Sprintf("Broker %d %s, although it is active.", id, lag),
		fmt.Sprintf("Check that broker %d reaches the leader, broker %d, on port %d: kubectl logs %s -n %s",
			id, r.Leader, specs.PortInternal, specs.PodName(o.rs, id), o.rs.Namespace))
}

func diagnoseObject(o *observed, r *Report) {
	if o.topic != nil && meta.IsStatusConditionTrue(o.topic.Status.Conditions, hwv1alpha1.TopicFull) {
		full := meta.FindStatusCondition(o.topic.Status.Conditions, hwv1alpha1.TopicFull)
		r.Notes = append(r.Notes, fmt.Sprintf("Topic %s has %s.", o.topic.Name, full.Message))
	}
	if o.object == nil {
		diagnoseTopic(o.topic, r)
		return
	}
	conditions := o.object.Status.Conditions
	diagnoseCompaction(conditions, r)
	if c := meta.FindStatusCondition(conditions, hwv1alpha1.PartitionAccepted); c != nil && c.Status == metav1.ConditionFalse {
		r.add(fmt.Sprintf("Partition %s is not accepted (%s): %s", r.Object, c.Reason, c.Message), "")
	} else if o.topic != nil {
		diagnoseRejection(o.topic, r)
	}
	if c := meta.FindStatusCondition(conditions, hwv1alpha1.PartitionReassigning); c != nil && c.Status == metav1.ConditionTrue {
		r.Notes = append(r.Notes, fmt.Sprintf("A reassignment is in progress (%s): %s", c.Reason, c.Message))
	}
}

// diagnoseTopic is diagnoseObject for a partition that has only a Topic. t may be nil.
func diagnoseTopic(t *hwv1alpha1.Topic, r *Report) {
	if t == nil {
		return
	}
	listed := false
	for _, worst := range t.Status.WorstPartitions {
		for _, p := range worst.Problems {
			switch {
			case worst.Index != r.Index:
			case p.Type == hwv1alpha1.PartitionCompacted:
				listed = true
				diagnoseCompaction([]metav1.Condition{{Type: p.Type, Status: metav1.ConditionFalse, Reason: p.Reason,
					Message: p.Message}}, r)
			case p.Type == hwv1alpha1.PartitionReassigning:
				r.Notes = append(r.Notes, fmt.Sprintf("A reassignment is in progress (%s): %s", p.Reason, p.Message))
			}
		}
	}
	if c := meta.FindStatusCondition(t.Status.Conditions, hwv1alpha1.TopicCompacted); c != nil &&
		c.Status == metav1.ConditionFalse && !listed {
		r.Notes = append(r.Notes, fmt.Sprintf("Topic %s has %s.", t.Name, c.Message))
	}
	diagnoseRejection(t, r)
}

func diagnoseRejection(t *hwv1alpha1.Topic, r *Report) {
	if c := meta.FindStatusCondition(t.Status.Conditions, hwv1alpha1.TopicAccepted); c != nil &&
		c.Status == metav1.ConditionFalse {
		r.add(fmt.Sprintf("Topic %s is not accepted (%s): %s", t.Name, c.Reason, c.Message), "")
	}
}

// reported returns the object's entry for a replica, or the zero value.
func (o *observed) reported(id int32) hwv1alpha1.ReplicaStatus {
	if o.object != nil {
		for _, replica := range o.object.Status.Replicas {
			if replica.ID == id {
				return replica
			}
		}
	}
	return hwv1alpha1.ReplicaStatus{}
}

// minISRSetting says where to change the min ISR so that the operator does not revert it.
func minISRSetting(o *observed, r *Report, value int) string {
	switch {
	case r.TopicObject != "":
		return fmt.Sprintf("set spec.minInSyncReplicas to %d in Topic %s", value, r.TopicObject)
	case r.Object != "" && r.Index == 0:
		return fmt.Sprintf("set spec.minInSyncReplicas to %d in Partition %s", value, r.Object)
	case r.Object != "":
		return fmt.Sprintf("set spec.minInSyncReplicas to %d in the Partition with index 0 of topic %s", value, r.Topic)
	case topicname.IsInternal(r.Topic):
		return fmt.Sprintf("set spec.defaults.minInSyncReplicas to %d in ReplicaSet %s", value, o.rs.Name)
	default:
		return fmt.Sprintf("set the config min.insync.replicas of topic %s to %d", r.Topic, value)
	}
}

func millis(n int64) time.Duration {
	d := time.Duration(n) * time.Millisecond
	if d >= time.Second {
		return d.Round(100 * time.Millisecond)
	}
	return d
}
