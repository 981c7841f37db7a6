package importer

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// topicsPerRequest keeps a DescribeConfigs response below 1 MiB.
const topicsPerRequest = 200

// fromKafka describes the topics of a running cluster. It only reads.
func fromKafka(ctx context.Context, client *kgo.Client, selected selection, r *report) ([]source, error) {
	admin := kadm.NewClient(client)
	details, err := admin.ListTopicsWithInternal(ctx)
	if err != nil {
		return nil, fmt.Errorf("listing topics: %w", err)
	}
	var topics []kadm.TopicDetail
	for _, topic := range details.Sorted() {
		switch subject := "topic " + topic.Topic; {
		case !selected.admits(topic.Topic, subject, r):
		case topic.Err != nil:
			r.add(warning, subject, "skipped: failed to read its partitions: %v", topic.Err)
		case len(topic.Partitions) == 0:
			r.add(warning, subject, "skipped: it has no partitions yet")
		default:
			topics = append(topics, topic)
		}
	}
	reassignments := listReassignments(ctx, admin, topics, r)
	var sources []source
	for batch := range slices.Chunk(topics, topicsPerRequest) {
		configs, err := describeConfigs(ctx, client, batch)
		if err != nil {
			return nil, fmt.Errorf("reading topic configs: %w", err)
		}
		for _, topic := range batch {
			s, err := describeTopic(topic, reassignments[topic.Topic], configs[topic.Topic], r)
			if err != nil {
				r.add(warning, s.subject, "skipped: %v", err)
				continue
			}
			sources = append(sources, s)
		}
	}
	brokerSettingsFromKafka(ctx, admin, r)
	r.add(note, "cluster", "records and committed offsets are not copied; create a Mirror for them")
	return sources, nil
}

// listReassignments returns the reassignments in progress, during which metadata lists both old and new replicas. Only a
// partition with a replica outside the ISR can have one.
func listReassignments(ctx context.Context, admin *kadm.Client, topics []kadm.TopicDetail, r *report) kadm.ListPartitionReassignmentsResponses {
	var candidates kadm.TopicsSet
	for _, topic := range topics {
		for _, p := range topic.Partitions {
			if len(p.ISR) < len(p.Replicas) {
				candidates.Add(topic.Topic, p.Partition)
			}
		}
	}
	if len(candidates) == 0 {
		return nil
	}
	reassignments, err := admin.ListPartitionReassignments(ctx, candidates)
	if err != nil {
		r.add(warning, "cluster", "failed to list reassignments, so the replication factor of a topic that is being reassigned may be too high: %v", err)
	}
	return reassignments
}

// describeConfigs returns the result for each topic. kadm would fail all of them if one is not authorized.
func describeConfigs(ctx context.Context, client *kgo.Client, topics []kadm.TopicDetail) (map[string]*kmsg.DescribeConfigsResponseResource, error) {
	request := kmsg.NewPtrDescribeConfigsRequest()
	for _, topic := range topics {
		request.Resources = append(request.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic.Topic})
	}
	response, err := request.RequestWith(ctx, client)
	if err != nil {
		return nil, err
	}
	byTopic := map[string]*kmsg.DescribeConfigsResponseResource{}
	for i, resource := range response.Resources {
		byTopic[resource.ResourceName] = &response.Resources[i]
	}
	return byTopic, nil
}

func describeTopic(topic kadm.TopicDetail, reassignments map[int32]kadm.ListPartitionReassignmentsResponse, configs *kmsg.DescribeConfigsResponseResource, r *report) (source, error) {
	s := source{
		subject: "topic " + topic.Topic, topic: topic.Topic, partitions: int64(len(topic.Partitions)),
		config: map[string]string{}, inherited: map[string]string{},
	}
	switch {
	case configs == nil:
		return s, errors.New("the broker did not return its configs")
	case configs.ErrorCode == kerr.TopicAuthorizationFailed.Code:
		return s, errors.New("not authorized to read its configs; grant DescribeConfigs on the topic")
	case configs.ErrorCode != 0:
		return s, fmt.Errorf("failed to read its configs: %w", kerr.ErrorForCode(configs.ErrorCode))
	}
	for _, config := range configs.Configs {
		switch own := config.Source == kmsg.ConfigSourceDynamicTopicConfig; {
		case config.Value == nil && own:
			r.add(warning, s.subject, "dropped %.100q, whose value the broker does not disclose", config.Name)
		case config.Value == nil:
		case own:
			s.config[config.Name] = *config.Value
		default:
			s.inherited[config.Name] = *config.Value
		}
	}
	var factors []int
	for _, p := range topic.Partitions {
		replicas := len(p.Replicas)
		if reassignment, ok := reassignments[p.Partition]; ok {
			replicas = len(reassignment.Replicas) - len(reassignment.RemovingReplicas)
		}
		factors = append(factors, replicas)
	}
	least, most := slices.Min(factors), slices.Max(factors)
	if least != most {
		r.add(warning, s.subject, "partitions have from %d to %d replicas; the Topic has %d for all of them", least, most, most)
	}
	s.replicationFactor = int64(most)
	return s, nil
}
