package controller

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/kafka/deletedtopic"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/kafka/topicname"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/release"
	"github.com/highwater-io/highwater/pkg/topicconfig"
	"github.com/highwater-io/highwater/pkg/topicconfig/suspension"
)

// forgetInterval is how often the deleted topics are checked for their expiry.
const forgetInterval = time.Second

// keepDeleted adds the records that let the deletion of a topic be undone. A topic that is still being restored is not
// kept, because its backup has more. Neither is one that no single batch could recreate.
func (t *tx) keepDeleted(topic *metadata.Topic) {
	cfg, image := &t.c.cfg, t.c.appended.image
	_, restoring := marks.RestoreOf(image, topic.Name)
	if cfg.Time == nil || !release.DeletedTopics.Enabled(image) || brokerconfig.DeletionGraceOf(image) == 0 ||
		topicname.IsInternal(topic.Name) || restoring || topic.NumPartitions() > cfg.MaxRecords-cfg.MaxRecords/100 {
		return
	}
	deleted, partitions := deletedtopic.Describe(image, topic)
	values, _ := cfg.TopicDefaults.Values(suspension.Flatten(topicconfig.In(image, topic.Name))) // An invalid value counts as unset.
	deleted.Offset, deleted.DeletedAtMs = t.nextOffset(), cfg.Time().Ms
	deleted.Cleanup = deletedtopic.Cleanup{
		Compact: values.Compact, Delete: values.Delete, Tiered: values.RemoteStorage,
		RetentionMs: values.RetentionMs, RetentionBytes: values.RetentionBytes,
		DeleteRetentionMs: values.DeleteRetentionMs, MinCompactionLagMs: values.MinCompactionLagMs,
	}
	deleted.Safeguards = safeguardsOf(image, topic.Name)
	t.add(deleted.Store(partitions)...)
}

// forgetDeleted removes the deleted topics that have expired, after which the brokers delete their replicas.
func (c *Controller) forgetDeleted() []Decision {
	image := c.appended.image
	if c.now < c.nextForget || c.cfg.Time == nil || deletedtopic.Records(image).Len()+deletedtopic.Notes(image).Len() == 0 {
		return nil
	}
	c.nextForget = c.now.Add(forgetInterval)
	t := c.begin()
	var reasons []string
	for _, e := range deletedtopic.Expired(image, c.cfg.Time().PassedMs(), brokerconfig.DeletionGraceOf(image)) {
		if t.room() {
			t.add(e.Removal(image)...)
			reasons = append(reasons, fmt.Sprintf("the deletion of topic %s can no longer be undone, because %s", e.Name, e.Cause))
		}
	}
	for _, r := range deletedtopic.ObsoleteNotes(t.state().image) {
		if t.room() {
			t.add(r)
		}
	}
	if len(t.records) == 0 {
		return nil
	}
	c.nextUnmark = c.now
	d := t.commit(nil)
	d.Reason = strings.Join(reasons, "; ")
	return []Decision{d}
}

// UndoDeletion recreates a deleted topic under its old id, with the replicas that brokers have offered. The caller has
// decided to accept the given losses. It returns ErrRestoreOutdated if the request, its source or the losses differ.
func (c *Controller) UndoDeletion(now ident.Instant, request marks.TopicRestore, id ident.UUID, losses []string) (Decision, error) {
	if !c.active || c.cfg.Time == nil {
		return Decision{}, ErrRestoreOutdated
	}
	c.enter(now)
	defer c.plan()
	image := c.appended.image
	deleted, found := deletedtopic.Select(image, request.TopicSource)
	if !found || deleted.ID != id || !c.awaitsRestore(request) {
		return Decision{}, ErrRestoreOutdated
	}
	plan := deleted.Offered(image)
	if !slices.Equal(plan.Losses(), losses) {
		return Decision{}, ErrRestoreOutdated
	}
	t := c.begin()
	if err := t.recreate(request, deleted, plan); err != nil {
		return Decision{}, fmt.Errorf("%w: %w", ErrTopicMismatch, err)
	}
	request.TopicID, request.Problem = id, marks.RestoreProblem{}
	undo := deletedtopic.Undo{
		Requester: request.Requester, Name: deleted.Name, Offset: deleted.Offset, DeletedAtMs: deleted.DeletedAtMs,
		AtMs: c.cfg.Time().Ms, FirstEpoch: deleted.LeaderEpoch + 1, Losses: losses,
	}
	t.add(marks.StoredPauses(image, id).With(undo.DeletedAtMs, undo.AtMs).Records(id)...)
	t.add(deleted.Removal(image)...)
	t.add(undo.Record(id), request.Record())
	t.add(restoredQuota(image, request)...)
	if len(plan.Incomplete) > 0 {
		t.add(deletedtopic.IncompleteRecord(id))
	}
	if code, why := t.admit(); code != nil {
		return Decision{}, fmt.Errorf("%w: %s", ErrTopicMismatch, why)
	}
	d := t.commit(nil)
	d.Reason = fmt.Sprintf("undid the deletion of topic %s as topic %s", deleted.Name, request.Name)
	return d, nil
}

// recreate adds the records of the topic, its configs and its partitions.
func (t *tx) recreate(request marks.TopicRestore, deleted deletedtopic.Topic, plan deletedtopic.Plan) error {
	c, s := t.c, t.state()
	if topicname.IsInternal(request.Name) {
		return errors.New("only a topic that is not internal can be restored")
	}
	if deleted.Partitions > request.MaxPartitions {
		return fmt.Errorf("it had %d partitions; set partitions to at least that", deleted.Partitions)
	}
	if why := c.checkNewTopic(request.Name, collisions(nil).of(s.image)); why != nil {
		return errors.New(why.message)
	}
	configs, set, why := t.newTopicConfigs(&kmsg.CreateTopicsRequestTopic{Topic: request.Name, Configs: t.restoredConfigs(request, deleted.Safeguards)})
	if why != nil {
		return errors.New(why.message)
	}
	had := deleted.Cleanup
	gets, _ := c.cfg.TopicDefaults.Values(suspension.Flatten(set))
	changes := changesThatLoseRecords(topicconfig.Values{
		Compact: had.Compact, Delete: had.Delete, RetentionMs: had.RetentionMs, RetentionBytes: had.RetentionBytes,
		DeleteRetentionMs: had.DeleteRetentionMs, MinCompactionLagMs: had.MinCompactionLagMs,
	}, gets)
	if had.Tiered && !gets.RemoteStorage { // The replicas lack the older records.
		changes = append(changes, topicconfig.RemoteStorageEnable+"=true")
	}
	if len(changes) > 0 {
		return lossyConfigs(changes)
	}
	var partitions []metadata.Record
	for index, source := range plan.Partitions {
		if len(source.ISR) == 0 {
			placed, why := c.place(s, nil, 1, int(request.ReplicationFactor))
			if why != nil {
				return errors.New(why.message)
			}
			source.Replicas = placed[0]
		}
		r := s.newPartition(ident.TopicPartition{Topic: deleted.ID, Index: int32(index)}, source.Replicas)
		if r == nil {
			return fmt.Errorf("partition %d has no unfenced broker", index)
		}
		if len(source.ISR) > 0 {
			r.ISR = source.ISR
		}
		for i, id := range r.Replicas {
			if source.Corrupt && slices.Contains(r.ISR, id) { // The restore is complete only once one of them is repaired.
				r.Directories[i] = ident.LostDirectory
			}
		}
		if slices.Contains(plan.Incomplete, int32(index)) { // As after an unclean election, the bucket may have more.
			r.ISR = r.ISR[:1]
			r.LeaderRecoveryState = metadata.Recovering
		}
		r.Leader = r.ISR[0]
		r.LeaderEpoch, r.PartitionEpoch = deleted.LeaderEpoch+1, deleted.PartitionEpoch+1
		partitions = append(partitions, r)
	}
	t.add(&metadata.TopicRecord{Name: request.Name, TopicID: deleted.ID})
	for i := range configs {
		t.add(&configs[i])
	}
	t.add(partitions...)
	return nil
}
