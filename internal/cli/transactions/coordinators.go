package transactions

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/kafka/coordinatortopic"
)

// idsPerRequest limits a DescribeTransactions request, whose response lists all partitions of its ids.
const idsPerRequest = 100

// unfinished are the states of an id that has a transaction.
var unfinished = []string{"Ongoing", "PrepareCommit", "PrepareAbort"}

var (
	errNoResponse  = errors.New("no response from its coordinator")
	errNoPartition = errors.New("the response does not name the partition")
)

// Transaction is the state of a transactional id at its coordinator.
type Transaction struct {
	ID          string `json:"transactionalId"`
	State       string `json:"state"`
	Coordinator int32  `json:"coordinator"`
	ProducerID  int64  `json:"producerId"`
	// The other fields are unset for an id that was only listed.
	ProducerEpoch *int16 `json:"producerEpoch,omitempty"`
	TimeoutMillis int32  `json:"timeoutMillis,omitempty"`
	// StartedAt and Partitions, by topic, are those of an unfinished transaction.
	StartedAt  time.Time          `json:"startedAt,omitzero"`
	Partitions map[string][]int32 `json:"partitions,omitempty"`
}

func transactionOf(d kadm.DescribedTransaction) Transaction {
	t := Transaction{
		ID: d.TxnID, State: d.State, Coordinator: d.Coordinator, ProducerID: d.ProducerID, ProducerEpoch: &d.ProducerEpoch, TimeoutMillis: d.TimeoutMillis,
		Partitions: map[string][]int32{},
	}
	if slices.Contains(unfinished, d.State) {
		t.StartedAt = time.UnixMilli(d.StartTimestamp).UTC()
	}
	for _, topic := range d.Topics.Sorted() {
		t.Partitions[topic.Topic] = topic.Partitions
	}
	return t
}

// stateTopic reports whether the coordinators' topic may exist, and counts its partitions that have no leader. Few principals
// may describe it.
func stateTopic(ctx context.Context, admin *kadm.Client) (exists bool, leaderless int, err error) {
	metadata, err := admin.Metadata(ctx, coordinatortopic.Transactions)
	if err != nil && session.DeniedResource(err) == "" {
		return false, 0, fmt.Errorf("read the metadata of %s: %w", coordinatortopic.Transactions, err)
	}
	topic := metadata.Topics[coordinatortopic.Transactions]
	for _, p := range topic.Partitions {
		if p.Leader < 0 {
			leaderless++
		}
	}
	return !errors.Is(topic.Err, kerr.UnknownTopicOrPartition), leaderless, nil
}

// list returns the ids that match the filters, in order, with the details of unfinished transactions. An empty filter matches
// all. problems has the reasons why the result may be incomplete.
func list(ctx context.Context, admin *kadm.Client, producers []int64, states []string) (all []Transaction, problems []string, err error) {
	_, leaderless, err := stateTopic(ctx, admin)
	if err != nil {
		return nil, nil, err
	} else if leaderless > 0 {
		problems = append(problems, fmt.Sprintf("transactions may be missing: no leader for %s of %s", session.Count(leaderless, "partition"), coordinatortopic.Transactions))
	}
	listed, err := admin.ListTransactions(ctx, producers, states)
	if shards, partial := errors.AsType[*kadm.ShardErrors](err); partial && !shards.AllFailed {
		for _, shard := range shards.Errs {
			problems = append(problems, fmt.Sprintf("transactions may be missing: broker %d did not list its transactions: %v", shard.Broker.NodeID, shard.Err))
		}
	} else if errors.Is(err, kerr.PolicyViolation) {
		return nil, nil, fmt.Errorf("the transactional ids do not fit in a response; list only the unfinished transactions, or describe one id: %w", err)
	} else if err != nil {
		return nil, nil, fmt.Errorf("list transactions: %w", err)
	}
	all, open := []Transaction{}, []string(nil)
	for id, t := range listed {
		if slices.Contains(unfinished, t.State) {
			open = append(open, id)
		} else {
			all = append(all, Transaction{ID: id, State: t.State, Coordinator: t.Coordinator, ProducerID: t.ProducerID})
		}
	}
	for ids := range slices.Chunk(open, idsPerRequest) {
		described, err := admin.DescribeTransactions(ctx, ids...)
		for _, id := range ids {
			if d, found := described[id]; found && d.Err == nil {
				all = append(all, transactionOf(d))
				continue
			}
			t := listed[id]
			all = append(all, Transaction{ID: id, State: t.State, Coordinator: t.Coordinator, ProducerID: t.ProducerID})
			problems = append(problems, fmt.Sprintf("the partitions of %q are unknown: %v", id, cmp.Or(described[id].Err, err, errNoResponse)))
		}
	}
	slices.SortFunc(all, func(a, b Transaction) int { return cmp.Compare(a.ID, b.ID) })
	slices.Sort(problems)
	return all, problems, nil
}

// describe returns nil for an id that does not exist. It first checks for the coordinators' topic, because looking up a
// coordinator would create it.
func describe(ctx context.Context, admin *kadm.Client, id string) (*Transaction, error) {
	if exists, _, err := stateTopic(ctx, admin); !exists {
		return nil, err
	}
	described, err := admin.DescribeTransactions(ctx, id)
	switch d, found := described[id]; {
	case errors.Is(d.Err, kerr.TransactionalIDNotFound):
		return nil, nil
	case !found || d.Err != nil:
		return nil, fmt.Errorf("describe transactional id %q: %w", id, cmp.Or(d.Err, err, errNoResponse))
	default:
		return new(transactionOf(d)), nil
	}
}
