package main

import (
	"context"
	"log"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

type franzClient []string

func (brokers franzClient) connect(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(brokers...), kgo.DialTLSConfig(tlsConfig()), kgo.SASL(franzMechanisms()...))...)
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

func (brokers franzClient) produce(ctx context.Context, topic string, values []string) error {
	var records []*kgo.Record
	for _, value := range values {
		records = append(records, kgo.KeyStringRecord(value, value))
	}
	client := brokers.connect(kgo.DefaultProduceTopic(topic))
	if err := client.Ping(ctx); err != nil { // ProduceSync would retry a rejected login silently
		return err
	}
	return client.ProduceSync(ctx, records...).FirstErr()
}

func (brokers franzClient) consume(ctx context.Context, topic, group string, handle func([]byte)) error {
	client := brokers.connect(kgo.ConsumeTopics(topic), kgo.ConsumerGroup(group))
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
