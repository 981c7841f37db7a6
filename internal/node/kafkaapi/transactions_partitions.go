package kafkaapi

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/kafka/coordinatortopic"
	"github.com/highwater-io/highwater/pkg/kafka/topicname"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/txn"
)

// batchedAddVersion is the first version of AddPartitionsToTxn that brokers send, rather than clients.
const batchedAddVersion = 4

func isBrokersAdd(req *wire.Request) bool { return req.Version >= batchedAddVersion }

// partitionErrors returns the error of a partition, or nil.
type partitionErrors func(txn.Partition) *kerr.Error

func forAll(code *kerr.Error) partitionErrors { return func(txn.Partition) *kerr.Error { return code } }

// checkPartitions returns nil if all partitions exist and are allowed. Otherwise none may be added.
func checkPartitions(image *metadata.Image, partitions []txn.Partition, allowed func(topic string) bool) partitionErrors {
	failed := map[txn.Partition]*kerr.Error{}
	for name, indexes := range txn.ByTopic(partitions) {
		topic, exists := image.Topic(name)
		denied := !allowed(name)
		for _, index := range indexes {
			switch p := (txn.Partition{Topic: name, Index: index}); {
			case denied:
				failed[p] = kerr.TopicAuthorizationFailed
			case !exists || index < 0 || int(index) >= topic.NumPartitions():
				failed[p] = kerr.UnknownTopicOrPartition
			}
		}
	}
	if len(failed) == 0 {
		return nil
	}
	return func(p txn.Partition) *kerr.Error { return cmp.Or(failed[p], kerr.OperationNotAttempted) }
}

func appendPartitions(list []txn.Partition, topic string, indexes []int32) []txn.Partition {
	for _, index := range indexes {
		list = append(list, txn.Partition{Topic: topic, Index: index})
	}
	return list
}

// addPartitionsToTxn blocks for a client, so that the connection's later requests stay in order.
func (h *transactionHandler) addPartitionsToTxn(req *wire.Request) {
	body := req.Body.(*kmsg.AddPartitionsToTxnRequest)
	if isBrokersAdd(req) {
		h.addForBroker(req, body)
		return
	}
	var partitions []txn.Partition
	for _, t := range body.Topics {
		partitions = appendPartitions(partitions, t.Topic, t.Partitions)
	}
	mayWrite := func(topic string) bool { return !topicname.IsInternal(topic) && mayUseTopic(req, wire.OpWrite, topic) }
	var failed partitionErrors
	if code := authorizeTransaction(req, wire.OpWrite, body.TransactionalID); code != nil {
		failed = forAll(code)
	} else if failed = checkPartitions(h.image(), partitions, mayWrite); failed == nil {
		failed = forAll(h.transactions.Add(req.Context(), transactionRequest(req, body.TransactionalID, body.ProducerID, body.ProducerEpoch), partitions))
	}
	resp := kmsg.NewPtrAddPartitionsToTxnResponse()
	for _, t := range body.Topics {
		topic := kmsg.AddPartitionsToTxnResponseTopic{Topic: t.Topic}
		for _, index := range t.Partitions {
			code := transactionCode(req, failed(txn.Partition{Topic: t.Topic, Index: index}))
			topic.Partitions = append(topic.Partitions, kmsg.AddPartitionsToTxnResponseTopicPartition{Partition: index, ErrorCode: code})
		}
		resp.Topics = append(resp.Topics, topic)
	}
	req.Reply(resp)
}

// addForBroker serves the verifications of a partition leader, which has authorized the producers.
func (h *transactionHandler) addForBroker(req *wire.Request, body *kmsg.AddPartitionsToTxnRequest) {
	resp := &kmsg.AddPartitionsToTxnResponse{Transactions: make([]kmsg.AddPartitionsToTxnResponseTransaction, len(body.Transactions))}
	done := countdown(len(body.Transactions)+1, func() { req.Reply(resp) })
	for i, t := range body.Transactions {
		h.verifyOrAdd(req, t, func(failed partitionErrors) {
			result := &resp.Transactions[i]
			result.TransactionalID = t.TransactionalID
			for _, t := range t.Topics {
				topic := kmsg.AddPartitionsToTxnResponseTransactionTopic{Topic: t.Topic}
				for _, index := range t.Partitions {
					code := transactionCode(req, failed(txn.Partition{Topic: t.Topic, Index: index}))
					topic.Partitions = append(topic.Partitions, kmsg.AddPartitionsToTxnResponseTransactionTopicPartition{Partition: index, ErrorCode: code})
				}
				result.Topics = append(result.Topics, topic)
			}
			done()
		})
	}
	done()
}

func (h *transactionHandler) verifyOrAdd(req *wire.Request, t kmsg.AddPartitionsToTxnRequestTransaction, finish func(partitionErrors)) {
	var partitions []txn.Partition
	for _, topic := range t.Topics {
		partitions = appendPartitions(partitions, topic.Topic, topic.Partitions)
	}
	if failed := checkPartitions(h.image(), partitions, func(string) bool { return true }); failed != nil {
		finish(failed)
		return
	}
	r := transactionRequest(req, t.TransactionalID, t.ProducerID, t.ProducerEpoch)
	code := h.transactions.Do(r.ID, func(s *txn.Shard, now txn.Time) {
		if !t.VerifyOnly {
			s.AddPartitions(now, r, partitions, func(_ *struct{}, code *kerr.Error) { finish(forAll(code)) })
			return
		}
		s.Verify(now, r, partitions, func(missing *[]txn.Partition, code *kerr.Error) {
			finish(func(p txn.Partition) *kerr.Error {
				if code != nil {
					return code
				}
				if _, found := slices.BinarySearchFunc(*missing, p, txn.Partition.Compare); found {
					return kerr.TransactionAbortable
				}
				return nil
			})
		})
	})
	if code != nil {
		finish(forAll(code))
	}
}

// offsetsPartition returns the partition that stores a group's offsets. A client may add it to a transaction before it has
// looked for the group's coordinator, so this also starts creating the topic.
func (h *transactionHandler) offsetsPartition(id string) (txn.Partition, *kerr.Error) {
	image := h.image()
	topic, exists := image.Topic(coordinatortopic.Offsets)
	if !exists {
		h.groups.Find(image, id)
		return txn.Partition{}, kerr.CoordinatorLoadInProgress
	}
	return txn.Partition{Topic: topic.Name, Index: group.PartitionFor(id, int32(max(topic.NumPartitions(), 1)))}, nil
}

func (h *transactionHandler) addOffsetsToTxn(req *wire.Request) {
	body := req.Body.(*kmsg.AddOffsetsToTxnRequest)
	var partition txn.Partition
	code := authorizeTxnOffsets(req, body.TransactionalID, body.Group)
	if code == nil {
		partition, code = h.offsetsPartition(body.Group)
	}
	if code == nil {
		code = h.transactions.Add(req.Context(), transactionRequest(req, body.TransactionalID, body.ProducerID, body.ProducerEpoch), []txn.Partition{partition})
	}
	req.Reply(&kmsg.AddOffsetsToTxnResponse{ErrorCode: transactionCode(req, code)})
}
