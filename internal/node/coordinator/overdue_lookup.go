package coordinator

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/txn"
)

// idsPerRequest limits the ids of one DescribeTransactions request, whose response lists all their partitions.
const idsPerRequest = 100

// eachBroker calls f concurrently for the brokers in work. Its argument sends a request to that broker, and returns nil if
// that fails.
func eachBroker[T any](ctx context.Context, image *metadata.Image, request RequestFunc, work map[ident.NodeID]T, f func(func(kmsg.Request) kmsg.Response, T)) {
	var calls sync.WaitGroup
	for broker, item := range work {
		calls.Go(func() {
			f(func(r kmsg.Request) kmsg.Response {
				if address, ok := InternalAddress(image, broker); ok {
					if response, err := request(ctx, address, r); err == nil {
						return response
					}
				}
				return nil
			}, item)
		})
	}
	calls.Wait()
}

// findIDs asks every coordinator for the transactional ids of the replicas' producers.
func findIDs(ctx context.Context, image *metadata.Image, request RequestFunc, replicas []*watchedReplica) {
	ids := map[int64]string{}
	for _, w := range replicas {
		ids[w.view.Transaction.ProducerID] = ""
	}
	producers, coordinators := slices.Collect(maps.Keys(ids)), map[ident.NodeID][]int64{}
	if topic, exists := image.Topic(txn.Topic); exists {
		for _, state := range topic.Partitions() {
			coordinators[state.Leader] = producers
		}
	}
	var mu sync.Mutex
	complete := true
	eachBroker(ctx, image, request, coordinators, func(send func(kmsg.Request) kmsg.Response, producers []int64) {
		response, ok := send(&kmsg.ListTransactionsRequest{ProducerIDFilters: producers, DurationFilterMillis: -1}).(*kmsg.ListTransactionsResponse)
		mu.Lock()
		defer mu.Unlock()
		if !ok || response.ErrorCode != 0 {
			complete = false
			return
		}
		for _, t := range response.TransactionStates {
			ids[t.ProducerID] = t.TransactionalID
		}
	})
	for _, w := range replicas {
		if w.id = ids[w.view.Transaction.ProducerID]; w.id != "" {
			w.denials = 0
		} else if complete {
			w.denied()
		} else {
			w.unanswered()
		}
	}
}

// describeIDs asks the coordinators about the transactions of replicas whose transactional ids are known.
func describeIDs(ctx context.Context, image *metadata.Image, request RequestFunc, replicas []*watchedReplica) {
	byID, byCoordinator := map[string][]*watchedReplica{}, map[ident.NodeID][]string{}
	_, exists := image.Topic(txn.Topic)
	for _, w := range replicas {
		if !exists {
			w.denied()
			continue
		}
		w.unanswered() // until the response says otherwise
		if byID[w.id] = append(byID[w.id], w); len(byID[w.id]) == 1 {
			broker, _ := (&stateTopic{name: txn.Topic}).coordinator(image, w.id)
			byCoordinator[broker] = append(byCoordinator[broker], w.id)
		}
	}
	eachBroker(ctx, image, request, byCoordinator, func(send func(kmsg.Request) kmsg.Response, all []string) {
		for ids := range slices.Chunk(all, idsPerRequest) {
			response, ok := send(&kmsg.DescribeTransactionsRequest{TransactionalIDs: ids}).(*kmsg.DescribeTransactionsResponse)
			if !ok || len(response.TransactionStates) != len(ids) {
				return
			}
			for i, id := range ids {
				for _, w := range byID[id] {
					switch d := &response.TransactionStates[i]; d.ErrorCode {
					case 0:
						w.described(d)
					case kerr.TransactionalIDNotFound.Code:
						w.denied()
					}
				}
			}
		}
	})
}

// describeProducers asks the leaders of followers whether they have a transaction of the same producer. A leader that does not
// respond changes nothing.
func describeProducers(ctx context.Context, image *metadata.Image, request RequestFunc, followers []*watchedReplica) {
	byLeader := map[ident.NodeID][]*watchedReplica{}
	for _, w := range followers {
		byLeader[w.view.Leader] = append(byLeader[w.view.Leader], w)
	}
	eachBroker(ctx, image, request, byLeader, func(send func(kmsg.Request) kmsg.Response, followers []*watchedReplica) {
		for _, w := range followers {
			topics := []kmsg.DescribeProducersRequestTopic{{Topic: w.view.Topic, Partitions: []int32{w.view.Index}}}
			response, ok := send(&kmsg.DescribeProducersRequest{Topics: topics}).(*kmsg.DescribeProducersResponse)
			if !ok || len(response.Topics) != 1 || len(response.Topics[0].Partitions) != 1 {
				return
			}
			if partition := response.Topics[0].Partitions[0]; partition.ErrorCode == 0 {
				w.leaderLacks = !slices.ContainsFunc(partition.ActiveProducers, func(p kmsg.DescribeProducersResponseTopicPartitionActiveProducer) bool {
					return p.ProducerID == w.view.Transaction.ProducerID && p.CurrentTxnStartOffset >= 0
				})
			}
		}
	})
}
