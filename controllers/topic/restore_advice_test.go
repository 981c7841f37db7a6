package topic

import (
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/internal/topicadmin"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/deletedtopic"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func (c *restoreCase) createKafkaTopic() ident.UUID {
	c.cluster.Register(map[ident.NodeID]ident.UUID{0: {0: 1}, 1: {0: 2}})
	c.cluster.MakeTopic(cluster.NewTopic{Name: "shop.orders", Partitions: 3, ReplicationFactor: 2})
	return c.cluster.TopicID("shop.orders")
}

// deleteKafkaTopic does what the controller does within the grace period.
func (c *restoreCase) deleteKafkaTopic(atMs int64) {
	o := c.observe()
	deleted, partitions := deletedtopic.Describe(o.state.Image, o.kafkaTopic())
	deleted.Offset, deleted.DeletedAtMs = ident.Offset(atMs), atMs
	c.cluster.RemoveTopic(deleted.ID)
	c.cluster.Commit(deleted.Store(partitions)...)
}

func TestRestoreDoesNotSelectTheTopicThatBlockedIt(t *testing.T) {
	for name, choose := range map[string]func(*hwv1alpha1.TopicRestore, ident.UUID){
		"by id":   func(r *hwv1alpha1.TopicRestore, id ident.UUID) { r.Topic = id.String() },
		"by time": func(r *hwv1alpha1.TopicRestore, _ ident.UUID) { r.At = new(metav1.Unix(50, 0)) },
	} {
		t.Run(name, func(t *testing.T) {
			c := newRestoreCase(t)
			original := c.createKafkaTopic()
			c.deleteKafkaTopic(60_000)
			c.createKafkaTopic()
			c.expect(hwv1alpha1.ReasonNotAccepted, original.String()+" (deleted at 1970-01-01T00:01:00Z), or set spec.restore.at", false)

			unread := c.observe()
			unread.state.Image = nil
			c.topic.Generation++
			if got := unread.judgeRestore(); !strings.Contains(got.message, "shop.orders exists") {
				t.Errorf("without the metadata: got %+v", got)
			}

			c.deleteKafkaTopic(120_000)
			for range 2 {
				c.expect(hwv1alpha1.ReasonNotAccepted, "may not be the one to restore", false)
				c.topic.Generation++ // An unrelated edit selects nothing.
			}
			choose(c.topic.Spec.Restore, original)
			c.expect(hwv1alpha1.ReasonPending, "waiting for the active controller", false)
		})
	}
}

func TestAdviceForADeletedTopicNamesEachWayToRestoreIt(t *testing.T) {
	for _, kept := range []bool{false, true} {
		for _, backup := range []*hwv1alpha1.BackupSpec{nil, {}} {
			c := newRestoreCase(t)
			id := c.createKafkaTopic()
			c.set.Spec.TieredStorage.Backup, c.topic.Spec.Restore, c.topic.Status.TopicID = backup, nil, id.String()
			if kept {
				c.deleteKafkaTopic(60_000)
			} else {
				c.cluster.RemoveTopic(id)
			}
			got := c.observe().judge()
			if got.reason != hwv1alpha1.ReasonTopicDeletedElsewhere || strings.Contains(got.message, `{topic: "`+id.String()) != kept ||
				strings.Contains(got.message, "backup list logs --topic shop.orders") != (backup != nil) {
				t.Errorf("kept: %t, backup: %v: got %+v", kept, backup, got)
			}
		}
	}
}

func TestReadyReportsAReadOnlyCopy(t *testing.T) {
	for state, want := range map[mirrorlink.State]string{
		mirrorlink.Copying: hwv1alpha1.ReasonReadOnlyCopy, mirrorlink.Promoted: hwv1alpha1.ReasonLeaderElected,
	} {
		c := newRestoreCase(t)
		c.topic.Spec.Restore, c.topic.Status.TopicID = nil, c.createKafkaTopic().String()
		c.cluster.Commit(&metadata.ConfigRecord{
			ResourceType: metadata.ResourceTopic, ResourceName: "shop.orders", Name: mirrorlink.ConfigName,
			Value: new(mirrorlink.Link{Mirror: "from-east", State: state}.String()),
		})
		c.topic.Status.Partitions = 3
		c.topic.Status.Conditions = []metav1.Condition{{Type: hwv1alpha1.TopicReady, Status: metav1.ConditionTrue}}
		next := status(c.observe(), rejection{}, topicadmin.Outcome{}, rejection{}, metav1.NewTime(time.Unix(9000, 0)))
		got := meta.FindStatusCondition(next.Conditions, hwv1alpha1.TopicReady)
		if got.Status != metav1.ConditionTrue || got.Reason != want || strings.Contains(got.Message, "from-east") != state.ReadOnly() {
			t.Errorf("in %s: got %+v", state, got)
		}
		c.topic.Status = next
		if reason, message := (observed{t: c.topic}).readyReason(); reason != want || message != got.Message {
			t.Errorf("in %s, without the metadata: got %s: %s", state, reason, message)
		}
	}
}
