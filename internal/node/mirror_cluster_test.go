package node

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/membudget"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// mirroredCluster copies the topic orders from broker 0 of another cluster, whose broker 1 coordinates all groups. The test plays the operator.
type mirroredCluster struct {
	*testCluster
	source *testCluster
	link   mirrorlink.Link
}

func newMirroredCluster(t *testing.T) *mirroredCluster {
	t.Helper()
	c := &mirroredCluster{testCluster: emptyCluster(t), source: newCluster(t, 1, 2)}
	all := nodeapi.Selector{Include: []string{".*"}}
	content, err := json.Marshal([]nodeapi.MirrorConfig{{Name: "m", Bootstrap: []string{c.source.nodes[0].config.AdvertisedExternal}, Topics: all, Groups: all}})
	file := filepath.Join(c.dir, "mirrors.json")
	if err := errors.Join(err, os.WriteFile(file, content, 0o600)); err != nil {
		t.Fatal(err)
	}
	c.shared.ClusterID[0]++ // It selects the range of the producer ids.
	c.prepare(1, 1)
	c.nodes[0].config.MirrorsFile, c.nodes[0].config.MemoryLimitBytes = file, membudget.MinLimit
	c.startAll()
	c.source.waitReady(0, 1)
	c.source.createOn(group.OffsetsTopic, 1)
	for _, side := range []*testCluster{c.source, c.testCluster} {
		side.waitReady(0)
		side.createOn("orders", 0)
	}
	c.source.produce(c.source.client(), "orders", 0, 20)
	c.link = mirrorlink.Link{Mirror: "m", SeededAtMs: time.Now().UnixMilli()}
	c.enter(mirrorlink.Copying)
	c.consume("orders", 20)
	return c
}

// enter changes the link on the controller's own listener.
func (c *mirroredCluster) enter(state mirrorlink.State) {
	c.t.Helper()
	c.link.Serial, c.link.State = c.link.Serial+1, state
	c.setLink("orders", c.link)
}

func (c *mirroredCluster) setLink(topic string, link mirrorlink.Link) {
	c.t.Helper()
	conn, err := new(wire.Dialer).Dial(c.t.Context(), c.nodes[1000].config.AdvertisedController)
	if err != nil {
		c.t.Fatal(err)
	}
	defer conn.Close()
	response, err := conn.Request(c.t.Context(), &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: mirrorlink.ConfigName, Value: new(link.String())}},
	}}})
	if err != nil || response.(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorCode != 0 {
		c.t.Fatalf("set the link: %v %+v", err, response)
	}
}

// awaitReport waits until the broker's report matches.
func (c *mirroredCluster) awaitReport(what string, matches func(nodeapi.Mirrors) bool) {
	c.t.Helper()
	c.eventually(what, func() error {
		var report nodeapi.Mirrors
		if _, body := c.probe(0, nodeapi.MirrorsPath); json.Unmarshal([]byte(body), &report) != nil || !matches(report) {
			return errors.New(body)
		}
		return nil
	})
}

func TestOversizedBatchStopsOnlyItsOwnMirroredPartition(t *testing.T) {
	t.Parallel()
	const size = membudget.MinLimit / 16
	c := newMirroredCluster(t)
	c.source.createOn("images", 0)
	c.createOn("images", 0)
	producer := c.source.client(kgo.ProducerBatchMaxBytes(2*size), kgo.ProducerBatchCompression(kgo.NoCompression()))
	_, err := kadm.NewClient(producer).AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "max.message.bytes", Value: new(fmt.Sprint(2 * size))}}, "images")
	c.must(err)
	c.eventually("a large record", func() error {
		return producer.ProduceSync(t.Context(), &kgo.Record{Topic: "images", Value: make([]byte, size)}).FirstErr()
	})
	c.setLink("images", c.link)
	c.awaitReport("only images to stop", func(r nodeapi.Mirrors) bool {
		return len(r.Partitions) == 2 && r.Partitions[0].Problem != nil && r.Partitions[0].Problem.Reason == nodeapi.MirrorInvalid && r.Partitions[1].Problem == nil
	})
	c.source.produce(producer, "orders", 20, 30)
	c.consume("orders", 30)
}

func TestMirrorReportsAGroupWhoseCoordinatorIsDownAndForgetsADeletedOne(t *testing.T) {
	t.Parallel()
	c := newMirroredCluster(t)
	admin := kadm.NewClient(c.source.client())
	copied := func(groups int) func(nodeapi.Mirrors) bool {
		return func(r nodeapi.Mirrors) bool {
			return r.Mirrors[0].GroupsProblem == nil && r.Mirrors[0].Groups != nil && r.Mirrors[0].Groups.Copied == groups
		}
	}
	c.enter(mirrorlink.Finishing)
	for _, id := range []string{"billing", "temporary"} {
		c.eventually("a commit", func() error {
			return admin.CommitAllOffsets(t.Context(), id, kadm.OffsetsList{{Topic: "orders", At: 5}}.Offsets())
		})
	}
	c.awaitReport("2 groups", copied(2))
	_, err := admin.DeleteGroup(t.Context(), "temporary")
	c.must(err)
	c.awaitReport("1 group", copied(1))
	c.must(c.source.stop(1))
	c.awaitReport("a problem with billing", func(r nodeapi.Mirrors) bool {
		return r.Mirrors[0].GroupsProblem != nil && strings.Contains(r.Mirrors[0].GroupsProblem.Message, `"billing"`)
	})
}

func TestMirrorReportsAGroupWithMembersEvenIfItHasReadFurther(t *testing.T) {
	t.Parallel()
	c := newMirroredCluster(t)
	c.createOn(group.OffsetsTopic, 0)
	member := c.client(kgo.ConsumerGroup("app"), kgo.ConsumeTopics("orders"))
	c.must(member.CommitRecords(t.Context(), member.PollFetches(t.Context()).Records()...))
	c.source.commitOffset("app", 0)
	c.awaitReport("an active group", func(r nodeapi.Mirrors) bool {
		g := r.Mirrors[0].Groups
		return g != nil && g.Active == 1 && g.Copied == 0 && slices.Equal(g.ActiveIDs, []string{"app"})
	})
}

func TestClientsCannotChangeAMirroredTopicUntilItIsPromoted(t *testing.T) {
	t.Parallel()
	c := newMirroredCluster(t)
	ctx, admin := t.Context(), kadm.NewClient(c.client())
	alter := func(name, value string) error {
		r, err := admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: name, Value: &value}}, "orders")
		if err != nil {
			return err
		}
		return r[0].Err
	}
	promoted := mirrorlink.Link{Serial: 2, Mirror: "m", State: mirrorlink.Promoted}.String()
	_, created := admin.CreateTopic(ctx, 1, 1, map[string]*string{mirrorlink.ConfigName: new(mirrorlink.Link{Serial: 1, Mirror: "m", State: mirrorlink.Copying}.String())}, "secrets")
	if altered := alter(mirrorlink.ConfigName, promoted); !errors.Is(altered, kerr.InvalidConfig) || !errors.Is(created, kerr.InvalidConfig) {
		t.Errorf("a client that sets a link gets %v, and %v for a new topic", altered, created)
	}
	if err := alter("min.insync.replicas", "1"); err != nil {
		t.Errorf("a config that is not the source's: %v", err)
	}
	changes := map[string]func() error{
		"Produce":                 func() error { return c.client().ProduceSync(ctx, &kgo.Record{Topic: "orders"}).FirstErr() },
		"IncrementalAlterConfigs": func() error { return alter("retention.ms", "3600000") },
		"AlterConfigs": func() error {
			r, err := admin.AlterTopicConfigsState(ctx, nil, "orders")
			if err != nil {
				return err
			}
			return r[0].Err
		},
		"DeleteRecords": func() error {
			r, err := admin.DeleteRecords(ctx, kadm.OffsetsList{{Topic: "orders", At: 5}}.Offsets())
			return errors.Join(err, r.Error())
		},
		"CreatePartitions": func() error {
			r, err := admin.CreatePartitions(ctx, 1, "orders")
			return errors.Join(err, r.Error())
		},
	}
	for name, change := range changes {
		if err := change(); !errors.Is(err, kerr.PolicyViolation) {
			t.Errorf("%s: got %v, want POLICY_VIOLATION", name, err)
		}
	}
	c.consume("orders", 20)

	c.enter(mirrorlink.Promoted)
	for name, change := range changes {
		c.eventually(name+" after the promotion", change)
	}
}

func TestMirrorKeepsTheOffsetOfAGroupThatHasReadFurtherInTheCopy(t *testing.T) {
	t.Parallel()
	c := newMirroredCluster(t)
	commit := func(side *testCluster, group string, at int64, epoch int32) {
		c.eventually("a commit", func() error {
			return kadm.NewClient(side.client()).CommitAllOffsets(t.Context(), group, kadm.OffsetsList{{Topic: "orders", At: at, LeaderEpoch: epoch}}.Offsets())
		})
	}
	admin := kadm.NewClient(c.client())
	await := func(group string, want int64) {
		c.eventually("the offset of "+group, func() error {
			offsets, err := admin.FetchOffsets(t.Context(), group)
			if got := offsets["orders"][0].At; err != nil || got != want {
				return errors.Join(err, fmt.Errorf("it is %d, want %d", got, want))
			}
			return nil
		})
	}
	commit(c.testCluster, "moved", 15, 1)
	commit(c.source, "moved", 10, 0)
	// The second change is copied in a later round than the first, so that one round has covered both groups.
	for _, at := range []int64{12, 3} {
		commit(c.source, "rewound", at, 0)
		await("rewound", at)
	}
	await("moved", 15)
	commit(c.source, "moved", 18, 0)
	await("moved", 18)
}

func TestMirrorCopiesTheConfigsOfAQueue(t *testing.T) {
	t.Parallel()
	c := newMirroredCluster(t)
	c.source.enableQueues()
	c.enableQueues()
	c.source.configureQueue("jobs", "share.isolation.level", "read_committed", brokerconfig.DeadLetterTopic, "dlq.jobs")
	c.source.resetQueue("jobs", 15)
	c.enter(mirrorlink.Finishing)
	c.awaitReport("a complete round", func(r nodeapi.Mirrors) bool { return r.Mirrors[0].Groups != nil && r.Mirrors[0].Groups.Copied == 1 })
	c.eventually("the configs", func() error {
		response, err := (&kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{
			{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "jobs"},
		}}).RequestWith(t.Context(), c.client())
		if err != nil {
			return err
		}
		var own []string
		for _, config := range response.Resources[0].Configs {
			if config.Source == kmsg.ConfigSourceGroupConfig {
				own = append(own, *config.Value)
			}
		}
		if !slices.Equal(own, []string{"dlq.jobs", "read_committed"}) {
			return fmt.Errorf("the group has %q", own)
		}
		return nil
	})
}

func TestMirrorCopiesAQueuesStartOffsetOnceQueuesAreEnabled(t *testing.T) {
	t.Parallel()
	c := newMirroredCluster(t)
	awaitProblem := func(text string) {
		c.awaitReport(text, func(r nodeapi.Mirrors) bool {
			return r.Mirrors[0].GroupsProblem != nil && strings.Contains(r.Mirrors[0].GroupsProblem.Message, text)
		})
	}
	c.source.enableQueues()
	c.source.resetQueue("moved", 15)
	c.awaitReport("a skipped share group", func(r nodeapi.Mirrors) bool {
		g := r.Mirrors[0].Groups
		return g != nil && g.Disabled == 1 && g.Copied == 0 && slices.Equal(g.DisabledIDs, []string{"moved"})
	})
	c.enter(mirrorlink.Finishing)
	awaitProblem("set spec.queues.enabled")
	c.enableQueues()
	c.expectQueueOffset("moved", 15, 5)

	member := c.queueConsumer("moved", "orders")
	c.takeFromQueue(member, 5, kgo.AckAccept)
	c.awaitReport("an active group", func(r nodeapi.Mirrors) bool {
		return slices.Equal(r.Mirrors[0].Groups.ActiveIDs, []string{"moved"})
	})
	member.Close()
	// Each change is copied in a later round than the one before, so that a round has covered both groups.
	for _, step := range [][2]int64{{5000, 20}, {3, 3}, {-1, 0}} {
		c.source.resetQueue("rewound", step[0])
		c.expectQueueOffset("rewound", step[1], 20-step[1])
	}
	c.expectQueueOffset("moved", 20, 0)
	// What the group has read before a takeover may have been discarded.
	c.link.TakenOverAtMs = time.Now().UnixMilli()
	c.enter(mirrorlink.Finishing)
	c.expectQueueOffset("moved", 15, 5)

	// A member that arrives before its group's offsets must not start at the latest record.
	early := c.queueConsumer("early", "orders")
	c.takeFromQueue(early, 20, kgo.AckAccept)
	early.Close()

	c.commitOffset("both", 1)
	c.source.resetQueue("both", 2)
	awaitProblem(`group "both" is a share group in only one`)

	c.enter(mirrorlink.Promoted)
	c.eventually("the promotion", func() error {
		return c.client().ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte("record-20")}).FirstErr()
	})
	c.expectQueue("moved", 15, 21)
}
