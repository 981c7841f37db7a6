package topic

import (
	"strconv"

	"k8s.io/apimachinery/pkg/api/meta"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/internal/fairqueue"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// queueRank estimates how urgently t needs a reconciliation. It affects only the order. image may be nil.
func queueRank(t *hwv1alpha1.Topic, image *metadata.Image, defaultMinISR int32) fairqueue.Rank {
	shown := &t.Status
	rank := fairqueue.Recheck
	if shown.ObservedGeneration != t.Generation ||
		!meta.IsStatusConditionTrue(shown.Conditions, hwv1alpha1.TopicAccepted) {
		rank = fairqueue.Changed
	}
	if image == nil {
		return rank
	}
	topic, found := image.Topic(t.EffectiveTopic())
	if !found {
		return fairqueue.Changed
	}
	defaults := topicconfig.Defaults{topicconfig.MinInsyncReplicas: strconv.Itoa(int(defaultMinISR))}
	minISR := defaults.MinISR(topicconfig.In(image, topic.Name))
	var offline, underMinISR, inSync int32
	for _, p := range topic.Partitions() {
		if p.Leader < 0 {
			offline++
		}
		if len(p.ISR) < p.EffectiveMinISR(minISR) {
			underMinISR++
		}
		if !p.UnderReplicated() {
			inSync++
		}
	}
	switch {
	case offline > shown.Partitions-shown.OnlinePartitions || underMinISR > shown.UnderMinISRPartitions:
		return fairqueue.Critical
	case inSync != shown.InSyncPartitions:
		return fairqueue.Changed
	}
	return rank
}
