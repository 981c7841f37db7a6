package node

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

func TestUnregisteredBrokerRegistersAnewAndServesOn(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, 1)
	c.waitReady(1000, 0)
	c.createTopic("orders", 1, 1, nil)
	client := c.client()
	c.produce(client, "orders", 0, 10)
	before, err := c.partition("orders")
	if err != nil {
		t.Fatal(err)
	}

	ctx, cancel := context.WithTimeout(t.Context(), wait.Scaled(30*time.Second))
	defer cancel()
	conn, err := (&wire.Dialer{}).Dial(ctx, c.nodes[1000].config.AdvertisedController)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	resp, err := conn.Request(ctx, kmsg.NewPtrUnregisterBrokerRequest())
	if err != nil {
		t.Fatal(err)
	}
	if err := kerr.ErrorForCode(resp.(*kmsg.UnregisterBrokerResponse).ErrorCode); err != nil {
		t.Fatal(err)
	}
	c.eventually("it leads again, in a later epoch", func() error {
		now, err := c.partition("orders")
		if err != nil {
			return err
		}
		if now.Leader != 0 || now.LeaderEpoch <= before.LeaderEpoch {
			return fmt.Errorf("leader %d, epoch %d", now.Leader, now.LeaderEpoch)
		}
		return nil
	})
	c.waitReady(0)
	c.produce(client, "orders", 10, 20)
	c.consume("orders", 20)
}

// behind registers a broker that is unfenced and says that it has applied nothing further until the returned function
// is called: nobody can be let go before.
func (c *testCluster) behind(ctx context.Context, id ident.NodeID) (catchUp func()) {
	c.t.Helper()
	conn, err := (&wire.Dialer{}).Dial(ctx, c.nodes[1000].config.AdvertisedController)
	if err != nil {
		c.t.Fatal(err)
	}
	registration := kmsg.NewPtrBrokerRegistrationRequest()
	registration.BrokerID, registration.ClusterID = int32(id), c.shared.ClusterID.String()
	registration.IncarnationID, registration.LogDirs = ident.UUID{1: 5, 15: byte(id)}, [][16]byte{nodetest.UUID(9, id)}
	for _, f := range config.SupportedFeatures() {
		feature := kmsg.NewBrokerRegistrationRequestFeature()
		feature.Name, feature.MinSupportedVersion, feature.MaxSupportedVersion = f.Name, f.Min, f.Max
		registration.Features = append(registration.Features, feature)
	}
	resp, err := conn.Request(ctx, registration)
	if err != nil {
		c.t.Fatal(err)
	}
	answer := resp.(*kmsg.BrokerRegistrationResponse)
	if answer.ErrorCode != 0 {
		c.t.Fatal(kerr.ErrorForCode(answer.ErrorCode))
	}
	var applied atomic.Int64
	applied.Store(answer.BrokerEpoch)
	unfenced, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		for told := false; ctx.Err() == nil; {
			heartbeat := kmsg.NewPtrBrokerHeartbeatRequest()
			heartbeat.BrokerID, heartbeat.BrokerEpoch, heartbeat.CurrentMetadataOffset = int32(id), answer.BrokerEpoch, applied.Load()
			resp, err := conn.Request(ctx, heartbeat)
			if err == nil && !resp.(*kmsg.BrokerHeartbeatResponse).IsFenced && !told {
				told = true
				close(unfenced)
			}
			select {
			case <-ctx.Done():
			case <-time.After(100 * time.Millisecond):
			}
		}
	}()
	c.t.Cleanup(func() { conn.Close(); <-done })
	select {
	case <-unfenced:
	case <-ctx.Done():
		c.t.Fatal("it is not unfenced")
	}
	return func() { applied.Store(math.MaxInt64) }
}

func TestLeaderThatShutsDownStopsLeadingWhenMetadataSaysSo(t *testing.T) { // KAFKA-14296
	t.Parallel()
	c := newCluster(t, 1, 2)
	c.waitReady(1000, 0, 1)
	c.createTopic("orders", 1, 2, nil)
	c.produce(c.client(), "orders", 0, 10)
	before, err := c.partition("orders")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), wait.Scaled(60*time.Second))
	defer cancel()
	catchUp := c.behind(ctx, 7)
	leader := c.nodes[ident.NodeID(before.Leader)]
	conn, err := (&wire.Dialer{}).Dial(ctx, leader.config.AdvertisedExternal)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	write := func() error {
		req := kmsg.NewPtrProduceRequest()
		req.Acks, req.TimeoutMillis = 1, 5000
		topic := kmsg.NewProduceRequestTopic()
		topic.Topic, topic.TopicID = "orders", [16]byte(c.topicID("orders"))
		p := kmsg.NewProduceRequestTopicPartition()
		p.Records = batch.NewBuilder(0, -1, 1000).Append(nil, []byte("late")).Build()
		topic.Partitions = append(topic.Partitions, p)
		req.Topics = append(req.Topics, topic)
		resp, err := conn.Request(ctx, req)
		if err != nil {
			t.Fatal(err)
		}
		return kerr.ErrorForCode(resp.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode)
	}
	if err := write(); err != nil {
		t.Fatal(err)
	}
	leader.cancel()
	c.eventually("the old leader refuses while it shuts down", func() error {
		if err := write(); !errors.Is(err, kerr.NotLeaderForPartition) {
			return fmt.Errorf("it answered %w", err)
		}
		return nil
	})
	select {
	case <-leader.done:
		t.Fatal("it has stopped before all others had heard of the new leader")
	default:
	}
	catchUp()
	if err := c.stop(ident.NodeID(before.Leader)); err != nil {
		t.Fatal(err)
	}
}
