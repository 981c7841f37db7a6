package node

import (
	"fmt"
	"testing"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

// What is counted over the loss of a node, its return, and the balance that follows: by voters from what is committed,
// by leaders from what they lead.
func TestMetricsOfTheLossOfANode(t *testing.T) {
	t.Parallel()
	c := emptyCluster(t)
	c.shared.LeaderBalance.Interval = Duration(time.Second)
	c.prepare(3, 3)
	c.startAll()
	c.waitReady(1000, 1001, 1002, 0, 1, 2)
	two := "2"
	c.createTopic("orders", 6, 3, map[string]*string{"min.insync.replicas": &two})
	c.createTopic("single", 3, 1, nil)
	client := c.client()
	c.produce(client, "orders", 0, 100)

	active := c.quorumLeader(1000)
	voters := []ident.NodeID{1000, 1001, 1002}
	everywhere := func(name string, want float64) {
		t.Helper()
		for _, id := range voters { // standbys follow what is committed too
			c.wantMetric(id, "highwater_controller_"+name, want)
		}
	}
	sum := func(name string, of ...ident.NodeID) (total float64) {
		for _, id := range of {
			if v, err := c.metric(id, "highwater_"+name); err == nil {
				total += v
			}
		}
		return total
	}
	wantSum := func(name string, want float64, of ...ident.NodeID) {
		t.Helper()
		c.eventually(fmt.Sprintf("%s of %v together", name, of), func() error {
			if got := sum(name, of...); got != want {
				return fmt.Errorf("is %v, want %v", got, want)
			}
			return nil
		})
	}
	wantSum("controller_active", 1, voters...)
	c.wantMetric(active, "highwater_controller_active", 1)
	everywhere("topics", 2)
	everywhere("partitions", 9)
	everywhere(`brokers{state="active"}`, 3)
	for _, name := range []string{"offline_partitions", "under_replicated_partitions", "reassigning_partitions", "preferred_replica_imbalance", `brokers{state="fenced"}`, `brokers{state="shutting_down"}`} {
		everywhere(name, 0)
	}
	for id := range ident.NodeID(3) {
		c.wantMetric(id, "highwater_broker_state", 3) // running
		label := fmt.Sprintf(`{broker="%d"}`, id)
		everywhere("broker_state"+label, 30)
		c.waitMetric(active, "highwater_controller_seconds_since_heartbeat"+label, func(age float64) bool { return age >= 0 && age <= 3 })
	}
	wantSum("under_replicated_partitions", 0, 0, 1, 2)
	wantSum(`partitions{role="Leader"}`, 9, 0, 1, 2)

	// What followers received, leaders sent: and nothing is under way any more.
	c.eventually("all copies are made", func() error {
		sent, received := sum("replication_sent_bytes_total", 0, 1, 2), sum("replication_received_bytes_total", 0, 1, 2)
		if received < 100 || sent != received {
			return fmt.Errorf("%v bytes were sent to followers, %v received", sent, received)
		}
		return nil
	})

	if err := c.stop(2); err != nil {
		t.Fatal(err)
	}
	everywhere(`brokers{state="active"}`, 2)
	everywhere(`broker_state{broker="2"}`, 10)
	everywhere("offline_partitions", 1)
	everywhere("under_replicated_partitions", 6+1) // one has lost its only replica
	everywhere("preferred_replica_imbalance", 2)
	wantSum("under_replicated_partitions", 6, 0, 1)
	wantSum("at_min_isr_partitions", 6+2, 0, 1) // those of the other topic have one replica, and need it
	wantSum(`out_of_sync_replicas{follower="2"}`, 6, 0, 1)
	c.eventually("6 ISR shrinks are counted", func() error {
		if got := sum(`isr_shrinks_total{reason="NodeShuttingDown"}`, 0, 1) + sum(`isr_shrinks_total{reason="NodeFenced"}`, 0, 1); got != 6 {
			return fmt.Errorf("%v are", got)
		}
		return nil
	})
	c.produce(client, "orders", 100, 200)
	c.start(2)
	c.waitReady(2)
	everywhere("under_replicated_partitions", 0)
	everywhere("offline_partitions", 0)
	everywhere("preferred_replica_imbalance", 0) // the balance has come round
	wantSum(`isr_expands_total{reason="CaughtUp"}`, 6, 0, 1, 2)
	wantSum("isr_changes_in_flight", 0, 0, 1, 2)
	if n := sum("alter_partition_seconds_count", 0, 1, 2); n < 1 {
		t.Errorf("%v AlterPartitions were timed", n)
	}
	if n := sum("high_watermark_seconds_count", 0, 1, 2); n < 10 {
		t.Errorf("%v appends were followed to the high watermark", n)
	}
	for _, name := range []string{"controller_queue_seconds_count", "controller_processing_seconds_count"} {
		if n := sum(name, active); n < 10 {
			t.Errorf("%s is %v", name, n)
		}
	}
}
