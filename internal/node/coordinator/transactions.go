package coordinator

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/membudget"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/txn"
)

// TransactionOptions are the dependencies of Transactions.
type TransactionOptions struct {
	Options
	Memory   *membudget.Quota
	Metrics  *TransactionMetrics
	Settings *config.Live
	Send     SendFunc
	// NewProducerID is txn.Config.NewProducerID.
	NewProducerID func() (int64, bool)
}

// Transactions is this broker's transaction coordinator, and its client of the others. It is safe for concurrent use.
type Transactions struct {
	runtime  *runtime[*transactionMachine]
	topic    *stateTopic
	verifier *verifier
	// stop ends the requests to other brokers.
	stop context.CancelFunc
}

// NewTransactions returns a coordinator without partitions. The caller subscribes it to metadata, and finally calls Stop.
func NewTransactions(o TransactionOptions) *Transactions {
	r := newRuntime[*transactionMachine](o.Options, txn.Topic, o.Metrics.loaded)
	ctx, stop := context.WithCancel(context.Background())
	peers := peers{ctx: ctx, workers: &r.workers, send: o.Send, image: func() *metadata.Image { return r.view.Load().image }}
	markers := newMarkerSender(peers, o.Controller, o.Logger, o.Metrics)
	cfg := txn.Config{
		Memory: newTransactionShares(o.Memory), NewProducerID: o.NewProducerID, Observe: newTransactionLog(o.Logger, o.Metrics).observe,
		MarkerWait: txn.DefaultMarkerWait,
	}
	r.newMachine = func(p *partition[*transactionMachine]) *transactionMachine {
		m := &transactionMachine{Shard: txn.NewShard(cfg), partition: p, settings: o.Settings, markers: markers}
		m.ctx, m.cancel = context.WithCancel(p.ctx)
		return m
	}
	topic := newStateTopic(o.Options, txn.Topic, &r.workers)
	return &Transactions{runtime: r, topic: topic, verifier: newVerifier(peers, topic, o.Logger, o.Metrics), stop: stop}
}

// MetadataChanged follows the leaderships of the state topic. Subscribe it before the replicas: a partition that the broker has
// added to a transaction is then known when its marker is sent, and is not taken for deleted.
func (t *Transactions) MetadataChanged(delta *metadata.Delta, image *metadata.Image) {
	t.runtime.metadataChanged(delta, image)
}

// Stop fails the waiting requests and ends all goroutines. It may be called more than once.
func (t *Transactions) Stop() {
	t.stop()
	t.runtime.stop()
}

// Find returns the broker that coordinates a transactional id according to image. If the state topic does not exist, it starts
// creating it.
func (t *Transactions) Find(image *metadata.Image, id string) (ident.NodeID, bool) {
	return t.topic.find(image, id)
}

// Do is Groups.Do for the shard of a transactional id. The empty id gets INVALID_REQUEST from every broker.
func (t *Transactions) Do(id string, f func(*txn.Shard, txn.Time)) *kerr.Error {
	if id == "" {
		return kerr.InvalidRequest
	}
	return t.runtime.do(byID(id), func(m *transactionMachine, now group.Time) { f(m.Shard, txn.Time(now)) })
}

// Each calls f with every loaded shard in turn, and returns the number of shards that are still loading.
func (t *Transactions) Each(f func(*txn.Shard, txn.Time)) (loading int) {
	return t.runtime.each(func(m *transactionMachine, now group.Time) { f(m.Shard, txn.Time(now)) })
}

// Add adds partitions to a client's transaction, and waits until that is committed. It first waits briefly for the markers of the
// previous transaction.
func (t *Transactions) Add(ctx context.Context, r txn.Request, partitions []txn.Partition) (code *kerr.Error) {
	retryConcurrent(ctx, func() bool {
		result := make(chan *kerr.Error, 1)
		if code = t.Do(r.ID, func(s *txn.Shard, now txn.Time) {
			s.AddPartitions(now, r, partitions, func(_ *struct{}, code *kerr.Error) { result <- code })
		}); code == nil {
			code = <-result
		}
		return code == kerr.ConcurrentTransactions
	})
	return code
}

// Verify has a producer's coordinator confirm that partitions are in its open transaction, or with txn.TV2 add them. It
// waits for at most verifyTimeout. The result has an error for each partition that is not confirmed. That is
// COORDINATOR_NOT_AVAILABLE or CONCURRENT_TRANSACTIONS if the producer should retry.
func (t *Transactions) Verify(ctx context.Context, r txn.Request, partitions []txn.Partition) map[txn.Partition]*kerr.Error {
	return t.verifier.verify(ctx, r, partitions)
}

// transactionMachine adapts a shard to the runtime, and sends its markers.
type transactionMachine struct {
	*txn.Shard
	partition *partition[*transactionMachine]
	settings  *config.Live
	markers   *markerSender
	// ctx ends with the shard. A marker that outlived it could reach a partition after the next shard has completed the
	// transaction, and in the old protocol end the following one.
	ctx    context.Context
	cancel context.CancelFunc
}

func (m *transactionMachine) current(v *view) txn.Settings {
	limits := m.settings.Transactions()
	return txn.Settings{Level: txn.Version(v.image.Feature(metadata.FeatureTransaction)), MaxTimeout: limits.MaxTimeout, IDExpiration: limits.IDExpiration}
}

func (m *transactionMachine) Start(now group.Time, v *view) { m.Activate(txn.Time(now), m.current(v)) }

func (m *transactionMachine) MetadataChanged(_ group.Time, v *view) { m.Configure(m.current(v)) }

func (m *transactionMachine) Tick(now group.Time) { m.Shard.Tick(txn.Time(now)) }

func (m *transactionMachine) NextWrite(now group.Time) []byte {
	return m.Shard.NextWrite(txn.Time(now))
}

// TakeReplies includes the sending of markers, which must not run under the partition's lock either.
func (m *transactionMachine) TakeReplies() []func() {
	due := m.Shard.TakeReplies()
	if m.ctx.Err() != nil {
		return due
	}
	for _, marker := range m.TakeMarkers() {
		due = append(due, func() {
			m.markers.deliver(m.ctx, marker, m.partition.leaderEpoch, func() {
				_ = m.partition.do(func(current *transactionMachine, now group.Time) {
					current.MarkerWritten(txn.Time(now), marker)
				})
			})
		})
	}
	return due
}

func (m *transactionMachine) Close() {
	m.cancel()
	m.Shard.Close()
}
