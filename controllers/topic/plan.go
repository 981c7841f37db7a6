package topic

import (
	"fmt"

	"k8s.io/apimachinery/pkg/api/meta"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/internal/ownership"
	"github.com/highwater-io/highwater/controllers/internal/tenants"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/controllers/topicplan"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// rejection is a reason for Accepted=False. The zero value means that there is none.
type rejection struct {
	reason, message string
	// response is the API server's error behind a ResourceRejected.
	response error
}

func reject(reason, format string, args ...any) rejection {
	return rejection{reason: reason, message: fmt.Sprintf(format, args...)}
}

// judge returns why the spec cannot be applied, without sending a request.
func (o observed) judge() rejection {
	t := o.t
	if o.set == nil {
		return reject(hwv1alpha1.ReasonReplicaSetNotFound, "%s", tenancy.NotFound(t))
	}
	if err := o.grant().CheckTopicName(t.EffectiveTopic()); err != nil {
		return reject(hwv1alpha1.ReasonOutsideGrant, "%v", err)
	}
	if o.outranked {
		return reject(hwv1alpha1.ReasonAlreadyClaimed, "%s", tenants.OutrankedText(t.EffectiveTopic()))
	}
	if conflict := o.conflict(); conflict.reason != "" {
		return conflict
	}
	if err := o.validate(); err != nil {
		return reject(hwv1alpha1.ReasonInvalidSpec, "%v", err)
	}
	if o.vanished() || o.state.Image == nil && acceptedReason(t) == hwv1alpha1.ReasonTopicDeletedElsewhere {
		return o.deletedElsewhere()
	}
	if rejected := o.judgeRestore(); rejected.reason != "" {
		return rejected
	}
	if n := o.count(); n > t.Spec.Partitions {
		remedy := fmt.Sprintf("set spec.partitions to %d", n)
		if n > hwv1alpha1.MaxTopicPartitions {
			remedy = fmt.Sprintf("a Topic has at most %d, so delete this object and use standalone Partitions", hwv1alpha1.MaxTopicPartitions)
		}
		return reject(hwv1alpha1.ReasonTooManyPartitions, "topic %s has %d partitions, and Kafka cannot remove any: %s", t.EffectiveTopic(), n, remedy)
	}
	return o.judgeLimits()
}

// conflict names the objects that manage the Kafka topic instead. Once a Topic has a topic ID it has no conflicts: it
// keeps the topic, and later objects are rejected.
func (o observed) conflict() rejection {
	t := o.t
	if t.Status.TopicID != "" {
		return rejection{}
	}
	for _, rival := range o.rivals {
		// Two Topics that see each other's claim both withdraw, and the older one then claims again.
		if rival.Status.Origin != "" || t.Status.Origin == "" && rival.DeletionTimestamp.IsZero() && ownership.Older(rival, t) {
			return reject(hwv1alpha1.ReasonAlreadyClaimed, "Topic %s already names topic %s: delete one of the two objects", rival.Name, t.EffectiveTopic())
		}
	}
	if len(o.foreign) > 0 {
		return reject(hwv1alpha1.ReasonAlreadyClaimed,
			"standalone Partitions already name topic %s (%s): delete them, and this Topic adopts the topic with its records", t.EffectiveTopic(), abbreviate(o.foreign))
	}
	return rejection{}
}

// claimPending reports whether t has recorded a claim and not acted on it yet. The Partition controller shares the
// cache that shows the claim, so it rejects every Partition that a live read from now on could miss.
func (o observed) claimPending() bool { return o.t.Status.Origin != "" && o.t.Status.TopicID == "" }

// request is an admin request. At most one field is set.
type request struct {
	topicplan.Request
	restore *marks.TopicRestore
}

// plan returns the request that an accepted spec needs. The count always comes from the spec.
func (o observed) plan() request {
	t := o.t
	switch {
	case !o.reachable():
	case t.Status.TopicID == "" && t.Status.Origin == hwv1alpha1.OriginCreated && o.kafkaTopic() == nil:
		if t.Spec.Restore != nil {
			return o.planRestore()
		}
		return request{Request: topicplan.PlanSize(o.desired(), o.state.Image)}
	case t.Status.TopicID != "" && o.count() < t.Spec.Partitions && !o.restoring():
		return request{Request: topicplan.PlanSize(o.desired(), o.state.Image)}
	}
	return request{}
}

// createdEarlier reports whether a topic whose ID was never recorded is the result of t's own request: t recorded the
// intent in this cluster, and the topic is exactly what t requests. In doubt it is not, because deleting an adopted topic
// takes a confirmation.
func (o observed) createdEarlier(topic *metadata.Topic) bool {
	t := o.t
	if restored := o.restoredForTopic(); restored || t.Spec.Restore != nil {
		return restored
	}
	if t.Status.Origin != hwv1alpha1.OriginCreated || o.clusterReplaced() || acceptedReason(t) == hwv1alpha1.ReasonRefused {
		return false
	}
	return o.validate() == nil && topic.NumPartitions() == int(t.Spec.Partitions) && o.desired().Matches(o.state.Image, topic)
}

// acceptedReason is the reason of the stored Accepted condition, or "".
func acceptedReason(t *hwv1alpha1.Topic) string {
	if c := meta.FindStatusCondition(t.Status.Conditions, hwv1alpha1.TopicAccepted); c != nil {
		return c.Reason
	}
	return ""
}
