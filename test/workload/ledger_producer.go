package workload

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/batch"
)

// TransactionProtocol is a transaction protocol.
type TransactionProtocol string

// The original protocol, and that of KIP-890, which needs transaction.version 2.
const (
	TV1 TransactionProtocol = "TV1"
	TV2 TransactionProtocol = "TV2"
)

// TransactionalProducer is a transactional client. Each transaction writes one record to each partition, and an offset to the group.
type TransactionalProducer struct {
	ID, Group string
	ledger    *Ledger
	protocol  TransactionProtocol
	timeout   time.Duration

	producerID int64
	epoch      int16
	sequence   int32
	// begun counts transactions, and is the offset that each commits. offset is that of the last committed one, or -1.
	begun, offset int64
	open          *transaction
}

type transaction struct {
	key          string
	firstOffsets map[LedgerPartition]int64
}

// NewProducer initializes a transactional id. No other producer may use the group.
func (l *Ledger) NewProducer(ctx context.Context, id, group string, protocol TransactionProtocol, timeout time.Duration) (*TransactionalProducer, error) {
	p := &TransactionalProducer{ID: id, Group: group, ledger: l, timeout: timeout, producerID: -1, epoch: -1, offset: -1}
	l.producers = append(l.producers, p)
	return p, p.Use(ctx, protocol)
}

func (p *TransactionalProducer) client() *kgo.Client { return p.ledger.clients[p.protocol] }

// send repeats a request while it fails in a way that clients retry.
func (p *TransactionalProducer) send(ctx context.Context, what string, attempt func(context.Context) (int16, error)) error {
	var fatal error
	err := retry.Until(ctx, func(ctx context.Context) error {
		code, err := attempt(ctx)
		if err != nil {
			return err
		}
		if err = kerr.ErrorForCode(code); kerr.IsRetriable(err) || code == kerr.ConcurrentTransactions.Code {
			return err
		}
		fatal = err
		return nil
	})
	if err := errors.Join(err, fatal); err != nil {
		return fmt.Errorf("%s of %s (%s, producer %d, epoch %d): %w", what, p.ID, p.protocol, p.producerID, p.epoch, err)
	}
	return nil
}

// Use selects the protocol between 2 transactions. Like Kafka's client (KAFKA-18227), it takes a new epoch for that.
func (p *TransactionalProducer) Use(ctx context.Context, protocol TransactionProtocol) error {
	p.protocol = protocol
	return p.send(ctx, "InitProducerId", func(ctx context.Context) (int16, error) {
		resp, err := (&kmsg.InitProducerIDRequest{
			TransactionalID: &p.ID, TransactionTimeoutMillis: int32(p.timeout.Milliseconds()), ProducerID: p.producerID, ProducerEpoch: p.epoch,
		}).RequestWith(ctx, p.client())
		if err != nil {
			return 0, err
		}
		if resp.ErrorCode == 0 {
			p.producerID, p.epoch, p.sequence = resp.ProducerID, resp.ProducerEpoch, 0
		}
		return resp.ErrorCode, nil
	})
}

// Begin writes a transaction and leaves it open.
func (p *TransactionalProducer) Begin(ctx context.Context) error {
	p.begun++
	p.open = &transaction{key: fmt.Sprint(p.ID, " ", p.begun), firstOffsets: map[LedgerPartition]int64{}}
	for _, at := range p.ledger.partitions {
		if err := p.write(ctx, at); err != nil {
			return err
		}
	}
	p.sequence++
	return p.writeOffset(ctx)
}

func (p *TransactionalProducer) write(ctx context.Context, at LedgerPartition) error {
	if p.protocol == TV1 {
		if err := p.send(ctx, "AddPartitionsToTxn", func(ctx context.Context) (int16, error) {
			resp, err := (&kmsg.AddPartitionsToTxnRequest{
				TransactionalID: p.ID, ProducerID: p.producerID, ProducerEpoch: p.epoch,
				Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: at.Topic, Partitions: []int32{at.Index}}},
			}).RequestWith(ctx, p.client())
			if err != nil {
				return 0, err
			}
			return resp.Topics[0].Partitions[0].ErrorCode, nil
		}); err != nil {
			return err
		}
	}
	key := []byte(p.open.key)
	records := batch.NewBuilder(0, -1, time.Now().UnixMilli()).Producer(p.producerID, p.epoch, p.sequence).Transactional().Append(key, key).Build()
	return p.send(ctx, fmt.Sprint("Produce to ", at), func(ctx context.Context) (int16, error) {
		topics, err := p.ledger.admin().ListTopics(ctx, at.Topic)
		if err != nil {
			return 0, err
		}
		resp, err := (&kmsg.ProduceRequest{
			TransactionID: &p.ID, Acks: -1, TimeoutMillis: 10_000,
			Topics: []kmsg.ProduceRequestTopic{{Topic: at.Topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: at.Index, Records: records}}}},
		}).RequestWith(ctx, p.client().Broker(int(topics[at.Topic].Partitions[at.Index].Leader)))
		if err != nil {
			return 0, err
		}
		p.open.firstOffsets[at] = resp.Topics[0].Partitions[0].BaseOffset
		return resp.Topics[0].Partitions[0].ErrorCode, nil
	})
}

func (p *TransactionalProducer) writeOffset(ctx context.Context) error {
	if p.protocol == TV1 {
		if err := p.send(ctx, "AddOffsetsToTxn", func(ctx context.Context) (int16, error) {
			resp, err := (&kmsg.AddOffsetsToTxnRequest{TransactionalID: p.ID, ProducerID: p.producerID, ProducerEpoch: p.epoch, Group: p.Group}).RequestWith(ctx, p.client())
			if err != nil {
				return 0, err
			}
			return resp.ErrorCode, nil
		}); err != nil {
			return err
		}
	}
	at := p.ledger.partitions[0]
	return p.send(ctx, "TxnOffsetCommit", func(ctx context.Context) (int16, error) {
		resp, err := (&kmsg.TxnOffsetCommitRequest{
			TransactionalID: p.ID, ProducerID: p.producerID, ProducerEpoch: p.epoch, Group: p.Group, Generation: -1,
			Topics: []kmsg.TxnOffsetCommitRequestTopic{{
				Topic: at.Topic, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Partition: at.Index, Offset: p.begun, LeaderEpoch: -1}},
			}},
		}).RequestWith(ctx, p.client())
		if err != nil {
			return 0, err
		}
		return resp.Topics[0].Partitions[0].ErrorCode, nil
	})
}

// End commits or aborts the open transaction. It does not wait for the markers.
func (p *TransactionalProducer) End(ctx context.Context, commit bool) error {
	if err := p.send(ctx, "EndTxn", func(ctx context.Context) (int16, error) {
		resp, err := (&kmsg.EndTxnRequest{TransactionalID: p.ID, ProducerID: p.producerID, ProducerEpoch: p.epoch, Commit: commit}).RequestWith(ctx, p.client())
		if err != nil {
			return 0, err
		}
		if resp.ErrorCode == 0 && p.protocol == TV2 {
			p.producerID, p.epoch, p.sequence = resp.ProducerID, resp.ProducerEpoch, 0
		}
		return resp.ErrorCode, nil
	}); err != nil {
		return err
	}
	if commit {
		p.ledger.mu.Lock()
		defer p.ledger.mu.Unlock()
		p.ledger.committed[p.open.key], p.offset = true, p.begun
	}
	p.open = nil
	return nil
}

// Run writes a whole transaction.
func (p *TransactionalProducer) Run(ctx context.Context, commit bool) error {
	if err := p.Begin(ctx); err != nil {
		return err
	}
	return p.End(ctx, commit)
}

// AwaitTimeout waits until the coordinator has aborted the open transaction, and checks that the producer can no longer commit it.
func (p *TransactionalProducer) AwaitTimeout(ctx context.Context) error {
	if err := retry.Until(ctx, func(ctx context.Context) error {
		described, err := p.ledger.admin().DescribeTransactions(ctx, p.ID)
		if d := described[p.ID]; err == nil && d.State != "CompleteAbort" {
			err = fmt.Errorf("%s has not timed out: %+v", p.ID, d)
		}
		return err
	}); err != nil {
		return err
	}
	switch err := p.End(ctx, true); {
	case err == nil:
		return fmt.Errorf("%s committed a transaction after its timeout", p.ID)
	case !errors.Is(err, kerr.ProducerFenced) && !errors.Is(err, kerr.InvalidTxnState):
		return err
	}
	p.open = nil
	return nil
}

// checkOffset checks the group's committed offset, and that it is unstable exactly while a transaction is open.
func (p *TransactionalProducer) checkOffset(ctx context.Context) error {
	at := p.ledger.partitions[0]
	for _, stable := range []bool{false, true} {
		resp, err := (&kmsg.OffsetFetchRequest{RequireStable: stable, Groups: []kmsg.OffsetFetchRequestGroup{{
			Group: p.Group, MemberEpoch: -1, Topics: []kmsg.OffsetFetchRequestGroupTopic{{Topic: at.Topic, Partitions: []int32{at.Index}}},
		}}}).RequestWith(ctx, p.ledger.clients[TV1])
		if err != nil {
			return err
		}
		offset, code := p.offset, int16(0)
		if stable && p.open != nil {
			offset, code = -1, kerr.UnstableOffsetCommit.Code
		}
		g := resp.Groups[0]
		if len(g.Topics) != 1 || g.Topics[0].Partitions[0].Offset != offset || g.Topics[0].Partitions[0].ErrorCode != code {
			return fmt.Errorf("OffsetFetch with RequireStable=%t returned %+v, want offset %d and error code %d", stable, g, offset, code)
		}
	}
	return nil
}
