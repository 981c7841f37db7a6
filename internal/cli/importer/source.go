package importer

import (
	"regexp"
	"slices"
	"strings"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// definition is what was read from the other installation.
type definition struct {
	replicaSets []*hwv1alpha1.ReplicaSet
	topics      []source
	accounts    []account
}

// source is a topic as the other installation defines it.
type source struct {
	subject string // identifies the topic in messages
	topic   string

	// partitions and replicationFactor are 0 if the source leaves them to the brokers and their defaults are unknown.
	partitions, replicationFactor int64

	// config is set on the topic. inherited comes from the brokers, and is nil if the imported ReplicaSet has their
	// configs, or with unknownDefaults.
	config, inherited map[string]string
	unknownDefaults   bool

	// The remaining fields are set only for a Kubernetes object.
	name, namespace, cluster string
	labels, annotations      map[string]string
	created                  string // RFC 3339 in UTC
}

// selection chooses topics by name. The zero value selects every topic that can be imported.
type selection struct{ include, exclude *regexp.Regexp }

// infrastructure has the name prefixes of topics that belong to Kafka or to the software that operates it.
var infrastructure = []string{
	"__consumer_offsets", "__transaction_state", "__share_group_state", "__remote_log_metadata", "__cluster_metadata",
	"__strimzi", "strimzi.cruisecontrol.", "__CruiseControl", "__KafkaCruiseControl", "__amazon_msk_",
}

// admits reports whether a topic is to be imported, and records the reason if it is not.
func (s selection) admits(topic, subject string, r *report) bool {
	switch {
	case s.include != nil && !s.include.MatchString(topic), s.exclude != nil && s.exclude.MatchString(topic):
		r.add(note, subject, "skipped because of --include or --exclude")
	case slices.ContainsFunc(infrastructure, func(prefix string) bool { return strings.HasPrefix(topic, prefix) }):
		r.add(note, subject, "skipped: the topic is internal to the source cluster")
	case strings.HasPrefix(topic, "__"):
		r.add(warning, subject, "skipped: a Topic cannot manage a name that starts with __; create the topic with kafka-topics.sh")
	default:
		return true
	}
	return false
}
