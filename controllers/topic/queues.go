package topic

import (
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// queueReasons are the reasons of QueueBlocked. Brokers report them under the same names.
var queueReasons = []string{
	hwv1alpha1.ReasonRecordHeld, hwv1alpha1.ReasonRecordUnreadable, hwv1alpha1.ReasonDeadLetterFailing,
	hwv1alpha1.ReasonStateUnavailable,
}

const noBlockedQueueText = "no partition's leader reports a blocked queue"

// blockedQueues returns the leaders' reports in the order of the partitions. complete is false until all leaders have
// responded, as after a restart of the operator.
func (o observed) blockedQueues() (blocked []nodeapi.BlockedQueue, complete bool) {
	topic := o.kafkaTopic()
	if topic == nil || o.facts == nil {
		return nil, true
	}
	complete = true
	for index, p := range topic.Partitions() {
		if p.Leader == ident.NoNode {
			continue
		}
		q, responded := o.facts.BlockedQueue(ident.TopicPartition{Topic: topic.ID, Index: index}, p.Leader)
		complete = complete && responded
		if slices.Contains(queueReasons, q.Reason) { // A newer broker may have others.
			blocked = append(blocked, q)
		}
	}
	return blocked, complete
}

// setQueueBlocked shows the first blocked queue, preferably one of the Topic's namespace. It is only for a Topic that manages
// its Kafka topic.
func setQueueBlocked(c *report.Conditions, o observed) {
	const condition = hwv1alpha1.TopicQueueBlocked
	shown := meta.FindStatusCondition(o.t.Status.Conditions, condition)
	switch blocked, complete := o.blockedQueues(); {
	case !complete && shown != nil && shown.Status == metav1.ConditionTrue:
		c.Keep(condition)
	case len(blocked) > 0:
		grant := o.grant()
		if i := slices.IndexFunc(blocked, func(q nodeapi.BlockedQueue) bool { return grant.CoversGroup(q.Group) }); i > 0 {
			blocked[0], blocked[i] = blocked[i], blocked[0]
		}
		c.Set(condition, metav1.ConditionTrue, blocked[0].Reason, describeBlocked(blocked, grant))
	case shown != nil:
		c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonNoBlockedQueue, noBlockedQueueText)
	}
}

// describeBlocked names only a queue of the Topic's namespace, because a shared topic also has those of other tenants.
func describeBlocked(blocked []nodeapi.BlockedQueue, grant tenancy.Grant) string {
	first, total := blocked[0], len(blocked)
	for _, q := range blocked {
		total += q.Others
	}
	if !grant.CoversGroup(first.Group) {
		return fmt.Sprintf("a queue of another namespace is blocked in partition %d; its owner sees the cause with kubectl highwater queues", first.Index)
	}
	text := fmt.Sprintf("group %q is blocked in partition %d", first.Group, first.Index)
	if first.Offset >= 0 {
		text += fmt.Sprintf(" at offset %d", first.Offset)
	}
	if total > 1 {
		text += fmt.Sprintf(" (1 of %d blocked queues)", total)
	}
	return text + ": " + first.Message
}

// queueRecheck polls while QueueBlocked is kept, because a first response without blocked queues notifies nothing.
func queueRecheck(o observed, next *hwv1alpha1.TopicStatus) time.Duration {
	if meta.IsStatusConditionTrue(next.Conditions, hwv1alpha1.TopicQueueBlocked) {
		if _, complete := o.blockedQueues(); !complete {
			return afterRejection
		}
	}
	return 0
}

// queueEvents has keys like those of healthEvents.
func queueEvents(t *hwv1alpha1.Topic, next *hwv1alpha1.TopicStatus) []report.Event {
	was := meta.FindStatusCondition(t.Status.Conditions, hwv1alpha1.TopicQueueBlocked)
	switch is := meta.FindStatusCondition(next.Conditions, hwv1alpha1.TopicQueueBlocked); {
	case is == nil || was != nil && was.Reason == is.Reason:
		return nil
	case is.Status == metav1.ConditionTrue:
		return []report.Event{{
			Reason: hwv1alpha1.EventQueueBlocked, Warning: true, Key: t.ResourceVersion,
			Message: is.Reason + ": " + is.Message,
		}}
	}
	return []report.Event{{Reason: hwv1alpha1.EventQueueUnblocked, Key: t.ResourceVersion, Message: noBlockedQueueText}}
}
