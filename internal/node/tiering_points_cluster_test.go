package node

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/internal/wire/observer"
	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func withPoints(t *nodeapi.Tiering) {
	withBackup(t)
	t.BackupKeepMillis = time.Hour.Milliseconds()
}

// pointsCluster does the operator's part for restore points.
type pointsCluster struct {
	*tieredCluster
	metadata *observer.Observer
}

func (c pointsCluster) record(changes marks.BackupChanges) {
	c.t.Helper()
	if r := c.askController(1000, changes.Request()).(*kmsg.IncrementalAlterConfigsResponse); r.Resources[0].ErrorCode != 0 {
		c.t.Fatalf("got %+v", r)
	}
}

// requestPoint returns the time of a restore point that has everything written so far.
func (c pointsCluster) requestPoint(partitions int, tenants map[string]string) (atMs int64) {
	c.t.Helper()
	now := time.Now().UnixMilli()
	c.awaitBackup(partitions)
	state := marks.Backup{RecoveryPointMs: now, Request: marks.BackupRequest{AtMs: now, CompleteByMs: now}, Tenants: tenants}
	c.record(state.ChangesFrom(marks.BackupOf(c.metadata.Image())))
	c.awaitReport(0, "the requested point exists", func(r nodeapi.TieringReport) bool {
		if r.RestorePoints != nil && r.RestorePoints.Requested != nil && r.RestorePoints.Requested.RequestedAtMs == now {
			atMs = r.RestorePoints.Requested.AtMs
		}
		return atMs != 0
	})
	return atMs
}

// restoreTopic returns the request once the controller has created the topic or reported a problem.
func (c pointsCluster) restoreTopic(name string, source marks.TopicSource, configs map[string]string) (r marks.TopicRestore) {
	c.t.Helper()
	c.record(marks.TopicRestore{TopicSource: source, Name: name, MaxPartitions: 1, ReplicationFactor: 1, Configs: configs}.Set())
	c.eventually("the controller decides the restore of "+name, wait.True(func() bool {
		r, _ = marks.TopicRestoreOf(c.metadata.Image(), name)
		return r.Begun() || r.Problem.Reason != ""
	}))
	return r
}

func TestRestorePointsUndoADeletedTopicAndABadRetention(t *testing.T) {
	t.Parallel()
	source := prepareTiered(t, 1, withPoints).run()
	c := pointsCluster{source, source.observe()}
	c.createOn(group.OffsetsTopic, 0)
	c.createTiered(0)
	c.createOn("plain", 0)
	producer := c.producer()
	c.fill(producer, "orders", 0, 300)
	c.fill(producer, "plain", 0, 1)
	c.commitOffset("readers", 133)
	c.enableQueues()
	c.resetQueue("workers", 290)
	worker := c.queueConsumer("workers", "orders")
	c.takeFromQueue(worker, 10, kgo.AckAccept)
	worker.Close()
	c.resetQueue("workers-ahead", 5000)
	at := c.requestPoint(3, map[string]string{"shop": "pla"})
	c.commitOffset("readers", 250)
	c.resetQueue("workers", 7)
	c.configure("plain", "retention.ms", "1")
	_, err := kadm.NewClient(c.client()).DeleteTopic(c.deadline(), "orders")
	c.must(err)
	c.requestPoint(2, map[string]string{"shop": "ord"})

	tiered := map[string]string{"remote.storage.enable": "true"}
	for reason, r := range map[string]marks.TopicRestore{
		"NotInBackup its oldest restore point":   c.restoreTopic("a", marks.TopicSource{Topic: "orders", AtMs: 1}, nil),
		"NotInBackup this namespace had no":      c.restoreTopic("b", marks.TopicSource{Topic: "orders", AtMs: at, Tenant: "shop"}, nil),
		"NotInBackup lacks this namespace's":     c.restoreTopic("plain-2", marks.TopicSource{Topic: "plain", AtMs: at, Tenant: "shop"}, nil),
		"TopicMismatch it had retention.ms=6048": c.restoreTopic("c", marks.TopicSource{Topic: "plain", AtMs: at}, map[string]string{"retention.ms": "1"}),
	} {
		if reason, text, _ := strings.Cut(reason, " "); r.Begun() || r.Problem.Reason != reason || !strings.Contains(r.Problem.Message, text) {
			t.Errorf("got %+v, want %s: %s", r, reason, text)
		}
	}
	restored := c.restoreTopic("orders", marks.TopicSource{Topic: "orders", AtMs: at}, tiered)
	c.record(marks.Backup{Tenants: map[string]string{"shop": "pla"}}.ChangesFrom(marks.Backup{}))
	c.eventually("the tenant's restore begins once it has the prefix again", wait.True(func() bool {
		r, _ := marks.TopicRestoreOf(c.metadata.Image(), "plain-2")
		return r.Begun()
	}))
	c.expect("orders", 0, 300)
	// The restored batch has this producer's id, and the sequence number with which it begins in a new topic.
	c.fill(producer, "plain-2", 1, 2)
	c.expect("plain-2", 0, 2, kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))

	var offsets nodeapi.RestoredOffsets
	_, body := c.probe(0, fmt.Sprintf("%s?topicId=%s&index=0", nodeapi.RestoredOffsetsPath, restored.TopicID))
	want := []nodeapi.RestoredOffset{
		{Group: "readers", Offset: 133},
		{Group: "workers", Offset: 300, Share: true}, {Group: "workers-ahead", Offset: 300, Share: true},
	}
	if err := json.Unmarshal([]byte(body), &offsets); err != nil || !slices.Equal(offsets.Offsets, want) {
		t.Errorf("got the offsets %s, want %v", body, want)
	}
	target := fmt.Sprintf("http://%s%s?topicId=%s", c.nodes[0].config.HTTPListener, nodeapi.RestoredOffsetsPath, restored.TopicID)
	for ofGroup := range slices.Chunk(offsets.Offsets, 1) {
		encoded, err := json.Marshal(nodeapi.RestoredOffsets{Offsets: ofGroup})
		c.must(err)
		response, err := http.Post(target, "application/json", bytes.NewReader(encoded))
		c.must(err)
		c.must(response.Body.Close())
	}
	c.expect("orders", 133, 300, kgo.ConsumerGroup("readers"))
	c.produce(c.client(), "orders", 300, 303)
	c.expectQueue("workers", 300, 303)

	// A new cluster gets the same time.
	clone := prepareTiered(t, 1, func(t *nodeapi.Tiering) {
		t.Restore = &nodeapi.Restore{From: c.tiering.Bucket, AtMs: at, Brokers: 1}
	})
	clone.shared.ClusterID[0], clone.firstMs = c.shared.ClusterID[0]+1, c.firstMs
	clone.run()
	clone.expect("orders", 133, 300, kgo.ConsumerGroup("readers"))
	clone.expect("plain", 0, 1)
	clone.produce(clone.client(), "orders", 300, 303)
	clone.enableQueues()
	clone.expectQueue("workers", 300, 303)
	clone.expectQueue("workers-ahead", 300, 303)
}
