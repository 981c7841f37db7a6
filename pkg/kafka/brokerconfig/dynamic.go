package brokerconfig

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/coordinatortopic"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// ResourceName returns the name under which the metadata log stores a broker's configs.
func ResourceName(id ident.NodeID) string { return strconv.Itoa(int(id)) }

// ParseResourceName returns the broker that a non-empty resource name identifies.
func ParseResourceName(name string) (ident.NodeID, error) {
	id, err := strconv.ParseInt(name, 10, 32)
	if err != nil || id < 0 || ResourceName(ident.NodeID(id)) != name {
		return ident.NoNode, fmt.Errorf("invalid broker resource name %.32q; use a node id, or an empty name for the cluster default", name)
	}
	return ident.NodeID(id), nil
}

// TopicKey returns the topic config for which a broker config provides the default.
func TopicKey(name string) (topicconfig.Key, bool) {
	for _, key := range topicconfig.Keys() {
		if key.Synonym == name && name != "" {
			return key, true
		}
	}
	return topicconfig.Key{}, false
}

// Validate checks a config for the metadata log.
func Validate(name, value string) error {
	if _, ok := dynamicWithoutEffect[name]; ok {
		return checkWithoutEffect(name, value)
	}
	if name == ClientZones {
		return checkClientZones(value)
	}
	if s, ok := lookupSetting(name); ok {
		return s.check(name, value)
	}
	key, ok := TopicKey(name)
	if !ok {
		return unsupported(name)
	}
	if err := topicconfig.Validate(key.Name, value); err != nil {
		return errors.New(strings.Replace(err.Error(), "configuration "+key.Name, "configuration "+name, 1))
	}
	return nil
}

// ClusterOnly reports whether the controller and all brokers must agree on a topic default.
func ClusterOnly(name string) bool {
	return name == topicconfig.MinInsyncReplicas || name == topicconfig.UncleanLeaderElectionEnable
}

// unsupported explains why the metadata log cannot store a config. Unlike Kafka, it rejects an unknown name: that may be a
// misspelled retention.
func unsupported(name string) error {
	key, _ := topicconfig.Lookup(name)
	a, isAlias := lookupAlias(name)
	_, isField := fields[name]
	switch {
	case len(name) > maxNameBytes:
	case key.Synonym != "":
		return fmt.Errorf("%s is a topic config; the broker config for its default is %s", name, key.Synonym)
	case isAlias:
		return fmt.Errorf("broker config %s cannot be altered dynamically; set %s instead", name, a.target)
	case isField:
		return fmt.Errorf("broker config %s cannot be altered dynamically; set it in the ReplicaSet's spec.config", name)
	case whyWithoutEffect(name) != "":
		return fmt.Errorf("broker config %q cannot be altered dynamically, and would have no effect: %s", name, whyWithoutEffect(name))
	case reasonIn(rejected, name) != "":
		return fmt.Errorf("broker config %q is not supported: %s", name, reasonIn(rejected, name))
	}
	return fmt.Errorf("unknown broker config %.128q: correct its name, or remove it", name)
}

// dynamic returns the dynamic configs that apply to a broker, most specific first.
func dynamic(image *metadata.Image, id ident.NodeID) (broker, cluster metadata.Config) {
	return image.Config(metadata.ResourceBroker, ResourceName(id)), image.Config(metadata.ResourceBroker, metadata.ClusterDefault)
}

// TopicSources are the inputs of a topic's configs on one broker. Configs are immutable and compare by identity, and images share
// those that have not changed, so equal sources yield equal values.
type TopicSources struct {
	topic, broker, cluster metadata.Config
	coordinator            *coordinatortopic.Descriptor
}

// SourcesOf looks up the TopicSources without allocating a topicconfig.Set.
func SourcesOf(image *metadata.Image, id ident.NodeID, topic string) TopicSources {
	broker, cluster := dynamic(image, id)
	return TopicSources{image.Config(metadata.ResourceTopic, topic), broker, cluster, coordinatortopic.Of(topic)}
}

// TopicSet returns the sources of a topic's configs on one broker.
func TopicSet(image *metadata.Image, id ident.NodeID, topic string) topicconfig.Set {
	s := SourcesOf(image, id, topic)
	return s.coordinator.Protect(topicconfig.Set{Topic: s.topic.Get, Broker: s.broker.Get, Cluster: s.cluster.Get})
}
