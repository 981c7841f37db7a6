package tenantlimit

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// Request is a client's request to which the limits apply.
type Request struct{ kmsg.Request }

// sizeConfigs determine how large a partition can become.
var sizeConfigs = []string{topicconfig.CleanupPolicy, topicconfig.RemoteStorageEnable, topicconfig.RetentionBytes, topicconfig.SegmentBytes}

// A Checker applies the limits to one request. Its errors are for the client, and name nothing outside the topic's
// prefix. The zero value allows everything.
type Checker struct {
	image *metadata.Image
	// used has the partitions of each prefix that was checked, including those that the request has added.
	used map[string]int
}

// NewChecker returns a Checker for a request that is decided on an image.
func NewChecker(image *metadata.Image) Checker { return Checker{image, map[string]int{}} }

// DefaultReplicationFactor lowers the cluster's default to the limit. Kafka Streams and automatic creation use the default.
func (c Checker) DefaultReplicationFactor(topic string, factor int16) int16 {
	for _, limits := range of(c.image, topic) {
		if limits.ReplicationFactor > 0 {
			factor = int16(min(int32(factor), limits.ReplicationFactor))
		}
	}
	return factor
}

// Growth describes the partitions that a request adds to a new or existing topic.
type Growth struct {
	Topic                         string
	Partitions, ReplicationFactor int
	// Assigned is set if the client has chosen the brokers.
	Assigned bool
}

// CheckGrowth returns an error unless the partitions are within the limits. Call Add once they are created.
func (c Checker) CheckGrowth(g Growth) error {
	for prefix, limits := range of(c.image, g.Topic) {
		if g.Assigned {
			return fmt.Errorf("topics with the prefix %q belong to a tenant, which cannot assign replicas: omit the assignment", prefix)
		}
		if limit := int(limits.ReplicationFactor); limit > 0 && g.ReplicationFactor > limit {
			return fmt.Errorf("the replication factor is %d, but the limit for the prefix %q is %d: lower it", g.ReplicationFactor, prefix, limit)
		}
		if limits.Partitions == nil {
			continue
		}
		if _, counted := c.used[prefix]; !counted {
			c.used[prefix] = UsedPartitions(c.image, prefix, "")
		}
		if used, limit := c.used[prefix], int(*limits.Partitions); used+g.Partitions > limit {
			return fmt.Errorf("the request adds %d, but the topics with the prefix %q have %d of their %d partitions: "+
				"request fewer, delete a topic, or have the tenant's maxPartitions raised", g.Partitions, prefix, used, limit)
		}
	}
	return nil
}

// Add counts partitions that passed CheckGrowth against the rest of the request.
func (c Checker) Add(g Growth) {
	for prefix := range of(c.image, g.Topic) {
		c.used[prefix] += g.Partitions
	}
}

// CheckConfigs returns an error unless a topic's own configs are within the limits. It checks only the rules that
// involve a changed config, so that a topic above a lowered limit remains alterable.
func (c Checker) CheckConfigs(topic string, configs topicconfig.Get, changed func(name string) bool) error {
	enabled := func(name string) bool {
		value, _ := configs(name)
		return topicconfig.IsTrue(value)
	}
	for prefix, limits := range of(c.image, topic) {
		if limits.Backup && enabled(topicconfig.RemoteLogCopyDisable) && (changed(topicconfig.RemoteLogCopyDisable) || changed(topicconfig.RemoteStorageEnable)) {
			return fmt.Errorf("the cluster has a backup, whose uploads a tenant cannot stop: remove %s", topicconfig.RemoteLogCopyDisable)
		}
		if limits.PartitionBytes == 0 || !slices.ContainsFunc(sizeConfigs, changed) {
			continue
		}
		// A Quota counts only the records on the broker, so a tiered topic needs a size.
		_, set := configs(topicconfig.RetentionBytes)
		if size, sized := retentionBytes(configs); (set || enabled(topicconfig.RemoteStorageEnable)) && (!sized || size > limits.PartitionBytes) {
			return fmt.Errorf("partitions of topics with the prefix %q are limited in size: set %s to at most %d",
				prefix, topicconfig.RetentionBytes, limits.PartitionBytes)
		}
	}
	return nil
}

// Mark returns the records that give a topic its Quota, for a change that passed CheckConfigs.
func (c Checker) Mark(topic string, id ident.UUID, changed func(name string) bool) []metadata.Record {
	limit := sizeLimit(c.image, topic)
	if limit == 0 || !slices.ContainsFunc(sizeConfigs, changed) {
		return nil
	}
	if Marked(c.image, id) {
		return nil
	}
	return []metadata.Record{markRecord(id, new(strconv.FormatInt(limit, 10)))}
}
