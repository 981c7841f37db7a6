package controller

import (
	"maps"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/clustertime"
	"github.com/highwater-io/highwater/pkg/kafka/deletedtopic"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestRestoreAndUndoKeepTheDurabilityThatTheyOmit(t *testing.T) {
	type configs = map[string]string
	strict := configs{"min.insync.replicas": "2", "flush.messages": "10", "flush.ms": "100", "message.timestamp.type": "LogAppendTime"}
	explicit := configs{"min.insync.replicas": "1", "flush.messages": "20", "flush.ms": "200", "message.timestamp.type": "CreateTime"}
	for name, c := range map[string]struct {
		had, requested, want configs
		replicas             int16
	}{
		"omitted":                   {had: strict, replicas: 2, want: strict},
		"explicit":                  {had: strict, requested: explicit, replicas: 2, want: explicit},
		"no safer than the default": {had: configs{"min.insync.replicas": "1", "unclean.leader.election.enable": "true", "segment.ms": "60000"}, replicas: 2},
		"beyond the replicas":       {had: configs{"min.insync.replicas": "2"}, replicas: 1},
	} {
		t.Run(name, func(t *testing.T) {
			h := newRestoreHarness(t, func(cfg *Config) { cfg.Time = func() clustertime.Time { return clustertime.Time{Ms: 1} } })
			records := sourceTopic("a", 1)
			for name, value := range c.had {
				records = append(records, sourceConfig(metadata.ResourceTopic, "a", name, value))
			}
			backup, err := NewBackup(sourceImage(t, records...), sourceClusterID, 0)
			if err != nil {
				t.Fatal(err)
			}
			h.restore(backup)
			h.finishRecovery("a", 0)
			h.run(forgetInterval, 0, 1)
			request := func(name string) marks.TopicRestore {
				r := marks.TopicRestore{TopicSource: marks.TopicSource{Topic: "a"}, Name: name, MaxPartitions: 1, ReplicationFactor: c.replicas, Configs: c.requested}
				h.alterConfigs(r.Set().Request())
				return r
			}
			if err := h.restoreTopic(request("restored"), h.committed, marks.RestoreSource{}); err != nil {
				t.Fatal(err)
			}
			h.take(h.c.DeleteTopics(h.now, &kmsg.DeleteTopicsRequest{TopicNames: []string{"a"}}))
			deleted := deletedtopic.Named(h.committed, "a")[0]
			d, err := h.c.UndoDeletion(h.now, request("undone"), deleted.ID, deleted.Offered(h.committed).Losses())
			if err != nil {
				t.Fatal(err)
			}
			h.take(d)
			for _, topic := range []string{"restored", "undone"} {
				if got := maps.Collect(h.committed.Config(metadata.ResourceTopic, topic).All()); !maps.Equal(got, c.want) {
					t.Errorf("topic %s has %v, want %v", topic, got, c.want)
				}
			}
		})
	}
}
