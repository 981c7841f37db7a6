package brokerconfig

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/highwater-io/highwater/pkg/ident"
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

// Validate checks a dynamic config.
func Validate(name, value string) error {
	if isRate(name) {
		if _, ok := parseRate(value); !ok {
			return fmt.Errorf("invalid value %.64q for configuration %s: must be a whole number of bytes per second, at least 0", value, name)
		}
		return nil
	}
	key, ok := TopicKey(name)
	if !ok {
		return notDynamic(name)
	}
	if err := topicconfig.Validate(key.Name, value); err != nil {
		return errors.New(strings.Replace(err.Error(), "configuration "+key.Name, "configuration "+name, 1))
	}
	return nil
}

// ClusterOnly reports whether the controller and all brokers must agree on a config's value.
func ClusterOnly(name string) bool {
	return name == topicconfig.MinInsyncReplicas || name == topicconfig.UncleanLeaderElectionEnable
}

func notDynamic(name string) error {
	if key, ok := topicconfig.Lookup(name); ok && key.Synonym != "" {
		return fmt.Errorf("%s is a topic config; the broker config for its default is %s", name, key.Synonym)
	}
	if stem, ok := coarserUnit(name); ok {
		return fmt.Errorf("broker config %s cannot be altered dynamically; set %s.ms instead", name, stem)
	}
	return fmt.Errorf("broker config %.128q cannot be altered dynamically; only topic defaults and replication throttles can, and other settings come from the ReplicaSet's spec", name)
}

// coarserUnit recognizes Kafka's static aliases of dynamic configs, such as log.retention.hours.
func coarserUnit(name string) (stem string, ok bool) {
	for _, unit := range []string{".hours", ".minutes"} {
		if stem, found := strings.CutSuffix(name, unit); found {
			_, ok = TopicKey(stem + ".ms")
			return stem, ok
		}
	}
	return "", false
}

// dynamic returns the dynamic configs that apply to a broker, most specific first.
func dynamic(image *metadata.Image, id ident.NodeID) (broker, cluster metadata.Config) {
	return image.Config(metadata.ResourceBroker, ResourceName(id)), image.Config(metadata.ResourceBroker, metadata.ClusterDefault)
}

// TopicSet returns the sources of a topic's configs on one broker.
func TopicSet(image *metadata.Image, id ident.NodeID, topic string) topicconfig.Set {
	broker, cluster := dynamic(image, id)
	return topicconfig.Set{Topic: image.Config(metadata.ResourceTopic, topic).Get, Broker: broker.Get, Cluster: cluster.Get}
}
