package topic

import (
	"fmt"
	"strconv"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/pkg/ident"
)

// fullPartitions are the partitions whose leaders reject writes at their tenant's size limit.
type fullPartitions struct {
	indexes    []string
	limitBytes int64
	// incomplete is set until all leaders have responded, as after a restart of the operator.
	incomplete bool
}

func (o observed) fullPartitions() (full fullPartitions) {
	topic := o.kafkaTopic()
	if topic == nil || o.facts == nil {
		return full
	}
	for index, p := range topic.Partitions() {
		if p.Leader == ident.NoNode {
			continue
		}
		switch bytes, responded := o.facts.ReachedLimit(ident.TopicPartition{Topic: topic.ID, Index: index}, p.Leader); {
		case !responded:
			full.incomplete = true
		case bytes > 0:
			full.indexes = append(full.indexes, strconv.Itoa(int(index)))
			full.limitBytes = bytes
		}
	}
	return full
}

// setFull is only for a Topic that manages its Kafka topic.
func setFull(c *report.Conditions, o observed) {
	const condition = hwv1alpha1.TopicFull
	shown := meta.FindStatusCondition(o.t.Status.Conditions, condition)
	switch full := o.fullPartitions(); {
	case full.incomplete && shown != nil && shown.Status == metav1.ConditionTrue:
		c.Keep(condition)
	case len(full.indexes) > 0:
		c.Set(condition, metav1.ConditionTrue, hwv1alpha1.ReasonSizeLimitReached, fmt.Sprintf(
			"%d of %d partitions rejecting writes at the tenant's size limit of %s: %s; delete records or keys, or raise maxRetentionSize",
			len(full.indexes), o.kafkaTopic().NumPartitions(), resource.NewQuantity(full.limitBytes, resource.BinarySI), abbreviate(full.indexes)))
	case shown != nil:
		c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonWithinSizeLimit, "no partition's leader rejects writes at the tenant's size limit")
	}
}

// fullRecheck polls while Full is kept, because a first response without full partitions notifies nothing.
func fullRecheck(o observed, next *hwv1alpha1.TopicStatus) time.Duration {
	if meta.IsStatusConditionTrue(next.Conditions, hwv1alpha1.TopicFull) && o.fullPartitions().incomplete {
		return afterRejection
	}
	return 0
}

// fullEvents has keys like those of healthEvents.
func fullEvents(t *hwv1alpha1.Topic, next *hwv1alpha1.TopicStatus) []report.Event {
	is := meta.FindStatusCondition(next.Conditions, hwv1alpha1.TopicFull)
	if is == nil || is.Status != metav1.ConditionTrue || meta.IsStatusConditionTrue(t.Status.Conditions, hwv1alpha1.TopicFull) {
		return nil
	}
	return []report.Event{{Reason: hwv1alpha1.EventSizeLimitReached, Warning: true, Key: t.ResourceVersion, Message: is.Message}}
}
