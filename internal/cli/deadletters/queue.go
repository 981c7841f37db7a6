package deadletters

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"k8s.io/utils/ptr"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/partitionstate"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
)

// queue is a share group with its dead-letter topic and its archives.
type queue struct {
	reader
	name string
	// scan sets progress and unlisted, and topic unless the user has. topic stays empty if the queue has none.
	topic    string
	progress progress
	unlisted []Unlisted
	// resumable means that the same command selects only the letters that a redrive has not sent.
	resumable bool
}

// progressGroup starts with the queue's name, so that a tenant's prefix covers it.
func (q *queue) progressGroup() string { return q.name + ".redrive" }

// scan returns the queue's archived records and dead letters, or only the latter if the user has named a topic. It may omit
// redriven ones unless all is set.
func (q *queue) scan(ctx context.Context, all bool) (archived []Letter, err error) {
	if q.topic == "" {
		if q.topic, err = q.configuredTopic(ctx); err != nil {
			return nil, err
		}
		if archived, err = q.scanArchives(ctx); err != nil || q.topic == "" {
			return archived, err
		}
	}
	letters, err := q.scanTopic(ctx, all)
	return append(letters, archived...), err
}

// scanTopic returns the letters up to the current end of the dead-letter topic.
func (q *queue) scanTopic(ctx context.Context, all bool) (letters []Letter, err error) {
	starts, ends, err := q.open(ctx)
	if err != nil {
		return nil, err
	}
	lastLetters, err := q.lookUp(ctx, q.progress.lastLetters(q.topic))
	if err != nil {
		return nil, err
	}
	q.progress.dropDiverged(lastLetters)
	c, byPartition := cursors{}, map[int32][]Letter{}
	for index, start := range starts {
		if !all {
			start = max(start, q.progress[index].first())
		}
		if start < ends[index] {
			c[partitionstate.Key{Topic: q.topic, Index: index}] = start
		}
	}
	err = q.read(ctx, c, scanBytes, func(key partitionstate.Key, records []*kgo.Record, next int64) {
		for _, record := range records {
			if l, _, ok := parse(record, q.name); ok && record.Offset < ends[key.Index] {
				l.Redriven = q.progress[key.Index].contains(record.Offset)
				byPartition[key.Index] = append(byPartition[key.Index], l)
			}
		}
		if c[key] = next; next >= ends[key.Index] {
			delete(c, key)
		}
	})
	for _, found := range byPartition {
		delimit(found)
		letters = append(letters, found...)
	}
	return letters, err
}

// open loads the progress, and returns the bounds of the dead-letter topic's partitions.
func (q *queue) open(ctx context.Context) (starts, ends map[int32]int64, err error) {
	ctx, cancel := q.WithTimeout(ctx)
	defer cancel()
	admin := kadm.NewClient(q.client)
	metadata, err := admin.Metadata(ctx, q.topic)
	switch err = cmp.Or(err, metadata.Topics.Error()); {
	case session.DeniedResource(err) != "":
		return nil, nil, q.cluster.MissingACL(hwv1alpha1.OperationRead, hwv1alpha1.ResourceTopic, q.topic)
	case errors.Is(err, kerr.UnknownTopicOrPartition):
		return nil, nil, fmt.Errorf("the dead-letter topic %s does not exist; create it with a Topic object, or pass another with --from-topic", q.topic)
	case err != nil:
		return nil, nil, fmt.Errorf("read the metadata of topic %s: %w", q.topic, err)
	}
	// The progress is read first, so that it is not beyond the ends.
	var committed kadm.OffsetResponses
	if err := session.AwaitCoordinator(ctx, func() error {
		committed, err = admin.FetchOffsets(ctx, q.progressGroup())
		return cmp.Or(err, committed.Error())
	}); err != nil {
		return nil, nil, q.explainProgress("read", err)
	}
	first, startsErr := session.ListOffsets(ctx, q.client, metadata.Topics.TopicsSet(), session.LogStart)
	last, endsErr := session.ListOffsets(ctx, q.client, metadata.Topics.TopicsSet(), session.LogEnd)
	if err := cmp.Or(startsErr, endsErr); err != nil {
		return nil, nil, fmt.Errorf("read the dead-letter topic %s: %w\nFor the cause, run: %s", q.topic, err, q.Suggest("status"))
	}
	q.progress = progress{}
	for index, o := range committed[q.topic] {
		q.progress[index] = decodeSettled(o.At, o.Metadata, last[q.topic][index])
	}
	return first[q.topic], last[q.topic], nil
}

// configuredTopic returns "" if the group has no dead-letter topic.
func (q *queue) configuredTopic(ctx context.Context) (string, error) {
	ctx, cancel := q.WithTimeout(ctx)
	defer cancel()
	request := kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: q.name, ConfigNames: []string{brokerconfig.DeadLetterTopic},
	}}}
	response, err := request.RequestWith(ctx, q.client)
	var topic string
	for i := 0; err == nil && i < len(response.Resources); i++ {
		err = kerr.ErrorForCode(response.Resources[i].ErrorCode)
		for _, config := range response.Resources[i].Configs {
			topic = strings.TrimSpace(ptr.Deref(config.Value, ""))
		}
	}
	switch {
	case session.DeniedResource(err) != "":
		return "", fmt.Errorf("%w\nOr name the dead-letter topic with --from-topic",
			q.cluster.MissingACL(hwv1alpha1.OperationDescribeConfigs, hwv1alpha1.ResourceGroup, q.name))
	case err != nil:
		return "", fmt.Errorf("read the configs of group %q: %w", q.name, err)
	}
	return topic, nil
}

// progressRetention replaces offsets.retention.minutes, after which redriven letters would be offered again. The offsets
// still end with their topic, and lose this retention when a Mirror copies them or their deleted topic is restored.
const progressRetention = 100 * 365 * 24 * time.Hour

// withRetention limits a client to the versions of OffsetCommit that have a retention time.
func withRetention() kgo.Opt {
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.OffsetCommit.Int16(), 4)
	return kgo.MaxVersions(versions)
}

// markRedriven stores that letters have been sent. The client needs withRetention.
func (q *queue) markRedriven(ctx context.Context, client *kgo.Client, sent []Letter) error {
	changed, err := q.progress.after(sent)
	if err == nil {
		err = q.commit(ctx, client, changed)
	}
	archived := slices.DeleteFunc(slices.Clone(sent), func(l Letter) bool { return !l.isArchived() })
	if len(archived) > 0 {
		err = errors.Join(err, q.removeRedriven(ctx, archived))
	}
	return err
}

// checkMarking changes nothing, but fails if the client may not mark the letters as redriven.
func (q *queue) checkMarking(ctx context.Context, client *kgo.Client, letters []Letter) (err error) {
	if i := slices.IndexFunc(letters, func(l Letter) bool { return !l.isArchived() }); i >= 0 {
		index := letters[i].ID.Partition
		err = q.commit(ctx, client, progress{index: q.progress[index]})
	}
	if err == nil && slices.ContainsFunc(letters, Letter.isArchived) {
		err = q.removeRedriven(ctx, nil)
	}
	return err
}

// commit stores some partitions of the progress. The client needs withRetention.
func (q *queue) commit(ctx context.Context, client *kgo.Client, changed progress) error {
	request, topic := kmsg.NewPtrOffsetCommitRequest(), kmsg.OffsetCommitRequestTopic{Topic: q.topic}
	for index, s := range changed {
		offset, metadata := s.encode()
		topic.Partitions = append(topic.Partitions, kmsg.OffsetCommitRequestTopicPartition{Partition: index, Offset: offset, Metadata: &metadata})
		q.progress[index] = s
	}
	if len(changed) == 0 {
		return nil
	}
	request.Group, request.RetentionTimeMillis = q.progressGroup(), progressRetention.Milliseconds()
	request.Topics = []kmsg.OffsetCommitRequestTopic{topic}
	ctx, cancel := q.WithTimeout(ctx)
	defer cancel()
	return q.explainProgress("store", session.AwaitCoordinator(ctx, func() error {
		response, err := request.RequestWith(ctx, client)
		for i := 0; err == nil && i < len(response.Topics); i++ {
			for _, p := range response.Topics[i].Partitions {
				err = cmp.Or(err, kerr.ErrorForCode(p.ErrorCode))
			}
		}
		return err
	}))
}

func (q *queue) explainProgress(verb string, err error) error {
	switch {
	case err == nil:
		return nil
	case session.DeniedResource(err) == hwv1alpha1.ResourceGroup:
		err = q.cluster.MissingACL(hwv1alpha1.OperationRead, hwv1alpha1.ResourceGroup, q.progressGroup())
	case errors.Is(err, kerr.UnknownMemberID), errors.Is(err, kerr.GroupIDNotFound):
		err = fmt.Errorf("an application uses the group %q; give that another name", q.progressGroup())
	}
	return fmt.Errorf("%s which letters are redriven: %w", verb, err)
}
