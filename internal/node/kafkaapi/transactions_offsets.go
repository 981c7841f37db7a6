package kafkaapi

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/kafka/coordinatortopic"
	"github.com/highwater-io/highwater/pkg/txn"
)

func authorizeTxnOffsets(req *wire.Request, transactionalID, groupID string) *kerr.Error {
	if code := authorizeTransaction(req, wire.OpWrite, transactionalID); code != nil {
		return code
	}
	if !req.Authorize(wire.OpRead, groupResource(groupID)) {
		return kerr.GroupAuthorizationFailed
	}
	return nil
}

// txnOffsetCommit blocks while it verifies the transaction, so that the commits of a connection stay in order.
func (h *transactionHandler) txnOffsetCommit(req *wire.Request) {
	body := req.Body.(*kmsg.TxnOffsetCommitRequest)
	if code := authorizeTxnOffsets(req, body.TransactionalID, body.Group); code != nil {
		req.Reply(&kmsg.TxnOffsetCommitResponse{Topics: failedTxnCommits(code.Code, body.Topics...)})
		return
	}
	var rejected []rejectedTopic[kmsg.TxnOffsetCommitRequestTopic]
	body.Topics, rejected = splitTopics(body.Topics, func(t *kmsg.TxnOffsetCommitRequestTopic) *kerr.Error {
		return admitTopic(req, wire.OpRead, h.image(), body.Version >= txnOffsetsByIDVersion, &t.Topic, t.TopicID)
	})
	reply := func(committed *kmsg.OffsetCommitResponse, code *kerr.Error) {
		resp := &kmsg.TxnOffsetCommitResponse{}
		for _, r := range rejected {
			resp.Topics = append(resp.Topics, failedTxnCommits(r.code.Code, r.topic)...)
		}
		if code == kerr.CoordinatorLoadInProgress && req.Version < 2 { // those clients do not retry it (KAFKA-7296)
			code = kerr.CoordinatorNotAvailable
		}
		if code != nil {
			resp.Topics = append(resp.Topics, failedTxnCommits(transactionCode(req, code), body.Topics...)...)
		} else {
			resp.Topics = append(resp.Topics, txnCommitResults(committed)...)
		}
		req.Reply(resp)
	}
	if len(body.Topics) == 0 {
		reply(&kmsg.OffsetCommitResponse{}, nil)
		return
	}
	verification, code := h.verifyOffsets(req, body)
	if code == nil {
		code = h.groups.Do(body.Group, func(s *group.Shard, now group.Time) {
			s.TxnOffsetCommit(now, groupClient(req), body, verification, reply)
		})
	}
	if code != nil {
		reply(nil, code)
	}
}

// verifyOffsets has the transaction coordinator confirm the group's partition, unless the transaction is open there.
func (h *transactionHandler) verifyOffsets(req *wire.Request, body *kmsg.TxnOffsetCommitRequest) (v group.Verification, code *kerr.Error) {
	if !coordinatortopic.TransactionsEnabled(h.image()) {
		return v, kerr.InvalidProducerIDMapping
	}
	needed := false
	code = h.groups.Do(body.Group, func(s *group.Shard, _ group.Time) {
		v, needed = s.BeginVerification(body.ProducerID, body.ProducerEpoch)
	})
	if !needed {
		return group.Verification{}, code
	}
	partition, code := h.offsetsPartition(body.Group)
	if code != nil {
		return v, code
	}
	r := transactionRequest(req, body.TransactionalID, body.ProducerID, body.ProducerEpoch)
	code = h.transactions.Verify(req.Context(), r, []txn.Partition{partition})[partition]
	if code == kerr.CoordinatorNotAvailable || code == kerr.ConcurrentTransactions {
		code = kerr.CoordinatorLoadInProgress // the client retries it without looking for another group coordinator
	}
	return v, code
}

func failedTxnCommits(code int16, topics ...kmsg.TxnOffsetCommitRequestTopic) []kmsg.TxnOffsetCommitResponseTopic {
	var failed []kmsg.TxnOffsetCommitResponseTopic
	for _, t := range topics {
		topic := kmsg.TxnOffsetCommitResponseTopic{Topic: t.Topic, TopicID: t.TopicID}
		for _, p := range t.Partitions {
			topic.Partitions = append(topic.Partitions, kmsg.TxnOffsetCommitResponseTopicPartition{Partition: p.Partition, ErrorCode: code})
		}
		failed = append(failed, topic)
	}
	return failed
}

func txnCommitResults(resp *kmsg.OffsetCommitResponse) (results []kmsg.TxnOffsetCommitResponseTopic) {
	for _, t := range resp.Topics {
		topic := kmsg.TxnOffsetCommitResponseTopic{Topic: t.Topic, TopicID: t.TopicID}
		for _, p := range t.Partitions {
			topic.Partitions = append(topic.Partitions, kmsg.TxnOffsetCommitResponseTopicPartition(p))
		}
		results = append(results, topic)
	}
	return results
}
