package brokerconfig

import (
	"maps"
	"strings"
	"testing"
)

func TestClassify(t *testing.T) {
	for _, c := range []struct {
		name, value string
		want        Class
		reason      string
	}{
		{"log.retention.hours", "-1", Honoured, ""},
		{"message.max.bytes", "10485760", Honoured, ""},
		{"offsets.retention.minutes", "2147483647", Honoured, ""},
		{"log.cleaner.io.max.bytes.per.second", "1.7976931348623157E308", Honoured, ""},
		{"auto.create.topics.enable", "False", Honoured, ""},
		{"transactional.id.expiration.ms", "2147483647", Honoured, ""},

		{"num.io.threads", "16", WithoutEffect, "CPU and memory"},
		{"inter.broker.protocol.version", "3.9", WithoutEffect, "Kafka 4"},
		{"offsets.topic.replication.factor", "3", WithoutEffect, "3 replicas"},
		{"delete.topic.enable", "true", WithoutEffect, "always enabled"},
		{"log.cleaner.enable", "true", WithoutEffect, "always enabled"},
		{"log.cleaner.threads", "2", WithoutEffect, "CPU and memory"},
		{"log.preallocate", "true", WithoutEffect, "grow"},
		{"ssl.enabled.protocols", "TLSv1.3,TLSv1.2", WithoutEffect, "TLS 1.2"},
		{"max.connections.per.ip.overrides", "a:10,b:200", WithoutEffect, "own limits"},
		{LeaderRate, "1000", WithoutEffect, "reassignment.maxBytesPerSecond"},

		{"log.retention.hour", "720", Rejected, "unknown broker config"},
		{"log.retention.hours", "30d", Rejected, "without a unit"},
		{"log.retention.hours", "0", Rejected, "delete all records"},
		{"log.retention.ms", " 0", Rejected, "delete all records"},
		{"log.retention.bytes", "0", Rejected, "use -1 for no limit"},
		{"retention.ms", "1", Rejected, "log.retention.ms"},
		{"min.insync.replicas", "33", Rejected, "from 1 to 32"},
		{"num.io.threads", "many", Rejected, "whole number"},
		{"log.cleaner.io.max.bytes.per.second", "NaN", Rejected, "at least 1"},
		{"offsets.topic.replication.factor", "5", Rejected, "at most 3"},
		{"delete.topic.enable", "false", Rejected, "ACLs"},
		{"log.cleaner.enable", "false", Rejected, "cleanup.policy"},
		{"log.cleaner.threads", "0", Rejected, "cleanup.policy"},
		{"remote.log.storage.system.enable", "true", Rejected, "tiered storage"},
		{"connections.max.reauth.ms", "3600000", Rejected, "reauthenticate"},
		{"max.connections.per.ip", "0", Rejected, "networkPolicy"},
		{"max.connections.per.ip.overrides", "a:10, b:0", Rejected, "networkPolicy"},
		{"ssl.enabled.protocols", "TLSv1.3", Rejected, "TLS 1.2"},
		{"ssl.keystore.password", "secret", Rejected, "spec.tls"},
		{"authorizer.class.name", "x", Rejected, "spec.authorization"},
		{"create.topic.policy.class.name", "x", Rejected, "not be enforced"},
		{"zookeeper." + strings.Repeat("x", 128), "1", Rejected, "unknown broker config"},
	} {
		if got, reason := Classify(c.name, c.value); got != c.want || !strings.Contains(reason, c.reason) || strings.Contains(reason, "secret") {
			t.Errorf("%s=%s: got %d %q, want %d with %q", c.name, c.value, got, reason, c.want, c.reason)
		}
	}
}

func TestEveryStoredConfigWithoutEffectHasAReason(t *testing.T) {
	for name := range dynamicWithoutEffect {
		if StoredWithoutEffect(name) == "" {
			t.Errorf("%s has no reason", name)
		}
	}
}

func TestResolveGivesTheSmallestUnitPrecedence(t *testing.T) {
	type configs = map[string]string
	for _, c := range []struct {
		config, want configs
		ignored      int
	}{
		{configs{"log.retention.hours": "720"}, configs{retentionMs: "2592000000"}, 0},
		{configs{"log.retention.hours": "-5"}, configs{retentionMs: "-1"}, 0},
		{configs{"log.retention.hours": "2147483647"}, configs{retentionMs: "7730941129200000"}, 0},
		{configs{"log.retention.hours": "1", "log.retention.minutes": "60"}, configs{retentionMs: "3600000"}, 0},
		{configs{"log.retention.hours": "1", "log.retention.minutes": "2"}, configs{retentionMs: "120000"}, 1},
		{configs{"log.retention.hours": "1", "log.retention.minutes": "2", retentionMs: "-1"}, configs{retentionMs: "-1"}, 2},
		{configs{"log.roll.hours": "1", "num.partitions": "3", "num.io.threads": "1"}, configs{"log.roll.ms": "3600000"}, 1},
	} {
		if got, err := Resolve(c.config); err != nil || !maps.Equal(got.Cluster, c.want) || len(got.WithoutEffect) != c.ignored {
			t.Errorf("%v: got %+v, %v, want %v and %d without effect", c.config, got, err, c.want, c.ignored)
		}
	}
}

func TestResolveRejectsConfigsThatDoNotFitEachOther(t *testing.T) {
	for want, config := range map[string]map[string]string{
		"max.compaction.lag.ms": {"log.cleaner.min.compaction.lag.ms": "2", "log.cleaner.max.compaction.lag.ms": "1"},
		maxConsumerSession:      {consumerSession: "90000"},
		maxClassicSession:       {minClassicSession: "1800001"},
		"must be less than":     {consumerSession: "5000", minConsumerSession: "5000"},
	} {
		if _, err := Resolve(config); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: got %v, want an error with %q", config, err, want)
		}
	}
}
