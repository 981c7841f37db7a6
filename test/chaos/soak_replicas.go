package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/test/history"
)

// readReplicas checks one replica after another, skipping those that a fault makes unreadable.
func (l *logs) readReplicas(ctx context.Context) {
	for i := 0; rest(ctx, 500*time.Millisecond); i++ {
		replicas, _ := l.audit.replicasOf(l.partitions[i%len(l.partitions)])
		for _, r := range replicas {
			_, _ = l.checkReplica(ctx, r)
		}
	}
}

// checkCompacted returns nil if a replica has the records below end, and no value that one of them has replaced.
//
// Retention alone can satisfy that, so a replica of a compacted topic must also lack a record between end and its high
// watermark, above its log start. If it has been in sync since end was sent, only its own cleaner can have removed that.
func (l *logs) checkCompacted(ctx context.Context, r replica, end int64) error {
	snapshot, err := l.checkReplica(ctx, r)
	if err != nil {
		return err
	}
	var uncompacted int
	l.clients.record.stream(r.topicPartition, func(s *history.Stream) { uncompacted = s.Uncompacted(snapshot, end) })
	switch {
	case snapshot.HighWatermark < end || uncompacted > 0:
		err = fmt.Errorf("the high watermark is %d, and %d values remain that records below offset %d have replaced", snapshot.HighWatermark, uncompacted, end)
	case l.configs[r.topic].Compact && snapshot.Compacted(end) == 0:
		err = fmt.Errorf("compaction has removed no record from offset %d to %d", max(end, snapshot.LogStart), snapshot.HighWatermark)
	default:
		return nil
	}
	rest(ctx, time.Second) // reading a replica is too expensive to repeat immediately
	return err
}

// checkReplica reads a replica and checks it against the partition's stream.
//
// A read takes several fetches, between which compaction can remove a value and then its tombstone. Records only ever
// disappear, so 2 equal reads show the replica as it was at an instant between them.
func (l *logs) checkReplica(ctx context.Context, r replica) (history.Snapshot, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	_, acked := l.progress(r.topicPartition)
	bounds, err := l.clients.fetchReplica(ctx, r, acked, readUncommitted, 0)
	if err != nil {
		return history.Snapshot{}, err
	}
	snapshot := history.Snapshot{Replica: fmt.Sprint("node ", r.node), LogStart: bounds.LogStartOffset, HighWatermark: bounds.HighWatermark}
	if l.configs[r.topic].RemoteStorage {
		state, err := l.tieredState(ctx, r)
		if err != nil {
			return snapshot, err
		}
		if state.Role != nodeapi.RoleLeader { // Only the leader reads the bucket.
			snapshot.LocalStart = int64(state.Tier.LocalStartOffset)
		}
	}
	from := max(snapshot.LogStart, snapshot.LocalStart)
	if snapshot.Records, err = l.readRange(ctx, r, from, snapshot.HighWatermark); err != nil {
		return snapshot, err
	}
	again, err := l.readRange(ctx, r, from, snapshot.HighWatermark)
	if err != nil || !slices.Equal(again, snapshot.Records) {
		return snapshot, errors.Join(errors.New("the replica changed during the read"), err)
	}
	snapshot.End = l.clients.record.now()
	l.clients.record.stream(r.topicPartition, func(s *history.Stream) { s.CheckSnapshot(snapshot) })
	l.snapshots.Add(1)
	return snapshot, nil
}

func (l *logs) readRange(ctx context.Context, r replica, from, to int64) (keyed []history.KeyedRecord, _ error) {
	records, err := l.clients.readReplica(ctx, r, from, to, readUncommitted)
	for _, record := range records {
		key, _ := strconv.ParseUint(string(record.Key), 10, 64) // a garbled key becomes 0, which no record has
		keyed = append(keyed, history.KeyedRecord{Record: read(record), Key: key})
	}
	return keyed, err
}
