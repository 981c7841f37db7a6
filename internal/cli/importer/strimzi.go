package importer

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

const (
	strimziGroup     = "kafka.strimzi.io"
	clusterLabel     = "strimzi.io/cluster"
	managedKey       = "strimzi.io/managed"
	pausedKey        = "strimzi.io/pause-reconciliation"
	importLiveRemedy = "import it with --bootstrap-server"
)

// strimziVersions are the API versions of KafkaTopic and KafkaUser. Their specs are compatible.
var strimziVersions = []string{"v1alpha1", "v1beta1", "v1beta2", "v1"}

// fromStrimzi describes the clusters, KafkaTopics and KafkaUsers among objects, and reports every other object.
func fromStrimzi(objects []object, selected selection, to target, r *report) definition {
	var topics, pools []object
	var accounts []account
	var clusters strimziClusters
	for _, o := range objects {
		if group, _, _ := strings.Cut(o.text("apiVersion"), "/"); group == strimziGroup && o.text("kind") == "Kafka" {
			clusters = append(clusters, strimziCluster{object: o})
		}
	}
	for _, o := range objects {
		group, version, _ := strings.Cut(o.text("apiVersion"), "/")
		switch kind := o.text("kind"); {
		case kind == "KafkaUser" && to.skipUsers:
			r.add(note, o.String(), "skipped because of --users=false")
		case (kind == "KafkaTopic" || kind == "KafkaUser") && group == strimziGroup:
			if !slices.Contains(strimziVersions, version) {
				r.add(warning, o.String(), "unknown API version %q; read as v1", version)
			}
			if kind == "KafkaTopic" {
				topics = append(topics, o)
			} else if a, err := readKafkaUser(o, clusters.secretOf(o), to, r); err != nil {
				r.add(warning, o.String(), "skipped: %v", err)
			} else {
				accounts = append(accounts, a)
			}
		case strings.EqualFold(kind, "KafkaTopic"), strings.EqualFold(kind, "KafkaUser"), kind == "" && group == strimziGroup:
			r.add(warning, o.String(), "skipped: expected apiVersion %s/VERSION and kind KafkaTopic or KafkaUser, found %q and %q", strimziGroup, o.text("apiVersion"), kind)
		case kind == "":
			r.add(note, o.position, "ignored: not a Kubernetes object")
		case kind == "Kafka" && group == strimziGroup: // Collected above, because KafkaUsers depend on it.
		case kind == "KafkaNodePool" && group == strimziGroup:
			pools = append(pools, o)
		case group == strimziGroup:
			r.add(warning, o.String(), "not imported: Highwater has no equivalent of the Strimzi kind %.100q", kind)
		case kind == "Template" && o.get("objects") != nil:
			r.add(warning, o.String(), "not imported: render the template first with oc process")
		default:
			r.add(note, o.String(), "ignored: not a Strimzi resource")
		}
	}
	d := definition{accounts: accounts}
	clusters.convert(pools, to, r)
	for _, c := range clusters {
		if c.replicaSet != nil {
			d.replicaSets = append(d.replicaSets, c.replicaSet)
		}
	}
	slices.SortFunc(d.replicaSets, func(a, b *hwv1alpha1.ReplicaSet) int {
		return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
	})
	for _, o := range topics {
		name := cmp.Or(o.text("spec", "topicName"), o.text("metadata", "name"))
		if !selected.admits(name, o.String(), r) {
			continue
		}
		s, err := readKafkaTopic(o, r)
		if err != nil {
			r.add(warning, o.String(), "skipped: %v", err)
			continue
		}
		clusters.applyDefaults(&s, to, r)
		d.topics = append(d.topics, s)
	}
	return d
}

func readKafkaTopic(o object, r *report) (source, error) {
	if err := checkKafkaTopic(o); err != nil {
		return source{}, err
	}
	s := source{
		subject:   o.String(),
		topic:     cmp.Or(o.text("spec", "topicName"), o.text("metadata", "name")),
		name:      o.text("metadata", "name"),
		namespace: o.text("metadata", "namespace"),
		cluster:   o.text("metadata", "labels", clusterLabel),
		created:   o.text("metadata", "creationTimestamp"),
		config:    map[string]string{},
	}
	var err error
	if s.partitions, err = count(o.get("spec", "partitions")); err != nil {
		return s, fmt.Errorf("spec.partitions %w", err)
	}
	if s.replicationFactor, err = count(o.get("spec", "replicas")); err != nil {
		return s, fmt.Errorf("spec.replicas %w", err)
	}
	config := o.mapping("spec", "config")
	for _, key := range slices.Sorted(maps.Keys(config)) {
		if config[key] == nil {
			r.add(note, s.subject, "config %q has no value and keeps its default", key)
		} else if s.config[key], err = valueText(config[key]); err != nil {
			return s, fmt.Errorf("config %q: %w", key, err)
		}
	}
	reportUnknownFields(o, "", o.fields, r, "apiVersion", "kind", "metadata", "spec", "status")
	reportUnknownFields(o, "spec.", o.mapping("spec"), r, "topicName", "partitions", "replicas", "config")
	reportDivergence(o, "topic", r)
	s.labels, s.annotations = portableMetadata(o, r)
	return s, nil
}

// checkKafkaTopic rejects an object that is malformed or does not define its topic.
func checkKafkaTopic(o object) error {
	mappings := o.checkMappings("metadata", "metadata.labels", "metadata.annotations", "spec", "spec.config")
	if err := cmp.Or(mappings, o.checkStrings("metadata.name", "metadata.namespace", "spec.topicName")); err != nil {
		return err
	}
	switch {
	case o.text("metadata", "name") == "" && o.text("spec", "topicName") == "":
		return errors.New("neither metadata.name nor spec.topicName is set")
	case o.get("metadata", "deletionTimestamp") != nil:
		return errors.New("the KafkaTopic is being deleted")
	case fmt.Sprint(o.get("metadata", "annotations", managedKey)) == "false":
		return fmt.Errorf("%s is false, so the spec may not describe the topic; remove the annotation or %s", managedKey, importLiveRemedy)
	}
	return nil
}

// count reads a number of partitions or replicas. It returns 0 for an unset value.
func count(value any) (int64, error) {
	if value == nil {
		return 0, nil
	}
	text, err := valueText(value)
	if n, ok := number(text); err == nil && ok && n >= 1 {
		return n, nil
	}
	return 0, fmt.Errorf("is %.64q; expected a whole number of at least 1", fmt.Sprint(value))
}

func reportUnknownFields(o object, prefix string, fields map[string]any, r *report, known ...string) {
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if !slices.Contains(known, name) {
			r.add(warning, o.String(), "dropped %q, which is not a field of %s; check its spelling and indentation", prefix+name, o.text("kind"))
		}
	}
}

// reportDivergence warns if Strimzi has not applied the spec to the cluster, topic or user.
func reportDivergence(o object, what string, r *report) {
	if fmt.Sprint(o.get("metadata", "annotations", pausedKey)) == "true" {
		r.add(warning, o.String(), "reconciliation is paused, so the %s may differ from the spec; to get its actual settings, %s", what, importLiveRemedy)
	}
	conditions, _ := o.get("status", "conditions").([]any)
	for _, condition := range conditions {
		c, _ := condition.(map[string]any)
		if c["type"] == "Ready" && c["status"] == "False" || c["type"] == "NotReady" && c["status"] == "True" {
			r.add(warning, o.String(), "not ready in Strimzi (%.200q), so the %s may differ from the spec; to get its actual settings, %s",
				object{fields: c}.text("message"), what, importLiveRemedy)
		}
	}
}
