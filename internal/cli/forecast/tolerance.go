package forecast

import (
	"fmt"
	"math"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// reportLostTolerance warns of each replicated topic that accepts writes during a restart now, but not after the change.
// old is nil if the metadata is unknown.
func (s *simulation) reportLostTolerance(old *metadata.Image) {
	if old == nil {
		return
	}
	rs, image, objects := s.inForce(), s.kafka.controller.Image(), s.topicObjects()
	minISR := func(rs *resolved.ReplicaSet, image *metadata.Image, topic string) int {
		return minISRDefaults(specs.MinInSyncReplicas(rs)).MinISR(topicconfig.In(image, topic))
	}
	for before := range old.Topics() {
		after, exists := image.Topic(before.Name)
		if !exists || fewestReplicas(before) <= minISR(s.current, old, before.Name) {
			continue
		}
		replicas := fewestReplicas(after)
		if replicas == 1 || replicas > minISR(rs, image, after.Name) {
			continue
		}
		owner, field := append(objects[after.Name], rs.Object())[0], "spec.minInSyncReplicas"
		if len(objects[after.Name]) == 0 {
			field = "spec.defaults.minInSyncReplicas"
		}
		s.rec.plan.Warnings = append(s.rec.plan.Warnings, Notice{
			Object: idOf(owner, owner.GetName()), Reason: hwv1alpha1.EventOutageExpected,
			Message: fmt.Sprintf("topic %s needs all %d replicas in sync, so writes with acks=all pause during each restart; "+
				"add a replica, or set %s to %d to accept fewer copies", after.Name, replicas, field, replicas-1),
		})
	}
}

func fewestReplicas(topic *metadata.Topic) int {
	fewest := math.MaxInt
	for _, p := range topic.Partitions() {
		fewest = min(fewest, len(p.Target()))
	}
	return fewest
}
