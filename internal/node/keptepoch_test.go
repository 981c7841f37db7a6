package node

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// elrOf asks a node for the in-sync and eligible replicas of partition 0.
func (c *testCluster) elrOf(topic string) (p kmsg.DescribeTopicPartitionsResponseTopicPartition, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), wait.Scaled(5*time.Second))
	defer cancel()
	req := kmsg.NewPtrDescribeTopicPartitionsRequest()
	t := kmsg.NewDescribeTopicPartitionsRequestTopic()
	t.Topic = topic
	req.Topics = append(req.Topics, t)
	resp, err := req.RequestWith(ctx, c.client())
	if err != nil {
		return p, err
	}
	if len(resp.Topics) != 1 || resp.Topics[0].ErrorCode != 0 || len(resp.Topics[0].Partitions) == 0 {
		return p, fmt.Errorf("got %+v", resp.Topics)
	}
	return resp.Topics[0].Partitions[0], nil
}

// kill ends a node whose next process finds the disk as it is now; without what was not flushed, and in another boot of
// the machine, if its power was cut. What the dying process still does, it does to a disk that nobody sees again.
func (c *testCluster) kill(id ident.NodeID, disks map[ident.NodeID]*vfs.Mem, power bool) {
	c.t.Helper()
	n, keep := c.nodes[id], 100
	if power {
		keep = 0
	}
	disks[id] = disks[id].CrashClone(rand.New(rand.NewPCG(1, 2)), keep)
	n.cancel()
	<-n.done
	n.disk = disks[id]
	if power {
		if err := os.WriteFile(n.config.BootIDFile, []byte("second\n"), 0o644); err != nil {
			c.t.Fatal(err)
		}
	}
}

// waitDurable waits until a file in a node's data directory would contain text after a power loss.
func (c *testCluster) waitDurable(id ident.NodeID, disk *vfs.Mem, file, text string) {
	c.t.Helper()
	c.eventually(fmt.Sprintf("%s of node %d contains %s", file, id, text), func() error {
		data, err := vfs.ReadFile(disk.CrashClone(rand.New(rand.NewPCG(1, 2)), 0), filepath.Join(c.nodes[id].config.DataDir, file))
		if err != nil || !strings.Contains(string(data), text) {
			return fmt.Errorf("%q, %w", data, err)
		}
		return nil
	})
}

// crashCluster is one voter and two data nodes on disks that forget what was not flushed.
func crashCluster(t *testing.T) (*testCluster, map[ident.NodeID]*vfs.Mem) {
	t.Helper()
	c := emptyCluster(t)
	c.prepare(1, 2)
	disks := map[ident.NodeID]*vfs.Mem{}
	for _, id := range []ident.NodeID{0, 1} {
		n := c.nodes[id]
		mem := c.mountedDisk(n.config)
		disks[id], n.disk = mem, mem
	}
	c.startAll()
	c.waitReady(1000, 0, 1)
	return c, disks
}

// With flush: Always the loss of all machines' power loses nothing, as long as one replica that was in sync keeps its disk:
// it leads, also when the last leader's machine is gone for good.
func TestPowerLossOfWhatWasFlushedLeavesEligible(t *testing.T) {
	t.Parallel()
	c, disks := crashCluster(t)
	one, two := "1", "2"
	c.createTopic("orders", 1, 2, map[string]*string{"min.insync.replicas": &two, "flush.messages": &one})
	c.produce(c.client(kgo.RequiredAcks(kgo.AllISRAcks())), "orders", 0, 50)
	for id, disk := range disks {
		c.waitDurable(id, disk, KeptEpochFile, `"journaled":true`)
		// A leader below min ISR does not advance the high watermark, so it serves only up to its checkpoint.
		c.waitDurable(id, disk, log.HighWatermarkCheckpointFile, "orders 0 50")
	}
	p, err := c.partition("orders")
	if err != nil {
		t.Fatal(err)
	}
	leader := ident.NodeID(p.Leader)
	other := 1 - leader
	c.kill(other, disks, true)
	c.kill(leader, disks, true)
	c.start(other)
	c.eventually("the other one leads", func() error {
		if p, err := c.elrOf("orders"); err != nil || p.LeaderID != int32(other) {
			return fmt.Errorf("leader %d, ELR %v, %w", p.LeaderID, p.EligibleLeaderReplicas, err)
		}
		return nil
	})
	c.consume("orders", 50)
	c.start(leader)
	c.waitReady(0, 1)
	c.produce(c.client(kgo.RequiredAcks(kgo.AllISRAcks())), "orders", 50, 60)
	c.consume("orders", 60)
}

// Two of two replicas acknowledged; one after the other goes. Whoever was only killed is eligible and leads with all
// records; whoever lost its power has a shorter log and must not lead before it has caught up.
func TestOnlyANodeThatLostNothingLeadsAgain(t *testing.T) {
	t.Parallel()
	for name, power := range map[string]bool{"killed": false, "without power": true} {
		t.Run(name, func(t *testing.T) {
			c, disks := crashCluster(t)
			two := "2"
			c.createTopic("orders", 1, 2, map[string]*string{"min.insync.replicas": &two})
			c.produce(c.client(kgo.RequiredAcks(kgo.AllISRAcks())), "orders", 0, 50)
			p, err := c.partition("orders")
			if err != nil {
				t.Fatal(err)
			}
			leader := ident.NodeID(p.Leader)
			other := 1 - leader

			c.kill(other, disks, power)
			c.eventually("the leader is alone, and the other eligible", func() error {
				p, err := c.elrOf("orders")
				if err != nil || len(p.ISR) != 1 || !slices.Equal(p.EligibleLeaderReplicas, []int32{int32(other)}) {
					return fmt.Errorf("ISR %v, ELR %v, %w", p.ISR, p.EligibleLeaderReplicas, err)
				}
				return nil
			})
			c.kill(leader, disks, false)
			c.start(other)
			if power {
				c.waitReady(other)
				c.eventually("it is eligible no more, and the partition waits for its last leader", func() error {
					p, err := c.elrOf("orders")
					if err != nil || p.LeaderID != -1 || !slices.Equal(p.EligibleLeaderReplicas, []int32{int32(leader)}) {
						return fmt.Errorf("leader %d, ELR %v, %w", p.LeaderID, p.EligibleLeaderReplicas, err)
					}
					return nil
				})
				c.start(leader)
			}
			c.eventually("who has everything leads", func() error {
				want := other
				if power {
					want = leader
				}
				if p, err := c.elrOf("orders"); err != nil || p.LeaderID != int32(want) {
					return fmt.Errorf("leader %d, want %d, %w", p.LeaderID, want, err)
				}
				return nil
			})
			if !power {
				c.start(leader)
			}
			c.waitReady(0, 1)
			c.produce(c.client(kgo.RequiredAcks(kgo.AllISRAcks())), "orders", 50, 60)
			c.consume("orders", 60)
		})
	}
}

// A file system that fails is unmounted, checked and mounted again: the machine's boot is the same, its page cache is not.
func TestVolumeThatLostRecordsInTheSameBootDoesNotLead(t *testing.T) {
	t.Parallel()
	c, disks := crashCluster(t)
	two := "2"
	c.createTopic("orders", 1, 2, map[string]*string{"min.insync.replicas": &two})
	c.produce(c.client(kgo.RequiredAcks(kgo.AllISRAcks())), "orders", 0, 50)
	c.waitDurable(0, disks[0], log.HighWatermarkCheckpointFile, "orders 0 50")
	disks[0] = disks[0].CrashClone(rand.New(rand.NewPCG(1, 2)), 0)
	c.kill(0, disks, false)
	c.kill(1, disks, false)
	c.start(0)
	c.onlyNodeOneLeads()
}

// The metadata lies on the same volume, and may be the first to find it read-only: no heartbeat tells of it then.
func TestVolumeThatWasReadOnlyDoesNotLead(t *testing.T) {
	t.Parallel()
	c, disks := crashCluster(t)
	two := "2"
	c.createTopic("orders", 1, 2, map[string]*string{"min.insync.replicas": &two})
	c.produce(c.client(kgo.RequiredAcks(kgo.AllISRAcks())), "orders", 0, 50)
	c.kill(1, disks, false)
	if err := c.stop(0); err != nil { // all is flushed, so that no sync is going to fail
		t.Fatal(err)
	}
	c.start(0)
	c.waitReady(0)
	readOnly := func(on bool) {
		disks[0].SetReadOnly(c.nodes[0].config.DataDir, on)
		disks[0].SetReadOnly(c.nodes[0].config.MetadataDir, on)
	}
	readOnly(true)
	c.waitOffline(0, nodeapi.ReadOnly)
	readOnly(false)
	c.onlyNodeOneLeads()
}

// onlyNodeOneLeads sees that node 0 serves and does not lead orders, whose 50 records come back with node 1.
func (c *testCluster) onlyNodeOneLeads() {
	c.t.Helper()
	c.waitReady(0)
	c.eventually("the partition waits for node 1", func() error {
		if p, err := c.elrOf("orders"); err != nil || p.LeaderID != -1 || !slices.Equal(p.EligibleLeaderReplicas, []int32{1}) {
			return fmt.Errorf("leader %d, ELR %v, %w", p.LeaderID, p.EligibleLeaderReplicas, err)
		}
		return nil
	})
	c.start(1)
	c.inSync("orders", 2)
	c.consume("orders", 50)
}
