package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/test/nodes"
	"github.com/highwater-io/highwater/test/workload"
)

const (
	manyIDsRow          = "160,000 transactional ids of 33 bytes on [32] connections"
	wideTransactionsRow = "[100] transactions of 500 partitions after too many ids"

	// tenantOutput is the topic of the second tenant's transactions, and the prefix of its transactional ids.
	tenantOutput = "tenant-output"
)

func initProducer(id string) *kmsg.InitProducerIDRequest {
	return &kmsg.InitProducerIDRequest{
		Version: 4, TransactionalID: &id, TransactionTimeoutMillis: int32(scenarioTimeout.Milliseconds()), ProducerID: -1, ProducerEpoch: -1,
	}
}

// manyTransactionalIDs uses each id once, so the number of served requests is the number of ids that a principal gets.
func manyTransactionalIDs(ctx context.Context, l *load, scale int) error {
	return l.sendEach(ctx, 32*scale, 160_000, func(i int) kmsg.Request { return initProducer(fmt.Sprintf("%033d", i)) })
}

// wideTransactions fills a principal's share with ids, and then opens transactions until they are rejected too. Once they
// have ended, the principal must be able to begin another.
func wideTransactions(ctx context.Context, l *load, scale int) error {
	const topic, partitions = "wide", 500
	if err := createTopic(ctx, l.address, topic, partitions); err != nil {
		return err
	}
	all := kmsg.AddPartitionsToTxnRequestTopic{Topic: topic}
	for index := range int32(partitions) {
		all.Partitions = append(all.Partitions, index)
	}
	adds := make([]*kmsg.AddPartitionsToTxnRequest, 100*scale)
	for i := range adds {
		id := fmt.Sprint("wide-", i)
		response, err := l.callUntilServed(ctx, initProducer(id))
		if err != nil {
			return err
		}
		producer := response.(*kmsg.InitProducerIDResponse)
		adds[i] = &kmsg.AddPartitionsToTxnRequest{
			Version: 3, TransactionalID: id, ProducerID: producer.ProducerID, ProducerEpoch: producer.ProducerEpoch,
			Topics: []kmsg.AddPartitionsToTxnRequestTopic{all},
		}
	}
	ids := newLoad(l.address)
	if err := errors.Join(manyTransactionalIDs(ctx, ids, 1), ids.expect(kerr.PolicyViolation.Message)); err != nil {
		return fmt.Errorf("fill the share with ids: %w", err)
	}
	// With 1 connection, the transactions that are served are the first.
	if err := errors.Join(l.sendEach(ctx, 1, len(adds), func(i int) kmsg.Request { return adds[i] }), l.expect(served)); err != nil {
		return err
	}
	<-time.After(5 * time.Second) // the second tenant continues at the limit
	for _, add := range adds[:l.outcomes[served]] {
		abort := &kmsg.EndTxnRequest{Version: 3, TransactionalID: add.TransactionalID, ProducerID: add.ProducerID, ProducerEpoch: add.ProducerEpoch}
		if err := l.mustServe(ctx, abort); err != nil {
			return err
		}
	}
	_, err := l.callUntilServed(ctx, adds[len(adds)-1])
	return err
}

// callUntilServed repeats a request until it succeeds. It does not count as an outcome of the scenario.
func (l *load) callUntilServed(ctx context.Context, request kmsg.Request) (response kmsg.Response, _ error) {
	err := nodes.Eventually(ctx, "send "+kmsg.NameForKey(request.Key()), time.Minute, func(ctx context.Context) error {
		one := newLoad(l.address)
		err := one.connect(ctx, 1, func(conn net.Conn) (err error) {
			response, err = one.call(conn, request, frame(request))
			return err
		})
		if err := errors.Join(err, one.expect(served)); err != nil {
			return fmt.Errorf("the outcome was %s: %w", one, err)
		}
		return nil
	})
	return response, err
}

// prepareTransactions lets the second tenant use transactions, and waits until every coordinator is loaded.
func prepareTransactions(ctx context.Context, address string) error {
	if err := createTopic(ctx, address, tenantOutput, 1); err != nil {
		return err
	}
	admin, err := kadm.NewOptClient(kgo.SeedBrokers(address))
	if err != nil {
		return err
	}
	defer admin.Close()
	acls := kadm.NewACLs().Topics(tenantOutput).TransactionalIDs(tenantOutput).ResourcePatternType(kadm.ACLPatternPrefixed).Operations(kadm.OpWrite)
	if err := allowTenant(ctx, admin, acls); err != nil {
		return err
	}
	return nodes.Eventually(ctx, "load the transaction coordinator", 2*time.Minute, func(ctx context.Context) error {
		if err := admin.FindTxnCoordinators(ctx, "any").Error(); err != nil {
			return err
		}
		_, err := admin.ListTransactions(ctx, nil, nil)
		return err
	})
}

// commitUnderNewID commits a record of the second tenant with a transactional id that it has not used before.
func commitUnderNewID(ctx context.Context, address string, i int) error {
	client, err := connectTenant(address, kgo.TransactionalID(fmt.Sprint(tenantOutput, "-", i)), kgo.DefaultProduceTopic(tenantOutput))
	if err != nil {
		return err
	}
	defer client.Close()
	defer context.AfterFunc(ctx, client.Close)() // a producer ignores ctx for records in flight
	return workload.Transact(ctx, client, kgo.TryCommit, kgo.StringRecord("value"))
}
