package importer

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/kafka/topicname"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// Limits of the Topic CRD.
const (
	maxReplicationFactor = 32
	maxReplicaSetName    = 50
	minRetentionTime     = time.Second
	maxRetentionTime     = 99999 * 24 * time.Hour
	minRetentionSize     = 1 << 10
)

// target holds what the user specifies about the new objects. A zero field is unset.
type target struct {
	replicaSet, namespace string
	// defaultPartitions and defaultReplicationFactor apply where the source has no value.
	defaultPartitions, defaultReplicationFactor int64
	// brokerConfig has the configs of source brokers whose Kafka resource is not in the input.
	brokerConfig                        map[string]string
	keepBrokerDefaults                  bool
	deletionPolicy                      hwv1alpha1.DeletionPolicy
	partitionObjects                    hwv1alpha1.PartitionObjects
	skipUsers, generatePasswords        bool
	skipClusters, keepCA, keepAddresses bool
}

// locate returns where the copy of an object belongs.
func (to target) locate(sourceCluster, sourceNamespace string) (replicaSet, namespace string, err error) {
	replicaSet, namespace = cmp.Or(to.replicaSet, sourceCluster), cmp.Or(to.namespace, sourceNamespace)
	switch {
	case replicaSet == "":
		err = fmt.Errorf("no %s label names the cluster; pass --replicaset", clusterLabel)
	case !validReplicaSetName(replicaSet):
		err = fmt.Errorf("%.100q is not a valid ReplicaSet name; pass --replicaset", replicaSet)
	case namespace != "" && len(validation.IsDNS1123Label(namespace)) > 0:
		err = fmt.Errorf("%.100q is not a valid namespace; pass --namespace", namespace)
	}
	return replicaSet, namespace, err
}

// imported is a Topic and its source.
type imported struct {
	source source
	topic  *hwv1alpha1.Topic
}

// convert returns the Topics for sources, sorted by namespace and name.
func convert(sources []source, to target, r *report) []*hwv1alpha1.Topic {
	var all []imported
	for _, s := range sources {
		topic, err := convertOne(s, to, r)
		if err != nil {
			r.add(warning, s.subject, "skipped: %v", err)
			continue
		}
		all = append(all, imported{s, topic})
	}
	return assignNames(dropDuplicates(all, r), r)
}

func convertOne(s source, to target, r *report) (*hwv1alpha1.Topic, error) {
	replicaSet, namespace, err := to.locate(s.cluster, s.namespace)
	partitions, replicationFactor := cmp.Or(s.partitions, to.defaultPartitions), cmp.Or(s.replicationFactor, to.defaultReplicationFactor)
	if err := topicname.Check(s.topic); err != nil {
		return nil, fmt.Errorf("invalid topic name: %w", err)
	}
	switch {
	case err != nil:
		return nil, err
	case partitions == 0:
		return nil, errors.New("spec.partitions is unset and the brokers' num.partitions is unknown; add the Kafka resource to the input or pass --default-partitions")
	case replicationFactor == 0:
		return nil, errors.New("spec.replicas is unset and the brokers' default.replication.factor is unknown; add the Kafka resource to the input or pass --default-replication-factor")
	case partitions > hwv1alpha1.MaxTopicPartitions:
		return nil, fmt.Errorf("%d partitions exceed the limit of %d for a Topic; create the topic with kafka-topics.sh", partitions, hwv1alpha1.MaxTopicPartitions)
	case replicationFactor > maxReplicationFactor:
		return nil, fmt.Errorf("a replication factor of %d exceeds the limit of %d", replicationFactor, maxReplicationFactor)
	}
	configs, err := convertConfigs(s, to.keepBrokerDefaults, r)
	if err != nil {
		return nil, err
	}
	topic := &hwv1alpha1.Topic{
		TypeMeta:   metav1.TypeMeta{APIVersion: hwv1alpha1.GroupVersion.String(), Kind: hwv1alpha1.KindTopic},
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Labels: s.labels, Annotations: s.annotations},
		Spec: hwv1alpha1.TopicSpec{
			ReplicaSetRef:     hwv1alpha1.ReplicaSetReference{Name: replicaSet},
			Topic:             s.topic,
			Partitions:        int32(partitions),
			ReplicationFactor: new(int32(replicationFactor)),
		},
	}
	if to.deletionPolicy != "" {
		topic.Spec.DeletionPolicy = &to.deletionPolicy
	}
	if n, _ := number(configs[topicconfig.MinInsyncReplicas]); n > replicationFactor {
		r.add(warning, s.subject, "lowered %s from %d to the replication factor, %d", topicconfig.MinInsyncReplicas, n, replicationFactor)
		configs[topicconfig.MinInsyncReplicas] = strconv.FormatInt(replicationFactor, 10)
	}
	setConfigs(&topic.Spec, configs)
	return topic, nil
}

func validReplicaSetName(name string) bool {
	return len(name) <= maxReplicaSetName && len(validation.IsDNS1123Label(name)) == 0
}

// setConfigs writes valid configs to spec, using its typed fields where they can express the exact value.
func setConfigs(spec *hwv1alpha1.TopicSpec, configs map[string]string) {
	var retention hwv1alpha1.Retention
	spec.Config = map[string]hwv1alpha1.ConfigValue{}
	for name, value := range configs {
		switch n, _ := number(value); {
		case name == topicconfig.MinInsyncReplicas:
			spec.MinInSyncReplicas = new(int32(n))
		case name == topicconfig.UncleanLeaderElectionEnable:
			spec.UncleanLeaderElection = new(topicconfig.IsTrue(value))
		case name == topicconfig.RetentionMs && n >= minRetentionTime.Milliseconds() && n <= maxRetentionTime.Milliseconds():
			retention.Time = new(formatDuration(time.Duration(n) * time.Millisecond))
		case name == topicconfig.RetentionBytes && n >= minRetentionSize:
			retention.Size = shortestQuantity(n)
		default:
			spec.Config[name] = hwv1alpha1.ConfigValue(value)
		}
	}
	if retention != (hwv1alpha1.Retention{}) {
		spec.Retention = &retention
	}
}

func formatDuration(d time.Duration) hwv1alpha1.Duration {
	var text strings.Builder
	for _, unit := range []struct {
		length time.Duration
		suffix string
	}{{24 * time.Hour, "d"}, {time.Hour, "h"}, {time.Minute, "m"}, {time.Second, "s"}, {time.Millisecond, "ms"}} {
		if d >= unit.length {
			fmt.Fprintf(&text, "%d%s", d/unit.length, unit.suffix)
			d %= unit.length
		}
	}
	return hwv1alpha1.Duration(text.String())
}

func shortestQuantity(bytes int64) *resource.Quantity {
	binary, decimal := resource.NewQuantity(bytes, resource.BinarySI), resource.NewQuantity(bytes, resource.DecimalSI)
	if len(decimal.String()) < len(binary.String()) {
		return decimal
	}
	return binary
}
