package main

import (
	"context"
	"errors"
	"log"
	"maps"
	"slices"

	"github.com/IBM/sarama"
	"github.com/xdg-go/scram"
)

type saramaClient []string

func saramaConfig() *sarama.Config {
	config := sarama.NewConfig()
	config.Net.TLS.Config = tlsConfig()
	config.Net.TLS.Enable = config.Net.TLS.Config != nil
	if login := &config.Net.SASL; mechanism != "" {
		login.Enable, login.Mechanism, login.User, login.Password = true, sarama.SASLMechanism(mechanism), user, secret
		login.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient { return &saramaSCRAM{} }
		login.TokenProvider = saramaToken{}
	}
	return config
}

// saramaSCRAM is the SCRAM implementation that sarama leaves to its users.
type saramaSCRAM struct{ *scram.ClientConversation }

func (s *saramaSCRAM) Begin(user, password, authorizationID string) error {
	hash := map[string]scram.HashGeneratorFcn{"SCRAM-SHA-256": scram.SHA256, "SCRAM-SHA-512": scram.SHA512}[mechanism]
	client, err := hash.NewClient(user, password, authorizationID)
	if err == nil {
		s.ClientConversation = client.NewConversation()
	}
	return err
}

type saramaToken struct{}

func (saramaToken) Token() (*sarama.AccessToken, error) {
	return &sarama.AccessToken{Token: secret}, nil
}

func (brokers saramaClient) withAdmin(use func(sarama.ClusterAdmin) error) error {
	admin, err := sarama.NewClusterAdmin(brokers, saramaConfig())
	if err != nil {
		return err
	}
	return errors.Join(use(admin), admin.Close())
}

func (brokers saramaClient) create(_ context.Context, topic string, replicas int) error {
	return brokers.withAdmin(func(admin sarama.ClusterAdmin) error {
		return admin.CreateTopic(topic, &sarama.TopicDetail{NumPartitions: 3, ReplicationFactor: int16(replicas)}, false)
	})
}

func (brokers saramaClient) produce(_ context.Context, topic string, values []string) error {
	config := saramaConfig()
	config.Producer.Return.Successes = true // required by a SyncProducer
	producer, err := sarama.NewSyncProducer(brokers, config)
	if err != nil {
		return err
	}
	return errors.Join(producer.SendMessages(saramaMessages(topic, values)), producer.Close())
}

func saramaMessages(topic string, values []string) (messages []*sarama.ProducerMessage) {
	for _, value := range values {
		messages = append(messages, &sarama.ProducerMessage{Topic: topic, Key: sarama.StringEncoder(value), Value: sarama.StringEncoder(value)})
	}
	return messages
}

func (brokers saramaClient) transactional(_ context.Context, topic, id string) (transactor, error) {
	config := saramaConfig()
	config.Producer.Transaction.ID = id
	// sarama requires these settings with a transactional id.
	config.Producer.Return.Successes, config.Producer.Idempotent = true, true
	config.Producer.RequiredAcks, config.Net.MaxOpenRequests = sarama.WaitForAll, 1
	producer, err := sarama.NewSyncProducer(brokers, config)
	if err != nil {
		return transactor{}, err
	}
	return transactor{
		begin: producer.BeginTxn,
		send:  func(values []string) error { return producer.SendMessages(saramaMessages(topic, values)) },
		offset: func(offset int64) error {
			return producer.AddOffsetsToTxn(map[string][]*sarama.PartitionOffsetMetadata{id: {{Offset: offset, LeaderEpoch: -1}}}, id)
		},
		commit: producer.CommitTxn,
		abort:  producer.AbortTxn,
	}, nil
}

func (brokers saramaClient) consume(ctx context.Context, topic, group string, handle func([]byte)) error {
	config := saramaConfig()
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	if readCommitted {
		config.Consumer.IsolationLevel = sarama.ReadCommitted
	}
	consumer, err := sarama.NewConsumerGroup(brokers, group, config)
	if err != nil {
		return err
	}
	for ctx.Err() == nil { // Consume returns at every rebalance and when it loses the coordinator.
		if err := consumer.Consume(ctx, []string{topic}, saramaHandler(handle)); err != nil {
			log.Print(err)
		}
	}
	return consumer.Close()
}

type saramaHandler func([]byte)

func (saramaHandler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (saramaHandler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (handle saramaHandler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		handle(message.Value)
		session.MarkMessage(message, "")
	}
	return nil
}

func (brokers saramaClient) list(context.Context) (names []string, err error) {
	err = brokers.withAdmin(func(admin sarama.ClusterAdmin) error {
		groups, err := admin.ListConsumerGroups()
		names = slices.Collect(maps.Keys(groups))
		return err
	})
	return names, err
}

func (brokers saramaClient) describe(_ context.Context, group string) (members int, err error) {
	err = brokers.withAdmin(func(admin sarama.ClusterAdmin) error {
		groups, err := admin.DescribeConsumerGroups([]string{group})
		if err == nil {
			members = len(groups[0].Members)
		}
		return err
	})
	return members, err
}

func (brokers saramaClient) delete(_ context.Context, group string) error {
	return brokers.withAdmin(func(admin sarama.ClusterAdmin) error { return admin.DeleteConsumerGroup(group) })
}
