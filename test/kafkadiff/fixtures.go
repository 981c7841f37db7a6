package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// timeoutMillis is the timeout in requests that are not meant to time out.
const timeoutMillis = 60_000

type topic struct {
	name string
	id   [16]byte
}

func barrierTopic(slot int) string { return fmt.Sprintf(prefixFormat+"barrier-%d", 0, slot) }

// prepareCluster triggers everything that a server initializes on first use.
func prepareCluster(s *session) {
	create := &kmsg.CreateTopicsRequest{TimeoutMillis: timeoutMillis}
	for slot := range workers {
		create.Topics = append(create.Topics, newTopic(barrierTopic(slot), 1, 1))
	}
	s.must(create)
	shares := []kmsg.UpdateFeaturesRequestFeatureUpdate{s.server.shareFeature}
	shares[0].UpgradeType = 1
	s.must(&kmsg.UpdateFeaturesRequest{TimeoutMillis: timeoutMillis, FeatureUpdates: shares})
	s.until("a producer id", func() bool { return s.send(initProducerID(nil, -1, -1)).(*kmsg.InitProducerIDResponse).ErrorCode == 0 })
	// These names cover all 50 partitions of a coordinator's topic.
	var names []string
	for i := range 400 {
		names = append(names, s.name(strconv.Itoa(i)))
	}
	if _, ok := s.served[kmsg.JoinGroup]; ok {
		s.until("the group coordinators", func() bool {
			return !s.names.message(s.send(&kmsg.FindCoordinatorRequest{CoordinatorKeys: names})).failed() &&
				!s.names.message(s.send(fetchOffsetsOfGroups(names...))).failed()
		})
	}
	s.until("the transaction coordinators", func() bool {
		if s.names.message(s.send(&kmsg.FindCoordinatorRequest{CoordinatorType: transactionKey, CoordinatorKeys: names})).failed() {
			return false
		}
		states := s.send(describeTransactions(names...)).(*kmsg.DescribeTransactionsResponse).TransactionStates
		return !slices.ContainsFunc(states, func(d kmsg.DescribeTransactionsResponseTransactionState) bool {
			return d.ErrorCode != kerr.TransactionalIDNotFound.Code
		})
	})
	s.settle()
	s.shareMember(s.name("first"), "a", topic{name: barrierTopic(0)}).enter(1) // Kafka creates its share coordinator
}

// settle waits until the broker has applied all metadata changes that the controller has acknowledged. It changes a config
// and waits for the broker to report it, twice: a broker reports new metadata before it has passed it on to its logs and
// coordinators, but it finishes one change before it begins the next.
func (s *session) settle() {
	s.unsettled = false
	for range 2 {
		current := func() string {
			resp := s.send(describeConfigs(kmsg.ConfigResourceTypeTopic, s.barrier, "retention.ms")).(*kmsg.DescribeConfigsResponse)
			if v := first(first(resp.Resources).Configs).Value; v != nil {
				return *v
			}
			return ""
		}
		previous, _ := strconv.Atoi(current()) // 0 until the broker knows the topic
		next := strconv.Itoa(previous + 1)
		s.must(incrementalAlter(kmsg.ConfigResourceTypeTopic, s.barrier, set("retention.ms", next)))
		s.until("metadata to reach the broker", func() bool { return current() == next })
	}
}

// newTopic returns an entry of CreateTopics. Configs have the form "name=value", or "name" for a null value.
func newTopic(name string, partitions int32, replicas int16, configs ...string) kmsg.CreateTopicsRequestTopic {
	t := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: partitions, ReplicationFactor: replicas}
	for _, config := range configs {
		name, value := splitConfig(config)
		t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: value})
	}
	return t
}

func splitConfig(config string) (string, *string) {
	if name, value, ok := strings.Cut(config, "="); ok {
		return name, &value
	}
	return config, nil
}

func createTopics(topics ...kmsg.CreateTopicsRequestTopic) *kmsg.CreateTopicsRequest {
	return &kmsg.CreateTopicsRequest{TimeoutMillis: timeoutMillis, Topics: topics}
}

// topic creates a topic and waits until the broker leads its partitions.
func (s *session) topic(suffix string, partitions int32, configs ...string) topic {
	created := first(s.must(createTopics(newTopic(s.name(suffix), partitions, 1, configs...))).(*kmsg.CreateTopicsResponse).Topics)
	t := topic{created.Topic, created.TopicID}
	s.names.aliasID(t.id, suffix)
	s.waitForPartitions(t, partitions)
	s.unsettled = true
	return t
}

func (s *session) waitForPartitions(t topic, partitions int32) {
	s.until("the partitions of "+t.name, func() bool {
		return !s.names.message(s.send(listOffsets(one(t, upTo(partitions)...), latest))).failed()
	})
}

// missing returns a topic that does not exist.
func (s *session) missing(name string) topic {
	t := topic{name: name}
	copy(t.id[:], s.bytes(len(t.id)))
	s.names.aliasID(t.id, "unknown")
	return t
}

func (s *session) bytes(n int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(s.rand.Uint32())
	}
	return b
}

func upTo(n int32) []int32 {
	list := make([]int32, n)
	for i := range list {
		list[i] = int32(i)
	}
	return list
}
