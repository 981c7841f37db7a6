package kafkaspec

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/clusterconfig"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

const replicaSelector = "replica.selector.class"

// noticeable has the configs without effect whose loss clients or administrators can notice, each with the value that
// describes Highwater, if there is one. The others tune Kafka's internals.
var noticeable = map[string]string{
	"max.connections": "", "max.connections.per.ip": "", "max.connections.per.ip.overrides": "",
	"max.connection.creation.rate": "", "connections.max.idle.ms": "600000", "sasl.server.max.receive.size": "",
	"socket.request.max.bytes": "104857600", "fetch.max.bytes": "57671680",
	"group.max.size": "", "group.consumer.max.size": "", "offset.metadata.max.bytes": "4096",
	"group.consumer.assignors": "uniform,range", "group.consumer.migration.policy": "bidirectional",
	"group.coordinator.rebalance.protocols":     "classic,consumer",
	"transaction.partition.verification.enable": "true", "transaction.two.phase.commit.enable": "false",
	"unstable.api.versions.enable": "false", "auto.leader.rebalance.enable": "true", "broker.session.timeout.ms": "",
	"remote.log.manager.copy.max.bytes.per.second": "", "remote.log.manager.fetch.max.bytes.per.second": "",
	"metric.reporters": "", replicaSelector: "org.apache.kafka.common.replica.RackAwareReplicaSelector",
}

func isNoticeable(name, value string) bool {
	if name == "ssl.enabled.protocols" {
		return slices.ContainsFunc(topicconfig.SplitList(value), func(protocol string) bool { return protocol < "TLSv1.2" })
	}
	ours, listed := noticeable[name]
	return listed && !strings.EqualFold(value, ours)
}

// readConfig returns the broker configs together with those that the version of Kafka implies.
func (c *converter) readConfig(f field) map[string]string {
	config := map[string]string{}
	for _, name := range f.names() {
		if entry := f.at(name); entry.isSet() {
			config[name] = strings.TrimSpace(string(take[hwv1alpha1.ConfigValue](entry)))
		}
	}
	c.kafka.at("version").skip()
	implied, caveat := ImpliedConfig(c.version, config)
	if caveat != "" {
		f.report(true, "%s", caveat)
	}
	for _, name := range slices.Sorted(maps.Keys(implied)) {
		config[name] = implied[name]
		f.report(false, "set %s to %s, which applies in the source but is not Highwater's default", name, implied[name])
	}
	f.report(false, "segment sizes, the compaction rate, failure detection and some limits differ from Kafka's; "+
		"see docs/compatibility.md")
	return config
}

// convertConfig keeps the broker configs that have an effect.
func (c *converter) convertConfig(f field) {
	config := map[string]string{}
	var ignored []string
	source := c.readConfig(f)
	for _, name := range slices.Sorted(maps.Keys(source)) {
		value := source[name]
		entry := f.child("."+name, value)
		switch class, reason := brokerconfig.Classify(name, value); {
		case class == brokerconfig.Honoured:
			config[name] = value
		case class == brokerconfig.Rejected:
			entry.drop(true, "%s", reason)
		case name == "allow.everyone.if.no.acl.found" && topicconfig.IsTrue(value) && c.spec.Authorization != nil:
			entry.drop(true, "%s; set spec.authorization.mode to Audit to find the clients that rely on it", reason)
		case isNoticeable(name, value):
			entry.drop(true, "%s", reason)
		default:
			ignored = append(ignored, name)
		}
	}
	if len(ignored) > 0 {
		f.report(false, "dropped broker configs that have no effect in Highwater: %s", strings.Join(ignored, ", "))
	}
	if factor, _ := strconv.Atoi(config[brokerconfig.DefaultReplicationFactor]); factor > int(c.spec.Replicas) {
		config[brokerconfig.DefaultReplicationFactor] = strconv.Itoa(int(c.spec.Replicas))
		f.report(true, "lowered %s from %d to the number of brokers, %d", brokerconfig.DefaultReplicationFactor, factor, c.spec.Replicas)
	}
	values := map[string]hwv1alpha1.ConfigValue{}
	for name, value := range config {
		values[name] = hwv1alpha1.ConfigValue(value)
	}
	c.spec.Config = &values
	rs := omission.InForce(&hwv1alpha1.ReplicaSet{Spec: c.spec})
	if _, err := clusterconfig.Resolve(rs); err != nil {
		f.warn("must be corrected before the operator applies any of it: %v", err)
		return
	}
	// Some configs have no effect only if the others already give as much protection.
	with := rs.DeepCopy()
	for _, name := range ignored {
		with.Spec.DeclaredConfig()[name] = take[hwv1alpha1.ConfigValue](f.at(name))
	}
	if _, err := clusterconfig.Resolve(with); err != nil {
		f.warn("has a config that was dropped although it matters: %v", err)
	}
}
