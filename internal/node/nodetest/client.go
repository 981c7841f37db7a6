package nodetest

import (
	"context"
	"encoding/binary"
	"io"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// Send passes a request to a handler. The channel has room for a second response, so that tests can detect one.
func Send(ctx context.Context, t testing.TB, handle func(*wire.Request), body kmsg.Request) chan kmsg.Response {
	answers := make(chan kmsg.Response, 2)
	h := wire.Header{Key: body.Key(), Version: body.GetVersion(), CorrelationID: 1}
	req := wire.NewRequest(ctx, h, body, wire.Anonymous, nil, func(raw []byte, err error) {
		if err != nil {
			t.Errorf("%s: %v", kmsg.NameForKey(body.Key()), err)
			return
		}
		resp := body.ResponseKind()
		resp.SetVersion(body.GetVersion())
		if _, err := wire.ParseResponse(raw, resp); err != nil {
			t.Errorf("the answer to %s: %v", kmsg.NameForKey(body.Key()), err)
		}
		answers <- resp
	})
	req.Listener = wire.External
	handle(req)
	return answers
}

// Send sends a request to the broker's EXTERNAL listener.
func (d *Driver) Send(ctx context.Context, body kmsg.Request) chan kmsg.Response {
	return Send(ctx, d.T, d.API.Handle, body)
}

// Write produces one record with acks=1.
func (d *Driver) Write(topic string, index int32, id ident.UUID, value string) kmsg.ProduceResponseTopicPartition {
	d.T.Helper()
	return d.WriteBatch(topic, index, id, batch.NewBuilder(0, -1, 1000).Append(nil, []byte(value)).Build())
}

// WriteBatch produces one batch with acks=1.
func (d *Driver) WriteBatch(topic string, index int32, id ident.UUID, records []byte) kmsg.ProduceResponseTopicPartition {
	d.T.Helper()
	req := kmsg.NewPtrProduceRequest()
	req.Version, req.Acks, req.TimeoutMillis = 12, 1, 10_000
	t := kmsg.NewProduceRequestTopic()
	t.Topic, t.TopicID = topic, id
	p := kmsg.NewProduceRequestTopicPartition()
	p.Partition = index
	p.Records = records
	t.Partitions = append(t.Partitions, p)
	req.Topics = append(req.Topics, t)
	return (<-d.Send(d.T.Context(), req)).(*kmsg.ProduceResponse).Topics[0].Partitions[0]
}

// MustWrite produces one record and fails the test on an error.
func (d *Driver) MustWrite(topic string, index int32, id ident.UUID, value string) {
	d.T.Helper()
	if p := d.Write(topic, index, id, value); p.ErrorCode != 0 {
		d.T.Fatalf("produce to %s-%d: code %d", topic, index, p.ErrorCode)
	}
}

// FetchRequest returns a consumer's fetch of partitions 0 to n-1 at the given offsets.
func FetchRequest(topic ident.UUID, wait time.Duration, minBytes int32, offsets ...int64) *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.Version, req.MaxWaitMillis, req.MinBytes, req.MaxBytes = 16, int32(wait.Milliseconds()), minBytes, 1<<20
	wire.SetFetchReplica(req, -1, -1)
	t := kmsg.NewFetchRequestTopic()
	t.TopicID = topic
	for i, offset := range offsets {
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.FetchOffset, p.CurrentLeaderEpoch, p.PartitionMaxBytes = int32(i), offset, -1, 1<<20
		t.Partitions = append(t.Partitions, p)
	}
	if len(offsets) > 0 {
		req.Topics = append(req.Topics, t)
	}
	return req
}

// DeleteRecords sends DeleteRecords for one partition.
func (d *Driver) DeleteRecords(topic string, index int32, before int64, timeout time.Duration) chan kmsg.DeleteRecordsResponseTopicPartition {
	d.T.Helper()
	req := kmsg.NewPtrDeleteRecordsRequest()
	req.Version, req.TimeoutMillis = 2, int32(timeout.Milliseconds())
	rt := kmsg.NewDeleteRecordsRequestTopic()
	rt.Topic = topic
	rp := kmsg.NewDeleteRecordsRequestTopicPartition()
	rp.Partition, rp.Offset = index, before
	rt.Partitions = append(rt.Partitions, rp)
	req.Topics = append(req.Topics, rt)
	answers := d.Send(d.T.Context(), req)
	out := make(chan kmsg.DeleteRecordsResponseTopicPartition, 1)
	go func() { out <- (<-answers).(*kmsg.DeleteRecordsResponse).Topics[0].Partitions[0] }()
	return out
}

// ListOffsets queries offsets of orders-0 as a consumer.
func (d *Driver) ListOffsets(version int16, timestamps ...int64) []kmsg.ListOffsetsResponseTopicPartition {
	d.T.Helper()
	req := kmsg.NewPtrListOffsetsRequest()
	req.Version, req.ReplicaID = version, -1
	t := kmsg.NewListOffsetsRequestTopic()
	t.Topic = "orders"
	for _, ts := range timestamps {
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.CurrentLeaderEpoch, p.Timestamp = -1, ts
		t.Partitions = append(t.Partitions, p)
	}
	req.Topics = append(req.Topics, t)
	return (<-d.Send(d.T.Context(), req)).(*kmsg.ListOffsetsResponse).Topics[0].Partitions
}

// ExpectOffset checks the offset (-1 for none) and the error that ListOffsets returns for a timestamp.
func (d *Driver) ExpectOffset(ts, offset int64, code *kerr.Error) {
	d.T.Helper()
	want := int16(0)
	if code != nil {
		want = code.Code
	}
	if got := d.ListOffsets(11, ts)[0]; got.ErrorCode != want || got.Offset != offset {
		d.T.Errorf("time %d: code %d, offset %d; want %d, %d", ts, got.ErrorCode, got.Offset, want, offset)
	}
}

// ReadFrame reads one request with its length.
func ReadFrame(from io.Reader) ([]byte, error) {
	frame := make([]byte, 4, 512)
	if _, err := io.ReadFull(from, frame); err != nil {
		return nil, err
	}
	frame = append(frame, make([]byte, binary.BigEndian.Uint32(frame))...)
	_, err := io.ReadFull(from, frame[4:])
	return frame, err
}

// Reassignment returns a request to reassign one partition, or to cancel if no replicas are given.
func Reassignment(topic string, index int32, replicas ...int32) *kmsg.AlterPartitionAssignmentsRequest {
	r := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	t, p := kmsg.NewAlterPartitionAssignmentsRequestTopic(), kmsg.NewAlterPartitionAssignmentsRequestTopicPartition()
	p.Partition, p.Replicas = index, replicas
	t.Topic, t.Partitions = topic, append(t.Partitions, p)
	r.Topics = append(r.Topics, t)
	return r
}
