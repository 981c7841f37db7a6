package replicas

import (
	"math"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// configRecord sets a config, or deletes it if the value is empty.
func configRecord(kind int8, resource, name, value string) metadata.Record {
	r := &metadata.ConfigRecord{ResourceType: kind, ResourceName: resource, Name: name}
	if value != "" {
		r.Value = &value
	}
	return r
}

func brokerConfig(broker, name, value string) metadata.Record {
	return configRecord(metadata.ResourceBroker, broker, name, value)
}

func ordersList(name, value string) metadata.Record {
	return configRecord(metadata.ResourceTopic, "orders", name, value)
}

// The backlog of the tests is 20 batches of about 10 kB, which take 19 s at throttledRate after the first second's burst.
const backlogBatches, throttledRate = 20, 10_000

func (b *testBroker) writeBacklog() {
	for range backlogBatches {
		b.MustWrite("orders", 0, nodetest.OrdersID, strings.Repeat("v", throttledRate-100))
	}
}

// fetchBacklog fetches like a follower, or like a consumer for replica -1, and returns the time that it took.
func (b *testBroker) fetchBacklog(replica int32, between func()) time.Duration {
	b.T.Helper()
	began := time.Now()
	batchBytes := b.hostedReplica(nodetest.OrdersID, 0).partition.Log().Size() / backlogBatches
	for offset := int64(0); offset < backlogBatches; between() {
		req := nodetest.FetchRequest(nodetest.OrdersID, 500*time.Millisecond, 1, offset)
		wire.SetFetchReplica(req, replica, 100+int64(replica))
		part := (<-b.Send(b.T.Context(), req)).(*kmsg.FetchResponse).Topics[0].Partitions[0]
		if part.ErrorCode != 0 || time.Since(began) > time.Minute {
			b.T.Fatalf("at offset %d after %v: error code %d", offset, time.Since(began), part.ErrorCode)
		}
		offset += int64(len(part.RecordBatches)) / batchBytes
	}
	return time.Since(began)
}

func addingNode1(p *metadata.PartitionRecord) {
	nodetest.WithNode1(p)
	p.ISR, p.AddingReplicas = []ident.NodeID{0}, []ident.NodeID{1}
}

func TestLeaderThrottleLimitsOnlyLaggingFollowersOfListedReplicas(t *testing.T) {
	for name, c := range map[string]struct {
		partition    func(*metadata.PartitionRecord)
		reader       int32
		rateOf, list string
		throttled    bool
	}{
		"listed":                 {addingNode1, 1, "0", "1:0,0:0", true},
		"wildcard":               {addingNode1, 1, "0", "*", true},
		"cluster default":        {addingNode1, 1, "", "0:0", true},
		"rate of another broker": {addingNode1, 1, "1", "*", false},
		"other replicas listed":  {addingNode1, 1, "0", "0:1,1:0", false},
		"no list":                {addingNode1, 1, "0", "", false},
		"follower in sync":       {nodetest.WithNode1, 1, "0", "*", false},
		"consumer":               {addingNode1, -1, "0", "*", false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newTestBroker(t, vfs.NewMem())
				b.Register(1)
				b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, c.partition)...)
				b.writeBacklog()
				b.Apply(brokerConfig(c.rateOf, brokerconfig.LeaderRate, strconv.Itoa(throttledRate)), ordersList(topicconfig.LeaderThrottledReplicas, c.list))
				took := b.fetchBacklog(c.reader, func() {})
				delayed := b.counter("highwater_replication_throttled_seconds_total", "leader")
				if c.throttled && (took < 17*time.Second || took > 20*time.Second || delayed < 16) || !c.throttled && (took > 0 || delayed > 0) {
					t.Errorf("took %v, of which %v s throttled; want throttling: %v", took, delayed, c.throttled)
				}
			})
		})
	}
}

func TestLeaderThrottleEndsWhenItsRateOrListIsRemoved(t *testing.T) {
	for _, removal := range []metadata.Record{brokerConfig("0", brokerconfig.LeaderRate, ""), ordersList(topicconfig.LeaderThrottledReplicas, "")} {
		synctest.Test(t, func(t *testing.T) {
			b := newTestBroker(t, vfs.NewMem())
			b.Register(1)
			b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, addingNode1)...)
			b.writeBacklog()
			b.Apply(brokerConfig("0", brokerconfig.LeaderRate, "0"), ordersList(topicconfig.LeaderThrottledReplicas, "*"))
			removeAt := time.Now().Add(5 * time.Second)
			took := b.fetchBacklog(1, func() {
				if !time.Now().Before(removeAt) {
					b.Apply(removal)
				}
			})
			if took != 5*time.Second {
				t.Errorf("took %v, want 5s", took)
			}
		})
	}
}

// The high watermark waits for a follower that has caught up, even before it is in the ISR.
func TestLeaderThrottleExemptsAFollowerThatHasCaughtUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newTestBroker(t, vfs.NewMem())
		b.Register(1)
		b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, addingNode1)...)
		b.Apply(brokerConfig("0", brokerconfig.LeaderRate, "0"), ordersList(topicconfig.LeaderThrottledReplicas, "*"))
		req := nodetest.FetchRequest(nodetest.OrdersID, 0, 1, 0)
		wire.SetFetchReplica(req, 1, 101)
		<-b.Send(t.Context(), req)
		b.writeBacklog()
		if took := b.fetchBacklog(1, func() {}); took > 0 {
			t.Errorf("took %v", took)
		}
	})
}

// At 1 byte per second, each batch of the backlog is followed by a wait of hours.
func TestFollowerThrottleDelaysOnlyLaggingReplicasUntilItIsRemoved(t *testing.T) {
	for name, removal := range map[string]metadata.Record{
		"rate": brokerConfig("1", brokerconfig.FollowerRate, ""),
		"list": ordersList(topicconfig.FollowerThrottledReplicas, ""),
	} {
		t.Run(name, func(t *testing.T) {
			f := newFollowTest(t)
			records := append(f.topic("orders", nodetest.OrdersID, 2, func(p *metadata.PartitionRecord) {
				if p.PartitionID == 0 {
					p.ISR = []ident.NodeID{0}
				}
			}), brokerConfig("1", brokerconfig.FollowerRate, "1"), ordersList(topicconfig.FollowerThrottledReplicas, "*"))
			f.leader.Apply(records...)
			f.leader.writeBacklog()
			f.follower.Apply(records...)
			nodetest.Eventually(t, "the follower is throttled", func() bool {
				return f.follower.counter("highwater_replication_throttled_seconds_total", "follower") > 0
			})
			for i := range ident.Offset(3) {
				f.leader.MustWrite("orders", 1, nodetest.OrdersID, strings.Repeat("v", throttledRate))
				f.waitFollowed(nodetest.OrdersID, 1, i+1)
			}
			if end := f.follower.hostedReplica(nodetest.OrdersID, 0).partition.Log().EndOffset(); end != 1 {
				t.Errorf("the throttled replica has %d batches, want 1", end)
			}
			f.apply(removal)
			f.waitFollowed(nodetest.OrdersID, 0, backlogBatches)
		})
	}
}

func TestAddedReplicaObeysTheStricterOfBothFollowerLimits(t *testing.T) {
	for _, c := range []struct{ replicaSet, kafka, want int }{{100, 5000, 100}, {5000, 100, 100}, {0, 100, 100}} {
		b := newTestBroker(t, vfs.NewMem())
		b.settings.Set(config.Settings{ReassignmentBytesPerSecond: int64(c.replicaSet)})
		b.Register(1)
		b.Apply(append(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, func(p *metadata.PartitionRecord) {
			nodetest.WithNode1(p)
			p.Leader, p.ISR, p.AddingReplicas = 1, []ident.NodeID{1}, []ident.NodeID{0}
		}), brokerConfig("0", brokerconfig.FollowerRate, strconv.Itoa(c.kafka)), ordersList(topicconfig.FollowerThrottledReplicas, "0:0"))...)
		limit := math.MaxInt32
		route, _ := b.fetchers.RouteOf(followerReplica{b.hostedReplica(nodetest.OrdersID, 0)})
		for _, each := range route.Throttles(b.throttles) {
			limit, _ = each.Allow(0, limit)
		}
		if limit != c.want {
			t.Errorf("%+v: the first response may have %d bytes", c, limit)
		}
	}
}
