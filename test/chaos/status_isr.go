package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"k8s.io/apimachinery/pkg/api/meta"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/test/chaos/oracle"
	"github.com/highwater-io/highwater/test/devcluster"
)

// probeTopics are the Partitions of soak/probes.yaml.
var probeTopics = []string{"probe-all", "probe-majority"}

// writeResult is what an acks=all write shows about the size of the ISR.
type writeResult string

const (
	writeInconclusive writeResult = ""
	writeAccepted     writeResult = "accepted"
	writeRejected     writeResult = "rejected"
)

func (c *statusChecker) probeWrites(ctx context.Context, topic string) {
	for rest(ctx, 2*statusInterval) {
		result := writeInconclusive
		switch err := c.write(ctx, topic); {
		case err == nil:
			result = writeAccepted
		case errors.Is(err, kerr.NotEnoughReplicas):
			result = writeRejected
		}
		c.mu.Lock()
		c.writes[topic] = result
		c.mu.Unlock()
	}
}

// write sends one record to the committed leader. A producer could be led to a deposed one, whose ISR proves nothing.
func (c *statusChecker) write(ctx context.Context, topic string) error {
	topicID, partition, err := c.audit.partition(topicPartition{topic, 0})
	if err != nil {
		return err
	}
	if partition.Leader == ident.NoNode {
		return kerr.LeaderNotAvailable
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	records := batch.NewBuilder(0, -1, time.Now().UnixMilli()).Append(nil, nil).Build()
	request := kmsg.NewPtrProduceRequest()
	request.Acks = -1
	request.Topics = []kmsg.ProduceRequestTopic{{Topic: topic, TopicID: topicID, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: records}}}}
	response, err := request.RequestWith(ctx, c.clients.admin.Broker(int(partition.Leader)))
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(response.Topics[0].Partitions[0].ErrorCode)
}

func (c *statusChecker) compareMinISR(_ time.Time, into oracle.ClaimSample) {
	for name, result := range c.writes {
		if p := c.objects[name]; p != nil && result != writeInconclusive {
			satisfied := meta.IsStatusConditionTrue(p.Status.Conditions, hwv1alpha1.PartitionMinISRSatisfied)
			into.Check(name, satisfied == (result == writeAccepted), "it is %t, but writes are %s", satisfied, result)
		}
	}
}

// unresponsive are the reasons of a broker that is dead, paused, isolated or slow. Which comes first is a race. A busy
// machine can also cause them without any fault.
var unresponsive = []string{hwv1alpha1.ReasonNodeFenced, hwv1alpha1.ReasonLagTimeExceeded}

// reasons returns those that a fault justifies for any broker. The audit adds NodeShuttingDown for each deleted pod.
func (k kind) reasons() []string {
	switch {
	case k.announced:
		return nil
	case k.loss:
		return append([]string{hwv1alpha1.ReasonReplicaDamaged}, unresponsive...)
	}
	return unresponsive
}

func (c *statusChecker) compareCauses(now time.Time, into oracle.ClaimSample) {
	exits := map[replica]*oracle.Exit{}
	for name, p := range c.objects {
		topicID, err := ident.ParseUUID(p.Status.TopicID)
		committed, exists := c.audit.observer.Image().Partition(ident.TopicPartition{Topic: topicID, Index: p.Spec.Index})
		if err != nil || !exists {
			continue
		}
		current := p.Status.PartitionEpoch != nil && *p.Status.PartitionEpoch == committed.PartitionEpoch
		for _, r := range p.Status.Replicas {
			key := replica{topicPartition{name, p.Spec.Index}, topicID, ident.NodeID(r.ID)}
			exit, inISR := c.exits[key], slices.Contains(committed.ISR, key.node)
			if exit == nil && !inISR {
				continue // It has never been in the ISR.
			} else if exit == nil {
				exit = &oracle.Exit{}
			}
			exits[key] = exit
			want := exit.Observe(now, inISR, current, c.audit.causes.Of(now, devcluster.SamplePod(r.ID)))
			if len(want) == 0 {
				want = unresponsive
			}
			if r.Reason != "" {
				into.Check(fmt.Sprintf("replica %d of %s", r.ID, name), slices.Contains(want, r.Reason), "it is %s, but the faults explain only %v", r.Reason, want)
			}
		}
	}
	c.exits = exits
}
