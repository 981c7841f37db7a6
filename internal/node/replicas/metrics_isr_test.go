package replicas

import (
	"context"
	"errors"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/replication"
	"github.com/highwater-io/highwater/test/nodes"
)

// measured is a broker that leads one partition, whose metrics are read as a scraper does, and whose clock the test moves.
type measured struct {
	*testBroker
	topic   ident.UUID
	address string
}

func newMeasured(t *testing.T, replicas, isr []ident.NodeID, minISR string) *measured {
	t.Helper()
	m := &measured{testBroker: newTestBroker(t, vfs.NewMem()), topic: ident.UUID{0: 3, 15: 1}}
	server := httptest.NewServer(promhttp.HandlerFor(m.registry, promhttp.HandlerOpts{}))
	t.Cleanup(server.Close)
	m.address = strings.TrimPrefix(server.URL, "http://")
	m.Register(1, 2, 3, 4)
	records := nodetest.TopicRecords("t", m.topic, 1, func(p *metadata.PartitionRecord) {
		p.Replicas, p.ISR, p.Directories = replicas, isr, make([]ident.UUID, len(replicas))
		for i, id := range replicas {
			p.Directories[i] = nodetest.UUID(9, id)
		}
	})
	m.Apply(append(records, &metadata.ConfigRecord{ResourceType: metadata.ResourceTopic, ResourceName: "t", Name: "min.insync.replicas", Value: &minISR})...)
	return m
}

// want checks a metric's current value, without waiting.
func (m *measured) want(name string, want float64) {
	m.T.Helper()
	if got := m.value(name); got != want {
		m.T.Errorf("%s is %v, want %v", name, got, want)
	}
}

// between is for times, to which the clock adds what the test itself takes.
func (m *measured) between(name string, low, high float64) {
	m.T.Helper()
	if got := m.value(name); got < low || got > high {
		m.T.Errorf("%s is %v, want %v to %v", name, got, low, high)
	}
}

func (m *measured) value(name string) float64 {
	m.T.Helper()
	got, err := nodes.Metric(m.T.Context(), m.address, "highwater_"+name)
	if err != nil && !errors.Is(err, nodes.ErrMetricAbsent) {
		m.T.Fatal(err)
	}
	return got
}

// later moves the clock, and has the replica do what is due.
func (m *measured) later(d time.Duration) {
	m.env.Clock = m.env.Clock.Advanced(d)
	m.leader().tick()
}

func (m *measured) leader() *Replica { return m.hostedReplica(m.topic, 0) }

// follow is a fetch of a follower.
func (m *measured) follow(id ident.NodeID, offset int64) {
	m.T.Helper()
	req := nodetest.FetchRequest(m.topic, 0, 1, offset)
	wire.SetFetchReplica(req, int32(id), int64(100+id))
	p := &req.Topics[0].Partitions[0]
	p.CurrentLeaderEpoch, p.LastFetchedEpoch = int32(m.state().LeaderEpoch), -1
	resp := (<-m.Send(m.T.Context(), req)).(*kmsg.FetchResponse)
	if code := resp.Topics[0].Partitions[0].ErrorCode; code != 0 {
		m.T.Fatalf("fetch of %d: code %d", id, code)
	}
}

func (m *measured) state() *metadata.Partition {
	p, _ := m.Committed.Partition(ident.TopicPartition{Topic: m.topic})
	return p
}

// change commits a change of the partition.
func (m *measured) change(edit func(*metadata.PartitionChangeRecord)) {
	m.T.Helper()
	r := metadata.NewPartitionChange(2)
	r.TopicID = m.topic
	edit(r)
	m.Apply(r)
}

// proposal returns the leader's pending ISR proposal.
func (m *measured) proposal() replication.Proposal {
	m.T.Helper()
	p, proposed := m.alterPartition.take()[m.leader()]
	if !proposed {
		m.T.Fatal("nothing is proposed")
	}
	return p
}

// accept responds to a proposal with success.
func (m *measured) accept(p replication.Proposal) (isr []ident.NodeID) {
	for _, member := range p.ISR {
		isr = append(isr, member.ID)
	}
	m.leader().do(func(now ident.Instant, x *exec.Partition) {
		x.AlterPartitionDone(now, replication.AlterPartitionDone{
			LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.PartitionEpoch, NowLeader: 0, NowLeaderEpoch: p.LeaderEpoch, NowPartitionEpoch: p.PartitionEpoch + 1, NowISR: isr,
		})
	})
	return isr
}

// A change counts once, whether the AlterPartition response or the metadata reports it first, and whether the leader or
// the controller decided it.
func TestISRChangesAreCountedOnceAndByReason(t *testing.T) {
	m := newMeasured(t, []ident.NodeID{0, 1, 2, 3, 4}, []ident.NodeID{0, 1, 2, 3, 4}, "1")
	shrinks := map[string]float64{}
	check := func() {
		t.Helper()
		for _, reason := range []string{"LagTimeExceeded", "NodeFenced", "NodeShuttingDown", "ReplicaDamaged", "Reassigned", "Other"} {
			m.want(`isr_shrinks_total{reason="`+reason+`"}`, shrinks[reason])
		}
	}
	check()
	m.MustWrite("t", 0, m.topic, "x")
	for range 2 {
		for id := ident.NodeID(2); id <= 4; id++ {
			m.follow(id, 1)
		}
		m.later(31 * time.Minute)
	}
	p := m.proposal()
	m.want("isr_changes_in_flight", 1)
	m.want(`isr_shrinks_total{reason="LagTimeExceeded"}`, 0)
	isr := m.accept(p)
	check() // that a member left is settled by the metadata alone
	m.change(func(r *metadata.PartitionChangeRecord) { r.ISR = isr })
	shrinks["LagTimeExceeded"] = 1
	check()
	m.want("isr_changes_in_flight", 0)
	m.accept(p)
	check()

	m.follow(1, 1)
	p = m.proposal()
	m.change(func(r *metadata.PartitionChangeRecord) { r.ISR = []ident.NodeID{0, 2, 3, 4, 1} })
	m.want(`isr_expands_total{reason="CaughtUp"}`, 1)
	m.accept(p)
	m.want(`isr_expands_total{reason="CaughtUp"}`, 1)

	m.Apply(&metadata.BrokerRegistrationChangeRecord{BrokerID: 2, BrokerEpoch: 102, Fenced: metadata.Fence})
	m.change(func(r *metadata.PartitionChangeRecord) { r.ISR = []ident.NodeID{0, 3, 4, 1} })
	shrinks["NodeFenced"] = 1
	check()
	m.Apply(&metadata.BrokerRegistrationChangeRecord{BrokerID: 3, BrokerEpoch: 103, InControlledShutdown: 1, Fenced: metadata.Fence})
	m.change(func(r *metadata.PartitionChangeRecord) { r.ISR = []ident.NodeID{0, 4, 1} })
	shrinks["NodeShuttingDown"] = 1
	check()
	m.change(func(r *metadata.PartitionChangeRecord) {
		r.ISR = []ident.NodeID{0, 1}
		r.Directories = []ident.UUID{nodetest.UUID(9, 0), nodetest.UUID(9, 1), nodetest.UUID(9, 2), nodetest.UUID(9, 3), ident.LostDirectory}
	})
	shrinks["ReplicaDamaged"] = 1
	check()
	m.change(func(r *metadata.PartitionChangeRecord) {
		r.ISR, r.Replicas, r.Leader = []ident.NodeID{0}, []ident.NodeID{0, 2, 3, 4}, 0
	})
	shrinks["Reassigned"] = 1
	check()

	// What another leader does is counted there; an unclean election brings its leader in.
	m.Apply(&metadata.BrokerRegistrationChangeRecord{BrokerID: 2, BrokerEpoch: 102, Fenced: metadata.Unfence})
	m.change(func(r *metadata.PartitionChangeRecord) { r.ISR, r.Leader = []ident.NodeID{2}, 2 })
	check()
	m.change(func(r *metadata.PartitionChangeRecord) {
		r.ISR, r.Leader, r.LeaderRecoveryState = []ident.NodeID{0}, 0, metadata.Recovering
	})
	m.want(`isr_expands_total{reason="Elected"}`, 1)
	shrinks["Other"] = 1
	check()
}

// produceAll writes one record with acks=all.
func (m *measured) produceAll(timeout time.Duration) chan kmsg.Response {
	req := kmsg.NewPtrProduceRequest()
	req.Version, req.Acks, req.TimeoutMillis = 12, -1, int32(timeout.Milliseconds())
	topic := kmsg.NewProduceRequestTopic()
	topic.Topic, topic.TopicID = "t", m.topic
	p := kmsg.NewProduceRequestTopicPartition()
	p.Records = batch.NewBuilder(0, -1, 1000).Append(nil, []byte("x")).Build()
	topic.Partitions = append(topic.Partitions, p)
	req.Topics = append(req.Topics, topic)
	return m.Send(m.T.Context(), req)
}

func TestMetricsOfALeaderWhoseFollowerLags(t *testing.T) {
	m := newMeasured(t, []ident.NodeID{0, 1, 2}, []ident.NodeID{0, 1, 2}, "2")
	for _, name := range []string{
		"under_replicated_partitions", "at_min_isr_partitions", "under_min_isr_partitions", "reassigning_partitions", "high_watermark_stall_seconds",
		"offline_replicas", "isr_changes_in_flight", "isr_change_in_flight_seconds", `purgatory_size{operation="Produce"}`, `out_of_sync_replicas{follower="2"}`,
		`replica_lag_records{follower="1"}`,
	} {
		m.want(name, 0)
	}
	m.want(`partitions{role="Leader"}`, 1)

	response := m.produceAll(10 * time.Second)
	m.follow(1, 1)
	m.later(4 * time.Second)
	m.want(`purgatory_size{operation="Produce"}`, 1)
	m.between("high_watermark_stall_seconds", 4, 9)
	m.want(`replica_lag_records{follower="1"}`, 0)
	m.want(`replica_lag_seconds{follower="1"}`, 0)
	m.want(`replica_lag_records{follower="2"}`, 1)
	m.between(`replica_lag_seconds{follower="2"}`, 4, 9)
	m.want("produce_expirations_total", 0)
	m.later(7 * time.Second)
	if code := (<-response).(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode; code != int16(replication.RequestTimedOut) {
		t.Fatalf("code %d", code)
	}
	m.want("produce_expirations_total", 1)
	m.want(`purgatory_size{operation="Produce"}`, 0)
	m.want("high_watermark_seconds_count", 0)
	m.follow(2, 1)
	m.want("high_watermark_seconds_count", 1)
	m.between("high_watermark_seconds_sum", 11, 19)
	m.want("high_watermark_stall_seconds", 0)

	// A follower that falls out, and the controller takes its time.
	m.MustWrite("t", 0, m.topic, "y")
	for range 2 {
		m.follow(1, 2)
		m.later(31 * time.Minute)
	}
	p := m.proposal()
	m.later(time.Minute)
	m.want("isr_changes_in_flight", 1)
	m.between("isr_change_in_flight_seconds", 60, 65)
	m.accept(p)
	m.change(func(r *metadata.PartitionChangeRecord) { r.ISR = []ident.NodeID{0, 1} })
	m.want("isr_change_in_flight_seconds", 0)
	m.want("under_replicated_partitions", 1)
	m.want("at_min_isr_partitions", 1)
	m.want(`out_of_sync_replicas{follower="2"}`, 1)
	m.change(func(r *metadata.PartitionChangeRecord) { r.ISR = []ident.NodeID{0} })
	m.want("at_min_isr_partitions", 0)
	m.want("under_min_isr_partitions", 1)

	// A replica that a reassignment brings is not missed before it has come.
	m.change(func(r *metadata.PartitionChangeRecord) { r.ISR = []ident.NodeID{0, 1, 2} })
	m.want("under_replicated_partitions", 0)
	m.change(func(r *metadata.PartitionChangeRecord) {
		r.Replicas, r.AddingReplicas = []ident.NodeID{0, 1, 2, 3}, []ident.NodeID{3}
	})
	m.want("under_replicated_partitions", 0)
	m.want("reassigning_partitions", 1)
	m.want(`out_of_sync_replicas{follower="3"}`, 1)
}

func TestFetchesWhoseTimeIsUpAreCountedByFetcher(t *testing.T) {
	m := newMeasured(t, []ident.NodeID{0, 1}, []ident.NodeID{0, 1}, "1")
	m.runTimers()
	m.follow(1, 0)
	m.want(`fetch_expirations_total{fetcher="follower"}`, 1)
	m.want(`fetch_expirations_total{fetcher="consumer"}`, 0)
	<-m.Send(t.Context(), nodetest.FetchRequest(m.topic, 10*time.Millisecond, 1, 0))
	m.want(`fetch_expirations_total{fetcher="consumer"}`, 1)

	waiting, stop := context.WithCancel(t.Context())
	m.Send(waiting, nodetest.FetchRequest(m.topic, time.Hour, 1, 0))
	nodetest.Eventually(t, "a fetch waits", func() bool { return m.leader().DelayedFetches() == 1 })
	m.want(`purgatory_size{operation="Fetch"}`, 1)
	stop() // its connection goes, which is no time that is up
	nodetest.Eventually(t, "the fetch is given up", func() bool { return m.value(`purgatory_size{operation="Fetch"}`) == 0 })
	m.want(`fetch_expirations_total{fetcher="consumer"}`, 1)

	m.MustWrite("t", 0, m.topic, "x")
	m.want("replication_received_bytes_total", 0)
	m.follow(1, 0)
	if sent := m.value("replication_sent_bytes_total"); sent < 61 {
		t.Errorf("%v bytes were sent to the follower", sent)
	}
	m.want(`fetch_expirations_total{fetcher="follower"}`, 1)
}

func TestReplicasOfAnOfflineDirectoryAreCounted(t *testing.T) {
	m := newMeasured(t, []ident.NodeID{0, 1}, []ident.NodeID{0, 1}, "1")
	m.want("offline_replicas", 0)
	m.env.TakeOffline(errors.New("the disk is gone"))
	nodetest.Eventually(t, "the replica fails", func() bool { return m.value(`partitions{role="Failed"}`) == 1 })
	m.want("offline_replicas", 1)
}
