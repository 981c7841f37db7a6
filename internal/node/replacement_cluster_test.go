package node

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/internal/wire/observer"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/quorum/raft"
)

// replaceVolume gives a stopped node an empty volume, a new directory id and a format permit, as the operator does.
func (c *testCluster) replaceVolume(id ident.NodeID) {
	c.t.Helper()
	c.wipe(id)
	config := &c.nodes[id].config
	config.DirectoryID = nodetest.UUID(config.DirectoryID[0]+1, id)
	if err := os.WriteFile(config.FormatPermitFile, []byte(config.DirectoryID.String()), 0o644); err != nil {
		c.t.Fatal(err)
	}
	c.shared.Voters = slices.Clone(c.shared.Voters)
	if i := slices.IndexFunc(c.shared.Voters, func(v VoterConfig) bool { return v.ID == id }); i >= 0 {
		c.shared.Voters[i].DirectoryID, c.shared.Voters[i].Joins = config.DirectoryID, true
	}
	config.Shared = c.shared
}

// observe follows the metadata log as the operator does, until the test ends.
func (c *testCluster) observe() *observer.Observer {
	c.t.Helper()
	var voters []string
	for _, v := range c.shared.Voters {
		voters = append(voters, v.Address())
	}
	o, err := observer.New(observer.Config{Bootstrap: func() []string { return voters }, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		c.t.Fatal(err)
	}
	ctx, done := c.t.Context(), make(chan struct{})
	go func() {
		defer close(done)
		if err := o.Run(ctx); ctx.Err() == nil {
			c.t.Errorf("the observer failed: %v", err)
		}
	}()
	c.t.Cleanup(func() { <-done })
	return o
}

// waitPartitions waits until check accepts every partition of a topic.
func (c *testCluster) waitPartitions(o *observer.Observer, topic, what string, check func(*metadata.Partition) bool) {
	c.t.Helper()
	c.eventually(what, func() error {
		found, ok := o.Image().Topic(topic)
		if !ok {
			return fmt.Errorf("topic %s is unknown", topic)
		}
		for index, p := range found.Partitions() {
			if !check(p) {
				return fmt.Errorf("%s-%d is %+v", topic, index, *p)
			}
		}
		return nil
	})
}

// waitIntact waits until all replicas of a topic are in sync and assigned to their brokers' current directories.
func (c *testCluster) waitIntact(o *observer.Observer, topic string) {
	c.t.Helper()
	c.waitPartitions(o, topic, "all replicas are in sync", func(p *metadata.Partition) bool {
		for i, id := range p.Replicas {
			if p.Directories[i] != c.nodes[id].config.DirectoryID {
				return false
			}
		}
		return len(p.ISR) == len(p.Replicas) && p.Leader != ident.NoNode && p.RecoveryState == metadata.Recovered
	})
}

func TestBrokerWithAReplacedVolumeReplicatesAndLeads(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"Dedicated", "Combined"} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			var c *testCluster
			if mode == "Combined" {
				c = newCombinedCluster(t, 3)
			} else {
				c = newCluster(t, 1, 3)
			}
			c.waitReady(0, 1, 2)
			o := c.observe()
			c.createOn("orders", 1, 0, 2)
			c.createOn("single", 1)
			c.createTopic("idle", 6, 3, nil)
			client := c.client()
			c.produce(client, "orders", 0, 50)
			c.produce(c.client(), "single", 100, 110)

			c.mustStop(1)
			old := c.key(1)
			c.replaceVolume(1)
			c.produce(client, "orders", 50, 100)
			c.start(1)
			c.waitReady(1)
			if mode == "Combined" {
				c.eventually("the old voter is removed", func() error {
					return c.changeVoters(c.quorumLeader(0), &raft.RemoveVoterRequest{Voter: old})
				})
				c.addVoter(0, 1)
				c.waitVoters(0, c.key(0), c.key(1), c.key(2))
			}
			for _, topic := range []string{"orders", "idle", "single"} {
				c.waitIntact(o, topic)
			}

			// The only replica of a partition comes back empty.
			c.produce(c.client(), "single", 0, 10)
			c.consume("single", 10)

			if err := c.reassign(client, "orders", 1); err != nil {
				t.Fatal(err)
			}
			c.moved("orders", 1)
			c.produce(client, "orders", 100, 110)
			c.consume("orders", 110)
		})
	}
}

// An empty replica that was elected would make the other replica truncate its log.
func TestLastLeaderWithAReplacedVolumeIsNotElectedOverAnotherReplica(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, 2)
	c.waitReady(0, 1)
	o := c.observe()
	c.createOn("orders", 1, 0)
	c.createOn("single", 1)
	c.produce(c.client(), "orders", 0, 20)
	c.waitIntact(o, "orders")
	c.mustStop(0, 1)
	c.replaceVolume(1)
	c.start(1)
	c.start(0)
	c.waitReady(0, 1)
	c.waitIntact(o, "single")
	c.waitPartitions(o, "orders", "no leader", func(p *metadata.Partition) bool { return p.Leader == ident.NoNode })

	elect := kmsg.NewPtrElectLeadersRequest()
	elect.ElectionType = 1 // unclean
	c.askController(1000, elect)
	c.waitIntact(o, "orders")
	c.consume("orders", 20)
}

func (c *testCluster) askController(id ident.NodeID, request kmsg.Request) kmsg.Response {
	c.t.Helper()
	conn, err := (&wire.Dialer{}).Dial(c.t.Context(), c.nodes[id].config.AdvertisedController)
	if err != nil {
		c.t.Fatal(err)
	}
	defer conn.Close()
	response, err := conn.Request(c.t.Context(), request)
	if err != nil {
		c.t.Fatal(err)
	}
	return response
}

func TestUnregisteredBrokerStopsWithoutRegisteringAgain(t *testing.T) {
	t.Parallel()
	c := emptyCluster(t)
	c.prepare(1, 3)
	for _, id := range []ident.NodeID{1, 2} {
		c.nodes[id].config.Timing.ShutdownTimeout = time.Hour
	}
	c.nodes[2].config.Timing.SessionTimeout = time.Hour // the delay before it registers again
	c.startAll()
	c.waitReady(0, 1, 2)
	unregister := func(id ident.NodeID) error {
		request := kmsg.NewPtrUnregisterBrokerRequest()
		request.BrokerID = int32(id)
		return kerr.ErrorForCode(c.askController(1000, request).(*kmsg.UnregisterBrokerResponse).ErrorCode)
	}
	for _, id := range []ident.NodeID{1, 2} {
		if err := unregister(id); err != nil {
			t.Fatal(err)
		}
		if id == 2 { // a heartbeat is rejected before the signal arrives
			c.waitUnready(id, "not registered")
		}
		c.mustStop(id)
		if err := unregister(id); !errors.Is(err, kerr.BrokerIDNotRegistered) {
			t.Errorf("unregistering stopped broker %d again: got %v, want BROKER_ID_NOT_REGISTERED", id, err)
		}
	}
}
