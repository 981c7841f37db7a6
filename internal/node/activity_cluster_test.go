package node

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/highwater-io/highwater/pkg/kafka/activity"
)

// recordCounter is a client's own count of the records that it has written and read.
type recordCounter struct{ written, read atomic.Int64 }

func (c *recordCounter) OnProduceBatchWritten(_ kgo.BrokerMetadata, _ string, _ int32, m kgo.ProduceBatchMetrics) {
	c.written.Add(int64(m.NumRecords))
}

func (c *recordCounter) OnFetchBatchRead(_ kgo.BrokerMetadata, _ string, _ int32, m kgo.FetchBatchMetrics) {
	c.read.Add(int64(m.NumRecords))
}

func (n *authenticatingNode) connections(filter activity.ConnectionFilter) []activity.Connection {
	n.t.Helper()
	request, err := activity.ConnectionsQuery.Request(filter)
	n.must(err)
	response, err := request.RequestWith(n.t.Context(), n.client().Broker(0))
	n.must(err)
	result, err := activity.ConnectionsQuery.Result(response)
	n.must(err)
	return result.Connections
}

func TestBrokerCountsAndListsItsClients(t *testing.T) {
	t.Parallel()
	n := newAuthenticatingNode(t)
	n.createTopic("orders", 1, 1, nil)
	n.setPassword(kadm.ScramSha512, "app", "secret")
	login := n.withSASL(scram.Auth{User: "app", Pass: "secret"}.AsSha512Mechanism())
	n.eventually("a login", func() error { return n.login(login) })

	n.produce(n.client(), "orders", 0, 50)
	var counted recordCounter
	app := n.client(append(login, kgo.ClientID("job\n\xff"), kgo.SoftwareNameAndVersion("job", "1.2"), kgo.WithHooks(&counted),
		kgo.ConsumeTopics("orders"), kgo.ConsumeResetOffset(kgo.NewOffset().At(30)))...)
	n.produce(app, "orders", 50, 100)
	for read := 0; read < 70; {
		fetches := app.PollFetches(n.patience())
		n.must(fetches.Err0())
		read += fetches.NumRecords()
	}
	if err := app.ProduceSync(n.patience(), &kgo.Record{Topic: "orders", Timestamp: time.Now().AddDate(1, 0, 0)}).FirstErr(); err == nil {
		t.Fatal("a record from the future was accepted")
	}
	for series, want := range map[string]int{
		`highwater_topic_records_total{direction="in",topic="orders"}`:            100,
		`highwater_topic_records_total{direction="out",topic="orders"}`:           int(counted.read.Load()),
		`highwater_topic_bytes_total{direction="in",topic="orders"}`:              n.counter("highwater_produce_appended_bytes_total"),
		`highwater_topic_bytes_total{direction="out",topic="orders"}`:             n.counter("highwater_consumer_sent_bytes_total"),
		`highwater_principal_records_total{direction="in",principal="User:app"}`:  int(counted.written.Load()),
		`highwater_principal_records_total{direction="out",principal="User:app"}`: 70,
		`highwater_principal_request_errors_total{principal="User:app"}`:          1,
	} {
		if got := n.counter(series); got != want || got == 0 {
			t.Errorf("%s is %d, want %d", series, got, want)
		}
	}

	filter := activity.ConnectionFilter{Principal: "User:app", Listener: "SASL", Topic: "orders"}
	open := n.connections(filter)
	if len(open) != 2 || slices.ContainsFunc(open, func(c activity.Connection) bool {
		return c.ID != "job\n\uFFFD" || c.Software != "job" || c.Version != "1.2" || c.Mechanism != "SCRAM-SHA-512" || !c.TLS || c.Closed
	}) {
		t.Errorf("got %+v, want the job's connections for writes and for reads", open)
	}
	app.Close()
	filter.Closed = true
	n.eventually("the job is remembered once", func() error {
		if all := n.connections(filter); len(all) != 1 || !all[0].Closed || !slices.Equal(all[0].Topics, []string{"orders"}) {
			return fmt.Errorf("got %+v", all)
		}
		return nil
	})
}
