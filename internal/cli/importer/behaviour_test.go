package importer

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/highwater-io/highwater/internal/cli/importer/kafkaspec"
)

// variant has additions to a cluster that is otherwise imported without a warning, except for that about its open access.
type variant struct{ version, metadata, spec, kafka, listener, brokers, flag string }

func (v variant) run(t *testing.T) (stdout, warnings string) {
	t.Helper()
	const pool = `
---
{apiVersion: kafka.strimzi.io/v1beta2, kind: KafkaNodePool, metadata: {name: %[1]s, labels: {strimzi.io/cluster: old}},
  spec: {replicas: 1, roles: [%[1]s], storage: {type: persistent-claim, size: 1Gi}, %[2]s}}`
	input := fmt.Sprintf(`---
{apiVersion: kafka.strimzi.io/v1beta2, kind: Kafka, metadata: {name: old, %s}, status: {kafkaVersion: "%s"},
  spec: {kafka: {listeners: [{name: a, port: 9092, %s}], %s}, %s}}`, v.metadata, v.version, v.listener, v.kafka, v.spec)
	input += fmt.Sprintf(pool, "broker", v.brokers) + fmt.Sprintf(pool, "controller", "")
	stdout, stderr, _ := execute(t, input, strings.Fields("-r logs - "+v.flag)...)
	if v.flag == "" && !strings.Contains(stdout, "kind: ReplicaSet") {
		t.Fatalf("%+v gives no ReplicaSet: %s", v, stderr)
	}
	all := regexp.MustCompile(`(?m)^warning.*`).FindAllString(stderr, -1)
	return stdout, strings.Join(slices.DeleteFunc(all, func(line string) bool { return strings.Contains(line, "clientAccess") }), "\n")
}

func TestOnlyAClusterThatDoesNotSecureEveryClientIsOpen(t *testing.T) {
	const scram, acls = "authentication: {type: scram-sha-512}", "authorization: {type: simple}"
	for v, open := range map[variant]bool{
		{listener: "tls: true, " + scram, kafka: acls}: false,
		{listener: "tls: true, " + scram}:              true,
		{listener: "tls: true", kafka: acls}:           true,
		{listener: scram, kafka: acls}:                 true,
	} {
		if stdout, _ := v.run(t); strings.Contains(stdout, "clientAccess: Open") != open {
			t.Errorf("%+v gives\n%s", v, stdout)
		}
	}
}

func TestAReplicaSetKeepsTheDefaultsOfTheSourcesVersion(t *testing.T) {
	const difference, after = "log.message.timestamp.difference.max.ms: 5, ", "log.message.timestamp.after.max.ms: "
	configs := regexp.MustCompile(`(after|before|producer|lag)\S+ms: "?(\d+)`)
	for _, c := range []struct{ version, kafka, want string }{
		{"4.0.0", "config: {" + difference + "}", ""},
		{"", "version: 3.9.0", "after=" + kafkaspec.NoLimit},
		{"3.9.0", "config: {" + difference + "}", "after=5 before=5"},
		{"3.9.0", "config: {" + difference + after + "7}", "after=7 before=5"},
		{"3.9.0", "config: {" + difference + after + kafkaspec.NoLimit + "}", "after=5 before=5"},
		{"3.3.2", "config: {" + difference + "transactional.id.expiration.ms: 9000}", "after=5 before=5 producer=9000"},
		{"2.4.1", "config: {" + difference + "}", "after=5 before=5 producer=604800000 lag=10000"},
	} {
		stdout, warnings := variant{version: c.version, kafka: c.kafka}.run(t)
		var got []string
		for _, match := range configs.FindAllStringSubmatch(stdout, -1) {
			got = append(got, match[1]+"="+match[2])
		}
		if strings.Join(got, " ") != c.want || warnings != "" {
			t.Errorf("%+v: got %q and the warnings %q", c, got, warnings)
		}
	}
	if _, warnings := (variant{}).run(t); !strings.Contains(warnings, "set spec.kafka.version") {
		t.Errorf("an unknown version gives the warnings %q", warnings)
	}
}

func TestTopicsOfARunningKafka3KeepTheirTimestampLimitOrWarn(t *testing.T) {
	after := timestampLimits[0]
	for want, inherited := range map[string]map[string]string{
		kafkaspec.NoLimit: {timestampDifference: kafkaspec.NoLimit},
		"5":               {timestampDifference: "5", after: kafkaspec.NoLimit},
		"7":               {timestampDifference: "5", after: "7"},
	} {
		var r report
		if kept, err := convertConfigs(source{inherited: inherited}, true, &r); err != nil || kept[after] != want {
			t.Errorf("%v: kept %v, %v; want %s", inherited, kept, err, want)
		}
		if _, err := convertConfigs(source{inherited: inherited}, false, &r); err != nil || r.count(warning) == 0 {
			t.Errorf("%v: got %q, %v; want a warning", inherited, r.lines(), err)
		}
	}
}

func TestAddressesThatStrimziHoldsAreKeptOnlyOnRequest(t *testing.T) {
	for address, listener := range map[string]string{
		"30100":     "nodeport, configuration: {bootstrap: {nodePort: 30100}}",
		"30101":     "nodeport, configuration: {brokers: [{broker: 0, nodePort: 30101, advertisedPort: 30101}]}",
		"192.0.2.1": "loadbalancer, configuration: {brokers: [{broker: 0, loadBalancerIP: 192.0.2.1, advertisedHost: 192.0.2.1}]}",
		"a.test":    "loadbalancer, configuration: {bootstrap: {annotations: {external-dns.alpha.kubernetes.io/hostname: a.test}}}",
	} {
		v := variant{listener: "type: " + listener}
		if stdout, warnings := v.run(t); strings.Contains(stdout, address) || !strings.Contains(warnings, address) {
			t.Errorf("want %s only in a warning:\n%s%s", address, stdout, warnings)
		}
		v.flag = "--keep-addresses"
		if stdout, _ := v.run(t); !strings.Contains(stdout, address) {
			t.Errorf("%s lost %s:\n%s", v.flag, address, stdout)
		}
	}
}

func TestAChangeOfBehaviourGivesAWarning(t *testing.T) {
	const oauth = `authentication: {type: oauth, validIssuerUri: "https://sso.test", `
	const ownPod = "template: {pod: {priorityClassName: a}}"
	for want, v := range map[string]variant{
		"max.connections":           {kafka: "config: {max.connections: 10}"},
		"auto.leader.rebalance":     {kafka: "config: {auto.leader.rebalance.enable: false}"},
		"ssl.enabled.protocols":     {kafka: `config: {ssl.enabled.protocols: "TLSv1.1,TLSv1.2"}`},
		"offsets.retention.minutes": {kafka: "config: {offsets.retention.minutes: 43200}", flag: "--clusters=false"},
		"follower reads":            {kafka: "rack: {topologyKey: zone}"},
		"only denied requests":      {kafka: "logging: {loggers: {logger.authorizer.level: DEBUG}}"},
		"maxUnavailable":            {kafka: "template: {podDisruptionBudget: {maxUnavailable: 0}}"},
		"runAsUser":                 {kafka: "template: {kafkaContainer: {securityContext: {runAsUser: 7}}}"},
		"localhostProfile":          {kafka: "template: {pod: {securityContext: {seccompProfile: {localhostProfile: a}}}}"},
		"labelSelector":             {kafka: "template: {pod: {topologySpreadConstraints: [{topologyKey: zone}]}}"},
		"schedulerName":             {kafka: "template: {pod: {schedulerName: a}}", brokers: ownPod},
		"imagePullSecrets":          {kafka: "template: {pod: {imagePullSecrets: [{name: a}]}}", brokers: ownPod},
		"applies to the voters":     {brokers: "template: {pod: {metadata: {labels: {a: b}}}}"},
		"cruiseControl.config":      {spec: "cruiseControl: {config: {default.replication.throttle: 1}}"},
		"validityDays":              {spec: "clientsCa: {validityDays: 9000}"},
		"spec.pods.labels":          {metadata: "labels: {team: a}"},
		"paused":                    {metadata: `annotations: {strimzi.io/pause-reconciliation: "true"}`},
		"useServiceDnsDomain":       {listener: "configuration: {useServiceDnsDomain: true}"},
		"IDs from 0":                {listener: `type: cluster-ip, configuration: {advertisedHostTemplate: "b{nodeId}.test"}`},
		"new Services":              {listener: "type: loadbalancer"},
		"KIP-368":                   {listener: oauth + "}"},
		"checkIssuer":               {listener: oauth + "checkIssuer: false}"},
		"accessTokenIsJwt":          {listener: oauth + "accessTokenIsJwt: false}"},
		"enableOauthBearer":         {listener: oauth + "enableOauthBearer: false}"},
	} {
		if _, warnings := v.run(t); !strings.Contains(warnings, want) {
			t.Errorf("%+v: no warning has %q:\n%s", v, want, warnings)
		}
	}
}

func TestEquivalentSettingsGiveNoWarning(t *testing.T) {
	_, warnings := variant{
		version:  "4.1.0",
		listener: "configuration: {useServiceDnsDomain: false}",
		spec:     "entityOperator: {template: {pod: {securityContext: {runAsUser: 7}}}}",
		kafka: `rack: {type: topology-label, topologyKey: zone}, config: {auto.leader.rebalance.enable: true,
  replica.selector.class: org.apache.kafka.common.replica.RackAwareReplicaSelector, num.io.threads: 4},
  template: {podDisruptionBudget: {maxUnavailable: 1}, pod: {securityContext: {runAsNonRoot: true}}}`,
	}.run(t)
	if warnings != "" {
		t.Error(warnings)
	}
}

func TestAUserReferencesStrimzisSecretWithItsPrefix(t *testing.T) {
	stdout, stderr, _ := execute(t, `---
{apiVersion: kafka.strimzi.io/v1, kind: KafkaUser, metadata: {name: shop, labels: {strimzi.io/cluster: old}},
  spec: {authentication: {type: scram-sha-512}}}
---
{apiVersion: kafka.strimzi.io/v1, kind: Kafka, metadata: {name: old},
  spec: {entityOperator: {userOperator: {secretPrefix: kafka-}}}}`, "--clusters=false", "-")
	if !strings.Contains(stdout, "name: kafka-shop") {
		t.Error(stdout, stderr)
	}
}
