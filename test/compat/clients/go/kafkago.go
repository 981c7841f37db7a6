package main

import (
	"context"
	"errors"
	"log"

	"github.com/segmentio/kafka-go"
	"github.com/segmentio/kafka-go/sasl"
	"github.com/segmentio/kafka-go/sasl/plain"
	"github.com/segmentio/kafka-go/sasl/scram"
)

type kafkaGoClient []string

func kafkaGoMechanism() sasl.Mechanism {
	switch mechanism {
	case "SCRAM-SHA-512":
		return must(scram.Mechanism(scram.SHA512, user, secret))
	case "SCRAM-SHA-256":
		return must(scram.Mechanism(scram.SHA256, user, secret))
	case "PLAIN":
		return plain.Mechanism{Username: user, Password: secret}
	}
	return nil
}

// init configures the defaults that every Client, Writer and Reader uses.
func init() {
	transport := kafka.DefaultTransport.(*kafka.Transport)
	transport.TLS, transport.SASL = tlsConfig(), kafkaGoMechanism()
	kafka.DefaultDialer.TLS, kafka.DefaultDialer.SASLMechanism = transport.TLS, transport.SASL
}

func (brokers kafkaGoClient) admin() *kafka.Client { return &kafka.Client{Addr: kafka.TCP(brokers...)} }

func (brokers kafkaGoClient) create(ctx context.Context, topic string, replicas int) error {
	response, err := brokers.admin().CreateTopics(ctx, &kafka.CreateTopicsRequest{
		Topics: []kafka.TopicConfig{{Topic: topic, NumPartitions: 3, ReplicationFactor: replicas}},
	})
	if err != nil {
		return err
	}
	return response.Errors[topic]
}

func (brokers kafkaGoClient) produce(ctx context.Context, topic string, values []string) error {
	writer := &kafka.Writer{Addr: kafka.TCP(brokers...), Topic: topic}
	var messages []kafka.Message
	for _, value := range values {
		messages = append(messages, kafka.Message{Key: []byte(value), Value: []byte(value)})
	}
	return errors.Join(writer.WriteMessages(ctx, messages...), writer.Close())
}

func (brokers kafkaGoClient) consume(ctx context.Context, topic, group string, handle func([]byte)) error {
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: brokers, Topic: topic, GroupID: group})
	for ctx.Err() == nil {
		// ReadMessage commits first and drops the record if the commit reports an error, so it is not at-least-once.
		message, err := reader.FetchMessage(ctx)
		if err == nil {
			handle(message.Value)
			err = reader.CommitMessages(ctx, message)
		}
		if err != nil {
			log.Print(err)
		}
	}
	return reader.Close()
}

func (brokers kafkaGoClient) list(ctx context.Context) (names []string, err error) {
	response, err := brokers.admin().ListGroups(ctx, &kafka.ListGroupsRequest{})
	if err != nil {
		return nil, err
	}
	for _, group := range response.Groups {
		names = append(names, group.GroupID)
	}
	return names, response.Error
}

func (brokers kafkaGoClient) describe(ctx context.Context, group string) (int, error) {
	response, err := brokers.admin().DescribeGroups(ctx, &kafka.DescribeGroupsRequest{GroupIDs: []string{group}})
	if err != nil {
		return 0, err
	}
	return len(response.Groups[0].Members), response.Groups[0].Error
}

func (brokers kafkaGoClient) delete(ctx context.Context, group string) error {
	response, err := brokers.admin().DeleteGroups(ctx, &kafka.DeleteGroupsRequest{GroupIDs: []string{group}})
	if err != nil {
		return err
	}
	return response.Errors[group]
}
