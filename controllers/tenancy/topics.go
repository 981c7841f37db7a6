package tenancy

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/types"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/pkg/kafka/tenantlimit"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// CheckTopicName returns an error unless the namespace may manage a Kafka topic, and learn its state.
func (g Grant) CheckTopicName(topic string) error {
	switch {
	case g.own:
		return nil
	case g.tenant.Topics == nil:
		return errors.New("the ReplicaSet grants no Topics to this namespace; its administrator can add topics to the entry in spec.tenants")
	case !g.covers(topic):
		return fmt.Errorf("topic %s lacks this namespace's prefix %q: set spec.topic to a name that starts with it", topic, g.tenant.Prefix)
	}
	return g.checkOverlap()
}

// CheckTopic returns an error unless t's name and settings are within the grant. configs are its Kafka topic configs,
// and image is nil while the metadata is unknown.
func (g Grant) CheckTopic(image *metadata.Image, t *hwv1alpha1.Topic, configs map[string]string) error {
	if err := g.CheckTopicName(t.EffectiveTopic()); err != nil || g.own {
		return err
	}
	limits := g.tenant.Topics
	if limit, factor := limits.MaxReplicationFactor, t.Spec.ReplicationFactor; limit != nil && factor != nil && *factor > *limit {
		return fmt.Errorf("spec.replicationFactor is %d, but this namespace's limit is %d: lower it", *factor, *limit)
	}
	// The recovery point does not wait for such a topic, so no alert would report its missing records.
	if g.set.Spec.TieredStorage.BackupInterval() > 0 && topicconfig.IsTrue(configs[topicconfig.RemoteLogCopyDisable]) {
		return errors.New("the cluster has a backup, whose uploads a tenant cannot stop: remove spec.tiering.mode ReadOnly and spec.config[remote.log.copy.disable]")
	}
	if limits.MaxRetentionSize == "" {
		return nil
	}
	// Without the delete policy, the size deletes nothing: it gives the topic a tenantlimit.Quota.
	size, err := strconv.ParseInt(strings.TrimSpace(configs[topicconfig.RetentionBytes]), 10, 64)
	sized := err == nil && size >= 0
	if !sized && !topicconfig.IsTrue(configs[topicconfig.RemoteStorageEnable]) && restoredWithQuota(image, t) {
		return nil
	}
	if !sized || size > limits.MaxRetentionSize.Bytes() {
		return fmt.Errorf("this namespace's partitions are limited in size: set spec.retention.size to at most %s", limits.MaxRetentionSize)
	}
	// Retention deletes whole segments. If neither the topic nor the cluster sets their size, brokers fit it to retention.bytes.
	text, _ := g.effective(configs, topicconfig.SegmentBytes)
	if segment, _ := strconv.ParseInt(strings.TrimSpace(text), 10, 64); segment > limits.MaxRetentionSize.Bytes() {
		return fmt.Errorf("this namespace's partitions are limited to %s, but their segments would have %d bytes: set spec.config[segment.bytes] within the limit",
			limits.MaxRetentionSize, segment)
	}
	return nil
}

// DefaultReplicationFactor lowers the ReplicaSet's default to the tenant's limit.
func (g Grant) DefaultReplicationFactor(ofReplicaSet int32) int32 {
	if g.own || g.tenant.Topics == nil || g.tenant.Topics.MaxReplicationFactor == nil {
		return ofReplicaSet
	}
	return min(ofReplicaSet, *g.tenant.Topics.MaxReplicationFactor)
}

// restoredWithQuota reports whether t's Kafka topic has, or is about to get, a tenantlimit.Quota from its restore. Such a
// Topic needs no size: a client may have created its source without one, and a size would delete restored records.
func restoredWithQuota(image *metadata.Image, t *hwv1alpha1.Topic) bool {
	restored := t.Spec.Restore != nil || t.Status.Restore != nil
	if !restored || image == nil { // Nothing is applied without the metadata.
		return restored
	}
	if topic, exists := image.Topic(t.EffectiveTopic()); exists {
		return tenantlimit.Marked(image, topic.ID)
	}
	return t.Spec.Restore != nil
}

// effective returns a topic's config, or else the default for it in the ReplicaSet's spec.config.
func (g Grant) effective(configs map[string]string, name string) (string, bool) {
	if value, set := configs[name]; set {
		return value, true
	}
	key, _ := topicconfig.Lookup(name)
	value, set := g.set.Spec.DeclaredConfig()[key.Synonym]
	return string(value), set
}

// CheckGrowth returns an error unless the namespace may add partitions to a topic. The restore of another topic
// counts with the most partitions that it may create.
func (g Grant) CheckGrowth(image *metadata.Image, name string, added int32) error {
	if g.own || added <= 0 {
		return nil
	}
	used, limit := tenantlimit.UsedPartitions(image, g.tenant.Prefix, name), 0
	if g.tenant.Topics != nil {
		limit = int(g.tenant.Topics.MaxPartitions)
	}
	if used+int(added) > limit {
		return fmt.Errorf("spec.partitions adds %d, but the topics with the prefix %q have %d of this namespace's %d partitions: lower it, or delete a topic",
			added, g.tenant.Prefix, used, limit)
	}
	return nil
}

// CheckRestore returns an error unless the namespace may request a restore. The controller checks that the source was its own.
func (g Grant) CheckRestore(restore *hwv1alpha1.TopicRestore) error {
	if !g.own && restore.From != nil {
		return errors.New("a tenant can restore only from the cluster's own backup: remove spec.restore.from")
	}
	return nil
}

// CoversGroup reports whether a consumer group is the namespace's.
func (g Grant) CoversGroup(id string) bool { return g.own || g.tenant.Prefix != "" && g.covers(id) }

// NamespacesOf returns the tenants whose prefixes cover a Kafka topic: at most 1, unless they overlap. set may be nil.
func NamespacesOf(set *resolved.ReplicaSet, topic string) (namespaces []string) {
	for _, tenant := range declared(set) {
		if tenant.Namespace != set.Namespace && strings.HasPrefix(topic, tenant.Prefix) {
			namespaces = append(namespaces, tenant.Namespace)
		}
	}
	return namespaces
}

// TopicObject is a Topic or Partition.
type TopicObject interface {
	Object
	EffectiveTopic() string
}

// Includes reports whether an object references a ReplicaSet, and may describe its Kafka topic there.
func Includes(set *resolved.ReplicaSet, object TopicObject) bool {
	if p, isPartition := object.(*hwv1alpha1.Partition); isPartition && IsTenant(p) && p.OwningTopic() == nil &&
		!p.IsView() {
		return false
	}
	grant, _ := For(set, object.GetNamespace())
	return object.ReplicaSetKey() == types.NamespacedName{Namespace: set.Namespace, Name: set.Name} && grant.CheckTopicName(object.EffectiveTopic()) == nil
}
