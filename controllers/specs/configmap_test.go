package specs

import (
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/pkg/ident"
)

func TestTopicCreationDefaultsFitTheReplicaSet(t *testing.T) {
	for spec, want := range map[string]nodeDefaults{
		"{replicas: 1}": {ReplicationFactor: 1},
		"{replicas: 2}": {ReplicationFactor: 2},
		"{replicas: 3}": {ReplicationFactor: 3},
		"{replicas: 5}": {ReplicationFactor: 3},
		"{replicas: 3, defaults: {replicationFactor: 1}}":                         {ReplicationFactor: 1},
		"{replicas: 1, defaults: {autoCreateTopics: true}}":                       {AutoCreateTopics: true, ReplicationFactor: 1},
		"{replicas: 5, defaults: {autoCreateTopics: true}}":                       {AutoCreateTopics: true, ReplicationFactor: 3},
		"{replicas: 5, defaults: {autoCreateTopics: true, replicationFactor: 2}}": {AutoCreateTopics: true, ReplicationFactor: 2},
		"{replicas: 5, defaults: {partitions: 6, replicationFactor: 4}}":          {Partitions: 6, ReplicationFactor: 4},
	} {
		var rs resolved.ReplicaSet
		if err := yaml.UnmarshalStrict([]byte(spec), &rs.Spec); err != nil {
			t.Fatal(err)
		}
		configMap, err := ConfigMap(&rs, ident.UUID{15: 200}, nil)
		if err != nil {
			t.Fatal(err)
		}
		var got nodeConfig
		if err := yaml.UnmarshalStrict([]byte(configMap.Data[configFile]), &got); err != nil {
			t.Fatal(err)
		}
		if want.ReplicaLagTimeMax, want.MinInSyncReplicas = "30s", 2; got.Defaults != want {
			t.Errorf("%s: got %+v, want %+v", spec, got.Defaults, want)
		}
	}
}
