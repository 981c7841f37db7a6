package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/test/history"
)

// addOutputs records a copy of op for each pipeline, with that pipeline's share of the records.
func (p *pipelines) addOutputs(op history.PipelineOp, records []*kgo.Record) {
	outputs := map[string][]history.Output{}
	for _, r := range records {
		if r.Attrs.IsControl() {
			continue
		}
		var name string
		var o history.Output
		_, err := fmt.Sscanf(string(r.Value), outputFormat, &name, &o.Txn, &o.Input)
		if err != nil || !slices.ContainsFunc(p.all, func(one *pipeline) bool { return one.name == name }) {
			p.clients.record.complain("%s-%d has %q at offset %d, which no pipeline wrote", r.Topic, r.Partition, r.Value, r.Offset)
		}
		outputs[name] = append(outputs[name], o)
	}
	for _, one := range p.all {
		if op.Outputs = outputs[one.name]; len(op.Outputs) > 0 || op.Kind == history.TableRead {
			one.add(op)
		}
	}
}

// readLog follows the log with a read_committed consumer.
func (p *pipelines) readLog(ctx context.Context) {
	defer p.reader.Close()
	for ctx.Err() == nil {
		p.reader.PollFetches(ctx).EachPartition(func(f kgo.FetchTopicPartition) {
			p.clients.complainOfLoss("the consumer of "+logTopic, f.Err)
			if n := len(f.Records); n > 0 {
				p.addOutputs(history.PipelineOp{Kind: history.LogRead, Partition: f.Partition}, f.Records)
				p.read[f.Partition].Store(f.Records[n-1].Offset + 1)
			}
		})
	}
}

// fallBehind repeatedly pauses the consumer on the log's last partition until the leader has dropped its next records, so that
// it gets them and their aborted transactions from the bucket. On the other partitions it stays close to the open transactions.
func (p *pipelines) fallBehind(ctx context.Context) {
	const following, maxPause = 10 * time.Second, 30 * time.Second
	lagging := topicPartition{logTopic, pipelinePartitions - 1}
	paused := map[string][]int32{logTopic: {lagging.index}}
	for rest(ctx, following) {
		p.reader.PauseFetchPartitions(paused)
		for until := time.Now().Add(maxPause); time.Now().Before(until) && rest(ctx, time.Second); {
			_, leader, err := p.tieredLeader(ctx, lagging)
			if err == nil && int64(leader.Tier.LocalStartOffset) > p.read[lagging.index].Load() {
				p.fellBehind.Add(1)
				break
			}
		}
		p.reader.ResumeFetchPartitions(paused)
	}
}

// readTables reads one replica of the table after another, skipping those that a fault makes unreadable.
func (p *pipelines) readTables(ctx context.Context) {
	for i := int32(0); rest(ctx, 2*time.Second); i++ {
		replicas, _ := p.audit.replicasOf(topicPartition{tableTopic, i % pipelinePartitions})
		for _, r := range replicas {
			_ = p.readTable(ctx, r, 0)
		}
	}
}

// readFinalTables requires every replica of the table to serve all records.
func (p *pipelines) readFinalTables(ctx context.Context) error {
	ends, err := p.stableEnds(ctx)
	if err != nil {
		return err
	}
	for _, partition := range partitionsOf(tableTopic, pipelinePartitions) {
		replicas, err := p.audit.replicasOf(partition)
		if err != nil {
			return err
		}
		for _, r := range replicas {
			if err := p.readTable(ctx, r, ends[partition]); err != nil {
				return fmt.Errorf("%s on node %d: %w", partition, r.node, err)
			}
		}
	}
	return nil
}

// readTable records what a replica serves up to its last stable offset, which must be at least minEnd.
func (p *pipelines) readTable(ctx context.Context, r replica, minEnd int64) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	bounds, err := p.clients.fetchReplica(ctx, r, 0, readCommitted, 0)
	if err != nil {
		return err
	}
	if bounds.LastStableOffset < minEnd {
		return fmt.Errorf("the last stable offset is %d, want %d", bounds.LastStableOffset, minEnd)
	}
	records, err := p.clients.readReplica(ctx, r, 0, bounds.LastStableOffset, readCommitted)
	if err == nil {
		p.addOutputs(history.PipelineOp{Kind: history.TableRead, Partition: r.index, Replica: fmt.Sprint("node ", r.node)}, records)
	}
	return err
}

// stableEnds returns the high watermarks of the outputs, or an error if a transaction is open.
func (p *pipelines) stableEnds(ctx context.Context) (map[topicPartition]int64, error) {
	admin := kadm.NewClient(p.clients.admin)
	stable, stableErr := admin.ListCommittedOffsets(ctx, logTopic, tableTopic)
	latest, latestErr := admin.ListEndOffsets(ctx, logTopic, tableTopic)
	if err := errors.Join(stableErr, latestErr, stable.Error(), latest.Error()); err != nil {
		return nil, err
	}
	ends := map[topicPartition]int64{}
	for _, of := range slices.Concat(partitionsOf(logTopic, pipelinePartitions), partitionsOf(tableTopic, pipelinePartitions)) {
		end, listed := latest.Lookup(of.topic, of.index)
		if lso, _ := stable.Lookup(of.topic, of.index); !listed || lso.Offset != end.Offset {
			return nil, fmt.Errorf("%s has the last stable offset %d and the high watermark %d", of, lso.Offset, end.Offset)
		}
		ends[of] = end.Offset
	}
	return ends, nil
}

// drained returns nil if no transaction is open, and the consumer is at the end of the log.
func (p *pipelines) drained(ctx context.Context) error {
	ends, err := p.stableEnds(ctx)
	if err != nil {
		return err
	}
	for _, of := range partitionsOf(logTopic, pipelinePartitions) {
		if at := p.read[of.index].Load(); at < ends[of] {
			return fmt.Errorf("the consumer of %s is at offset %d of %d", of, at, ends[of])
		}
	}
	return nil
}

// readOffsets records the group's stable offsets, and returns an error unless it has read all.
func (p *pipeline) readOffsets(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	p.add(history.PipelineOp{Kind: history.OffsetsRequested})
	topic := kmsg.OffsetFetchRequestGroupTopic{Topic: inputTopic}
	for index := range int32(pipelinePartitions) {
		topic.Partitions = append(topic.Partitions, index)
	}
	request := kmsg.NewPtrOffsetFetchRequest()
	request.RequireStable = true
	request.Groups = []kmsg.OffsetFetchRequestGroup{{Group: p.name, MemberEpoch: -1, Topics: []kmsg.OffsetFetchRequestGroupTopic{topic}}}
	response, err := request.RequestWith(ctx, p.admin)
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(response.Groups[0].ErrorCode); err != nil {
		return err
	}
	for _, fetched := range response.Groups[0].Topics[0].Partitions {
		if fetched.ErrorCode != 0 {
			err = kerr.ErrorForCode(fetched.ErrorCode)
			continue
		}
		op := history.PipelineOp{Kind: history.OffsetRead, Partition: fetched.Partition, Offset: fetched.Offset}
		if fetched.Metadata != nil {
			op.Txn, _ = strconv.ParseUint(*fetched.Metadata, 10, 64) // garbled metadata becomes 0, which no transaction has
		}
		p.add(op)
	}
	return err
}
