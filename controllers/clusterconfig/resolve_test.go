package clusterconfig

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
)

func specOf(t *testing.T, fields string) *resolved.ReplicaSet {
	t.Helper()
	spec := &hwv1alpha1.ReplicaSetSpec{Replicas: 3}
	if err := yaml.UnmarshalStrict([]byte("{"+fields+"}"), spec); err != nil {
		t.Fatal(err)
	}
	return &resolved.ReplicaSet{Spec: *spec}
}

func TestConfigAndFieldAreTwoSpellingsThatMustAgree(t *testing.T) {
	for _, c := range []struct{ field, name, same, other string }{
		{"defaults: {minInSyncReplicas: 2}", "min.insync.replicas", "2", "1"},
		{"defaults: {partitions: 6}", "num.partitions", "' 6'", "7"},
		{"defaults: {replicationFactor: 3}", "default.replication.factor", "3", "2"},
		{"defaults: {replicaLagTimeMax: 10s}", "replica.lag.time.max.ms", "10000", "10001"},
		{"defaults: {autoCreateTopics: true}", "auto.create.topics.enable", "true", "false"},
		{"transactions: {maxTimeout: 1h0m0s}", "transaction.max.timeout.ms", "3600000", "900000"},
		{"transactions: {idExpiration: 48h0m0s}", "transactional.id.expiration.ms", "172800000", "2147483647"},
	} {
		config := func(value string) string { return fmt.Sprintf("config: {%s: %s}", c.name, value) }
		typed, untyped := specOf(t, c.field), specOf(t, config(c.same))
		if !reflect.DeepEqual(Defaults(typed), Defaults(untyped)) || !reflect.DeepEqual(Transactions(typed), Transactions(untyped)) {
			t.Errorf("%s does not mean %s", config(c.same), c.field)
		}
		if configs, err := Resolve(specOf(t, c.field+", "+config(c.same))); err != nil || len(configs.Cluster) > 0 {
			t.Errorf("%s in both places: got %v, %v", c.name, configs.Cluster, err)
		}
		if _, err := Resolve(specOf(t, c.field+", "+config(c.other))); err == nil || !strings.Contains(err.Error(), "contradicts") {
			t.Errorf("%s with %s: got %v, want a contradiction", c.field, config(c.other), err)
		}
	}
}

func TestResolveRejectsWhatWouldWeakenDurability(t *testing.T) {
	for fields, want := range map[string]string{
		"defaults: {flush: Always}, config: {log.flush.interval.messages: 1}":                      "",
		"defaults: {flush: PageCache}, config: {log.flush.interval.messages: 9223372036854775807}": "",
		"defaults: {flush: Always}, config: {log.flush.interval.messages: 10000}":                  "spec.defaults.flush",
		"config: {transaction.state.log.min.isr: 2}":                                               "",
		"replicas: 1, config: {transaction.state.log.min.isr: 2}":                                  "",
		"config: {transaction.state.log.min.isr: 3}":                                               "a min ISR of 2",
		"config: {transaction.state.log.min.isr: 2, min.insync.replicas: 1}":                       "a min ISR of 1",
		"config: {default.replication.factor: 4}":                                                  "exceeds spec.replicas",
	} {
		if _, err := Resolve(specOf(t, fields)); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", fields, err, want)
		}
	}
}

func TestClientZonesComeOnlyFromTheirField(t *testing.T) {
	configs, err := Resolve(specOf(t, "rack: {clientZones: [{cidr: '2001:db8::/56', zone: b}, {cidr: 10.0.0.0/8, zone: a}]}"))
	if got := configs.Cluster["highwater.client.zones"]; err != nil || got != "10.0.0.0/8=a,2001:db8::/56=b" {
		t.Errorf("got %q, %v", got, err)
	}
	for _, fields := range []string{"config: {highwater.client.zones: 10.0.0.0/8=a}", "rack: {clientZones: [{cidr: 10.0.0.1/8, zone: a}]}"} {
		if _, err := Resolve(specOf(t, fields)); err == nil || !strings.Contains(err.Error(), "spec.rack.clientZones") {
			t.Errorf("%s: got %v, want an error that names the field", fields, err)
		}
	}
}
