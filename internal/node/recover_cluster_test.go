package node

import (
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/node/recovery"
	"github.com/highwater-io/highwater/internal/wire/observer"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/quorum/raft"
)

// lose stops nodes simultaneously, and ignores how they end.
func (c *testCluster) lose(ids ...ident.NodeID) {
	c.t.Helper()
	for _, id := range ids {
		c.nodes[id].cancel()
	}
	for _, id := range ids {
		<-c.nodes[id].done
	}
}

// startRecovery starts a stopped voter on a new volume, as the operator does to recover the quorum.
func (c *testCluster) startRecovery(id ident.NodeID, survivors ...ident.NodeID) {
	c.t.Helper()
	c.replaceVolume(id)
	config := &c.nodes[id].config
	config.AwaitWithdrawal, config.RecoverQuorumFrom = true, nil
	for _, s := range survivors {
		config.RecoverQuorumFrom = append(config.RecoverQuorumFrom, c.nodes[s].config.HTTPListener)
	}
	if err := config.Validate(); err != nil {
		c.t.Fatal(err)
	}
	c.start(id)
}

// finishRecovery withdraws the permit once the voter reports its directory, and waits until it leads alone.
func (c *testCluster) finishRecovery(id ident.NodeID) {
	c.t.Helper()
	c.waitUnready(id, "format permit")
	if page := c.facts(id); page.DirectoryID != c.key(id).DirectoryID {
		c.t.Fatalf("node %d reports directory %s, want %s", id, page.DirectoryID, c.key(id).DirectoryID)
	}
	if err := os.Remove(c.nodes[id].config.FormatPermitFile); err != nil {
		c.t.Fatal(err)
	}
	c.waitReady(id)
	c.waitVoters(id, c.key(id))
}

// regrow replaces the volumes of the lost voters, and adds them and the surviving voters to the leader's quorum.
func (c *testCluster) regrow(leader ident.NodeID, lost, survivors []ident.NodeID) {
	c.t.Helper()
	for _, id := range lost {
		c.replaceVolume(id)
		c.start(id)
	}
	want := []raft.ReplicaKey{c.key(leader)}
	for _, id := range slices.Concat(survivors, lost) {
		c.waitReady(id)
		c.addVoter(leader, id)
		want = append(want, c.key(id))
	}
	c.waitVoters(leader, want...)
}

// waitReplicated waits until the nodes' logs contain everything that the observer has applied.
func (c *testCluster) waitReplicated(o *observer.Observer, ids ...ident.NodeID) {
	c.t.Helper()
	offset, _ := o.Image().Position()
	for _, id := range ids {
		c.eventually(fmt.Sprintf("node %d has offset %d", id, offset), func() error {
			end, err := c.metric(id, "highwater_metadata_log_end_offset")
			if err == nil && ident.Offset(end) <= offset {
				err = fmt.Errorf("its log ends at %v", end)
			}
			return err
		})
	}
}

// waitRecovered waits until the observer follows the recovered quorum.
func (c *testCluster) waitRecovered(o *observer.Observer) {
	c.t.Helper()
	c.eventually("the observer follows the new quorum", func() error {
		if _, epoch := o.Image().Position(); epoch <= recovery.EpochGap {
			return fmt.Errorf("it is in epoch %d: %+v", epoch, o.State())
		}
		return nil
	})
}

func (c *testCluster) newProducerID(broker ident.NodeID) (id int64) {
	c.t.Helper()
	client := c.client()
	c.eventually("a producer id", func() error {
		resp, err := kmsg.NewPtrInitProducerIDRequest().RequestWith(c.t.Context(), client.Broker(int(broker)))
		if err != nil {
			return err
		}
		if id = resp.ProducerID; id < 0 {
			return fmt.Errorf("error code %d", resp.ErrorCode)
		}
		return nil
	})
	return id
}

func (c *testCluster) wantTopicConfig(o *observer.Observer, topic, key, want string) {
	c.t.Helper()
	if got, _ := o.Image().Config(metadata.ResourceTopic, topic).Get(key); got != want {
		c.t.Errorf("%s of %s is %q, want %q", key, topic, got, want)
	}
}

func TestQuorumIsRecoveredFromBrokersWhenTheSurvivingVoterIsStale(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, 3)
	c.waitReady(1000, 1001, 1002, 0, 1, 2)
	o := c.observe()
	c.mustStop(1002)
	c.createTopic("orders", 1, 3, map[string]*string{"min.insync.replicas": new("2"), "retention.ms": new("86400001")})
	c.waitIntact(o, "orders")
	w := c.write("orders")
	w.more(20)
	c.waitReplicated(o, 0, 1, 2)
	before := o.Image()

	c.lose(1000, 1001)
	c.startRecovery(1000, 1002, 0, 1, 2)
	c.waitUnready(1000, "waiting for 1 of 4 nodes: "+c.nodes[1002].config.HTTPListener)
	if code, body := c.probe(1000, "/livez"); code != http.StatusOK {
		t.Fatalf("livez: %d %s", code, body)
	}
	if page := c.facts(1000); !page.DirectoryID.IsZero() {
		t.Fatalf("directory %s is reported before the recovery, so the permit would be withdrawn", page.DirectoryID)
	}
	w.more(20)
	c.mustStop(1000)
	c.start(1000)
	c.start(1002)
	c.finishRecovery(1000)
	c.waitRecovered(o)
	c.waitReplicated(o, 1002, 0, 1, 2)
	w.more(20)

	c.wantTopicConfig(o, "orders", "retention.ms", "86400001")
	for old := range before.Brokers() {
		if now, ok := o.Image().Broker(old.ID); !ok || now.Epoch != old.Epoch {
			t.Errorf("broker %d lost its registration", old.ID)
		}
	}
	c.regrow(1000, []ident.NodeID{1001}, []ident.NodeID{1002})

	// The other two voters continue without the first, whose flag has no effect on its formatted volume.
	c.mustStop(1000)
	c.createTopic("later", 1, 3, nil)
	c.start(1000)
	c.waitReady(1000)
	c.waitVoters(1000, c.key(1000), c.key(1001), c.key(1002))
	c.waitIntact(o, "orders")
	w.more(20)
	w.finish("orders")
}

// The broker has applied only its snapshot, if it has one, and the observer has read further than the broker.
func TestQuorumIsRecoveredFromARestartedBrokerWhenAllVotersAreLost(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name      string
		voters    []ident.NodeID
		snapshots Snapshots
	}{
		{"3 voters", []ident.NodeID{1000, 1001, 1002}, Snapshots{}},
		{"1 voter and a trimmed log", []ident.NodeID{1000}, Snapshots{MaxNewBytes: 400, RetentionBytes: 1}},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			c := emptyCluster(t)
			c.shared.Snapshots = test.snapshots
			c.prepare(len(test.voters), 2)
			c.startAll()
			c.waitReady(0, 1)
			o := c.observe()
			c.createOn("orders", 0)
			c.createTopic("configured", 1, 2, map[string]*string{"cleanup.policy": new("compact")})
			c.produce(c.client(), "orders", 0, 50)
			c.waitIntact(o, "configured")
			c.waitReplicated(o, 0)
			c.mustStop(0)

			// Only nodes that are then lost record this topic and this block of producer ids.
			c.createTopic("unreplicated", 1, 1, nil)
			c.waitIntact(o, "unreplicated")
			issued := c.newProducerID(1)
			c.mustStop(1)
			c.replaceVolume(1)
			c.lose(test.voters...)

			c.start(0)
			c.startRecovery(1000, 0)
			c.finishRecovery(1000)
			c.waitRecovered(o)
			c.start(1)
			c.waitReady(0, 1)
			if _, ok := o.Image().Topic("unreplicated"); ok {
				t.Error("the observer kept a topic that the new quorum does not have")
			}
			c.wantTopicConfig(o, "configured", "cleanup.policy", "compact")
			if id := c.newProducerID(0); id < issued+1000 {
				t.Errorf("producer id %d is not above the block that starts at %d", id, issued)
			}
			c.waitIntact(o, "orders")
			c.produce(c.client(), "orders", 50, 60)
			c.regrow(1000, test.voters[1:], nil)

			c.mustStop(1000)
			c.nodes[1000].config.RecoverQuorumFrom = nil
			if err := c.nodes[1000].config.Validate(); err != nil {
				t.Fatal(err)
			}
			c.start(1000)
			c.waitReady(1000)
			c.consume("orders", 60)
		})
	}
}

func TestQuorumIsRecoveredFromTheLastCombinedNode(t *testing.T) {
	t.Parallel()
	for name, late := range map[string]bool{"it keeps running": false, "its session with the new leader expires": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := emptyCluster(t)
			disks := c.onMemory(true, 3)
			o := c.observe()
			c.createOn("orders", 1, 2, 0)
			c.createOn("payments", 0, 1, 2)
			topics, client := []string{"orders", "payments"}, c.client()
			for _, topic := range topics {
				c.waitIntact(o, topic)
				c.produce(client, topic, 0, 50)
			}
			// With failed disks on the quorum leader and one follower, no log records that they leave the ISRs.
			leader := c.quorumLeader(0)
			survivor, lost := ident.NodeID(0), []ident.NodeID{1, 2}
			if leader == 0 {
				survivor, lost = 1, []ident.NodeID{0, 2}
			}
			c.waitReplicated(o, survivor)
			for _, id := range lost {
				disks.breaks(id, func(string, string) error { return syscall.EIO })
			}
			c.lose(lost...)
			for _, id := range lost {
				c.nodes[id].disk = nil
			}

			c.startRecovery(lost[0], survivor)
			if late {
				c.waitUnready(lost[0], "format permit")
				c.mustStop(survivor)
			}
			c.finishRecovery(lost[0])
			c.waitRecovered(o)
			if late {
				c.waitPartitions(o, "orders", "the survivor is the only eligible replica", func(p *metadata.Partition) bool {
					return slices.Equal(p.ELR, []ident.NodeID{survivor})
				})
				c.start(survivor)
			}
			c.regrow(lost[0], lost[1:], []ident.NodeID{survivor})
			for _, topic := range topics {
				c.waitIntact(o, topic)
				c.produce(client, topic, 50, 60)
			}
			c.mustStop(survivor)
			for _, topic := range topics {
				c.consume(topic, 60)
			}
		})
	}
}

func TestRecoveryWaitsWhileTheQuorumHasALeader(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, 1)
	c.waitReady(1000, 1001, 1002, 0)
	c.mustStop(1000)
	c.createTopic("orders", 1, 1, nil)
	c.startRecovery(1000, 0, 1001, 1002)
	c.waitUnready(1000, "leads the quorum")
	c.eventually("no snapshot is served", func() error {
		if code, body := c.probe(0, recovery.SnapshotPath); code != http.StatusConflict || !strings.Contains(body, "has a leader") {
			return fmt.Errorf("status %d", code)
		}
		return nil
	})
	c.mustStop(1000)
}

func TestJoiningVoterWithoutAnyOtherVoterIsRejected(t *testing.T) {
	t.Parallel()
	c := emptyCluster(t)
	c.join(1000, nodetest.UUID(9, 1000))
	err := Run(t.Context(), c.nodes[1000].config, slog.New(slog.DiscardHandler))
	if err == nil || !strings.Contains(err.Error(), "only this joining node") {
		t.Fatalf("got %v", err)
	}
}
