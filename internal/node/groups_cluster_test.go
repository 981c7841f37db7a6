package node

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"os"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
)

// consumeInGroup joins a group, checks that it receives exactly the records from..to-1 of partition 0, commits and leaves.
func (c *testCluster) consumeInGroup(id, topic string, from, to int, opts ...kgo.Opt) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), wait.Scaled(time.Minute))
	defer cancel()
	client := c.client(append(opts, kgo.ConsumerGroup(id), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit())...)
	defer client.Close()
	for next := from; next < to; {
		fetches := client.PollFetches(ctx)
		if ctx.Err() != nil {
			c.t.Fatalf("group %s received the records up to %d, want %d", id, next, to)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			if want := fmt.Sprintf("record-%d", next); string(r.Value) != want {
				c.t.Fatalf("group %s received %q, want %q", id, r.Value, want)
			}
			next++
		})
	}
	c.eventually("the commit succeeds", func() error { return client.CommitUncommittedOffsets(ctx) })
}

func TestGroupsResumeAfterTheirCoordinatorStops(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, 3)
	c.waitReady(1000, 0, 1, 2)
	c.createTopic("orders", 1, 3, nil)
	producer := c.client()
	// Both ids hash to the same partition, so one broker coordinates them.
	const classic, consumer = "Aa", "BB"
	c.produce(producer, "orders", 0, 5)
	c.consumeInGroup(classic, "orders", 0, 5)
	c.consumeInGroup(consumer, "orders", 0, 5, kgo.ServerSideBalancer())

	var coordinator ident.NodeID
	c.eventually("both groups are listed with their types", func() error {
		admin := kadm.NewClient(c.client())
		for kind, id := range map[string]string{"classic": classic, "consumer": consumer} {
			listed, err := admin.ListGroupsByType(t.Context(), []string{kind})
			if _, ok := listed[id]; err != nil || !ok || len(listed) != 1 {
				return fmt.Errorf("%s groups: %v, %w", kind, listed, err)
			}
			coordinator = ident.NodeID(listed[id].Coordinator)
		}
		return nil
	})
	if err := c.stop(coordinator); err != nil {
		t.Fatal(err)
	}
	c.produce(c.client(), "orders", 5, 8)
	c.consumeInGroup(consumer, "orders", 5, 8, kgo.ServerSideBalancer())
	c.consumeInGroup(classic, "orders", 5, 8)
}

// commitOffset commits for partition 0 of orders as a client that is not a member.
func (c *testCluster) commitOffset(id string, offset int64) {
	c.t.Helper()
	var offsets kadm.Offsets
	offsets.AddOffset("orders", 0, offset, -1)
	c.eventually("the commit succeeds", func() error {
		client := c.client()
		defer client.Close()
		return kadm.NewClient(client).CommitAllOffsets(c.t.Context(), id, offsets)
	})
}

func TestCorruptOffsetsDoNotStopTheCoordinator(t *testing.T) {
	// The first commit is corrupt on the coordinator. Another replica has it; without one, only the second is left.
	for brokers, want := range map[int]map[string]int64{1: {"second": 2}, 2: {"first": 1, "second": 2}} {
		t.Run(fmt.Sprint(brokers, " brokers"), func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 1, brokers)
			for id := range ident.NodeID(brokers) {
				c.waitReady(id)
			}
			c.createTopic("orders", 1, 1, nil)
			c.createTopic(group.OffsetsTopic, 1, int16(brokers), nil)
			c.commitOffset("first", 1)
			corrupt := ident.NodeID(c.inSync(group.OffsetsTopic, brokers).Leader)
			if err := c.stop(corrupt); err != nil {
				t.Fatal(err)
			}
			segment := c.segmentsOf(corrupt, group.OffsetsTopic)[0]
			content := bytes.ReplaceAll(c.content(corrupt, group.OffsetsTopic), []byte("first"), []byte("worst"))
			if err := os.WriteFile(segment, content, 0o644); err != nil {
				t.Fatal(err)
			}
			c.start(corrupt)
			c.waitReady(corrupt)
			c.commitOffset("second", 2)
			c.eventually("the restarted broker serves the intact offsets", func() error {
				client := c.client()
				defer client.Close()
				admin := kadm.NewClient(client)
				if _, err := admin.ElectLeaders(t.Context(), kadm.ElectPreferredReplica, nil); err != nil {
					return err
				}
				listed, err := admin.ListGroups(t.Context())
				got := map[string]int64{}
				for id, g := range listed {
					offsets, _ := admin.FetchOffsets(t.Context(), id)
					if offset, ok := offsets.Lookup("orders", 0); ok && ident.NodeID(g.Coordinator) == corrupt {
						got[id] = offset.At
					}
				}
				if err == nil && !maps.Equal(got, want) {
					err = fmt.Errorf("got %v, want %v", got, want)
				}
				return err
			})
		})
	}
}
