package transactions

import (
	"context"
	"maps"
	"net/url"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/cli/partitionstate"
	"github.com/highwater-io/highwater/internal/cli/session"
)

// source has the requests of a search.
type source interface {
	views(ctx context.Context, brokers []int32, overdueOnly bool) session.Views
	// transactions returns the state of the producers that a broker knows. It fails unless the broker coordinates all the
	// probes, which are transactional ids.
	transactions(ctx context.Context, coordinator int32, probes []string, producers []int64) ([]Transaction, error)
	// openProducers returns the producers that have an open transaction in each of a leader's partitions.
	openProducers(ctx context.Context, leader int32, partitions []partitionstate.Key) (map[partitionstate.Key][]int64, error)
}

// viewer queries the brokers on their HTTP and INTERNAL listeners, where no ACL hides a topic or a transactional id.
type viewer struct {
	cluster *session.Cluster
	filter  url.Values
}

func (v viewer) views(ctx context.Context, brokers []int32, overdueOnly bool) session.Views {
	query := url.Values{"overdue": {strconv.FormatBool(overdueOnly)}}
	maps.Copy(query, v.filter)
	return v.cluster.Views(ctx, brokers, query)
}

func (v viewer) transactions(ctx context.Context, coordinator int32, probes []string, producers []int64) ([]Transaction, error) {
	conn, err := v.cluster.Dialer.Dial(ctx, v.cluster.Address(coordinator, specs.PortInternal))
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	return listCoordinated(ctx, conn, probes, producers)
}

// listCoordinated describes the probes before and after the list, because a broker that has lost a partition of the state
// topic, or does not know yet that it leads one, omits its ids without an error.
func listCoordinated(ctx context.Context, broker kmsg.Requestor, probes []string, producers []int64) ([]Transaction, error) {
	if _, err := describeExisting(ctx, broker, probes); err != nil {
		return nil, err
	}
	listed, err := (&kmsg.ListTransactionsRequest{ProducerIDFilters: producers, DurationFilterMillis: -1}).RequestWith(ctx, broker)
	if err != nil {
		return nil, err
	} else if err := kerr.ErrorForCode(listed.ErrorCode); err != nil {
		return nil, err
	}
	ids := slices.Clone(probes)
	for _, t := range listed.TransactionStates {
		ids = append(ids, t.TransactionalID)
	}
	return describeExisting(ctx, broker, ids)
}

func describeExisting(ctx context.Context, broker kmsg.Requestor, ids []string) (all []Transaction, _ error) {
	for ids := range slices.Chunk(ids, idsPerRequest) {
		described, err := (&kmsg.DescribeTransactionsRequest{TransactionalIDs: ids}).RequestWith(ctx, broker)
		if err != nil {
			return nil, err
		}
		for _, d := range described.TransactionStates {
			if d.ErrorCode == kerr.TransactionalIDNotFound.Code {
				continue
			} else if err := kerr.ErrorForCode(d.ErrorCode); err != nil {
				return nil, err
			}
			t := Transaction{ID: d.TransactionalID, ProducerID: d.ProducerID, Partitions: map[string][]int32{}}
			for _, topic := range d.Topics {
				t.Partitions[topic.Topic] = topic.Partitions
			}
			all = append(all, t)
		}
	}
	return all, nil
}

func (v viewer) openProducers(ctx context.Context, leader int32, partitions []partitionstate.Key) (map[partitionstate.Key][]int64, error) {
	conn, err := v.cluster.Dialer.Dial(ctx, v.cluster.Address(leader, specs.PortInternal))
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	open := map[partitionstate.Key][]int64{}
	for _, key := range partitions {
		request := &kmsg.DescribeProducersRequest{Topics: []kmsg.DescribeProducersRequestTopic{{Topic: key.Topic, Partitions: []int32{key.Index}}}}
		response, err := request.RequestWith(ctx, conn)
		if err != nil {
			return nil, err
		} else if len(response.Topics) != 1 || len(response.Topics[0].Partitions) != 1 {
			return nil, errNoPartition
		}
		partition := response.Topics[0].Partitions[0]
		if err := kerr.ErrorForCode(partition.ErrorCode); err != nil {
			return nil, err
		}
		for _, p := range partition.ActiveProducers {
			if p.CurrentTxnStartOffset >= 0 {
				open[key] = append(open[key], p.ProducerID)
			}
		}
	}
	return open, nil
}
