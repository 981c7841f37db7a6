package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/test/bench/kafka/floor"
	"github.com/highwater-io/highwater/test/bench/kafka/report"
)

// namePrefix starts the name of every topic. The workloads name their groups and transactional ids after a topic.
const namePrefix = "bench"

// Topic describes a topic to create.
type Topic struct {
	Partitions int32
	// Replicas, if given, are the nodes of every partition. The first leads them.
	Replicas []int32
	// Configs are added to min.insync.replicas=2, or replace it.
	Configs map[string]string
}

// CreateTopic is AddTopic for a topic with the default configs.
func (c *Cluster) CreateTopic(ctx context.Context, partitions int32, replicas ...int32) (string, error) {
	return c.AddTopic(ctx, Topic{Partitions: partitions, Replicas: replicas})
}

// AddTopic creates a topic with a new name, and waits until all its replicas are in sync.
func (c *Cluster) AddTopic(ctx context.Context, topic Topic) (string, error) {
	name, err := c.RequestTopic(ctx, topic)
	if err != nil || c.System == report.Floor {
		return name, err
	}
	return name, c.AwaitISRs(ctx, c.Nodes, name, cmp.Or(len(topic.Replicas), Size))
}

// RequestTopic is AddTopic without the wait: it returns when the controller has responded.
func (c *Cluster) RequestTopic(ctx context.Context, topic Topic) (string, error) {
	c.topics++
	name := fmt.Sprint(namePrefix, c.topics)
	if c.System == report.Floor {
		return name, c.eachDir(func(dir string) error { return floor.CreateTopic(dir, name, topic.Partitions) })
	}
	wanted := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: topic.Partitions, ReplicationFactor: Size}
	configs := map[string]string{"min.insync.replicas": "2"}
	maps.Copy(configs, topic.Configs)
	for key, value := range configs {
		wanted.Configs = append(wanted.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
	}
	if topic.Replicas != nil {
		wanted.NumPartitions, wanted.ReplicationFactor = -1, -1
		for index := range max(topic.Partitions, 1) {
			assignment := kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: index, Replicas: topic.Replicas}
			wanted.ReplicaAssignment = append(wanted.ReplicaAssignment, assignment)
		}
	}
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = append(request.Topics, wanted)
	response, err := request.RequestWith(ctx, c.admin)
	if err == nil {
		err = responseError(response.Topics[0].ErrorCode, response.Topics[0].ErrorMessage)
	}
	if err != nil {
		return "", fmt.Errorf("create topic %s: %w", name, err)
	}
	return name, nil
}

// Reassign starts the reassignment of a topic's partition 0.
func (c *Cluster) Reassign(ctx context.Context, name string, replicas ...int32) error {
	var request kadm.AlterPartitionAssignmentsReq
	request.Assign(name, 0, replicas)
	response, err := kadm.NewClient(c.admin).AlterPartitionAssignments(ctx, request)
	if err = errors.Join(err, response.Error()); err != nil {
		return fmt.Errorf("reassign topic %s to %v: %w", name, replicas, err)
	}
	return nil
}

func responseError(code int16, message *string) error {
	err := kerr.ErrorForCode(code)
	if err != nil && message != nil {
		return fmt.Errorf("%w: %s", err, *message)
	}
	return err
}

// DeleteTopic deletes a topic and waits until its files are gone, so that the kernel does not write them back during a
// later round.
func (c *Cluster) DeleteTopic(ctx context.Context, name string) error {
	if c.System == report.Floor {
		return c.eachDir(func(dir string) error { return floor.DeleteTopic(dir, name) })
	}
	if _, err := kadm.NewClient(c.admin).DeleteTopic(ctx, name); err != nil {
		return fmt.Errorf("delete topic %s: %w", name, err)
	}
	return AwaitRemoval(ctx, c.Nodes, name)
}

// VerifyRecords checks that a topic's committed records number exactly want.
func (c *Cluster) VerifyRecords(ctx context.Context, name string, want int64) error {
	compare := func(got int64, err error) error {
		if err == nil && got != want {
			err = fmt.Errorf("topic %s has %d records, but %d were acknowledged", name, got, want)
		}
		return err
	}
	if c.System == report.Floor {
		return c.eachDir(func(dir string) error {
			records, _, err := floor.Stored(dir, name)
			return compare(records, err)
		})
	}
	ends, err := kadm.NewClient(c.admin).ListEndOffsets(ctx, name)
	var records int64
	ends.Each(func(end kadm.ListedOffset) { records += end.Offset })
	return compare(records, errors.Join(err, ends.Error()))
}

func (c *Cluster) eachDir(do func(dir string) error) error {
	for _, n := range c.Nodes {
		if err := do(n.DataDir()); err != nil {
			return err
		}
	}
	return nil
}
