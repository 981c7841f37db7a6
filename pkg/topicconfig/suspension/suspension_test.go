package suspension

import (
	"maps"
	"testing"

	"github.com/highwater-io/highwater/pkg/topicconfig"
)

type configs = map[string]string

const forever = "9223372036854775807"

func with(l Lags, original configs) configs {
	all := configs{}
	maps.Copy(all, original)
	maps.Copy(all, l.Suspend(topicconfig.From(original)))
	return all
}

func TestASuspensionIsValidAndKeepsTheOriginalLags(t *testing.T) {
	for _, original := range []configs{
		{}, {Topic.min: "0"}, {Topic.max: "1"}, {Topic.min: "60000", Topic.max: "60000"}, {Topic.max: forever}, {Topic.min: forever},
	} {
		stored := topicconfig.From(with(Topic, original))
		if err := (topicconfig.Defaults{}).ValidateTogether(topicconfig.Set{Topic: stored, Cluster: topicconfig.From(configs{Cluster.max: "5"})}); err != nil && original[Topic.min] != forever {
			t.Errorf("%v: %v", original, err)
		}
		if lag, _ := millis(stored, Topic.min); lag < limit {
			t.Errorf("%v: a reader that does not know suspensions sees the lag %d", original, lag)
		}
		for _, name := range []string{Topic.min, Topic.max} {
			if value, set := Topic.Resume(stored)(name); value != original[name] || set != (value != "") {
				t.Errorf("%v: %s resumes as %q, %v", original, name, value, set)
			}
		}
	}
}

func TestASuspensionAppliesWhereItsPolicyDoes(t *testing.T) {
	compact := configs{topicconfig.CleanupPolicy: "compact"}
	cluster := with(Cluster, configs{"log.cleanup.policy": "compact", Cluster.min: "5"})
	for name, c := range map[string]struct {
		topic, cluster configs
		compacts       bool
		lag            int64
	}{
		"none":                        {compact, nil, true, 0},
		"of the topic":                {with(Topic, compact), nil, false, 0},
		"of the default":              {nil, cluster, false, 5},
		"of the default, own lag":     {configs{Topic.min: "7"}, cluster, false, 7},
		"of the default, own compact": {compact, cluster, true, 5},
	} {
		set := topicconfig.Set{Topic: topicconfig.From(c.topic), Cluster: topicconfig.From(c.cluster)}
		if seen, err := (topicconfig.Defaults{}).Values(Flatten(set)); err != nil || (seen.MinCompactionLagMs < limit) != c.compacts {
			t.Errorf("%s: a reader that does not know suspensions sees the lag %d: %v", name, seen.MinCompactionLagMs, err)
		}
		v, err := Values(nil, set)
		if err != nil || v.Compact != c.compacts || v.Delete || v.MinCompactionLagMs != c.lag {
			t.Errorf("%s: got %+v, %v", name, v, err)
		}
	}
}

func TestASuspensionOfTheClusterRejectsNoLagOfATopic(t *testing.T) {
	set := topicconfig.Set{Topic: topicconfig.From(configs{Topic.max: "1000"}), Cluster: topicconfig.From(with(Cluster, configs{"log.cleanup.policy": "compact"}))}
	if err := (topicconfig.Defaults{}).ValidateTogether(ResumeCluster(set)); err != nil {
		t.Error(err)
	}
}
