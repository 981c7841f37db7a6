package records

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/cli/session"
)

// plan returns the offsets that the flags select, up to the current end of each partition.
func (c *consumer) plan(ctx context.Context) (spans, error) {
	t := c.topic
	partitions, err := t.partitions(ctx, c.partition)
	if err != nil {
		return nil, err
	}
	if c.partition != unset {
		partitions = kadm.PartitionDetails{c.partition: partitions[c.partition]}
	}
	if c.offset != unset && len(partitions) > 1 {
		return nil, session.Usagef("topic %s has %d partitions, so --offset needs --partition", t.name, len(partitions))
	}
	for _, p := range partitions.Sorted() {
		if p.Leader < 0 {
			return nil, fmt.Errorf("partition %s-%d has no leader; --partition reads another one\n%s", t.name, p.Partition, t.statusHint())
		}
	}
	ctx, cancel := t.session.WithTimeout(ctx)
	defer cancel()
	committed, err := c.committedOffsets(ctx)
	if err != nil {
		return nil, err
	}
	// These also fail for partitions that are not selected.
	starts, startsErr := t.admin.ListStartOffsets(ctx, t.name)
	ends, endsErr := t.admin.ListEndOffsets(ctx, t.name)
	selected, floors := spans{}, map[int32]int64{}
	for _, p := range partitions.Sorted() {
		start, hasStart := starts.Lookup(t.name, p.Partition)
		end, hasEnd := ends.Lookup(t.name, p.Partition)
		if !hasStart || !hasEnd || start.Err != nil || end.Err != nil {
			cause := cmp.Or(start.Err, end.Err, startsErr, endsErr, error(kerr.UnknownTopicOrPartition))
			return nil, fmt.Errorf("read the offsets of %s-%d: %w\n%s", t.name, p.Partition, cause, t.statusHint())
		}
		position := int64(unset)
		if offset, ok := committed.Lookup(t.name, p.Partition); ok {
			position = offset.At
		}
		if selected[p.Partition], err = c.narrow(span{start.Offset, end.Offset}, position); err != nil {
			return nil, err
		}
		floors[p.Partition] = start.Offset
	}
	if c.isolation == readCommitted {
		if err := c.keepCommitted(ctx, selected, floors); err != nil {
			return nil, err
		}
	}
	return selected, c.keepTimes(ctx, selected)
}

// keepTimes removes from the spans what precedes --from-timestamp, and what --max-lateness rules out.
func (c *consumer) keepTimes(ctx context.Context, selected spans) error {
	if from := c.search.from; !from.IsZero() {
		starts, err := c.offsetsAt(ctx, from.Time, selected)
		if err != nil {
			return err
		}
		for partition, start := range starts {
			selected.advance(partition, start)
		}
	}
	if !c.search.hasLateness {
		return nil
	}
	ends, err := c.offsetsAt(ctx, c.search.to.Add(c.search.lateness), selected)
	before := selected.offsets()
	for partition, end := range ends {
		selected[partition] = span{selected[partition].next, end}
	}
	if skipped := before - selected.offsets(); skipped > 0 {
		fmt.Fprintf(c.topic.session.ErrOut, "Skipping the last %s; omit --max-lateness if a record may be more than %s late.\n", session.Count(skipped, "offset"), c.search.lateness)
	}
	return err
}

// offsetsAt returns the first offset of each partition whose timestamp is not before a time, or else the end of its span.
func (c *consumer) offsetsAt(ctx context.Context, at time.Time, selected spans) (map[int32]int64, error) {
	t, offsets := c.topic, map[int32]int64{}
	listed, err := t.admin.ListOffsetsAfterMilli(ctx, at.UnixMilli(), t.name)
	for _, partition := range selected.open() {
		found, ok := listed.Lookup(t.name, partition)
		if !ok || found.Err != nil || found.Offset < 0 {
			cause := cmp.Or(found.Err, err, error(kerr.OffsetNotAvailable))
			return nil, fmt.Errorf("look up a time in %s-%d: %w\n%s", t.name, partition, cause, t.statusHint())
		}
		offsets[partition] = min(found.Offset, selected[partition].end)
	}
	return offsets, nil
}

// keepCommitted applies committedPart to each span.
func (c *consumer) keepCommitted(ctx context.Context, selected spans, logStarts map[int32]int64) error {
	t := c.topic
	tails := session.Tails(ctx, t.client, map[string]map[int32]int64{t.name: logStarts})[t.name]
	var open []int32
	for _, partition := range slices.Sorted(maps.Keys(selected)) {
		tail, found := tails[partition]
		if !found {
			return fmt.Errorf("read the last stable offset of %s-%d: its leader did not return it\n%s", t.name, partition, t.statusHint())
		}
		if selected[partition] = c.committedPart(selected[partition], logStarts[partition], tail); tail.Stable < tail.HighWatermark {
			open = append(open, partition)
		}
	}
	if len(open) > 0 {
		fmt.Fprintf(t.session.ErrOut, "An open transaction holds back records of %s:%s; --isolation-level=%s prints them.\n", t.name, session.IDs(open), readUncommitted)
	}
	return nil
}

// committedOffsets returns the offsets of --group, which must be empty to accept a commit from outside.
func (c *consumer) committedOffsets(ctx context.Context) (kadm.OffsetResponses, error) {
	if c.group == "" {
		return nil, nil
	}
	var offsets kadm.OffsetResponses
	err := session.AwaitCoordinator(ctx, func() (err error) {
		offsets, err = c.topic.admin.FetchOffsets(ctx, c.group)
		return err
	})
	if err = cmp.Or(err, offsets.Error()); err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return nil, fmt.Errorf("read the offsets of group %q: %w\n%s", c.group, err, c.topic.statusHint())
	}
	if group, found, err := c.findGroup(ctx); err != nil {
		return nil, err
	} else if found && group.State != emptyGroup {
		return nil, fmt.Errorf("group %q has members; add --follow to join them, or omit --group to leave its offsets unchanged", c.group)
	}
	return offsets, nil
}

// skipRemoved advances the spans past markers, aborted records and offsets that compaction or retention removed. The
// client returns nothing for those, so a span that ends in them would never close.
// Any failure leaves the spans for the next attempt.
func (c *consumer) skipRemoved(ctx context.Context, remaining spans) {
	metadata, err := c.topic.admin.Metadata(ctx, c.topic.name)
	if err != nil {
		return
	}
	detail := metadata.Topics[c.topic.name]
	starts, _ := c.topic.admin.ListStartOffsets(ctx, c.topic.name)
	for _, partition := range remaining.open() {
		if start, ok := starts.Lookup(c.topic.name, partition); ok && start.Err == nil {
			remaining.advance(partition, start.Offset)
		}
		if p, ok := detail.Partitions[partition]; ok && p.Leader >= 0 {
			remaining.advance(partition, c.probe(ctx, detail.ID, p, remaining[partition].next))
		}
	}
}

// probe fetches from the leader, and returns the end of the range without records that starts at offset.
func (c *consumer) probe(ctx context.Context, topicID kadm.TopicID, p kadm.PartitionDetail, offset int64) int64 {
	partition := kmsg.NewFetchRequestTopicPartition()
	partition.Partition, partition.FetchOffset, partition.PartitionMaxBytes = p.Partition, offset, probeBytes
	request := kmsg.NewPtrFetchRequest()
	if request.MaxBytes = probeBytes; c.isolation == readCommitted {
		request.IsolationLevel = 1
	}
	request.Topics = []kmsg.FetchRequestTopic{{Topic: p.Topic, TopicID: topicID, Partitions: []kmsg.FetchRequestTopicPartition{partition}}}
	response, err := request.RequestWith(ctx, c.topic.client.Broker(int(p.Leader)))
	if err != nil || len(response.Topics) != 1 || len(response.Topics[0].Partitions) != 1 {
		return offset
	}
	// The local start is read after the fetch, because it only grows.
	isLocal := func() bool {
		starts, _ := c.topic.admin.ListLocalLogStartOffsets(ctx, p.Topic)
		start, found := starts.Lookup(p.Topic, p.Partition)
		return found && start.Err == nil && start.Offset <= offset
	}
	return endOfGap(&response.Topics[0].Partitions[0], offset, c.isolationLevel(), isLocal)
}

// probeBytes holds about 1,000 batches that compaction has emptied.
const probeBytes = 64 << 10

// endOfGap takes an empty response for the end of the log only if the offset is on the leader's volume. A leader also
// responds without records while it loads them from the bucket.
func endOfGap(response *kmsg.FetchResponseTopicPartition, offset int64, isolation kgo.IsolationLevel, isLocal func() bool) int64 {
	fetched, next := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Offset: offset, IsolationLevel: isolation}, response, kgo.DefaultDecompressor(), nil)
	switch {
	case fetched.Err != nil, len(response.RecordBatches) == 0 && !isLocal():
		return offset
	case len(fetched.Records) > 0:
		return fetched.Records[0].Offset
	case len(response.RecordBatches) == 0 && isolation == kgo.ReadCommitted():
		return response.LastStableOffset
	case len(response.RecordBatches) == 0:
		return response.HighWatermark
	}
	return next
}
