package importer

import (
	"math"
	"strconv"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/yaml"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

func TestRetentionIsExactAfterRendering(t *testing.T) {
	for _, n := range []int64{
		-1, 0, 999, 1000, 1001, 1023, 1024, 1025, 90061001, 1e9, 1 << 30, 1e10, 99999 * 86400000, 99999*86400000 + 1, 1<<53 + 1, 1 << 62, math.MaxInt64,
	} {
		var spec, decoded hwv1alpha1.TopicSpec
		want := strconv.FormatInt(n, 10)
		setConfigs(&spec, map[string]string{topicconfig.RetentionMs: want, topicconfig.RetentionBytes: want})
		rendered, err := yaml.Marshal(spec)
		if err == nil {
			err = yaml.Unmarshal(rendered, &decoded)
		}
		if err != nil {
			t.Fatal(err)
		}
		millis, bytes := string(decoded.Config[topicconfig.RetentionMs]), string(decoded.Config[topicconfig.RetentionBytes])
		if r := decoded.Retention; r != nil && r.Time != nil {
			d, _ := r.Time.Parse()
			millis += strconv.FormatInt(d.Milliseconds(), 10)
		}
		if r := decoded.Retention; r != nil && r.Size != nil {
			bytes += strconv.FormatInt(r.Size.Value(), 10)
		}
		if millis != want || bytes != want {
			t.Errorf("%d became %s ms and %s bytes:\n%s", n, millis, bytes, rendered)
		}
	}
}

func TestDerivedNamesAreValidAndDistinct(t *testing.T) {
	topics := map[string]string{}
	for _, topic := range []string{"Orders", "ORDERS", "_", "-", "...", "_schemas", "a..b", strings.Repeat("A", 249), strings.Repeat("A", 51) + "_B"} {
		name := derivedName("logs", topic)
		if problems := validation.IsDNS1123Label(name); len(problems) > 0 || topics[name] != "" {
			t.Errorf("topic %q gets the name %q, as does %q: %v", topic, name, topics[name], problems)
		}
		topics[name] = topic
	}
}

// FuzzImport checks that any input gives only objects with valid names, and Topics with valid configs.
func FuzzImport(f *testing.F) {
	f.Add([]byte(plainTopic))
	f.Add([]byte(jsonTopic))
	f.Add([]byte(`{apiVersion: kafka.strimzi.io/v1, kind: KafkaUser, metadata: {name: a, labels: {strimzi.io/cluster: b}}, spec: {authentication: {type: tls},
  authorization: {type: simple, acls: [{resource: {type: topic, name: c}, operations: [Read]}]}, quotas: {producerByteRate: 1}}}`))
	f.Add([]byte(`{apiVersion: kafka.strimzi.io/v1, kind: Kafka, metadata: {name: a}, spec: {zookeeper: {replicas: 1, storage: {type: ephemeral}}, kafka: {replicas: 1,
  storage: {type: jbod, volumes: [{type: persistent-claim, size: 1Gi}]}, config: {log.retention.hours: 1}, template: {pod: {affinity: {podAffinity: {}}}},
  listeners: [{name: a, port: 9093, type: nodeport, tls: true, authentication: {type: tls}, configuration: {brokers: [{broker: 1, nodePort: 30000}]}}]}}}`))
	f.Add([]byte("a: &a [*a]"))
	f.Add([]byte("? [a]\n: {<<: 1}"))
	f.Fuzz(func(t *testing.T, data []byte) {
		var r report
		d := fromStrimzi(decode("fuzz", data, &r), selection{}, target{brokerConfig: map[string]string{}}, &r)
		for _, set := range d.replicaSets {
			if set.Spec.Replicas < 1 || set.Spec.Quorum.Voters%2 != 1 || len(set.Spec.DeclaredListeners()) == 0 {
				t.Errorf("ReplicaSet %q: %+v", set.Name, set.Spec)
			}
		}
		for _, user := range convertUsers(d.accounts, target{}, &r) {
			if problems := validation.IsDNS1123Subdomain(user.Name); len(problems) > 0 {
				t.Errorf("name %q: %v", user.Name, problems)
			}
		}
		for _, topic := range convert(d.topics, target{}, &r) {
			if problems := validation.IsDNS1123Subdomain(topic.Name); len(problems) > 0 {
				t.Errorf("name %q: %v", topic.Name, problems)
			}
			for name, value := range topic.Spec.Config {
				if err := topicconfig.Validate(name, string(value)); err != nil {
					t.Error(err)
				}
			}
		}
	})
}
