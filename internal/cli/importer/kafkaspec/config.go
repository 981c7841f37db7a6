package kafkaspec

import (
	"strconv"
	"strings"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/kafka/brokerconfig"
	"github.com/highwater-io/highwater/internal/operator/clusterconfig"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// kafkaDefaults are Kafka's values for the configs whose defaults differ here.
var kafkaDefaults = [][2]string{{brokerconfig.AutoCreateTopics, "true"}, {brokerconfig.DefaultReplicationFactor, "1"}}

// convertConfig keeps the broker configs that have an effect.
func (c *converter) convertConfig(f field) {
	config := map[string]string{}
	var ignored []string
	for _, name := range f.names() {
		entry := f.at(name)
		value := strings.TrimSpace(string(take[hwv1alpha1.ConfigValue](entry)))
		switch class, reason := brokerconfig.Classify(name, value); {
		case !entry.isSet():
		case class == brokerconfig.Honoured:
			config[name] = value
		case class == brokerconfig.Rejected:
			entry.drop(true, "%s", reason)
		case name == "allow.everyone.if.no.acl.found" && topicconfig.IsTrue(value) && c.spec.Authorization != nil:
			entry.drop(true, "%s; set spec.authorization.mode to Audit to find the clients that rely on it", reason)
		default:
			ignored = append(ignored, name)
		}
	}
	if len(ignored) > 0 {
		f.report(false, "dropped broker configs that have no effect in Highwater: %s", strings.Join(ignored, ", "))
	}
	for _, d := range kafkaDefaults {
		if _, set := config[d[0]]; !set {
			config[d[0]] = d[1]
			f.report(false, "set %s to %s, which is Kafka's default but not Highwater's", d[0], d[1])
		}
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
	if _, err := clusterconfig.Resolve(&c.spec); err != nil {
		f.warn("must be corrected before the operator applies any of it: %v", err)
		return
	}
	// Some configs have no effect only if the others already give as much protection.
	with := c.spec.DeepCopy()
	for _, name := range ignored {
		with.DeclaredConfig()[name] = take[hwv1alpha1.ConfigValue](f.at(name))
	}
	if _, err := clusterconfig.Resolve(with); err != nil {
		f.warn("has a config that was dropped although it matters: %v", err)
	}
}
