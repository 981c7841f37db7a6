package main

import (
	"context"
	"errors"
	"log"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

type franzClient []string

func (brokers franzClient) options(options ...kgo.Opt) []kgo.Opt {
	return append(options, kgo.SeedBrokers(brokers...), kgo.DialTLSConfig(tlsConfig()), kgo.SASL(franzMechanisms()...))
}

func (brokers franzClient) connect(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(brokers.options(options...)...)
	if err != nil {
		log.Fatal(err)
	}
	return client
}

func franzMechanisms() []sasl.Mechanism {
	return map[string][]sasl.Mechanism{
		"SCRAM-SHA-512": {scram.Auth{User: user, Pass: secret}.AsSha512Mechanism()},
		"SCRAM-SHA-256": {scram.Auth{User: user, Pass: secret}.AsSha256Mechanism()},
		"PLAIN":         {plain.Auth{User: user, Pass: secret}.AsMechanism()},
		"OAUTHBEARER":   {oauth.Auth{Token: secret}.AsMechanism()},
	}[mechanism]
}

func (brokers franzClient) admin() *kadm.Client { return kadm.NewClient(brokers.connect()) }

func (brokers franzClient) create(ctx context.Context, topic string, replicas int) error {
	_, err := brokers.admin().CreateTopic(ctx, 3, int16(replicas), nil, topic)
	return err
}

func franzRecords(values []string) (records []*kgo.Record) {
	for _, value := range values {
		records = append(records, kgo.KeyStringRecord(value, value))
	}
	return records
}

func (brokers franzClient) produce(ctx context.Context, topic string, values []string) error {
	client := brokers.connect(kgo.DefaultProduceTopic(topic))
	if err := client.Ping(ctx); err != nil { // ProduceSync would retry a rejected login silently
		return err
	}
	return client.ProduceSync(ctx, franzRecords(values)...).FirstErr()
}

// transactional uses a session, which commits the offsets of the records that it has consumed as a group member.
func (brokers franzClient) transactional(ctx context.Context, topic, id string) (transactor, error) {
	session, err := kgo.NewGroupTransactSession(brokers.options(
		kgo.TransactionalID(id), kgo.DefaultProduceTopic(topic), kgo.ConsumerGroup(id), kgo.ConsumeTopics(id))...)
	if err != nil {
		return transactor{}, err
	}
	session.Client().PauseFetchPartitions(map[string][]int32{id: {1, 2}})
	end := func(commit kgo.TransactionEndTry) error {
		committed, err := session.End(ctx, commit)
		if err == nil && committed != bool(commit) {
			return errors.New("the session aborted the transaction")
		}
		return err
	}
	return transactor{
		begin: session.Begin,
		send:  func(values []string) error { return session.ProduceSync(ctx, franzRecords(values)...).FirstErr() },
		offset: func(offset int64) error {
			for {
				fetches := session.PollRecords(ctx, 1)
				if records := fetches.Records(); fetches.Err() != nil || len(records) > 0 && records[0].Offset+1 >= offset {
					return fetches.Err()
				}
			}
		},
		commit: func() error { return end(kgo.TryCommit) },
		abort:  func() error { return end(kgo.TryAbort) },
	}, nil
}

func (brokers franzClient) consume(ctx context.Context, topic, group string, handle func([]byte)) error {
	options := []kgo.Opt{kgo.ConsumeTopics(topic), kgo.ConsumerGroup(group)}
	if readCommitted {
		options = append(options, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	}
	client := brokers.connect(options...)
	defer client.Close()
	for ctx.Err() == nil {
		fetches := client.PollFetches(ctx)
		fetches.EachError(func(_ string, _ int32, err error) { log.Print(err) })
		fetches.EachRecord(func(record *kgo.Record) { handle(record.Value) })
	}
	return nil
}

func (brokers franzClient) list(ctx context.Context) ([]string, error) {
	groups, err := brokers.admin().ListGroups(ctx)
	return groups.Groups(), err
}

func (brokers franzClient) describe(ctx context.Context, group string) (int, error) {
	groups, err := brokers.admin().DescribeGroups(ctx, group)
	if err != nil {
		return 0, err
	}
	return len(groups[group].Members), groups[group].Err
}

func (brokers franzClient) delete(ctx context.Context, group string) error {
	_, err := brokers.admin().DeleteGroup(ctx, group)
	return err
}
