package coordinator

import (
	"testing"

	"github.com/highwater-io/highwater/pkg/membudget"
	"github.com/highwater-io/highwater/pkg/txn"
)

const sharedBytes = 1 << 20

// fill takes all that an owner may have for a purpose, and returns how much that is.
func fill(shares *transactionShares, owner string, purpose txn.Purpose) (bytes int64) {
	const step = 256
	for ; shares.Fits(owner, step, purpose); bytes += step {
		if purpose == txn.NewID {
			shares.Charge(owner, step, 0)
		} else {
			shares.Charge(owner, 0, step)
		}
	}
	return bytes
}

func TestNoPrincipalCanTakeAllMemory(t *testing.T) {
	shares := newTransactionShares(membudget.NewQuota(sharedBytes))
	ids := fill(shares, "greedy", txn.NewID)
	open := fill(shares, "greedy", txn.MorePartitions)
	if ids != sharedBytes/8*7 || ids+open != sharedBytes/16*15 || fill(shares, "other", txn.NewID) != sharedBytes/16/8*7 {
		t.Errorf("a principal got %d bytes of ids and %d of transactions, and left %v", ids, open, shares.held)
	}
}

func TestIDsFromAFailoverLeaveRoomForTransactions(t *testing.T) {
	shares := newTransactionShares(membudget.NewQuota(sharedBytes))
	shares.Charge("flink", 3*sharedBytes, 0)
	if own, other := fill(shares, "flink", txn.MorePartitions), fill(shares, "other", txn.MorePartitions); own != sharedBytes/16 || other == 0 {
		t.Errorf("the owner of the ids got %d bytes, and another principal %d", own, other)
	}
	if shares.Fits("other", 1, txn.NewIDLater) {
		t.Error("a new id would fit")
	}
}

func TestNewTransactionsLeaveRoomForOpenOnesToGrow(t *testing.T) {
	shares := newTransactionShares(membudget.NewQuota(sharedBytes))
	if begun, grown := fill(shares, "a", txn.NewTransaction), fill(shares, "a", txn.MorePartitions); grown < sharedBytes/growthDivisor/2 || grown > sharedBytes/growthDivisor || begun+grown != sharedBytes/16*15 {
		t.Errorf("transactions began with %d bytes and grew by %d", begun, grown)
	}
	if shares.Fits("a", 256, txn.NewID) || !shares.Fits("a", 256, txn.NewIDLater) {
		t.Error("a new id must wait for the open transactions")
	}
}
