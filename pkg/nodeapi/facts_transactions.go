package nodeapi

import "github.com/highwater-io/highwater/pkg/ident"

// TransactionsChanged reports that Report.Transactions has changed. Only the newest is kept.
const TransactionsChanged = "TransactionsChanged"

// MaxOverdueTransactions is the most entries of Report.Transactions.
const MaxOverdueTransactions = 1000

// Reasons of an OverdueTransaction.
const (
	// TransactionHanging: no coordinator has the transaction open for the partition, so none will end it.
	TransactionHanging = "TransactionHanging"
	// CoordinatorDelayed: the transaction is past its timeout, and its coordinator has not ended it yet.
	CoordinatorDelayed = "CoordinatorDelayed"
	// CoordinatorUnavailable: the transaction is past its timeout, and its coordinator does not respond.
	CoordinatorUnavailable = "CoordinatorUnavailable"
)

// OverdueTransaction describes a transaction that holds back the last stable offset of a replica on this node, and
// should have ended. A follower reports only one that its leader lacks. A new or restarted leader needs time to find that out, so the absence of an entry proves nothing.
type OverdueTransaction struct {
	TopicID ident.UUID `json:"topicId"`
	Index   int32      `json:"index"`
	Reason  string     `json:"reason"`
	// Message names the producer, the transactional id if it is known, and the cause. It does not change while the cause lasts.
	Message string `json:"message"`
}

// Partition returns the topic id and the index.
func (t OverdueTransaction) Partition() ident.TopicPartition {
	return ident.TopicPartition{Topic: t.TopicID, Index: t.Index}
}
