package omission

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/loss"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

func specOf(t *testing.T, fields string) *hwv1alpha1.ReplicaSetSpec {
	t.Helper()
	spec := &hwv1alpha1.ReplicaSetSpec{Replicas: 3}
	if err := yaml.UnmarshalStrict([]byte("{"+fields+"}"), spec); err != nil {
		t.Fatal(err)
	}
	return spec
}

// configsOf parses name=value pairs that are separated by spaces.
func configsOf(pairs string) map[string]string {
	configs := map[string]string{}
	for pair := range strings.FieldsSeq(pairs) {
		name, value, _ := strings.Cut(pair, "=")
		configs[name] = value
	}
	return configs
}

func TestATopicKeepsOnlyTheOmittedConfigsWhoseResetWouldHarmIt(t *testing.T) {
	for _, c := range []struct{ replicaSet, committed, specified, reset, message string }{
		{
			committed: "retention.ms=2592000000 max.message.bytes=5000000", reset: "max.message.bytes",
			message: "spec.retention.time was 30d and stays in force; restore it, or write 7d to confirm that the topic loses the records that are older than 7d",
		},
		{committed: "retention.ms=-1", message: "was unlimited"},
		{committed: "retention.ms=3600000 retention.bytes=5000", reset: "retention.bytes retention.ms"},
		{committed: "retention.ms=2592000000", specified: "retention.ms=1000"},
		{committed: "retention.ms=2592000000", replicaSet: "config: {log.retention.hours: 720}", reset: "retention.ms"},
		{committed: "retention.ms=86400000", replicaSet: "config: {log.retention.hours: 1}", message: "write 1h"},
		{committed: "retention.bytes=-1", replicaSet: "config: {log.retention.bytes: 5000}", message: "spec.retention.size was -1"},
		{committed: "cleanup.policy=compact", message: "spec.config[cleanup.policy] was compact and stays in force; restore it, or write delete"},
		{committed: "cleanup.policy=compact retention.ms=-1", reset: "retention.ms", message: "write delete to confirm that the topic loses the records that are older than 7d"},
		{committed: "cleanup.policy=compact retention.ms=-1", specified: "cleanup.policy=delete", message: "spec.retention.time"},
		{committed: "cleanup.policy=compact,delete", reset: "cleanup.policy"},
		{committed: "cleanup.policy=delete", replicaSet: "config: {log.cleanup.policy: compact}", message: "all records but the latest"},
		{committed: "min.compaction.lag.ms=60000", specified: "cleanup.policy=compact", message: "superseded records"},
		{committed: "delete.retention.ms=604800000", specified: "cleanup.policy=compact", message: "tombstones that are older than 1d"},
		{committed: "delete.retention.ms=604800000", reset: "delete.retention.ms"},
		{committed: "message.timestamp.type=LogAppendTime", message: "write CreateTime"},
		{committed: "min.insync.replicas=3", message: "spec.minInSyncReplicas was 3"},
		{committed: "min.insync.replicas=3", replicaSet: "defaults: {minInSyncReplicas: 3}", reset: "min.insync.replicas"},
		{committed: "flush.messages=1", message: "acknowledge records before fsync"},
		{committed: "flush.messages=1 flush.ms=10", replicaSet: "defaults: {flush: Always}", reset: "flush.messages flush.ms"},
		{committed: "flush.ms=1000", message: "no longer fsync within 1s"},
		{committed: "unclean.leader.election.enable=true", reset: "unclean.leader.election.enable"},
		{committed: "unclean.leader.election.enable=false", replicaSet: "config: {unclean.leader.election.enable: true}", message: "write true"},
		{committed: "remote.storage.enable=true local.retention.ms=1000", message: "spec.tiering was enabled and stays in force; restore it, or write {mode: DeleteRemoteData}"},
		{committed: "remote.storage.enable=true", specified: "remote.log.delete.on.disable=true", message: "spec.tiering"},
		{committed: "local.retention.ms=1000", specified: "remote.storage.enable=true", reset: "local.retention.ms"},
	} {
		committed, specified := configsOf(c.committed), configsOf(c.specified)
		omitted := slices.DeleteFunc(slices.Sorted(maps.Keys(committed)), func(name string) bool { return specified[name] != "" })
		set := topicconfig.Set{Topic: topicconfig.From(committed), Cluster: topicconfig.From(nil)}
		change := TopicConfigs(&resolved.ReplicaSet{Spec: *specOf(t, c.replicaSet)}, set, specified, omitted)
		reset, held := change.Reset, change.Held
		if message := Message(held); strings.Join(reset, " ") != c.reset || !strings.Contains(message, c.message) || (message == "") != (c.message == "") {
			t.Errorf("%+v: resets %v, with the message %q", c, reset, message)
		}
	}
}

// The lags that a suspension of compaction stores in place of unset ones.
const unsetMin, unsetMax = "6999999999999999999", "8000000000000000000"

// settle applies a spec's configs to the committed ones until they no longer change.
func settle(t *testing.T, rs *resolved.ReplicaSet, configs, specified map[string]string) []Held {
	t.Helper()
	for range 3 {
		before := maps.Clone(configs)
		omitted := slices.DeleteFunc(slices.Sorted(maps.Keys(configs)), func(name string) bool { return specified[name] != "" })
		change := TopicConfigs(rs, topicconfig.Set{Topic: topicconfig.From(configs), Cluster: topicconfig.From(nil)}, specified, omitted)
		maps.Copy(configs, specified)
		maps.Copy(configs, change.Set)
		maps.DeleteFunc(configs, func(name, _ string) bool { return slices.Contains(change.Reset, name) })
		if maps.Equal(configs, before) {
			return change.Held
		}
	}
	t.Fatalf("the configs %v do not converge", configs)
	return nil
}

func TestAHeldPolicyDeletesOnlyWhatBothPoliciesWould(t *testing.T) {
	const (
		delays  = "max.compaction.lag.ms=" + unsetMax + " min.compaction.lag.ms=" + unsetMin
		forever = "cleanup.policy=compact min.compaction.lag.ms=9223372036854775807"
		ownLag  = "cleanup.policy=compact min.compaction.lag.ms=3155760000000"
	)
	for _, c := range []struct {
		replicaSet, committed, specified, want string
		held                                   bool
	}{
		{"", "cleanup.policy=compact", "", "cleanup.policy=compact " + delays, true},
		{"", "cleanup.policy=compact retention.ms=5000", "", "cleanup.policy=compact " + delays, true},
		{"config: {log.retention.bytes: 5000}", "cleanup.policy=compact", "retention.ms=-1", "cleanup.policy=compact retention.ms=-1 " + delays, true},
		{"", "cleanup.policy=compact", "retention.ms=-1", "retention.ms=-1", false},
		{"", "cleanup.policy=compact", "retention.ms=5000 max.compaction.lag.ms=1",
			"cleanup.policy=compact retention.ms=5000 max.compaction.lag.ms=7000000000000000001 min.compaction.lag.ms=" + unsetMin, true},
		{"config: {log.cleanup.policy: compact}", "cleanup.policy=delete", "", "cleanup.policy=delete retention.ms=6999999999999999999", true},
		{"config: {log.cleanup.policy: 'compact,delete'}", "cleanup.policy=compact", "", "cleanup.policy=compact", true},
		// A topic's own lag that never passes is no suspension.
		{"", forever, "", forever, true},
		{"", ownLag, "cleanup.policy=compact", ownLag, true},
		// Either choice ends the hold, and leaves nothing behind.
		{"", "cleanup.policy=compact " + delays, "cleanup.policy=compact", "cleanup.policy=compact", false},
		{"", "cleanup.policy=compact " + delays, "cleanup.policy=delete", "cleanup.policy=delete", false},
	} {
		configs := configsOf(c.committed)
		held := settle(t, &resolved.ReplicaSet{Spec: *specOf(t, c.replicaSet)}, configs, configsOf(c.specified))
		if !maps.Equal(configs, configsOf(c.want)) || (len(held) > 0) != c.held {
			t.Errorf("%+v: ends with %v and %+v", c, configs, held)
		}
	}
}

func TestTheOtherCompactionConfigsOutlastAHeldPolicy(t *testing.T) {
	const original = "cleanup.policy=compact min.compaction.lag.ms=2592000000 delete.retention.ms=864000000"
	rs := &resolved.ReplicaSet{Spec: *specOf(t, "")}
	for _, meanwhile := range []string{"", "retention.ms=5000", "min.compaction.lag.ms=2592000000"} {
		configs := configsOf(original)
		settle(t, rs, configs, configsOf(meanwhile))
		if got := configs[topicconfig.MinCompactionLagMs]; got != "7000000002592000000" {
			t.Errorf("with %q: the suspended lag is %q", meanwhile, got)
		}
		held := settle(t, rs, configs, configsOf("cleanup.policy=compact"))
		if !maps.Equal(configs, configsOf(original)) || len(held) != 2 || held[1].Was != "2592000000" {
			t.Errorf("with %q: ends with %v and %+v", meanwhile, configs, held)
		}
	}
}

func TestAnOmittedLagIsComparedWithTheDefaultFromBeforeItsSuspension(t *testing.T) {
	for byDefault, held := range map[string]bool{"0": true, "2592000000": false} {
		lag := "log.cleaner.min.compaction.lag.ms: " + byDefault
		rs := InForce(applied(t, "config: {log.cleanup.policy: compact, "+lag+"}", "config: {"+lag+"}"))
		configs := configsOf("min.compaction.lag.ms=2592000000")
		if got := settle(t, rs, configs, configsOf("cleanup.policy=compact")); (len(got) > 0) != held {
			t.Errorf("with the default %s: ends with %v and %+v", byDefault, configs, got)
		}
	}
}

func TestAHeldDeletePolicyLeavesNoRetentionBehind(t *testing.T) {
	compacting := &resolved.ReplicaSet{Spec: *specOf(t, "config: {log.cleanup.policy: compact}")}
	for retention, want := range map[string]string{"604800000": "", "1000": "", "2592000000": "2592000000", "-1": "-1"} {
		configs := configsOf("cleanup.policy=delete")
		configs[topicconfig.RetentionMs] = retention
		held := settle(t, compacting, configs, nil)
		if values := loss.Effective(compacting, topicconfig.Set{Topic: topicconfig.From(configs)}); len(held) == 0 || values.RetentionMs != -1 {
			t.Errorf("retention %s: the hold %+v has %v", retention, held, configs)
		}
		held = settle(t, &resolved.ReplicaSet{Spec: *specOf(t, "")}, configs, nil)
		if configs[topicconfig.RetentionMs] != want || (len(held) > 0) != (want != "") {
			t.Errorf("retention %s: ends with %v and %+v", retention, configs, held)
		}
	}
}

func TestATopicKeepsItsMinISRUntilTheHigherDefaultIsCommitted(t *testing.T) {
	rs := &resolved.ReplicaSet{Spec: *specOf(t, "defaults: {minInSyncReplicas: 3}")}
	for committed, waits := range map[string]bool{"2": true, "3": false} {
		set := topicconfig.Set{Topic: topicconfig.From(configsOf("min.insync.replicas=3")), Cluster: topicconfig.From(configsOf("min.insync.replicas=" + committed))}
		if err := CheckInherited(rs, set, nil, []string{topicconfig.MinInsyncReplicas}); (err != nil) != waits {
			t.Errorf("with the default %s: got %v", committed, err)
		}
	}
}

func TestResetOfATopicConfigWaitsOnlyIfItDeletesRecordsUnderOutdatedDefaults(t *testing.T) {
	only := func(config string) topicconfig.Get {
		key, value, _ := strings.Cut(config, "=")
		return func(name string) (string, bool) { return value, name == key }
	}
	const forever, misspelled = "config: {log.retention.hours: -1}", "config: {log.retention.hour: -1}"
	for _, c := range []struct {
		fields, topic, cluster string
		waits                  bool
	}{
		{forever, "retention.ms=-1", "", true},
		{misspelled, "retention.ms=2592000000", "", true},
		{misspelled, "cleanup.policy=compact", "", true},
		{misspelled, "retention.bytes=-1", "log.retention.bytes=5", true},
		{misspelled, "cleanup.policy=delete", "log.cleanup.policy=compact", true},
		{misspelled, "retention.ms=1000", "", false},
		{misspelled, "unclean.leader.election.enable=true", "", false},
		{"config: {log.retention.hours: 1}", "retention.ms=-1", "log.retention.ms=3600000", false},
		{"", "retention.ms=-1", "", false},
		{"", "retention.ms=604800000", "log.retention.ms=3600000", true},
		{"", "retention.bytes=-1", "log.retention.bytes=5", false},
	} {
		key, _, _ := strings.Cut(c.topic, "=")
		// The operator has set log.retention.ms, and a tool any other config.
		rs := &resolved.ReplicaSet{Spec: *specOf(t, c.fields)}
		rs.Status.Config = &hwv1alpha1.ConfigStatus{ManagedKeys: []string{"log.retention.ms"}}
		if err := CheckInherited(rs, topicconfig.Set{Topic: only(c.topic), Cluster: only(c.cluster)}, nil, []string{key}); (err != nil) != c.waits {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func TestATopicStartsToDeleteOnlyUnderTheRetentionOfTheSpec(t *testing.T) {
	type configs = map[string]string
	get := func(c configs) topicconfig.Get {
		return func(name string) (string, bool) { value, set := c[name]; return value, set }
	}
	rs := &resolved.ReplicaSet{Spec: *specOf(t, "config: {log.retention.ms: -1}")}
	for _, c := range []struct {
		topic, set, cluster configs
		remove              []string
		waits               bool
	}{
		{configs{"cleanup.policy": "compact", "retention.ms": "-1"}, configs{"cleanup.policy": "compact,delete"}, nil, []string{"retention.ms"}, true},
		{configs{"cleanup.policy": "compact"}, configs{"cleanup.policy": "delete"}, nil, nil, true},
		{configs{"cleanup.policy": "compact", "retention.ms": "1000"}, nil, nil, []string{"cleanup.policy"}, true},
		{configs{"cleanup.policy": "compact"}, configs{"cleanup.policy": "delete"}, configs{"log.retention.ms": "-1"}, nil, false},
		{configs{"cleanup.policy": "compact"}, configs{"cleanup.policy": "delete", "retention.ms": "1000"}, nil, nil, false},
		{nil, configs{"cleanup.policy": "compact"}, nil, nil, false},
		{nil, configs{"retention.ms": "1000"}, nil, nil, false},
	} {
		if err := CheckInherited(rs, topicconfig.Set{Topic: get(c.topic), Cluster: get(c.cluster)}, c.set, c.remove); (err != nil) != c.waits {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
