package controller

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/clustertime"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/kafka/deletedtopic"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func (h *harness) requestRestore(name, source string, configs map[string]string) marks.TopicRestore {
	request := marks.TopicRestore{Name: name, MaxPartitions: 1, ReplicationFactor: 1, Configs: configs}
	request.Topic = source
	h.alterConfigs(request.Set().Request())
	return request
}

func (h *harness) restoreTopic(request marks.TopicRestore, image *metadata.Image, source marks.RestoreSource) error {
	topic, _ := image.Topic(request.Topic)
	d, err := h.c.RestoreTopic(h.now, TopicBackup{Request: request, Image: image, Origin: marks.Origin{TopicID: topic.ID, Source: source}})
	if err == nil {
		h.take(d)
	}
	return err
}

func TestPausesAccumulateThroughAChainOfRestores(t *testing.T) {
	var nowMs int64
	restoreCluster := func(image *metadata.Image, source marks.RestoreSource) *harness {
		t.Helper()
		h := newRestoreHarness(t, func(cfg *Config) { cfg.Time = func() clustertime.Time { return clustertime.Time{Ms: nowMs} } })
		backup, err := NewBackup(image, sourceClusterID, source.AtMs)
		if err != nil {
			t.Fatal(err)
		}
		h.restore(backup.WithSource(source))
		return h
	}
	expect := func(h *harness, topic string, want ...marks.Pause) {
		t.Helper()
		if got := marks.PausesOf(h.committed, topic, nowMs); !slices.Equal(got, want) {
			t.Fatalf("topic %s has the pauses %v, want %v", topic, got, want)
		}
	}

	h := restoreCluster(sourceImage(t, sourceTopic("a", 1)...), marks.RestoreSource{AtMs: 10, StartedAtMs: 20})
	nowMs = 25
	h.finishRecovery("a", 0)
	h.run(time.Second, 0, 1)
	first := marks.Pause{FromMs: 10, ToMs: 25}
	nowMs = 40
	expect(h, "a", first)

	if err := h.restoreTopic(h.requestRestore("b", "a", nil), h.committed, marks.RestoreSource{AtMs: 30, StartedAtMs: 40}); err != nil {
		t.Fatal(err)
	}
	second := marks.Pause{FromMs: 30, ToMs: 40}
	expect(h, "b", first, second)
	h.take(h.c.DeleteTopics(h.now, &kmsg.DeleteTopicsRequest{TopicNames: []string{"a"}}))

	// Each undo adds to the earlier ones. The brokers have offered nothing, which does not matter here.
	undone := []marks.Pause{first}
	for range 2 {
		undone = append(undone, marks.Pause{FromMs: nowMs, ToMs: nowMs + 3})
		nowMs += 3
		h.undoWithoutReplicas("a")
		expect(h, "a", undone...)
		nowMs += 2
		h.take(h.c.DeleteTopics(h.now, &kmsg.DeleteTopicsRequest{TopicNames: []string{"a"}}))
		h.run(time.Second, 0, 1)
	}
	h.alterConfigs(brokerConfigRequest(metadata.ClusterDefault, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: brokerconfig.DeletionGrace, Value: new("0")}))
	h.run(3*time.Second, 0, 1)
	if left := marks.StoredPauses(h.committed, sourceTopicID("a")); len(left) > 0 {
		t.Errorf("the pauses %v have outlived their topic", left)
	}

	// The restore of b was still in progress at 50.
	nowMs = 70
	h = restoreCluster(h.committed, marks.RestoreSource{AtMs: 50, StartedAtMs: 70})
	expect(h, "b", first, marks.Pause{FromMs: 30, ToMs: 70})
	h.create("new", []int32{0})
	expect(h, "new")
}

func (h *harness) undoWithoutReplicas(name string) {
	h.t.Helper()
	deleted := deletedtopic.Named(h.committed, name)[0]
	d, err := h.c.UndoDeletion(h.now, h.requestRestore(name, name, nil), deleted.ID, deleted.Offered(h.committed).Losses())
	if err != nil {
		h.t.Fatalf("undo: %v", err)
	}
	h.take(d)
	stored, _ := marks.TopicRestoreOf(h.committed, name)
	h.alterConfigs(stored.Remove().Request())
}

func TestRestoredTopicCannotCompactSoonerThanItsSource(t *testing.T) {
	h := newRestoreHarness(t, func(cfg *Config) { cfg.RestoreBrokers = 0 })
	configs := map[string]string{"cleanup.policy": "compact", "min.compaction.lag.ms": "5000", "delete.retention.ms": "604800000"}
	records := sourceTopic("a", 1)
	for name, value := range configs {
		records = append(records, sourceConfig(metadata.ResourceTopic, "a", name, value))
	}
	image := sourceImage(t, records...)
	err := h.restoreTopic(h.requestRestore("b", "a", map[string]string{"cleanup.policy": "compact"}), image, marks.RestoreSource{})
	if !errors.Is(err, ErrTopicMismatch) || !strings.Contains(err.Error(), "min.compaction.lag.ms=5000 and delete.retention.ms=604800000") {
		t.Errorf("got %v", err)
	}
	if err := h.restoreTopic(h.requestRestore("b", "a", configs), image, marks.RestoreSource{}); err != nil {
		t.Error(err)
	}
}
