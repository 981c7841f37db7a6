package topic

import (
	"cmp"
	"fmt"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/internal/topicadmin"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/topicplan"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
)

// status is a pure function of the observed state, the result of judge, the outcome of the request and the obstacle
// of syncChildren. It keeps what is unknown while the metadata has not been read, so a restart writes nothing.
func status(o observed, rejected rejection, sent topicadmin.Outcome, obstacle rejection, now metav1.Time) hwv1alpha1.TopicStatus {
	t, before := o.t, &o.t.Status
	next := hwv1alpha1.TopicStatus{
		ObservedGeneration: t.Generation, Topic: t.EffectiveTopic(), Selector: selector(t),
		ClusterID: before.ClusterID, AsOf: before.AsOf, Partitions: o.count(), DeletionPolicy: hwv1alpha1.DeletionRetain,
		PartitionObjects: o.partitionObjects(), WitnessUID: o.witnessUID(), Readers: o.readers(), ReplicationFactor: t.EffectiveReplicationFactor(),
	}
	next.Origin, next.TopicID = claim(o, rejected, sent)
	if o.state.Image != nil {
		next.ClusterID = o.clusterID
	}
	if deletionRequested(t) && mayDelete(t, next.Origin, next.TopicID) && !o.outranked && o.outsideGrant() == nil &&
		next.WitnessUID != "" {
		next.DeletionPolicy = hwv1alpha1.DeletionDelete
	}

	config := o.configState(&next)
	next.Config, next.ManagedConfigKeys = config.Committed, config.ManagedKeys
	states := o.states(next.TopicID, config)

	c := report.NewConditions(hwv1alpha1.KindTopic, t.Generation, before.Conditions, now)
	children := tallyOf(states, hwv1alpha1.PartitionAccepted)
	if own := cmp.Or(rejected, refusal(t, sent), obstacle); own.reason != "" {
		if rejected.reason != "" && sent.Refused != nil { // The configs apply in spite of a rejected partition count.
			own.message += "; also, " + sent.Refused.Error()
		}
		setAccepted(c, o, next.TopicID, children, config, own)
		report.StallDelay(c, own.response)
	} else {
		inherited, stalled := childRejection(o, children)
		setAccepted(c, o, next.TopicID, children, config, inherited)
		if !stalled {
			c.Tolerate(inherited.reason)
		}
		if inherited.reason == "" {
			report.StallDelay(c, nil)
		}
	}
	next.Restore = setRestored(c, o, now)
	c.Omit(hwv1alpha1.TopicQueueBlocked)
	c.Omit(hwv1alpha1.TopicFull)
	switch {
	case !o.manages(next.TopicID):
		setHealth(c, o, &next, states)
	case o.state.Image == nil:
		unavailable, _ := topicplan.QuorumLost(o.set, o.state, t.UID, o.now)
		keepHealth(c, o, &next, unavailable)
		c.Keep(hwv1alpha1.TopicQueueBlocked)
		c.Keep(hwv1alpha1.TopicFull)
	default:
		setHealth(c, o, &next, states)
		setQueueBlocked(c, o)
		setFull(c, o)
	}
	c.SummarizeAccepted(o.set != nil && report.Settled(o.set))
	next.Conditions = c.Done()
	if o.state.Image != nil && !equality.Semantic.DeepEqual(before, &next) {
		offset, epoch := o.state.Image.Position()
		next.AsOf = &hwv1alpha1.MetadataPosition{Epoch: int32(epoch), Offset: int64(offset)}
	}
	return next
}

// setHealth summarizes the partitions. Accepted must be set first.
func setHealth(c *report.Conditions, o observed, next *hwv1alpha1.TopicStatus, states []state) {
	next.ReadyPartitions = setReady(c, o, states).count(metav1.ConditionTrue)
	next.OnlinePartitions = online(states)
	next.InSyncPartitions = inSync.set(c, states).count(metav1.ConditionTrue)
	next.UnderMinISRPartitions = minISRSatisfied.set(c, states).count(metav1.ConditionFalse)
	intact.set(c, states)
	compacted.set(c, states)
	transactionOverdue.set(c, states)
	uploadsCurrent.set(c, states)
	next.ReassigningPartitions = reassigning.set(c, states).count(metav1.ConditionTrue)
	next.WorstPartitions = worstPartitions(states)
}

// blockedStatus reports that the Partitions cannot be deleted. It keeps the claim, which may be that of a replaced cluster.
func blockedStatus(o observed, obstacle rejection, now metav1.Time) hwv1alpha1.TopicStatus {
	o.state.Image, o.blocked = nil, true
	return status(o, obstacle, topicadmin.Outcome{}, rejection{}, now)
}

// claim returns the origin and the topic ID. The origin is stored first, on its own: it claims the topic against other
// objects, and Created records the intent to create it in case the operator stops before it can store the ID.
func claim(o observed, rejected rejection, sent topicadmin.Outcome) (origin hwv1alpha1.Origin, topicID string) {
	before, topic := &o.t.Status, o.kafkaTopic()
	switch {
	case before.TopicID != "":
		return before.Origin, before.TopicID
	case rejected.reason != "":
		return "", ""
	case o.restoredForTopic() && before.Origin == "":
		return hwv1alpha1.OriginCreated, ""
	case o.restoredForTopic():
		return hwv1alpha1.OriginCreated, topic.ID.String()
	case topic != nil && before.Origin != "" && (sent.Added || !sent.Exists && o.createdEarlier(topic)):
		return hwv1alpha1.OriginCreated, topic.ID.String()
	case topic != nil && before.Origin != "":
		return hwv1alpha1.OriginAdopted, topic.ID.String()
	case topic != nil || sent.Exists:
		return hwv1alpha1.OriginAdopted, ""
	case o.state.Image == nil:
		return before.Origin, ""
	}
	return hwv1alpha1.OriginCreated, ""
}

// refusal is the controller's rejection of the current spec. It stays until another response replaces it.
func refusal(t *hwv1alpha1.Topic, sent topicadmin.Outcome) rejection {
	before := meta.FindStatusCondition(t.Status.Conditions, hwv1alpha1.TopicAccepted)
	switch {
	case sent.Refused != nil:
		return reject(hwv1alpha1.ReasonRefused, "%v", sent.Refused)
	case sent.Unknown && before != nil && before.Reason == hwv1alpha1.ReasonRefused && before.ObservedGeneration == t.Generation:
		return rejection{reason: before.Reason, message: before.Message}
	}
	return rejection{}
}

// childRejection returns the rejection of a pin or a view, preferably one that has stalled its Partition. Only
// such a rejection stalls the Topic: any other may end with the next manifest, or predate brokers that were just added.
func childRejection(o observed, children tally) (rejected rejection, stalled bool) {
	for _, index := range children.indexes[metav1.ConditionFalse] {
		p, child := o.progressOf(index), children.conditions[index]
		if child.Reason != hwv1alpha1.ReasonConflictingConfig && child.Reason != hwv1alpha1.ReasonRefused &&
			(child.Reason != hwv1alpha1.ReasonInvalidSpec || !p.IsView()) {
			continue
		}
		found := reject(child.Reason, "Partition %s: %s", p.Name, child.Message)
		if meta.IsStatusConditionTrue(p.Status.Conditions, hwv1alpha1.ConditionStalled) {
			return found, true
		}
		rejected = cmp.Or(rejected, found)
	}
	return rejected, false
}

func setAccepted(c *report.Conditions, o observed, topicID string, children tally, config topicplan.ConfigState, rejected rejection) {
	const condition = hwv1alpha1.TopicAccepted
	t := o.t
	switch {
	case rejected.reason != "":
		c.Set(condition, metav1.ConditionFalse, rejected.reason, rejected.message)
	case children.count(metav1.ConditionTrue) == t.Spec.Partitions && children.conditions[0].Reason == hwv1alpha1.ReasonOmissionHeld:
		c.Set(condition, metav1.ConditionTrue, hwv1alpha1.ReasonOmissionHeld, children.conditions[0].Message)
	case children.count(metav1.ConditionTrue) == t.Spec.Partitions:
		c.Set(condition, metav1.ConditionTrue, hwv1alpha1.ReasonAccepted, "")
	case o.state.Image == nil:
		c.Set(condition, metav1.ConditionUnknown, hwv1alpha1.ReasonMetadataUnavailable, o.state.UnreadText())
	case o.wantsRestore(), o.restoring() && o.count() < t.Spec.Partitions:
		c.Set(condition, metav1.ConditionUnknown, hwv1alpha1.ReasonPending, "the topic is being restored; see the Restored condition")
	case topicID == "":
		c.Set(condition, metav1.ConditionUnknown, hwv1alpha1.ReasonPending, "the topic is being created or adopted")
	case o.count() < t.Spec.Partitions:
		c.Set(condition, metav1.ConditionUnknown, hwv1alpha1.ReasonPending, fmt.Sprintf("the topic is growing from %d to %d partitions", o.count(), t.Spec.Partitions))
	case config.Pending:
		c.Set(condition, metav1.ConditionUnknown, hwv1alpha1.ReasonPending,
			"the topic config change is not committed yet")
	default:
		c.Set(condition, metav1.ConditionUnknown, hwv1alpha1.ReasonPending, "the Partitions have not seen the spec yet")
	}
}

func setReady(c *report.Conditions, o observed, states []state) tally {
	const condition = hwv1alpha1.TopicReady
	accepted, children := c.Get(hwv1alpha1.TopicAccepted), tallyOf(states, hwv1alpha1.PartitionReady)
	wasReady := meta.IsStatusConditionTrue(o.t.Status.Conditions, condition)
	switch offline := children.withReason(hwv1alpha1.ReasonNoLeader); {
	case accepted.Status == metav1.ConditionFalse:
		c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonNotAccepted, accepted.Message)
	case len(offline) > 0:
		c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonNoLeader, children.describe(offline, "without a leader"))
	case o.groups.pending && !wasReady:
		c.Set(condition, metav1.ConditionUnknown, hwv1alpha1.ReasonPending, "the group offsets are being restored; see the Restored condition")
	case children.count(metav1.ConditionTrue) == o.t.Spec.Partitions:
		reason, message := o.readyReason()
		c.Set(condition, metav1.ConditionTrue, reason, message)
	case accepted.Reason == hwv1alpha1.ReasonMetadataUnavailable || len(children.withReason(hwv1alpha1.ReasonMetadataUnavailable)) > 0:
		c.Set(condition, metav1.ConditionUnknown, hwv1alpha1.ReasonMetadataUnavailable, unavailableText)
	default:
		c.Set(condition, metav1.ConditionUnknown, hwv1alpha1.ReasonPending, pendingText)
	}
	return children
}

// readyReason describes a topic whose partitions all have a leader. While the metadata is unknown, a copy stays one.
func (o observed) readyReason() (reason, message string) {
	const led = "every partition has a leader"
	if o.state.Image == nil {
		stored := meta.FindStatusCondition(o.t.Status.Conditions, hwv1alpha1.TopicReady)
		if stored != nil && stored.Reason == hwv1alpha1.ReasonReadOnlyCopy {
			return stored.Reason, stored.Message
		}
	} else if link := mirrorlink.Of(o.state.Image, o.t.EffectiveTopic()); link.ReadOnly() {
		return hwv1alpha1.ReasonReadOnlyCopy, fmt.Sprintf("%s, but the topic is read-only until Mirror %s promotes it; "+
			"if that Mirror is gone, recreate it under that name with a forced promotion", led, link.Mirror)
	}
	return hwv1alpha1.ReasonLeaderElected, led
}
