package simulator

import (
	"flag"
	"reflect"
	"testing"
)

var (
	txnSeeds = flag.Int("transactions.seeds", 20, "how many schedules of transactions are played")
	txnFirst = flag.Uint64("transactions.first", 1, "the seed of the first of them; 0: a random one")
)

// TestTransactionsHold plays schedules of transactions; see RunTransactions.
func TestTransactionsHold(t *testing.T) {
	var sum TransactionCounts
	first := firstSeed(t, *txnFirst)
	for seed := first; seed < first+uint64(*txnSeeds); seed++ {
		opts := TransactionOptions{Seed: seed}
		r := RunTransactions(opts)
		if r.Violation != "" {
			small, shrunk := ShrinkTransactions(opts, 100)
			t.Fatalf("seed %d: %s\nreplay: %s\nshrunk: %s\nreplay: %s", seed, r.Violation, ReplayTransactions(opts), shrunk.Violation, ReplayTransactions(small))
		}
		sum.Add(r.Counts)
	}
	t.Logf("%d schedules: %+v", *txnSeeds, sum)
	counts := reflect.ValueOf(sum)
	for i := range counts.NumField() {
		if counts.Field(i).IsZero() {
			t.Errorf("the schedules have no %s; play more of them", counts.Type().Field(i).Name)
		}
	}
}

func TestTransactionRunRepeatsItself(t *testing.T) {
	for seed := uint64(1); seed <= 2; seed++ {
		a, b := RunTransactions(TransactionOptions{Seed: seed}), RunTransactions(TransactionOptions{Seed: seed, Verbose: true})
		if a.Hash != b.Hash || a.Steps != b.Steps || a.Counts != b.Counts {
			t.Fatalf("seed %d: hash %016x in %d steps, then %016x in %d", seed, a.Hash, a.Steps, b.Hash, b.Steps)
		}
	}
}

func TestFinalOffsetFetchFollowsAPreferredLeaderElection(t *testing.T) {
	if r := RunTransactions(TransactionOptions{Seed: 6971873082488}); r.Violation != "" {
		t.Error(r.Violation)
	}
}
