package topic

import (
	"cmp"
	"fmt"

	"github.com/highwater-io/highwater/controllers/salvage"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/controllers/topicplan"
)

// resolveFactor sets an omitted replication factor in memory. While the default or the partitions are unknown, the stored
// one stays.
func (o *observed) resolveFactor() {
	t := o.t
	if t.Spec.ReplicationFactor != nil {
		return
	}
	factor, topic := t.Status.ReplicationFactor, o.kafkaTopic()
	if o.vanished() {
		topic = nil
	}
	if o.set != nil && (o.state.Image != nil || factor == 0) {
		factor, o.heldFactor = topicplan.DefaultFactor(o.grant().DefaultReplicationFactor(specs.ReplicationFactor(o.set)), topic)
	}
	t.Spec.ReplicationFactor = &factor
}

// desired returns what the Topic requires of its Kafka topic, apart from the partitions to reassign.
func (o observed) desired() topicplan.Desired {
	t, stored := o.t, &o.t.Status
	fresh := stored.TopicID == "" || stored.ObservedGeneration != t.Generation
	return topicplan.Desired{
		Name: t.EffectiveTopic(), Partitions: t.Spec.Partitions, Factor: t.EffectiveReplicationFactor(),
		Configs: topicplan.Configs(new(t.PartitionSpec(0))), Set: o.set, Now: o.now,
		Owner: topicplan.Owner{
			TopicID: stored.TopicID, Origin: stored.Origin, Config: stored.Config,
			ManagedKeys: topicplan.ManagedKeys(stored.ManagedConfigKeys, stored.Origin, fresh),
		},
	}
}

// validate checks what the CRD cannot.
func (o observed) validate() error {
	t := o.t
	if minISR, factor := t.Spec.MinInSyncReplicas, t.EffectiveReplicationFactor(); minISR != nil && *minISR > factor {
		return fmt.Errorf("spec.minInSyncReplicas exceeds the default replication factor of %d: lower it, or set spec.replicationFactor", factor)
	}
	return cmp.Or(salvage.Problem(t), topicplan.Validate(new(t.PartitionSpec(0))))
}

// applicable reports whether the settings of the spec apply. A rejected partition count does not affect them.
func (o observed) applicable() bool { return o.validate() == nil && o.outsideGrant() == nil }

// manages reports whether the Topic may change the Kafka topic with a recorded ID, and report its state.
func (o observed) manages(topicID string) bool {
	return topicID != "" && o.set != nil && !o.outranked && !o.blocked && !o.vanished() && o.grant().CheckTopicName(o.t.EffectiveTopic()) == nil
}
