package main

import (
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var configScenarios = []scenario{
	{name: "describe configs", keys: keys(kmsg.DescribeConfigs), play: describeConfigCases},
	{name: "config resources", keys: keys(kmsg.IncrementalAlterConfigs, kmsg.AlterConfigs), play: alterResources},
	{name: "config operations", keys: keys(kmsg.IncrementalAlterConfigs), play: configOperations},
	{name: "topic config values", keys: keys(kmsg.IncrementalAlterConfigs), since: map[kmsg.Key]int16{kmsg.IncrementalAlterConfigs: 1}, play: topicConfigValues},
	{name: "broker configs", keys: keys(kmsg.IncrementalAlterConfigs, kmsg.AlterConfigs), exclusive: true, play: brokerConfigs},
	{name: "group config values", keys: keys(kmsg.IncrementalAlterConfigs, kmsg.AlterConfigs), play: groupConfigValues},
	{name: "group configs", keys: keys(kmsg.IncrementalAlterConfigs, kmsg.AlterConfigs), exclusive: true, play: groupConfigs},
	{name: "list config resources", keys: keys(kmsg.ListConfigResources), play: listConfigResources},
}

const (
	topicResource  = kmsg.ConfigResourceTypeTopic
	brokerResource = kmsg.ConfigResourceTypeBroker
	loggerResource = kmsg.ConfigResourceTypeBrokerLogger
	// Resource types of KIP-714 and KIP-848.
	clientMetricsResource kmsg.ConfigResourceType = 16
	groupResource         kmsg.ConfigResourceType = 32
)

var thisBroker = strconv.Itoa(nodeID)

func describeConfigs(kind kmsg.ConfigResourceType, name string, configs ...string) *kmsg.DescribeConfigsRequest {
	return &kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: kind, ResourceName: name, ConfigNames: configs}}}
}

func withSynonyms(req *kmsg.DescribeConfigsRequest) *kmsg.DescribeConfigsRequest {
	req.IncludeSynonyms = true
	return req
}

type configChange = kmsg.IncrementalAlterConfigsRequestResourceConfig

func set(name, value string) configChange { return configChange{Name: name, Value: &value} }

func remove(name string) configChange {
	return configChange{Name: name, Op: kmsg.IncrementalAlterConfigOpDelete}
}

// change sets "name=value", or a null value for "name".
func change(config string) configChange {
	name, value := splitConfig(config)
	return configChange{Name: name, Value: value}
}

func incrementalAlter(kind kmsg.ConfigResourceType, name string, changes ...configChange) *kmsg.IncrementalAlterConfigsRequest {
	return &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: kind, ResourceName: name, Configs: changes}}}
}

// alter checks a request with the API under test, which is IncrementalAlterConfigs or AlterConfigs.
func (s *session) alter(label string, req *kmsg.IncrementalAlterConfigsRequest) {
	if s.key != kmsg.AlterConfigs {
		s.check(label, req)
		return
	}
	legacy := &kmsg.AlterConfigsRequest{ValidateOnly: req.ValidateOnly}
	for _, r := range req.Resources {
		resource := kmsg.AlterConfigsRequestResource{ResourceType: r.ResourceType, ResourceName: r.ResourceName}
		for _, c := range r.Configs {
			resource.Configs = append(resource.Configs, kmsg.AlterConfigsRequestResourceConfig{Name: c.Name, Value: c.Value})
		}
		legacy.Resources = append(legacy.Resources, resource)
	}
	s.check(label, legacy)
}

func validateOnly(req *kmsg.IncrementalAlterConfigsRequest) *kmsg.IncrementalAlterConfigsRequest {
	req.ValidateOnly = true
	return req
}

func describeConfigCases(s *session) {
	t := s.topic("t", 1, "retention.ms=1000000", "cleanup.policy=compact, delete", "min.cleanable.dirty.ratio=.25", "segment.ms= 600000")
	s.check("topic", describeConfigs(topicResource, t.name))
	s.check("topic with synonyms", withSynonyms(describeConfigs(topicResource, t.name)))
	s.check("selected keys", describeConfigs(topicResource, t.name, "retention.ms", "unknown", "retention.ms", ""))
	s.check("empty key list", describeConfigs(topicResource, t.name, []string{}...))
	s.check("no resources", &kmsg.DescribeConfigsRequest{})
	twice := describeConfigs(topicResource, t.name, "retention.ms")
	twice.Resources, twice.IncludeDocumentation = append(twice.Resources, twice.Resources...), true
	s.check("duplicate resource", twice)
	s.check("unknown topic", describeConfigs(topicResource, s.name("unknown")))
	s.check("empty topic name", describeConfigs(topicResource, ""))
	s.check("invalid topic name", describeConfigs(topicResource, "no spaces!"))
	if _, ok := s.served[kmsg.JoinGroup]; ok {
		s.check("offsets topic", describeConfigs(topicResource, offsetsTopic, "cleanup.policy", "compression.type", "segment.bytes"))
	}
	s.check("broker", withSynonyms(describeConfigs(brokerResource, thisBroker, "auto.create.topics.enable", "broker.id", "broker.rack",
		"compression.type", "default.replication.factor", "delete.topic.enable", "log.cleanup.policy", "log.retention.bytes", "log.retention.hours",
		"log.retention.ms", "message.max.bytes", "min.insync.replicas", "node.id", "num.partitions", "offsets.retention.minutes",
		"offsets.topic.num.partitions", "unclean.leader.election.enable", "unknown")))
	s.check("transaction settings of a broker", withSynonyms(describeConfigs(brokerResource, thisBroker, "transaction.max.timeout.ms",
		"transactional.id.expiration.ms", "transaction.partition.verification.enable", "transaction.state.log.num.partitions",
		"transaction.state.log.replication.factor", "transaction.state.log.segment.bytes")))
	s.check("group settings of a broker", withSynonyms(describeConfigs(brokerResource, thisBroker, "group.initial.rebalance.delay.ms",
		"group.min.session.timeout.ms", "group.max.session.timeout.ms", "group.consumer.session.timeout.ms", "group.consumer.min.session.timeout.ms",
		"group.consumer.max.session.timeout.ms", "group.consumer.heartbeat.interval.ms", "group.consumer.min.heartbeat.interval.ms",
		"group.consumer.max.heartbeat.interval.ms", "offsets.retention.check.interval.ms", "producer.id.expiration.ms")))
	s.check("JVM setting of a broker", describeConfigs(brokerResource, thisBroker, "num.io.threads"))
	s.check("broker defaults", withSynonyms(describeConfigs(brokerResource, "")))
	s.check("another broker", describeConfigs(brokerResource, "7"))
	s.check("invalid broker id", describeConfigs(brokerResource, "one"))
	s.check("broker logger", describeConfigs(loggerResource, thisBroker, "unknown"))
	s.check("client metrics", describeConfigs(clientMetricsResource, s.name("m"), "interval.ms"))
	s.check("group", describeConfigs(groupResource, s.name("g"), "consumer.session.timeout.ms"))
	s.check("resource type 0", describeConfigs(0, t.name))
	s.check("unknown resource type", describeConfigs(99, t.name))
}

func alterResources(s *session) {
	t, other := s.topic("t", 1, "segment.ms=600000"), s.topic("other", 1)
	retention := set("retention.ms", "1000000")
	show := func(label string) {
		s.settle()
		s.check(label, describeConfigs(topicResource, t.name, "retention.ms", "retention.bytes", "segment.ms"))
	}
	s.alter("validate only", validateOnly(incrementalAlter(topicResource, t.name, retention)))
	show("after validation")
	s.alter("valid", incrementalAlter(topicResource, t.name, retention))
	show("after a change")
	s.alter("valid and invalid config", incrementalAlter(topicResource, t.name, set("retention.bytes", "1000000"), set("retention.ms", "soon")))
	s.alter("unknown config", incrementalAlter(topicResource, t.name, set("unknown", "1")))
	s.alter("empty config name", incrementalAlter(topicResource, t.name, set("", "1")))
	s.alter("null value", incrementalAlter(topicResource, t.name, configChange{Name: "retention.ms"}))
	s.alter("duplicate config", incrementalAlter(topicResource, t.name, retention, set("retention.ms", "2000000")))
	twice := incrementalAlter(topicResource, t.name, set("retention.ms", "3000000"))
	twice.Resources = append(twice.Resources, twice.Resources[0], incrementalAlter(topicResource, other.name, retention).Resources[0])
	if s.key != kmsg.AlterConfigs { // Kafka neither responds to that nor closes the connection
		s.alter("duplicate resource", twice)
	}
	show("after rejected changes")
	s.alter("no configs", incrementalAlter(topicResource, t.name))
	show("after no configs")
	s.alter("no resources", &kmsg.IncrementalAlterConfigsRequest{})
	s.alter("unknown topic", incrementalAlter(topicResource, s.name("unknown"), retention))
	s.alter("unknown topic with an unknown config", incrementalAlter(topicResource, s.name("unknown"), set("unknown", "1")))
	s.alter("empty topic name", incrementalAlter(topicResource, "", retention))
	s.alter("invalid topic name", incrementalAlter(topicResource, "no spaces!", retention))
	s.alter("resource type 0", incrementalAlter(0, t.name, retention))
	s.alter("unknown resource type", incrementalAlter(99, t.name, retention))
	s.alter("broker logger", validateOnly(incrementalAlter(loggerResource, thisBroker, set("kafka.Kafka$", "WARN"))))
	s.alter("client metrics", validateOnly(incrementalAlter(clientMetricsResource, s.name("m"), set("interval.ms", "60000"))))
	s.alter("group", validateOnly(incrementalAlter(groupResource, s.name("g"), set("consumer.session.timeout.ms", "50000"))))
}

func configOperations(s *session) {
	t := s.topic("t", 1, "retention.ms=1000000")
	try := func(label string, op kmsg.IncrementalAlterConfigOp, config string) {
		name, value := splitConfig(config)
		s.check(label, incrementalAlter(topicResource, t.name, configChange{Name: name, Op: op, Value: value}))
		s.settle()
		s.check("after "+label, describeConfigs(topicResource, t.name, name))
	}
	const remove, add, subtract = kmsg.IncrementalAlterConfigOpDelete, kmsg.IncrementalAlterConfigOpAppend, kmsg.IncrementalAlterConfigOpSubtract
	try("delete", remove, "retention.ms")
	try("delete of an unset config", remove, "retention.ms=1")
	try("delete of an unknown config", remove, "unknown")
	try("append to a default", add, "cleanup.policy=compact")
	try("append of a present element", add, "cleanup.policy=delete")
	try("append of an invalid element", add, "cleanup.policy=shred")
	try("append of null", add, "cleanup.policy")
	try("append to a number", add, "retention.ms=1")
	try("append to an unknown config", add, "unknown=1")
	try("subtract", subtract, "cleanup.policy=delete")
	try("subtract of an absent element", subtract, "cleanup.policy=delete")
	try("subtract of the last element", subtract, "cleanup.policy=compact")
	try("append to an empty list", add, "leader.replication.throttled.replicas=0:1,1:1")
	try("unknown operation", 9, "retention.ms=1")
}

// topicConfigValues validates boundary and malformed values of every topic config.
func topicConfigValues(s *session) {
	t := s.topic("t", 1)
	numbers := []string{"-2", "-1", "0", "1", " 2000000 ", "+2000000", "2147483647", "2147483648", "9223372036854775807", "9223372036854775808", "1.5", "x", ""}
	booleans := []string{"true", "false", " FALSE ", "1", ""}
	replicas := []string{"", "*", "0:1", "0:1, 1:2", "0", "a:b", "*,0:1", "-1:1"}
	for _, c := range []struct {
		names, values []string
	}{
		{[]string{
			"delete.retention.ms", "file.delete.delay.ms", "flush.messages", "flush.ms", "index.interval.bytes", "local.retention.bytes", "local.retention.ms",
			"max.compaction.lag.ms", "max.message.bytes", "message.timestamp.after.max.ms", "message.timestamp.before.max.ms", "min.compaction.lag.ms",
			"min.insync.replicas", "retention.bytes", "retention.ms", "segment.bytes", "segment.index.bytes", "segment.jitter.ms", "segment.ms",
			"max.decompressed.message.bytes", "remote.copy.lag.bytes", "remote.copy.lag.ms",
		}, numbers},
		{[]string{"errors.deadletterqueue.group.enable"}, booleans},
		{[]string{"preallocate", "remote.log.copy.disable", "remote.log.delete.on.disable", "remote.storage.enable", "unclean.leader.election.enable"}, booleans},
		{[]string{"follower.replication.throttled.replicas", "leader.replication.throttled.replicas"}, replicas},
		{[]string{"compression.gzip.level", "compression.lz4.level", "compression.zstd.level"}, []string{"-131073", "-131072", "-1", "0", "1", "9", "10", "17", "18", "22", "23", "x"}},
		{[]string{"cleanup.policy"}, []string{"compact", "delete,compact", " compact , delete ", "delete,delete", "Delete", "", ","}},
		{[]string{"compression.type"}, []string{"producer", "uncompressed", "gzip", "snappy", "lz4", "zstd", "none", "GZIP", ""}},
		{[]string{"message.timestamp.type"}, []string{"CreateTime", "LogAppendTime", "createtime", ""}},
		{[]string{"min.cleanable.dirty.ratio"}, []string{"0", "1", "0.5", "1e-2", "-0.1", "1.1", "x", ""}},
		{[]string{"segment.bytes"}, []string{"1048575", "1048576"}},
		{[]string{"message.format.version", "message.downconversion.enable", "message.timestamp.difference.max.ms"}, []string{"1"}},
	} {
		for _, name := range c.names {
			for _, value := range c.values {
				s.check(name+"="+value, validateOnly(incrementalAlter(topicResource, t.name, set(name, value))))
			}
		}
	}
	s.check("compaction lags out of order", validateOnly(incrementalAlter(topicResource, t.name, set("min.compaction.lag.ms", "2"), set("max.compaction.lag.ms", "1"))))
}

func brokerConfigs(s *session) {
	t := s.topic("t", 1)
	minISR := set("min.insync.replicas", "1") // AlterConfigs removes what it does not name
	for _, c := range []struct{ label, broker, config string }{
		{"default of a topic config", "", "log.retention.ms=1000000"},
		{"invalid default", "", "log.retention.ms=soon"},
		{"static broker config", "", "node.id=2"},
		{"unknown broker config", "", "unknown=1"},
		{"thread pool", "", "num.io.threads=8"},
		{"invalid thread pool", "", "num.io.threads=0"},
		{"connection limit", thisBroker, "max.connections.per.ip=1000"},
		{"connection limit of 0", "", "max.connection.creation.rate=0"},
		{"Kerberos setting", thisBroker, "sasl.kerberos.min.time.before.relogin=58000"},
		{"TLS setting of a listener", thisBroker, "listener.name.external.ssl.client.auth=required"},
		{"cleaner backoff", thisBroker, "log.cleaner.backoff.ms=20000"},
		{"invalid cleaner backoff", thisBroker, "log.cleaner.backoff.ms=-1"},
		{"cleaner rate", "", "log.cleaner.io.max.bytes.per.second=1.5e7"},
		{"cleaner threads", "", "log.cleaner.threads=2"},
		{"producer expiration", "", "producer.id.expiration.ms=3600000"},
		{"retention in hours", "", "log.retention.hours=1"},
		{"group setting of the cluster", "", "offsets.retention.minutes=20160"},
		{"group setting of one broker", thisBroker, "offsets.retention.minutes=20160"},
		{"throttle", thisBroker, "leader.replication.throttled.rate=1000000"},
		{"invalid throttle", thisBroker, "leader.replication.throttled.rate=-1"},
		{"min ISR of one broker", thisBroker, "min.insync.replicas=1"},
		{"topic default of one broker", thisBroker, "log.retention.ms=1000000"},
		{"another broker", "7", "leader.replication.throttled.rate=1000000"},
		{"invalid broker id", "one", "leader.replication.throttled.rate=1000000"},
	} {
		changes := []configChange{change(c.config)}
		if c.broker == "" {
			changes = append(changes, minISR)
		}
		s.alter(c.label, validateOnly(incrementalAlter(brokerResource, c.broker, changes...)))
	}
	s.alter("min ISR 0", validateOnly(incrementalAlter(brokerResource, "", set("min.insync.replicas", "0"))))
	s.check("removal of the cluster's min ISR", validateOnly(incrementalAlter(brokerResource, "", remove("min.insync.replicas"))))

	const retention, rate, backoff = "log.retention.ms", "follower.replication.throttled.rate", "log.cleaner.backoff.ms"
	s.alter("default set", incrementalAlter(brokerResource, "", set(retention, "86400000"), set(backoff, "20000"), minISR))
	s.alter("throttle set", incrementalAlter(brokerResource, thisBroker, set(rate, "1000000")))
	show := func(label string) {
		s.settle()
		s.check("topic "+label, withSynonyms(describeConfigs(topicResource, t.name, "retention.ms")))
		s.check("defaults "+label, withSynonyms(describeConfigs(brokerResource, "")))
		s.check("broker "+label, withSynonyms(describeConfigs(brokerResource, thisBroker, retention, rate, backoff)))
	}
	show("with dynamic configs")
	s.check("default removed", incrementalAlter(brokerResource, "", remove(retention), remove(backoff)))
	s.check("throttle removed", incrementalAlter(brokerResource, thisBroker, remove(rate)))
	show("without dynamic configs")
}

func listConfigResources(s *session) {
	s.topic("t", 1)
	try := func(label string, kinds ...int8) {
		s.check(label, &kmsg.ListConfigResourcesRequest{ResourceTypes: kinds})
	}
	try("all types")
	try("topics", int8(topicResource))
	try("brokers", int8(brokerResource))
	try("broker loggers", int8(loggerResource))
	try("client metrics", int8(clientMetricsResource))
	try("groups", int8(groupResource))
	try("duplicate type", int8(topicResource), int8(topicResource))
	try("resource type 0", 0)
	try("unknown resource type", int8(topicResource), 99)
}
