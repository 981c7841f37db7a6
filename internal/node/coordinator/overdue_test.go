package coordinator

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/node/facts"
	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/testkit/virtualtime"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/txn"
)

// overdueFixture is broker 0, which leads t-0. Producer 7 has a transaction there from offset 40, with a timeout of 1 minute.
// The maximum is 5 minutes.
type overdueFixture struct {
	t       *testing.T
	monitor *OverdueMonitor
	facts   *facts.Stream
	image   *metadata.Image
	replica nodeapi.Replica
	// id is the only one that the coordinator has, or nil.
	id   *kmsg.DescribeTransactionsResponseTransactionState
	down bool
	// onLeader is the first offset of the producer's transaction on the leader of a follower, or -1.
	onLeader int64
	requests map[kmsg.Key]int
}

func newOverdueFixture(t *testing.T) *overdueFixture {
	delta := metadata.NewDelta(metadata.Empty())
	records := nodetest.TopicRecords(txn.Topic, ident.UUID{2}, 2, func(p *metadata.PartitionRecord) { p.Leader = 0 })
	for _, r := range append(records, &metadata.RegisterBrokerRecord{EndPoints: []metadata.Endpoint{{Name: string(wire.Internal), Host: "broker"}}}) {
		if err := delta.Replay(r); err != nil {
			t.Fatal(err)
		}
	}
	f := &overdueFixture{
		t: t, facts: facts.NewStream(ident.UUID{1}, nodeapi.Defaults{}), image: delta.Image(1, 1), requests: map[kmsg.Key]int{},
		replica: nodeapi.Replica{
			Topic: "t", Role: nodeapi.RoleLeader, ISR: []ident.NodeID{0}, HighWatermark: 100, LogEndOffset: 100,
			LastStableOffset: new(ident.Offset(40)), Transaction: &nodeapi.Transaction{ProducerID: 7, FirstOffset: 40},
		},
		id: &kmsg.DescribeTransactionsResponseTransactionState{
			TransactionalID: "payments", ProducerID: 7, State: "Ongoing", TimeoutMillis: 60_000,
			Topics: []kmsg.DescribeTransactionsResponseTransactionStateTopic{{Topic: "t", Partitions: []int32{0, 1}}},
		},
	}
	f.monitor = NewOverdueMonitor(OverdueOptions{
		Logger: slog.New(slog.DiscardHandler), Clock: loop.NewClock(), Notify: f.facts.Add, Replicas: f, Request: f.respond,
		Settings: config.NewLive(config.Settings{Transactions: config.Transactions{MaxTimeout: 5 * time.Minute}}),
		Each:     func(func(*txn.Shard, txn.Time)) int { return 0 },
	})
	f.facts.SetTransactions(f.monitor.Overdue)
	f.monitor.check(t.Context())
	return f
}

func (f *overdueFixture) Image() *metadata.Image { return f.image }

func (f *overdueFixture) View(func(string, int32) bool) nodeapi.Broker {
	return nodeapi.Broker{Replicas: f.InTransaction()}
}

func (f *overdueFixture) InTransaction() []nodeapi.Replica {
	view := f.replica
	if view.Transaction == nil {
		return nil
	}
	view.Transaction = new(*view.Transaction)
	return []nodeapi.Replica{view}
}

func (f *overdueFixture) respond(_ context.Context, _ string, request kmsg.Request) (kmsg.Response, error) {
	f.requests[kmsg.Key(request.Key())]++
	list, isList := request.(*kmsg.ListTransactionsRequest)
	switch {
	case request.Key() == kmsg.DescribeProducers.Int16():
		producers := []kmsg.DescribeProducersResponseTopicPartitionActiveProducer{{ProducerID: 7, CurrentTxnStartOffset: f.onLeader}, {ProducerID: 8}}
		return &kmsg.DescribeProducersResponse{Topics: []kmsg.DescribeProducersResponseTopic{{
			Partitions: []kmsg.DescribeProducersResponseTopicPartition{{ActiveProducers: producers}},
		}}}, nil
	case f.down:
		return nil, errors.New("connection refused")
	case isList && (f.id == nil || !slices.Contains(list.ProducerIDFilters, f.id.ProducerID)):
		return &kmsg.ListTransactionsResponse{}, nil
	case isList:
		return &kmsg.ListTransactionsResponse{TransactionStates: []kmsg.ListTransactionsResponseTransactionState{{TransactionalID: f.id.TransactionalID, ProducerID: f.id.ProducerID}}}, nil
	case f.id == nil:
		return &kmsg.DescribeTransactionsResponse{TransactionStates: []kmsg.DescribeTransactionsResponseTransactionState{{ErrorCode: kerr.TransactionalIDNotFound.Code}}}, nil
	}
	return &kmsg.DescribeTransactionsResponse{TransactionStates: []kmsg.DescribeTransactionsResponseTransactionState{*f.id}}, nil
}

// after lets time pass, checks the reason that is then reported, and returns the message.
func (f *overdueFixture) after(d time.Duration, reason string) string {
	f.t.Helper()
	for range d / overdueInterval {
		virtualtime.Sleep(overdueInterval)
		f.replica.LogEndOffset++
		f.monitor.check(f.t.Context())
	}
	ctx, cancel := context.WithCancel(f.t.Context())
	cancel()
	page := f.facts.After(ctx, 0)
	got := append(page.Transactions, nodeapi.OverdueTransaction{})[0]
	if got.Reason != reason || reason != "" && len(page.Facts) != 1 {
		f.t.Fatalf("page %+v, want the reason %q", page, reason)
	}
	return got.Message
}

func TestTransactionIsOverdueWhenItShouldHaveEnded(t *testing.T) {
	const hanging, delayed, unavailable = nodeapi.TransactionHanging, nodeapi.CoordinatorDelayed, nodeapi.CoordinatorUnavailable
	const tick = overdueInterval
	for name, story := range map[string]func(*overdueFixture){
		"past its timeout": func(f *overdueFixture) {
			f.id.State = "PrepareCommit"
			f.after(time.Minute+overdueGrace, "")
			const want = `producer 7 (transactional id "payments") holds back the last stable offset since offset 40: its transaction is past its timeout of 1m0s, in the state PrepareCommit`
			if got := f.after(tick, delayed); got != want || f.requests[kmsg.ListTransactions] != 1 {
				f.t.Errorf("message %q after the requests %v", got, f.requests)
			}
			f.down = true
			f.after(tick, unavailable)
			f.replica.Transaction = nil
			f.after(tick, "")
		},
		"young transactions cause no requests": func(f *overdueFixture) {
			for range 20 {
				f.replica.Transaction.FirstOffset = f.replica.LogEndOffset
				f.after(2*tick, "")
			}
			if len(f.requests) > 0 {
				f.t.Errorf("requests %v", f.requests)
			}
		},
		"it ends between the check and the response": func(f *overdueFixture) {
			f.after(overdueGrace, "")
			f.id.Topics = nil
			f.after(tick, "")
			f.replica.Transaction.FirstOffset = 50
			f.after(tick, "")
		},
		"the coordinator lacks the partition, and then adds it": func(f *overdueFixture) {
			f.id.Topics[0].Partitions = []int32{1}
			f.after(overdueGrace, "")
			f.after(tick, hanging)
			f.down = true
			f.after(tick, hanging)
			f.down, f.id.Topics[0].Partitions = false, []int32{0}
			f.after(tick, "")
		},
		"a new leader cannot replicate its marker": func(f *overdueFixture) {
			f.after(overdueGrace, "")
			f.id.Topics, f.replica.Transaction.Marked = nil, true
			f.after(time.Minute, "")
			f.after(tick, delayed)
		},
		"the id has another producer": func(f *overdueFixture) {
			f.after(overdueGrace, "")
			f.id.ProducerID = 8
			f.after(2*tick, hanging)
		},
		"the id has expired": func(f *overdueFixture) {
			f.after(overdueGrace, "")
			f.id = nil
			f.after(2*tick, hanging)
		},
		"no coordinator knows the producers": func(f *overdueFixture) {
			f.id = nil
			f.after(overdueGrace+2*findInterval-tick, "")
			f.after(tick, hanging)
			f.after(time.Hour, hanging)
			f.replica.Transaction = &nodeapi.Transaction{ProducerID: 8, FirstOffset: 60}
			f.after(tick, "")
			f.after(3*findInterval, hanging) // It keeps the age that it had behind the first.
			if sightings := f.monitor.watched[ident.TopicPartition{}].sightings; len(sightings) > maxSightings {
				f.t.Errorf("%d sightings", len(sightings))
			}
		},
		"no coordinator responds": func(f *overdueFixture) {
			f.down = true
			f.after(5*time.Minute+overdueGrace, "")
			f.after(time.Hour, unavailable)
		},
		"the coordinator fails after 1 denial": func(f *overdueFixture) {
			f.after(time.Minute, "")
			f.id.Topics = nil
			f.after(tick, "")
			f.down = true
			f.after(time.Minute, unavailable)
		},
		"a follower only measures the age": func(f *overdueFixture) {
			f.id.State, f.replica.Role = "PrepareCommit", nodeapi.RoleFollower
			if f.after(time.Hour, ""); len(f.requests) > 0 {
				f.t.Errorf("requests %v", f.requests)
			}
			f.replica.Role = nodeapi.RoleLeader
			f.after(tick, delayed)
		},
		"the id is quoted and shortened": func(f *overdueFixture) {
			f.id.Topics, f.id.TransactionalID = nil, "\"\n\xff"+strings.Repeat("\U000e0001", 250)
			if got := f.after(time.Minute, hanging); !strings.Contains(got, `id "\"\n\xff\U000e0001`) || len(got) > 1024 {
				f.t.Errorf("message of %d bytes: %s", len(got), got)
			}
		},
	} {
		t.Run(name, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { story(newOverdueFixture(t)) }) })
	}
}

func TestLeaderShowsAnOverdueTransactionInItsViewAndMetrics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newOverdueFixture(t)
		f.id.Topics = nil
		message := f.after(time.Minute, nodeapi.TransactionHanging)
		want := nodeapi.Overdue{Reason: nodeapi.TransactionHanging, Message: message, TransactionalID: "payments"}
		if got := f.monitor.View(nil).Replicas[0].Transaction.Overdue; got == nil || *got != want {
			t.Errorf("the view has %+v, want %+v", got, want)
		}
		if got := scrape(t, f.monitor); got["transaction_overdue_partitions TransactionHanging"] != 1 || got["last_stable_offset_max_lag_records"] != 60 {
			t.Errorf("metrics %v", got)
		}
		f.replica.Transaction.FirstOffset++
		if got := f.monitor.View(nil).Replicas[0].Transaction.Overdue; got != nil {
			t.Errorf("the next transaction has the finding %+v", got)
		}
	})
}

func TestFollowerReportsADeletedTransactionThatItsLeaderLacks(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*overdueFixture)
		want   string
	}{
		"no coordinator knows it":          {func(f *overdueFixture) { f.id = nil }, nodeapi.TransactionHanging},
		"its id has other partitions":      {func(*overdueFixture) {}, nodeapi.TransactionHanging},
		"its coordinator does not end it":  {func(f *overdueFixture) { f.id.Topics[0].Partitions = []int32{0} }, nodeapi.CoordinatorDelayed},
		"its coordinator is down":          {func(f *overdueFixture) { f.down = true }, nodeapi.CoordinatorUnavailable},
		"the leader has its later records": {func(f *overdueFixture) { f.onLeader = 60 }, ""},
		"the leader is unreachable":        {func(f *overdueFixture) { f.replica.Leader = 1 }, ""},
		"its first record exists":          {func(f *overdueFixture) { f.replica.LogStartOffset = 40 }, ""},
		"it has a marker":                  {func(f *overdueFixture) { f.replica.Transaction.Marked = true }, ""},
		"the follower is out of sync":      {func(f *overdueFixture) { f.replica.ISR = []ident.NodeID{1} }, ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newOverdueFixture(t)
				f.replica.Role, f.replica.LogStartOffset = nodeapi.RoleFollower, 50
				f.onLeader, f.id.Topics[0].Partitions = -1, []int32{1}
				c.change(f)
				message := f.after(10*time.Minute, c.want)
				if c.want == "" {
					return
				}
				shown := f.monitor.View(nil).Replicas[0].Transaction.Overdue
				if !strings.HasSuffix(message, "only followers have it open") || shown == nil || scrape(t, f.monitor)["transaction_overdue_partitions "+c.want] != 1 {
					t.Errorf("message %q, view %+v and metrics %v", message, shown, scrape(t, f.monitor))
				}
				f.replica.Transaction.Marked = true
				if shown = f.monitor.View(nil).Replicas[0].Transaction.Overdue; shown != nil {
					t.Errorf("the view has %+v after the abort", shown)
				}
				f.after(overdueInterval, "")
			})
		})
	}
}
