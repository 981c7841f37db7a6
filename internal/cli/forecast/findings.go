package forecast

import (
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/apiview"
	"github.com/highwater-io/highwater/controllers/resolved"
)

// reportBlockers copies the conditions with which the reconcilers have come to rest. Those of the ReplicaSet are only
// warnings if the change does not include it.
func (s *simulation) reportBlockers(applied []client.Object) {
	plan, rs := &s.rec.plan, s.inForce()
	if notice, stuck := replicaSetBlocker(rs); stuck {
		if slices.ContainsFunc(applied, func(o client.Object) bool { return apiview.Kind(o) == hwv1alpha1.KindReplicaSet }) {
			plan.Blockers = append(plan.Blockers, notice)
		} else {
			plan.Warnings = append(plan.Warnings, notice)
		}
	} else if notice, _ := replicaSetBlocker(s.current); stalledOnPod(notice.Reason) {
		// In the simulation, every new pod starts.
		notice.Message = "the ReplicaSet stalls again unless this change removes the cause: " + notice.Message
		plan.Warnings = append(plan.Warnings, notice)
	}
	if i := slices.IndexFunc(applied, hasNewTopicSpec); i >= 0 && s.lostQuorum() {
		plan.Blockers = append(plan.Blockers, Notice{
			Object: apiview.Kind(applied[i]) + "/" + applied[i].GetName(), Reason: hwv1alpha1.ReasonQuorumUnavailable,
			Message: "topics cannot be changed or planned while the metadata quorum has no leader; restore it and plan again",
		})
	}
	objects := s.topicObjects()
	s.reportOutsideGrant(objects)
	for _, name := range slices.Sorted(maps.Keys(s.changed)) {
		reasons := map[string]bool{} // Thousands of Partitions can be blocked for one reason.
		for _, object := range objects[name] {
			if notice, stuck := topicBlocker(object); stuck && !reasons[notice.Reason] {
				plan.Blockers, reasons[notice.Reason] = append(plan.Blockers, notice), true
			}
		}
	}
}

// lostQuorum reports whether the metadata is unknown although the cluster has run and is not hibernated.
func (s *simulation) lostQuorum() bool {
	rs := s.current
	return s.kafka.controller == nil && rs.Status.Quorum != nil && !rs.Spec.Hibernate
}

// hasNewTopicSpec reports whether an object is a Topic or Partition with a spec that the operator has not judged.
func hasNewTopicSpec(object client.Object) bool {
	_, topic, conditions := topicOf(object)
	accepted := meta.FindStatusCondition(conditions, hwv1alpha1.PartitionAccepted)
	return topic != "" && (accepted == nil || accepted.ObservedGeneration != object.GetGeneration())
}

// needsAdministrator has the reasons of Ready=False that keep the operator from creating a node.
var needsAdministrator = []string{hwv1alpha1.ReasonNameTaken, hwv1alpha1.ReasonVolumeIdentityMismatch, hwv1alpha1.ReasonVolumeLost}

func replicaSetBlocker(rs *resolved.ReplicaSet) (Notice, bool) {
	if c := meta.FindStatusCondition(rs.Status.Conditions, hwv1alpha1.ReplicaSetReady); c != nil && slices.Contains(needsAdministrator, c.Reason) {
		return noticeOf(rs.Object(), c), true
	}
	if c := meta.FindStatusCondition(rs.Status.Conditions, hwv1alpha1.ReplicaSetProgressing); c != nil && c.Status == metav1.ConditionTrue {
		return noticeOf(rs.Object(), c), true
	}
	return Notice{}, false
}

func topicBlocker(object client.Object) (Notice, bool) {
	_, _, conditions := topicOf(object)
	if c := meta.FindStatusCondition(conditions, hwv1alpha1.PartitionAccepted); c != nil &&
		(c.Status == metav1.ConditionFalse || c.Reason == hwv1alpha1.ReasonOmissionHeld) {
		return noticeOf(object, c), true
	}
	if c := meta.FindStatusCondition(conditions, hwv1alpha1.PartitionReassigning); c != nil && c.Status == metav1.ConditionTrue {
		return noticeOf(object, c), true
	}
	return Notice{}, false
}

func noticeOf(object client.Object, c *metav1.Condition) Notice {
	return Notice{Object: apiview.Kind(object) + "/" + object.GetName(), Reason: c.Reason, Message: c.Message}
}

// reportAssumptions adds what the steps of a finished plan depend on.
func (s *simulation) reportAssumptions(plan *Plan) {
	rs, assume := s.inForce(), s.rec.assume
	restarts := len(plan.Targets(RestartPod))
	if restarts+len(plan.Targets(AddPod)) > 0 {
		assume("each new pod is scheduled, pulls its image, becomes ready and catches up")
	}
	s.assumeRelease()
	if restarts > 1 && s.kafka.controller != nil {
		assume("the quorum leader, which restarts last, does not change")
	}
	if len(plan.Targets(CreatePVC))+len(plan.Targets(ExpandPVC)) > 0 {
		assume("the storage class provides the volumes, and a ResourceQuota has room for all of them together")
	}
	if replicas, _, sized := plan.Copied(); replicas > 0 && !sized {
		assume("partition sizes do not affect the moves: some sizes are unknown")
	} else if replicas > 0 {
		assume("partitions keep their sizes; concurrent reassignments that finish in another order can lead to other brokers")
	}
	switch {
	case s.kafka.controller == nil && rs.Spec.Hibernate:
		assume("the ReplicaSet stays hibernated; the operator applies the change when it wakes")
	case s.kafka.controller == nil:
		assume("nothing depends on the cluster's metadata, which is unavailable; topics, moves and voter changes are not planned")
	case len(plan.Blockers) > 0 && (!meta.IsStatusConditionTrue(rs.Status.Conditions, hwv1alpha1.ReplicaSetPartitionsInSync) ||
		slices.ContainsFunc(rs.Status.Nodes, func(n hwv1alpha1.NodeStatus) bool { return !n.PodReady })):
		assume("nodes that are down and replicas that are out of sync stay so until the operator restarts them")
	}
}
