package clusterconfig

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"k8s.io/utils/ptr"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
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
func Resolve(rs *resolved.ReplicaSet) (brokerconfig.Resolved, error) {
	texts := make(map[string]string, len(rs.Spec.DeclaredConfig()))
	for name, value := range rs.Spec.DeclaredConfig() {
		texts[name] = string(value)
	}
	configs, err := brokerconfig.Resolve(texts)
	if err != nil {
		return configs, err
	}
	if zones := clientZones(rs); zones != "" {
		if err := brokerconfig.Validate(brokerconfig.ClientZones, zones); err != nil { // The schema has the same rules.
			return configs, fmt.Errorf("%s: %w", brokerconfig.ClientZonesField, err)
		}
		configs.Cluster[brokerconfig.ClientZones] = zones
	}
	if problems := append(conflicts(rs, configs), misfits(rs)...); len(problems) > 0 {
		return configs, errors.New(strings.Join(problems, "; "))
	}
	return configs, nil
}

// Valid reports whether Resolve accepts a spec.
func Valid(rs *resolved.ReplicaSet) bool {
	_, err := Resolve(rs)
	return err == nil
}

// conflicts describes the configs that disagree with their fields.
func conflicts(rs *resolved.ReplicaSet, configs brokerconfig.Resolved) (problems []string) {
	c, d, t := config(rs.Spec.DeclaredConfig()), Defaults(rs), Transactions(rs)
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
	check(brokerconfig.AutoCreateTopics, "defaults.autoCreateTopics", d.AutoCreateTopics == topicconfig.IsTrue(configs.Fields[brokerconfig.AutoCreateTopics]))
	check(flushMessages, "defaults.flush", d.Flush == nil ||
		(*d.Flush == hwv1alpha1.FlushAlways) == (ptr.Deref(c.count(flushMessages), 0) == 1))
	return problems
}

// misfits describes the configs that the cluster cannot meet.
func misfits(rs *resolved.ReplicaSet) (problems []string) {
	if factor := config(rs.Spec.DeclaredConfig()).count(brokerconfig.DefaultReplicationFactor); factor != nil && *factor > rs.Spec.Replicas {
		problems = append(problems, fmt.Sprintf("%s is %d, which exceeds spec.replicas; lower it, or add brokers", brokerconfig.DefaultReplicationFactor, *factor))
	}
	if value, set := rs.Spec.DeclaredConfig()[transactionMinISR]; set {
		replicas := min(int(rs.Spec.Replicas), coordinatortopic.ReplicationFactor)
		minISR := int(ptr.Deref(Defaults(rs).MinInSyncReplicas, nodeapi.DefaultMinInSyncReplicas))
		if wanted, err := strconv.Atoi(strings.TrimSpace(string(value))); err != nil || min(wanted, replicas) > minISR {
			problems = append(problems, fmt.Sprintf("%s is %.64q, but %s gets a min ISR of %d; raise %s, or remove it",
				transactionMinISR, value, coordinatortopic.Transactions, minISR, topicconfig.MinInsyncReplicas))
		}
	}
	return problems
}
