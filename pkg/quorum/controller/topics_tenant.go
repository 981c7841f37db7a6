package controller

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/kafka/tenantlimit"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// violation converts an error of a tenantlimit.Checker, which may be nil.
func violation(err error) *refusal {
	if err == nil {
		return nil
	}
	return refuse(kerr.PolicyViolation, err.Error())
}

// allConfigs reports every config as changed, as they are in a new topic.
func allConfigs(string) bool { return true }

// restoredQuota returns the records that limit the size of a topic that is restored under a tenant's prefix, whichever
// namespace has requested that. The topic may lack retention.bytes.
func restoredQuota(image *metadata.Image, request marks.TopicRestore) []metadata.Record {
	return tenantlimit.NewChecker(image).Mark(request.Name, request.TopicID, allConfigs)
}

// requestedGrowth returns the size of a new topic. -1 selects a default (KIP-464).
func (c *Controller) requestedGrowth(topic *kmsg.CreateTopicsRequestTopic) tenantlimit.Growth {
	factor, n := topic.ReplicationFactor, topic.NumPartitions
	if factor == -1 {
		factor = c.tenant.DefaultReplicationFactor(topic.Topic, c.cfg.DefaultReplicationFactor)
	}
	if n == -1 {
		n = c.cfg.DefaultNumPartitions
	}
	return tenantlimit.Growth{Topic: topic.Topic, Partitions: int(n), ReplicationFactor: int(factor), Assigned: len(topic.ReplicaAssignment) > 0}
}
