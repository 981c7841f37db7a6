package coordinator

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/journal"
	"github.com/highwater-io/highwater/pkg/membudget"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/txn"
)

var (
	stateID, ordersID = ident.UUID{3}, ident.UUID{4}
	orders            = []txn.Partition{{Topic: "orders"}, {Topic: "orders", Index: 1}}
)

// txnRig is the transaction coordinator of broker 0, which also leads orders-0. Broker 1 leads orders-1. It runs in virtual time.
type txnRig struct {
	t            *testing.T
	transactions *Transactions
	log          fakeLog
	image        *metadata.Image

	mu sync.Mutex
	// codes has the error with which the broker at a host responds. One in hanging does not respond.
	codes   map[string]*kerr.Error
	hanging map[string]bool
	// broken has the errors of connections.
	broken map[string]error
	// connections has the connection of each host's latest marker.
	connections map[string]string
	// markers has the coordinator epochs that each host has received.
	markers map[string][]int32
}

func withTxnRig(t *testing.T, test func(*txnRig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &txnRig{
			t: t, image: metadata.Empty(), codes: map[string]*kerr.Error{}, hanging: map[string]bool{}, broken: map[string]error{},
			connections: map[string]string{}, markers: map[string][]int32{},
		}
		memory := membudget.NewQuota(1 << 20)
		r.transactions = NewTransactions(TransactionOptions{
			Options: Options{
				Incarnation: incarnation, Logger: slog.New(slog.DiscardHandler), Clock: loop.NewClock(),
				Log: func(*metadata.Topic, int32) (Log, error) { return &r.log, nil },
			},
			Memory: memory, Metrics: NewTransactionMetrics(prometheus.NewRegistry()), Settings: config.NewLive(config.Settings{}),
			Send: r.send, NewProducerID: func() (int64, bool) { return 7, true },
		})
		defer func() {
			if r.transactions.Stop(); memory.Used() != 0 {
				t.Errorf("a stopped coordinator holds %d bytes", memory.Used())
			}
		}()
		for id, host := range []string{"zero", "one"} {
			r.apply(&metadata.RegisterBrokerRecord{
				BrokerID: ident.NodeID(id), IncarnationID: incarnation, EndPoints: []metadata.Endpoint{{Name: string(wire.Internal), Host: host, Port: 1}},
			})
		}
		r.apply(&metadata.TopicRecord{Name: txn.Topic, TopicID: stateID}, &metadata.TopicRecord{Name: "orders", TopicID: ordersID})
		r.lead(ordersID, 0, 0, 0)
		r.lead(ordersID, 1, 1, 0)
		r.lead(stateID, 0, 0, 0)
		test(r)
	})
}

func (r *txnRig) apply(records ...metadata.Record) {
	delta := replayed(r.t, r.image, records)
	r.image = delta.Image(0, 0)
	r.transactions.MetadataChanged(delta, r.image)
	synctest.Wait()
}

func (r *txnRig) lead(topic ident.UUID, index int32, leader ident.NodeID, epoch ident.Epoch) {
	r.apply(&metadata.PartitionRecord{TopicID: topic, PartitionID: index, Replicas: []ident.NodeID{0, 1}, ISR: []ident.NodeID{0, 1}, Leader: leader, LeaderEpoch: epoch})
}

func (r *txnRig) locked(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f()
}

func (r *txnRig) send(ctx context.Context, address, connection string, request kmsg.Request) (kmsg.Response, error) {
	host, code, hangs := address[:len(address)-len(":1")], int16(0), false
	r.locked(func() {
		if hangs = r.hanging[host]; r.codes[host] != nil {
			code = r.codes[host].Code
		}
	})
	if hangs {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	if add, ok := request.(*kmsg.AddPartitionsToTxnRequest); ok {
		return &kmsg.AddPartitionsToTxnResponse{Transactions: []kmsg.AddPartitionsToTxnResponseTransaction{{
			TransactionalID: add.Transactions[0].TransactionalID,
			Topics:          []kmsg.AddPartitionsToTxnResponseTransactionTopic{{Topic: "orders", Partitions: []kmsg.AddPartitionsToTxnResponseTransactionTopicPartition{{ErrorCode: code}}}},
		}}}, nil
	}
	m := request.(*kmsg.WriteTxnMarkersRequest).Markers[0]
	var broken error
	r.locked(func() {
		r.markers[host], r.connections[host], broken = append(r.markers[host], m.CoordinatorEpoch), connection, r.broken[host]
	})
	if broken != nil {
		return nil, broken
	}
	if code == kerr.RequestTimedOut.Code {
		select {
		case <-ctx.Done():
		case <-time.After(journal.CommitTimeout):
		}
	}
	topic := kmsg.WriteTxnMarkersResponseMarkerTopic{Topic: "orders"}
	for _, index := range m.Topics[0].Partitions {
		topic.Partitions = append(topic.Partitions, kmsg.WriteTxnMarkersResponseMarkerTopicPartition{Partition: index, ErrorCode: code})
	}
	return &kmsg.WriteTxnMarkersResponse{Markers: []kmsg.WriteTxnMarkersResponseMarker{{ProducerID: m.ProducerID, Topics: []kmsg.WriteTxnMarkersResponseMarkerTopic{topic}}}}, nil
}

var payments = txn.Request{ID: "payments", Producer: txn.Producer{ID: 7}}

// commit runs a transaction on both partitions of orders, up to the response to EndTxn.
func (r *txnRig) commit() {
	r.t.Helper()
	results := make(chan *kerr.Error, 1)
	reply := func(_ *txn.Producer, code *kerr.Error) { results <- code }
	_ = r.transactions.Do(payments.ID, func(s *txn.Shard, now txn.Time) {
		s.Init(now, txn.InitRequest{ID: payments.ID, TimeoutMillis: 60_000, Current: txn.NoProducer}, reply)
	})
	initialized, added := <-results, r.transactions.Add(r.t.Context(), payments, orders)
	_ = r.transactions.Do(payments.ID, func(s *txn.Shard, now txn.Time) { s.End(now, payments, true, reply) })
	if ended := <-results; initialized != nil || added != nil || ended != nil {
		r.t.Fatal(initialized, added, ended)
	}
}

// expectAfter lets time pass and then checks the transaction's state.
func (r *txnRig) expectAfter(d time.Duration, want kmsg.TransactionState) {
	r.t.Helper()
	<-time.After(d)
	synctest.Wait()
	state := make(chan kmsg.TransactionState, 1)
	if code := r.transactions.Do(payments.ID, func(s *txn.Shard, now txn.Time) {
		s.Describe(now, payments.ID, func(d *txn.Description, _ *kerr.Error) { state <- d.State })
	}); code != nil {
		r.t.Fatal(code)
	}
	if got := <-state; got != want {
		r.t.Fatalf("the transaction is in %s, want %s", got, want)
	}
}

func TestMarkerIsRetriedUntilItsPartitionHasItOrIsGone(t *testing.T) {
	for name, remedy := range map[string]func(*txnRig){
		"the leader recovers":  func(r *txnRig) { r.locked(func() { clear(r.codes) }) },
		"leadership moves":     func(r *txnRig) { r.lead(ordersID, 1, 0, 1) },
		"the topic is deleted": func(r *txnRig) { r.apply(&metadata.RemoveTopicRecord{TopicID: ordersID}) },
	} {
		t.Run(name, func(t *testing.T) {
			withTxnRig(t, func(r *txnRig) {
				r.codes["one"] = kerr.NotEnoughReplicas
				r.commit()
				r.expectAfter(time.Minute, kmsg.TransactionStatePrepareCommit)
				r.locked(func() {
					if len(r.markers["zero"]) != 1 {
						r.t.Errorf("the healthy partition got %d markers", len(r.markers["zero"]))
					}
				})
				remedy(r)
				r.expectAfter(maxBackoff, kmsg.TransactionStateCompleteCommit)
			})
		})
	}
}

func TestMarkerLeavesABrokerThatHangs(t *testing.T) {
	withTxnRig(t, func(r *txnRig) {
		r.hanging["one"] = true
		r.commit()
		r.lead(ordersID, 1, ident.NoNode, 1)
		r.expectAfter(time.Minute, kmsg.TransactionStatePrepareCommit)
		r.lead(ordersID, 1, 0, 2)
		r.expectAfter(maxBackoff, kmsg.TransactionStateCompleteCommit)
	})
}

func (r *txnRig) expectMarkers(host, connection string, epochs ...int32) {
	r.t.Helper()
	r.locked(func() {
		if !slices.Equal(r.markers[host], epochs) || r.connections[host] != connection {
			r.t.Errorf("%s got markers in the epochs %v, the last on %s; want %v and %s", host, r.markers[host], r.connections[host], epochs, connection)
		}
	})
}

func TestStalledPartitionGetsItsOwnConnections(t *testing.T) {
	withTxnRig(t, func(r *txnRig) {
		r.codes["one"] = kerr.RequestTimedOut
		r.commit()
		r.expectAfter(journal.CommitTimeout/2, kmsg.TransactionStatePrepareCommit)
		r.locked(func() { clear(r.codes) })
		r.expectAfter(journal.CommitTimeout, kmsg.TransactionStateCompleteCommit)
		r.expectMarkers("one", "slow-markers-0", 0, 0)
		r.expectMarkers("zero", "markers-0", 0)
	})
}

func TestMarkerCannotOvertakeOneWhoseConnectionFailed(t *testing.T) {
	withTxnRig(t, func(r *txnRig) {
		r.broken["one"] = io.ErrUnexpectedEOF
		r.commit()
		r.expectAfter(journal.CommitTimeout-time.Millisecond, kmsg.TransactionStatePrepareCommit)
		r.expectMarkers("one", "markers-0", 0)
		r.expectAfter(maxBackoff, kmsg.TransactionStatePrepareCommit)
		r.expectMarkers("one", "markers-0", 0, 0)
		r.lead(ordersID, 1, 0, 1) // a new leader need not wait
		r.expectAfter(maxBackoff, kmsg.TransactionStateCompleteCommit)
	})
}

func TestMarkerThatWasNotSentIsRepeatedSoon(t *testing.T) {
	withTxnRig(t, func(r *txnRig) {
		r.broken["one"] = &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
		r.commit()
		r.expectAfter(0, kmsg.TransactionStatePrepareCommit)
		r.locked(func() { clear(r.broken) })
		r.expectAfter(minBackoff, kmsg.TransactionStateCompleteCommit)
	})
}

func TestFencedMarkerWaitsForANewEpoch(t *testing.T) {
	withTxnRig(t, func(r *txnRig) {
		r.codes["one"] = kerr.TransactionCoordinatorFenced
		r.commit()
		r.expectAfter(fencedPause/2, kmsg.TransactionStatePrepareCommit)
		r.locked(func() { clear(r.codes) })
		r.lead(stateID, 0, 0, 1)
		r.expectAfter(maxBackoff, kmsg.TransactionStateCompleteCommit)
		r.expectMarkers("one", "markers-0", 0, 1)
	})
}

// KAFKA-16352, KAFKA-18137
func TestOnlyTheCurrentTermSendsMarkers(t *testing.T) {
	withTxnRig(t, func(r *txnRig) {
		r.codes["one"] = kerr.NotLeaderForPartition
		r.commit()
		r.lead(stateID, 0, 1, 1)
		r.locked(func() {
			clear(r.codes)
			clear(r.markers)
		})
		<-time.After(time.Minute)
		r.lead(stateID, 0, 0, 2)
		r.expectAfter(time.Minute, kmsg.TransactionStateCompleteCommit)
		r.locked(func() {
			if want := map[string][]int32{"zero": {2}, "one": {2}}; !maps.EqualFunc(r.markers, want, slices.Equal) {
				t.Errorf("sent markers in the epochs %v, want %v", r.markers, want)
			}
		})
	})
}

func TestVerificationErrorsAreThoseThatProducersHandle(t *testing.T) {
	withTxnRig(t, func(r *txnRig) {
		for response, want := range map[*kerr.Error]*kerr.Error{
			nil:                            nil,
			kerr.ProducerFenced:            kerr.InvalidProducerEpoch,
			kerr.TransactionAbortable:      kerr.TransactionAbortable,
			kerr.InvalidProducerIDMapping:  kerr.InvalidProducerIDMapping,
			kerr.ConcurrentTransactions:    kerr.ConcurrentTransactions,
			kerr.NotCoordinator:            kerr.CoordinatorNotAvailable,
			kerr.CoordinatorLoadInProgress: kerr.CoordinatorNotAvailable,
			kerr.UnknownTopicOrPartition:   kerr.CoordinatorNotAvailable,
			kerr.OperationNotAttempted:     kerr.CoordinatorNotAvailable,
		} {
			r.locked(func() { r.codes["zero"] = response })
			if got := r.transactions.Verify(r.t.Context(), payments, orders[:1])[orders[0]]; got != want {
				t.Errorf("%v became %v, want %v", response, got, want)
			}
		}
		r.locked(func() { r.hanging["zero"] = true })
		started := time.Now()
		if got := r.transactions.Verify(r.t.Context(), payments, orders[:1])[orders[0]]; got != kerr.CoordinatorNotAvailable || time.Since(started) != verifyTimeout {
			t.Errorf("a coordinator that hangs: %v after %s", got, time.Since(started))
		}
	})
}

func TestTV2VerificationWaitsBrieflyForThePreviousMarkers(t *testing.T) {
	withTxnRig(t, func(r *txnRig) {
		r.codes["zero"] = kerr.ConcurrentTransactions
		request := payments
		request.Version = txn.TV2
		if got := r.transactions.Verify(r.t.Context(), request, orders[:1])[orders[0]]; !errors.Is(got, kerr.ConcurrentTransactions) {
			t.Errorf("while the markers are stuck: %v", got)
		}
		time.AfterFunc(concurrentWait/2, func() { r.locked(func() { clear(r.codes) }) })
		if failed := r.transactions.Verify(r.t.Context(), request, orders[:1]); len(failed) > 0 {
			t.Errorf("after the markers: %v", failed)
		}
	})
}

func TestKafkasAbortOfAnEmptyTransactionCompletesAfterLoading(t *testing.T) {
	withTxnRig(t, func(r *txnRig) {
		key := kmsg.TxnMetadataKey{TransactionalID: payments.ID}
		value := kmsg.TxnMetadataValue{
			State: kmsg.TransactionStatePrepareAbort, Topics: []kmsg.TxnMetadataValueTopic{}, TimeoutMillis: 1, LastUpdateTimestamp: time.Now().UnixMilli(),
		}
		r.lead(stateID, 0, 1, 1)
		r.log.change(func() {
			r.log.batches = [][]byte{batch.NewBuilder(0, 0, 0).Append(key.AppendTo(nil), value.AppendTo(nil)).Build()}
		})
		r.lead(stateID, 0, 0, 2)
		r.expectAfter(time.Second, kmsg.TransactionStateCompleteAbort)
	})
}
