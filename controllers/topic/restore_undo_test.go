package topic

import (
	"strings"
	"testing"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/deletedtopic"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestRestoreWithoutABucketNeedsADeletedTopicOfItsOwn(t *testing.T) {
	c := newRestoreCase(t)
	c.set.Spec.TieredStorage = nil
	c.expect(hwv1alpha1.ReasonNotAccepted, "keeps no such deleted topic shop.orders", false)
	c.cluster.Commit(deletedtopic.Topic{Name: "shop.orders", ID: ident.UUID{9}, Tenant: "former"}.Store(nil)...)
	c.expect(hwv1alpha1.ReasonPending, "waiting", false)
	c.asTenant()
	c.expect(hwv1alpha1.ReasonNotAccepted, "keeps no such deleted topic shop.orders", false)
}

func TestUndoIsCompleteOnlyWithoutALoss(t *testing.T) {
	for reason, losses := range map[string][]string{
		hwv1alpha1.ReasonRestoreComplete: nil, hwv1alpha1.ReasonRestoredWithLoss: {"the records of partition 1"},
	} {
		c := newRestoreCase(t)
		c.cluster.MakeTopic(cluster.NewTopic{Name: "shop.orders", Partitions: 3, ReplicationFactor: 2})
		id := c.observe().kafkaTopic().ID
		c.cluster.Commit(deletedtopic.Undo{Requester: "own", Name: "shop.orders", DeletedAtMs: 60_000, Losses: losses}.Record(id))
		c.topic.Status.TopicID = id.String()
		c.expect(reason, "undid the deletion of topic shop.orders at 1970-01-01T00:01:00Z", false)
		c.expect(reason, strings.Join(losses, ""), false)
	}
}

func TestUndoIsIncompleteWhileALeaderIsCorrupt(t *testing.T) {
	c := newRestoreCase(t)
	c.cluster.MakeTopic(cluster.NewTopic{Name: "shop.orders", Partitions: 1, ReplicationFactor: 2})
	id := c.observe().kafkaTopic().ID
	corrupt := metadata.NewPartitionChange(0)
	corrupt.TopicID, corrupt.Directories = id, []ident.UUID{ident.LostDirectory, ident.LostDirectory}
	c.cluster.Commit(deletedtopic.Undo{Requester: "own", Name: "shop.orders"}.Record(id), corrupt)
	c.topic.Status.TopicID = id.String()
	c.expect(hwv1alpha1.ReasonRecovering, "partition shop.orders-0 have corrupt records", false)
}

func TestDeletedTopicFromTheBackupIsRestoredWithLoss(t *testing.T) {
	c := newRestoreCase(t)
	c.store(marks.RestoreProblem{})
	c.cluster.BeginTopicRestore("shop.orders", marks.Origin{Partitions: 2, Deleted: true})
	c.finish()
	c.topic.Status.TopicID = c.observe().kafkaTopic().ID.String()
	c.expect(hwv1alpha1.ReasonRestoredWithLoss, "between the recovery point and the deletion", false)
}
