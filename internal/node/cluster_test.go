package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/internal/testkit/testaddr"
	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
)

// testCluster is a cluster of nodes inside the test's process, on real sockets and files.
type testCluster struct {
	t      testing.TB
	dir    string
	shared SharedConfig
	nodes  map[ident.NodeID]*testNode
}

type testNode struct {
	config Config
	disk   vfs.FS // nil: the operating system's
	cancel context.CancelFunc
	done   chan struct{}
	err    error
	output *logs // of the latest start
}

// logs collects what nodes say; a failing test prints it.
type logs struct {
	mu sync.Mutex
	t  testing.TB
	b  []byte
}

func (l *logs) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.b = append(l.b, p...)
	return len(p), nil
}

// newCluster starts voters with ids from 1000 on and data nodes with ids from 0 on.
func newCluster(t *testing.T, voters, data int) *testCluster {
	t.Helper()
	c := emptyCluster(t)
	c.prepare(voters, data)
	c.startAll()
	return c
}

// newCombinedCluster starts nodes with ids from 0 on that vote and hold data.
func newCombinedCluster(t *testing.T, nodes int) *testCluster {
	t.Helper()
	c := emptyCluster(t)
	for i := range nodes {
		config := c.baseConfig(ident.NodeID(i))
		c.vote(&config)
		c.holdData(&config)
		c.add(config)
	}
	c.startAll()
	return c
}

func emptyCluster(t testing.TB) *testCluster {
	c := &testCluster{t: t, dir: t.TempDir(), nodes: map[ident.NodeID]*testNode{}}
	c.shared = SharedConfig{
		ClusterID: ident.UUID{0: 7, 15: 200},
		Defaults: Defaults{
			ReplicaLagTimeMax: Duration(30 * time.Second), MinInSyncReplicas: 1, ReplicationFactor: 1, Partitions: 1,
		},
	}
	return c
}

// prepare adds voters with ids from 1000 on and data nodes with ids from 0 on.
func (c *testCluster) prepare(voters, data int) {
	c.t.Helper()
	for i := range voters {
		config := c.baseConfig(ident.NodeID(1000 + i))
		c.vote(&config)
		c.add(config)
	}
	for i := range data {
		config := c.baseConfig(ident.NodeID(i))
		c.holdData(&config)
		c.add(config)
	}
}

func (c *testCluster) vote(cfg *Config) {
	c.t.Helper()
	cfg.Voter = true
	cfg.ControllerListener = testaddr.Free(c.t)
	cfg.AdvertisedController = cfg.ControllerListener
	host, port, err := config.SplitAddress(cfg.ControllerListener)
	if err != nil {
		c.t.Fatal(err)
	}
	c.shared.Voters = append(c.shared.Voters, VoterConfig{ID: cfg.NodeID, DirectoryID: cfg.DirectoryID, Host: host, Port: int(port)})
}

func (c *testCluster) holdData(config *Config) {
	config.Data = true
	if config.Voter {
		// When all combined nodes stop, the last has no quorum and waits for the whole timeout.
		config.Timing.ShutdownTimeout = wait.Scaled(3 * time.Second)
	}
	config.InternalListener, config.ExternalListener = testaddr.Free(c.t), testaddr.Free(c.t)
	config.AdvertisedInternal, config.AdvertisedExternal = config.InternalListener, config.ExternalListener
}

func (c *testCluster) add(config Config) { c.nodes[config.NodeID] = &testNode{config: config} }

// startAll starts every node once the voters are known.
func (c *testCluster) startAll() {
	for id, n := range c.nodes {
		n.config.Shared = c.shared
		c.start(id)
	}
	c.t.Cleanup(c.stopAll)
}

func (c *testCluster) baseConfig(id ident.NodeID) Config {
	dir := filepath.Join(c.dir, fmt.Sprint(id))
	permit := filepath.Join(c.dir, fmt.Sprintf("permit-%d", id))
	directory := nodetest.UUID(9, id)
	boot := filepath.Join(c.dir, fmt.Sprintf("boot-%d", id))
	if err := errors.Join(os.WriteFile(permit, []byte(directory.String()), 0o644), os.WriteFile(boot, fmt.Appendln(nil, "host", id), 0o644)); err != nil {
		c.t.Fatal(err)
	}
	timing := DefaultTiming()
	timing.CheckpointInterval, timing.DirProbeInterval = time.Second, 250*time.Millisecond
	// Tests assume that the quorum leader changes only when they stop it. At the default, a stall of 1 s causes an election.
	timing.QuorumFetchTimeout = 4 * time.Second
	return Config{
		NodeID: id, DirectoryID: directory, DataDir: filepath.Join(dir, "data"), MetadataDir: filepath.Join(dir, "metadata"),
		HTTPListener: testaddr.Free(c.t), FormatPermitFile: permit, BootIDFile: boot, Timing: timing,
	}
}

func (c *testCluster) start(id ident.NodeID) {
	n := c.nodes[id]
	ctx, cancel := context.WithCancel(context.Background())
	n.cancel, n.done, n.err = cancel, make(chan struct{}), nil
	output := &logs{t: c.t}
	n.output = output
	logger := slog.New(slog.NewTextHandler(output, &slog.HandlerOptions{Level: slog.LevelInfo}))
	go func() {
		defer close(n.done)
		if n.disk != nil {
			n.err = runOn(ctx, n.config, logger, n.disk)
		} else {
			n.err = Run(ctx, n.config, logger)
		}
	}()
	c.t.Cleanup(func() {
		if c.t.Failed() {
			output.mu.Lock()
			defer output.mu.Unlock()
			c.t.Logf("node %d:\n%s", id, output.b)
		}
	})
}

// stop ends a node in order and returns what Run returned.
func (c *testCluster) stop(id ident.NodeID) error {
	n := c.nodes[id]
	n.cancel()
	select {
	case <-n.done:
		return n.err
	case <-time.After(wait.Scaled(60 * time.Second)):
		c.t.Errorf("node %d does not stop", id)
		return errors.New("still running")
	}
}

// stopAll ends data nodes first: a controlled shutdown wants the quorum's consent.
func (c *testCluster) stopAll() {
	for _, voters := range []bool{false, true} {
		for _, n := range c.nodes {
			if n.config.Voter == voters {
				n.cancel()
			}
		}
		for id, n := range c.nodes {
			if n.config.Voter == voters {
				_ = c.stop(id)
			}
		}
	}
}

// eventually waits for a condition, which says what is missing.
func (c *testCluster) eventually(what string, check func() error) {
	c.t.Helper()
	wait.Poll{Within: time.Minute, Every: 100 * time.Millisecond}.Must(c.t, what, check)
}

// pace keeps a background producer from taking the CPU that parallel tests need.
func pace() { <-time.After(5 * time.Millisecond) }

// waitReady waits until a node's readiness probe says yes.
func (c *testCluster) waitReady(ids ...ident.NodeID) {
	c.t.Helper()
	for _, id := range ids {
		c.eventually(fmt.Sprintf("node %d ready", id), func() error {
			select {
			case <-c.nodes[id].done:
				c.t.Fatalf("node %d has ended: %v", id, c.nodes[id].err)
			default:
			}
			resp, err := http.Get("http://" + c.nodes[id].config.HTTPListener + "/readyz")
			if err != nil {
				return err
			}
			defer resp.Body.Close()
			body, _ := io.ReadAll(resp.Body)
			if resp.StatusCode != http.StatusOK {
				return errors.New(string(body))
			}
			return nil
		})
	}
}

func (c *testCluster) client(opts ...kgo.Opt) *kgo.Client {
	c.t.Helper()
	var seeds []string
	for _, n := range c.nodes {
		if n.config.Data {
			seeds = append(seeds, n.config.AdvertisedExternal)
		}
	}
	// By default a client waits 5 s between metadata refreshes, and so after most leader changes. A new one also
	// fails its records if a restarting broker closes its first connection.
	defaults := []kgo.Opt{kgo.SeedBrokers(seeds...), kgo.MetadataMinAge(250 * time.Millisecond), kgo.AlwaysRetryEOF()}
	client, err := kgo.NewClient(append(defaults, opts...)...)
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(client.Close)
	return client
}

func (c *testCluster) createTopic(name string, partitions int32, replicas int16, configs map[string]*string) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), wait.Scaled(30*time.Second))
	defer cancel()
	// A request that times out or meets an election is retried, and then finds the topic that it created.
	resp, err := kadm.NewClient(c.client()).CreateTopic(ctx, partitions, replicas, configs, name)
	if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
		c.t.Fatalf("create topic %s: %v %s", name, err, resp.ErrMessage)
	}
}

func (c *testCluster) produce(client *kgo.Client, topic string, from, to int) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), wait.Scaled(60*time.Second))
	defer cancel()
	for i := from; i < to; i++ {
		record := &kgo.Record{Topic: topic, Value: fmt.Appendf(nil, "record-%d", i)}
		if err := client.ProduceSync(ctx, record).FirstErr(); err != nil {
			c.t.Fatalf("produce record %d: %v", i, err)
		}
	}
}

// consume reads the first n records of partition 0 and checks that they are there once and in order.
func (c *testCluster) consume(topic string, n int) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), wait.Scaled(60*time.Second))
	defer cancel()
	client := c.client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().AtStart()}}))
	for seen := 0; seen < n; {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err0(); err != nil {
			c.t.Fatalf("after %d records: %v", seen, err)
		}
		for _, e := range fetches.Errors() {
			c.t.Logf("fetch: %v", e.Err)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			if want := fmt.Sprintf("record-%d", seen); string(r.Value) != want {
				c.t.Fatalf("offset %d holds %q, want %q", r.Offset, r.Value, want)
			}
			seen++
		})
	}
}

func TestOneVoterAndOneDataNodeServeAClient(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, 1)
	c.waitReady(1000, 0)
	c.createTopic("orders", 1, 1, nil)
	c.produce(c.client(), "orders", 0, 100)
	c.consume("orders", 100)

	// A clean restart of everything keeps the records and continues.
	for _, id := range []ident.NodeID{0, 1000} {
		if err := c.stop(id); err != nil {
			t.Fatalf("node %d stopped with %v", id, err)
		}
	}
	for _, id := range []ident.NodeID{1000, 0} {
		c.start(id)
	}
	c.waitReady(1000, 0)
	c.produce(c.client(), "orders", 100, 150)
	c.consume("orders", 150)
}

// inSync waits until so many replicas of partition 0 of a topic are. A node that is fenced for a moment when the topic
// is made joins later.
func (c *testCluster) inSync(topic string, n int) (now kadm.PartitionDetail) {
	c.t.Helper()
	c.eventually(fmt.Sprintf("%d replicas of %s are in sync", n, topic), func() (err error) {
		if now, err = c.partition(topic); err == nil && len(now.ISR) != n {
			err = fmt.Errorf("ISR %v", now.ISR)
		}
		return err
	})
	return now
}

// partition returns partition 0 of a topic as any broker reports it. It waits if that broker does not know the topic
// yet, because CreateTopics returns before every broker has applied it.
func (c *testCluster) partition(topic string) (kadm.PartitionDetail, error) {
	ctx, cancel := context.WithTimeout(context.Background(), wait.Scaled(5*time.Second))
	defer cancel()
	for {
		if detail, err := c.describe(ctx, topic); !errors.Is(err, kerr.UnknownTopicOrPartition) {
			return detail, err
		}
		pace()
	}
}

// topicID returns the ID of a topic. Like partition, it waits until a broker knows the topic.
func (c *testCluster) topicID(topic string) (id ident.UUID) {
	c.t.Helper()
	admin := kadm.NewClient(c.client())
	c.eventually("a broker knows "+topic, func() error {
		topics, err := admin.ListTopics(c.t.Context(), topic)
		id = ident.UUID(topics[topic].ID)
		return errors.Join(err, topics[topic].Err)
	})
	return id
}

func (c *testCluster) describe(ctx context.Context, topic string) (kadm.PartitionDetail, error) {
	client := c.client()
	defer client.Close()
	details, err := kadm.NewClient(client).ListTopics(ctx, topic)
	if err != nil {
		return kadm.PartitionDetail{}, err
	}
	detail, ok := details[topic].Partitions[0]
	if !ok {
		return kadm.PartitionDetail{}, fmt.Errorf("no partition 0 of %s: %w", topic, details[topic].Err)
	}
	return detail, nil
}

func TestThreeVotersAndThreeDataNodesSurviveTheLossOfALeader(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, 3)
	c.waitReady(1000, 1001, 1002, 0, 1, 2)
	two := "2"
	c.createTopic("orders", 1, 3, map[string]*string{"min.insync.replicas": &two})
	client := c.client()
	c.produce(client, "orders", 0, 100)

	before := c.inSync("orders", 3)
	// The leader leaves in order: another one leads at a higher epoch, and the ISR is without it.
	if err := c.stop(ident.NodeID(before.Leader)); err != nil {
		t.Fatalf("leader stopped with %v", err)
	}
	c.eventually("a new leader", func() error {
		now, err := c.partition("orders")
		if err != nil {
			return err
		}
		if now.Leader < 0 || now.Leader == before.Leader || now.LeaderEpoch <= before.LeaderEpoch || len(now.ISR) != 2 {
			return fmt.Errorf("leader %d epoch %d ISR %v", now.Leader, now.LeaderEpoch, now.ISR)
		}
		return nil
	})
	c.produce(client, "orders", 100, 200)

	// It comes back, catches up and is taken into the ISR again.
	c.start(ident.NodeID(before.Leader))
	c.eventually("the ISR is whole again", func() error {
		now, err := c.partition("orders")
		if err != nil {
			return err
		}
		if len(now.ISR) != 3 {
			return fmt.Errorf("ISR %v", now.ISR)
		}
		return nil
	})
	c.produce(client, "orders", 200, 250)

	// The quorum loses its leader and goes on.
	quorumLeader := ident.NoNode
	for id := range c.nodes {
		if c.nodes[id].config.Voter && c.quorumLeader(id) == id {
			quorumLeader = id
		}
	}
	if quorumLeader == ident.NoNode {
		t.Fatal("no voter says that it leads")
	}
	if err := c.stop(quorumLeader); err != nil {
		t.Fatalf("quorum leader stopped with %v", err)
	}
	c.createTopic("later", 3, 2, nil)
	c.consume("orders", 250)
}

func TestCombinedNodesVoteAndHoldData(t *testing.T) {
	t.Parallel()
	c := newCombinedCluster(t, 3)
	c.waitReady(0, 1, 2)
	two := "2"
	c.createTopic("orders", 1, 3, map[string]*string{"min.insync.replicas": &two})
	client := c.client()
	c.produce(client, "orders", 0, 50)
	// The node that leads the quorum goes, and its replica with it; the other two carry both on.
	leader := c.quorumLeader(0)
	if err := c.stop(leader); err != nil {
		t.Fatalf("node %d stopped with %v", leader, err)
	}
	c.produce(client, "orders", 50, 100)
	c.start(leader)
	c.waitReady(leader)
	c.inSync("orders", 3)
	c.consume("orders", 100)
}

// quorumLeader asks a voter who leads.
func (c *testCluster) quorumLeader(id ident.NodeID) ident.NodeID {
	c.t.Helper()
	return ident.NodeID(c.describeQuorum(id).Topics[0].Partitions[0].LeaderID)
}

// describeQuorum asks a voter; only the leader names the others.
func (c *testCluster) describeQuorum(id ident.NodeID) *kmsg.DescribeQuorumResponse {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), wait.Scaled(10*time.Second))
	defer cancel()
	conn, err := (&wire.Dialer{}).Dial(ctx, c.nodes[id].config.AdvertisedController)
	if err != nil {
		c.t.Fatal(err)
	}
	defer conn.Close()
	req := kmsg.NewPtrDescribeQuorumRequest()
	topic := kmsg.NewDescribeQuorumRequestTopic()
	topic.Topic = ident.MetadataTopic
	topic.Partitions = append(topic.Partitions, kmsg.NewDescribeQuorumRequestTopicPartition())
	req.Topics = append(req.Topics, topic)
	resp, err := conn.Request(ctx, req)
	if err != nil {
		c.t.Fatal(err)
	}
	return resp.(*kmsg.DescribeQuorumResponse)
}
