package cluster

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/hack/benchkafka/floor"
	"github.com/highwater-io/highwater/hack/benchkafka/report"
	"github.com/highwater-io/highwater/test/nodes"
)

// CreateTopic creates a topic with min.insync.replicas=2 and a new name, and waits until it is healthy. If replicas are
// given, the topic has one partition on those nodes, and the first leads it.
func (c *Cluster) CreateTopic(ctx context.Context, partitions int32, replicas ...int32) (string, error) {
	c.topics++
	name := fmt.Sprintf("bench%d", c.topics)
	if c.System == report.Floor {
		return name, c.eachDir(func(dir string) error { return floor.CreateTopic(dir, name, partitions) })
	}
	topic := kmsg.CreateTopicsRequestTopic{
		Topic: name, NumPartitions: partitions, ReplicationFactor: Size,
		Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: "min.insync.replicas", Value: kmsg.StringPtr("2")}},
	}
	if replicas != nil {
		topic.NumPartitions, topic.ReplicationFactor = -1, -1
		topic.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: replicas}}
	}
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = append(request.Topics, topic)
	response, err := request.RequestWith(ctx, c.admin)
	if err == nil {
		err = kerr.ErrorForCode(response.Topics[0].ErrorCode)
	}
	if err != nil {
		return "", fmt.Errorf("create topic %s: %w", name, err)
	}
	return name, c.AwaitHealthy(ctx, name)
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
	return nodes.WaitFor(ctx, timeout, func(context.Context) error {
		return c.eachDir(func(dir string) error {
			left, err := filepath.Glob(filepath.Join(dir, name+"-*"))
			if len(left) > 0 {
				return fmt.Errorf("%s of a deleted topic still exists", left[0])
			}
			return err
		})
	})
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
