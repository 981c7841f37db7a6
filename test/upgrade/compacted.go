package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/test/workload"
)

// The Topic in test/upgrade/secured.
const (
	compactedTopic      = "balances"
	compactedPartitions = 3
)

// compactedRound returns the records that a version writes to a partition. They fill more than 2 segments.
func compactedRound(round int, partition int32) []*kgo.Record {
	var records []*kgo.Record
	add := func(key string, value []byte) {
		records = append(records, &kgo.Record{Topic: compactedTopic, Partition: partition, Key: []byte(key), Value: value})
	}
	add(fmt.Sprint("trimmed-", round), []byte("removed by the next round's DeleteRecords"))
	add(fmt.Sprint("kept-", round), []byte("outlives the next round"))
	add(fmt.Sprint("deleted-", round), []byte("removed by the next round's tombstone"))
	add(fmt.Sprint("deleted-", round-1), nil)
	for i := range 600 {
		add(fmt.Sprint("updated-", i%20), fmt.Appendf(nil, "%d-%d-%s", round, i, strings.Repeat("x", 4<<10)))
	}
	return records
}

// writeCompacted checks what the previous version left in the Topic. It then writes, deletes and compacts records with the running one.
func (u *upgrade) writeCompacted(ctx context.Context) error {
	client, err := u.kafkaClient(ctx, adminUser, kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(64<<10))
	if err != nil {
		return err
	}
	defer client.Close()
	for partition := range int32(compactedPartitions) {
		if _, err := u.verifyCompacted(ctx, partition); err != nil {
			return err
		}
		records := compactedRound(u.rounds, partition)
		if err := client.ProduceSync(ctx, records...).FirstErr(); err != nil {
			return err
		}
		written := append(u.compacted[partition], records...)
		if u.rounds > 0 {
			previousRound := len(written) - 2*len(records)
			written = written[previousRound+1:]
			var start kadm.Offsets
			start.AddOffset(compactedTopic, partition, written[0].Offset, -1)
			deleted, err := kadm.NewClient(client).DeleteRecords(ctx, start)
			if err := errors.Join(err, deleted.Error()); err != nil {
				return fmt.Errorf("delete records of partition %d: %w", partition, err)
			}
		}
		u.compacted[partition] = written
	}
	u.rounds++
	for partition := range int32(compactedPartitions) {
		if err := u.awaitCompaction(ctx, partition); err != nil {
			return err
		}
	}
	return nil
}

// awaitCompaction waits until a replaced value of the last round is gone. Wrong contents end the wait.
func (u *upgrade) awaitCompaction(ctx context.Context, partition int32) error {
	written := u.compacted[partition]
	replaced := written[len(written)-500].Offset
	var wrong error
	err := u.Eventually(ctx, waitTimeout, func(ctx context.Context) error {
		var stored []*kgo.Record
		if stored, wrong = u.verifyCompacted(ctx, partition); slices.ContainsFunc(stored, func(r *kgo.Record) bool { return r.Offset == replaced }) {
			return fmt.Errorf("partition %d still has the replaced value at offset %d", partition, replaced)
		}
		return nil
	})
	return errors.Join(err, wrong)
}

// verifyCompacted returns the records of a partition if they give each key the value that was last written.
func (u *upgrade) verifyCompacted(ctx context.Context, partition int32) ([]*kgo.Record, error) {
	options, err := u.connect(ctx, adminUser)
	if err != nil {
		return nil, err
	}
	stored, err := workload.ReadPartition(ctx, compactedTopic, partition, options...)
	if err != nil {
		return nil, err
	}
	if got, want := lastValues(stored), lastValues(u.compacted[partition]); !maps.Equal(got, want) {
		return nil, fmt.Errorf("partition %d of %s has %.20q, want %.20q", partition, compactedTopic, got, want)
	}
	return stored, nil
}

func lastValues(records []*kgo.Record) map[string]string {
	values := map[string]string{}
	for _, r := range records {
		if r.Value == nil {
			delete(values, string(r.Key))
		} else {
			values[string(r.Key)] = string(r.Value)
		}
	}
	return values
}
