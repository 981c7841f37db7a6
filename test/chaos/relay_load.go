package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/relay"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// The checked records are too small to be relayed on their own, so they share the objects of a ballast topic, which has a
// partition for each broker.
const (
	ballastTopic    = "ballast"
	ballastInterval = 5 * relay.Interval
)

// ballastBytes for 2 followers fill a round.
var ballastBytes = relay.MinRoundBytes(2) * 6 / 10

// checkedTopics switch the relay on and off.
var checkedTopics = append([]string{ordersTopic, smallTopic, jobsTopic, deadJobsTopic}, pipelineTopics...)

func (r *relayRun) createBallast(ctx context.Context) error {
	const size = "4194304"
	_, err := kadm.NewClient(r.clients.admin).CreateTopic(ctx, dataNodes, 3, map[string]*string{
		topicconfig.RelayEnable: new("true"), topicconfig.SegmentBytes: new(size), topicconfig.RetentionBytes: new(size),
	}, ballastTopic)
	if errors.Is(err, kerr.TopicAlreadyExists) {
		return nil
	}
	return err
}

// writeBallast drops the records of a partition that is unavailable, so that the others continue.
func (r *relayRun) writeBallast(ctx context.Context) {
	client, err := kgo.NewClient(append(r.clients.options(), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite(),
		kgo.RecordDeliveryTimeout(2*time.Second))...)
	if err != nil {
		r.clients.record.complain("the ballast's producer: %v", err)
		return
	}
	defer client.Close()
	value := make([]byte, ballastBytes)
	for n := int32(0); rest(ctx, ballastInterval/dataNodes); n++ {
		client.TryProduce(ctx, &kgo.Record{Topic: ballastTopic, Partition: n % dataNodes, Value: value}, nil)
	}
}

// setRelay returns once the config is committed.
func (r *relayRun) setRelay(ctx context.Context, topic string, on bool) error {
	want := fmt.Sprint(on)
	return r.Eventually(ctx, 2*time.Minute, func(ctx context.Context) error {
		if have, _ := r.audit.observer.Image().Config(metadata.ResourceTopic, topic).Get(topicconfig.RelayEnable); have == want {
			return nil
		}
		var err error
		if topic == ordersTopic || topic == smallTopic { // The operator owns their configs.
			r.background.setConfig(ctx, &hwv1alpha1.Partition{}, topic, topicconfig.RelayEnable, want)
		} else {
			change := []kadm.AlterConfig{{Name: topicconfig.RelayEnable, Value: &want}}
			_, err = kadm.NewClient(r.clients.admin).AlterTopicConfigs(ctx, change, topic)
		}
		return errors.Join(fmt.Errorf("%s of topic %s is not %s", topicconfig.RelayEnable, topic, want), err)
	})
}

// switchTopics repeatedly lets 1 topic replicate directly for a few seconds.
func (r *relayRun) switchTopics(ctx context.Context) {
	random := rand.New(rand.NewPCG(r.seed, 5))
	for {
		topic := checkedTopics[random.IntN(len(checkedTopics))]
		for _, on := range []bool{false, true} {
			if !rest(ctx, time.Duration(random.Int64N(int64(4*time.Second)))) {
				return
			}
			if err := r.setRelay(ctx, topic, on); err == nil {
				r.switches.Add(1)
			} else if ctx.Err() == nil {
				r.clients.record.complain("switching the relay: %v", err)
			}
		}
	}
}
