package cluster

import (
	"testing"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestWhatIsKnownOfCopiesIsBoundedAndTheNewestIsKept(t *testing.T) {
	book := NewFactBook()
	for i := range int32(maxPartitions + 10) {
		for _, kind := range []string{nodeapi.ReplicaDeleted, nodeapi.ReplicaCopying} {
			book.Add(7, ident.UUID{}, nodeapi.Fact{Kind: kind, Index: i, Replica: 7, Percent: 30, PartitionEpoch: 5})
		}
		tp := ident.TopicPartition{Index: i}
		if percent, known := book.Copied(tp, 7); !known || percent != 30 {
			t.Fatalf("%d: %d%%, known %t", i, percent, known)
		}
		if !book.Deleted(tp, 7, 4, 100) || book.Deleted(tp, 7, 5, 100) {
			t.Fatalf("%d: a copy that was deleted at epoch 5", i)
		}
	}
	if n := len(book.copies.progress); n != maxPartitions {
		t.Errorf("%d shares are kept", n)
	}
	if n := len(book.copies.deleted); n != maxPartitions {
		t.Errorf("%d deletions are kept", n)
	}
	if n := len(book.copies.awaited); n != maxPartitions {
		t.Errorf("%d are awaited", n)
	}
}

func TestCopyProgressIsNewsWhenItIsAnotherShare(t *testing.T) {
	book := NewFactBook()
	fact := nodeapi.Fact{Kind: nodeapi.ReplicaCopying, Replica: 2, Percent: 10}
	for i, want := range []bool{true, false} {
		if news := book.Add(1, ident.UUID{}, fact); news != want {
			t.Errorf("told for the %d. time: %t", i+1, news)
		}
	}
	fact.Percent = 20
	if !book.Add(1, ident.UUID{}, fact) {
		t.Error("another share is no news")
	}
}
