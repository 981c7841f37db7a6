package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/test/nodes"
	"github.com/highwater-io/highwater/test/workload"
)

var readCommitted = kgo.FetchIsolationLevel(kgo.ReadCommitted())

// readPartition returns the records and the transaction markers.
func readPartition(ctx context.Context, seeds []string, topic string, partition int32, options ...kgo.Opt) ([]*kgo.Record, error) {
	return workload.ReadPartition(ctx, topic, partition, append(options, kgo.SeedBrokers(seeds...), kgo.KeepControlRecords())...)
}

// describe has everything about a record but its leader epoch.
func describe(r *kgo.Record) string {
	return fmt.Sprintf("offset %d of partition %d at %d: %q=%q (null: %t) %q by producer %d/%d, control: %t",
		r.Offset, r.Partition, r.Timestamp.UnixMilli(), r.Key, r.Value, r.Value == nil, r.Headers, r.ProducerID, r.ProducerEpoch, r.Attrs.IsControl())
}

// compareTopic compares what both isolation levels read, and returns the number of equal records.
func compareTopic(ctx context.Context, source, copied []string, topic string) (equal int, err error) {
	for partition := range int32(partitions) {
		for level, options := range [][]kgo.Opt{nil, {readCommitted}} {
			theirs, sourceErr := readPartition(ctx, source, topic, partition, options...)
			ours, err := readPartition(ctx, copied, topic, partition, options...)
			if err = errors.Join(sourceErr, err); err != nil {
				return 0, err
			}
			n, err := compareRecords(theirs, ours, topic == compacted)
			if err != nil {
				return 0, fmt.Errorf("%s-%d at isolation level %d: %w", topic, partition, level, err)
			} else if level == 0 {
				equal += n
			}
		}
	}
	return equal, nil
}

// compareRecords lets each side of a compacted topic lack a record that a later one has replaced, since they compact on their own.
func compareRecords(source, copied []*kgo.Record, compacts bool) (equal int, err error) {
	var byOffset [2]map[int64]*kgo.Record
	latest := map[string]int64{}
	for side, records := range [][]*kgo.Record{source, copied} {
		byOffset[side] = map[int64]*kgo.Record{}
		for _, r := range records {
			byOffset[side][r.Offset], latest[string(r.Key)] = r, max(latest[string(r.Key)], r.Offset)
		}
	}
	for _, r := range slices.Concat(source, copied) {
		switch theirs, ours := byOffset[0][r.Offset], byOffset[1][r.Offset]; {
		case theirs != nil && ours != nil && describe(theirs) != describe(ours):
			return 0, fmt.Errorf("the source has %s, but the copy has %s", describe(theirs), describe(ours))
		case (theirs == nil || ours == nil) && (!compacts || r.Offset == latest[string(r.Key)]):
			return 0, fmt.Errorf("only one side has %s; in Kafka: %t", describe(r), theirs != nil)
		case r == theirs && ours != nil:
			equal++
		}
	}
	if equal == 0 {
		return 0, errors.New("there is no record to compare")
	}
	return equal, nil
}

// group is a consumer group that reads committed records.
type group struct {
	id, topic string
	// received has the records whose offsets it has committed.
	received []string
}

// read joins the group, reads so many records, commits them and leaves.
func (g *group) read(ctx context.Context, seeds []string, count int) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	client, err := kgo.NewClient(append(workload.Member{Group: g.id, Topic: g.topic}.Options(), kgo.SeedBrokers(seeds...), readCommitted)...)
	if err != nil {
		return err
	}
	defer client.Close()
	var records []*kgo.Record
	for len(records) < count {
		fetches := client.PollRecords(ctx, count-len(records))
		if ctx.Err() != nil {
			return fmt.Errorf("group %s received %d of %d records: %w", g.id, len(records), count, ctx.Err())
		}
		records = append(records, fetches.Records()...)
	}
	for _, r := range records {
		g.received = append(g.received, describe(r))
	}
	return nodes.WaitFor(ctx, patience, func(ctx context.Context) error { return client.CommitRecords(ctx, records...) })
}

// finish reads the rest from the copy. The group must then have received each of the source's committed records once.
func (g *group) finish(ctx context.Context, source, copied []string) error {
	times := map[string]int{}
	for partition := range int32(partitions) {
		records, err := readPartition(ctx, source, g.topic, partition, readCommitted)
		if err != nil {
			return err
		}
		for _, r := range records {
			if !r.Attrs.IsControl() {
				times[describe(r)] = 0
			}
		}
	}
	if len(times) <= len(g.received) {
		return fmt.Errorf("group %s does not lag", g.id)
	}
	if err := g.read(ctx, copied, len(times)-len(g.received)); err != nil {
		return err
	}
	for _, record := range g.received {
		times[record]++
	}
	for _, record := range slices.Sorted(maps.Keys(times)) {
		if times[record] != 1 {
			return fmt.Errorf("group %s received %s %d times", g.id, record, times[record])
		}
	}
	return nil
}
