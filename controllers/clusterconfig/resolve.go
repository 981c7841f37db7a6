package clusterconfig

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"k8s.io/utils/ptr"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/kafka/coordinatortopic"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

const (
	flushMessages     = "log.flush.interval.messages"
	transactionMinISR = "transaction.state.log.min.isr"
)

// Resolve interprets spec.config, and adds the config for spec.rack.clientZones. After an error, which names each problem
// and its remedy, nothing in spec.config, spec.defaults or the limits of spec.transactions may be applied: a setting that has
// moved into a rejected spec.config would otherwise return to its default.
func Resolve(spec *hwv1alpha1.ReplicaSetSpec) (brokerconfig.Resolved, error) {
	texts := make(map[string]string, len(spec.DeclaredConfig()))
	for name, value := range spec.DeclaredConfig() {
		texts[name] = string(value)
	}
	resolved, err := brokerconfig.Resolve(texts)
	if err != nil {
		return resolved, err
	}
	if zones := clientZones(spec); zones != "" {
		if err := brokerconfig.Validate(brokerconfig.ClientZones, zones); err != nil { // The schema has the same rules.
			return resolved, fmt.Errorf("%s: %w", brokerconfig.ClientZonesField, err)
		}
		resolved.Cluster[brokerconfig.ClientZones] = zones
	}
	if problems := append(conflicts(spec, resolved), misfits(spec)...); len(problems) > 0 {
		return resolved, errors.New(strings.Join(problems, "; "))
	}
	return resolved, nil
}

// Valid reports whether Resolve accepts a spec.
func Valid(spec *hwv1alpha1.ReplicaSetSpec) bool {
	_, err := Resolve(spec)
	return err == nil
}

// conflicts describes the configs that disagree with their fields.
func conflicts(spec *hwv1alpha1.ReplicaSetSpec, resolved brokerconfig.Resolved) (problems []string) {
	c, d, t := config(spec.DeclaredConfig()), Defaults(spec), Transactions(spec)
	check := func(name, field string, agree bool) {
		if value, set := c[name]; set && !agree {
			problems = append(problems, fmt.Sprintf("%s is %s, which contradicts spec.%s; remove one of them", name, strings.TrimSpace(string(value)), field))
		}
	}
	count := func(name, field string, value *int32) { check(name, field, ptr.Equal(value, c.count(name))) }
	duration := func(name, field string, value *hwv1alpha1.Duration) {
		parsed, _ := ptr.Deref(value, "").Parse() // The schema admits only valid durations.
		check(name, field, parsed.Milliseconds() == int64(ptr.Deref(c.count(name), 0)))
	}
	count(topicconfig.MinInsyncReplicas, "defaults.minInSyncReplicas", d.MinInSyncReplicas)
	count(brokerconfig.NumPartitions, "defaults.partitions", d.Partitions)
	count(brokerconfig.DefaultReplicationFactor, "defaults.replicationFactor", d.ReplicationFactor)
	duration(brokerconfig.ReplicaLagTimeMax, "defaults.replicaLagTimeMax", d.ReplicaLagTimeMax)
	duration(brokerconfig.TransactionMaxTimeout, "transactions.maxTimeout", t.MaxTimeout)
	duration(brokerconfig.TransactionalIDExpiration, "transactions.idExpiration", t.IDExpiration)
	check(brokerconfig.AutoCreateTopics, "defaults.autoCreateTopics", d.AutoCreateTopics == topicconfig.IsTrue(resolved.Fields[brokerconfig.AutoCreateTopics]))
	check(flushMessages, "defaults.flush", d.Flush == nil ||
		(*d.Flush == hwv1alpha1.FlushAlways) == (ptr.Deref(c.count(flushMessages), 0) == 1))
	return problems
}

// misfits describes the configs that the cluster cannot meet.
func misfits(spec *hwv1alpha1.ReplicaSetSpec) (problems []string) {
	if factor := config(spec.DeclaredConfig()).count(brokerconfig.DefaultReplicationFactor); factor != nil && *factor > spec.Replicas {
		problems = append(problems, fmt.Sprintf("%s is %d, which exceeds spec.replicas; lower it, or add brokers", brokerconfig.DefaultReplicationFactor, *factor))
	}
	if value, set := spec.DeclaredConfig()[transactionMinISR]; set {
		replicas := min(int(spec.Replicas), coordinatortopic.ReplicationFactor)
		minISR := int(ptr.Deref(Defaults(spec).MinInSyncReplicas, nodeapi.DefaultMinInSyncReplicas))
		if wanted, err := strconv.Atoi(strings.TrimSpace(string(value))); err != nil || min(wanted, replicas) > minISR {
			problems = append(problems, fmt.Sprintf("%s is %.64q, but %s gets a min ISR of %d; raise %s, or remove it",
				transactionMinISR, value, coordinatortopic.Transactions, minISR, topicconfig.MinInsyncReplicas))
		}
	}
	return problems
}
