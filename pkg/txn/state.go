package txn

import (
	"cmp"
	"iter"
	"math"
	"unique"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/journal"
)

// Producer is a producer id and one of its epochs.
type Producer struct {
	ID    int64
	Epoch int16
}

// NoProducer is the identity of a client that has none yet.
var NoProducer = Producer{ID: -1, Epoch: -1}

// markerOnlyEpoch is never given to a client, so that a marker can fence every epoch that is.
const markerOnlyEpoch = math.MaxInt16

// exhausted reports whether a client cannot have the next epoch.
func (p Producer) exhausted() bool { return p.Epoch >= markerOnlyEpoch-1 }

// Partition names a partition as Kafka's records do.
type Partition struct {
	Topic string
	Index int32
}

// Compare orders partitions by topic and index.
func (p Partition) Compare(q Partition) int {
	return cmp.Or(cmp.Compare(p.Topic, q.Topic), cmp.Compare(p.Index, q.Index))
}

// ByTopic yields each run of partitions that have the same topic, as requests and records list them.
func ByTopic(partitions []Partition) iter.Seq2[string, []int32] {
	return func(yield func(string, []int32) bool) {
		var indexes []int32
		for i, p := range partitions {
			if indexes = append(indexes, p.Index); i+1 < len(partitions) && partitions[i+1].Topic == p.Topic {
				continue
			}
			if !yield(p.Topic, indexes) {
				return
			}
			indexes = nil
		}
	}
}

// The states that are stored. Kafka has 2 more, which exist only while it waits for a write.
const (
	empty          = kmsg.TransactionStateEmpty
	ongoing        = kmsg.TransactionStateOngoing
	prepareCommit  = kmsg.TransactionStatePrepareCommit
	prepareAbort   = kmsg.TransactionStatePrepareAbort
	completeCommit = kmsg.TransactionStateCompleteCommit
	completeAbort  = kmsg.TransactionStateCompleteAbort
)

// entry is the state of a transactional id. Some applications leave millions of idle ones, so it is kept small.
type entry struct {
	// producer is the only identity that may write. While a transaction ends, it is the identity in the markers.
	producer Producer
	// previous is the identity that a retry of the latest change carries, or NoProducer. Its holder may learn the
	// current one. Init, a TV2 End and a timeout at level TV2 set it. It is cleared once a transaction begins, and when
	// another client takes the id over.
	previous Producer

	owner        unique.Handle[string]
	updateMillis int64
	startMillis  int64 // of the latest transaction; -1 in the state Empty
	// sequence is the id's latest record.
	sequence journal.Sequence
	// open is set in the states Ongoing, PrepareCommit and PrepareAbort.
	open *transaction

	timeoutMillis int32
	version       Version // the protocol that began or ended the latest transaction
	state         kmsg.TransactionState
}

// transaction is the part of an entry that exists only until its markers are written.
type transaction struct {
	// partitions is sorted. It is replaced rather than modified, because markers and responses share it.
	partitions []Partition
	// deadline is the timeout in the state Ongoing.
	deadline ident.Instant
	// nextID replaces the producer id once the markers are written, or is -1.
	nextID int64
}

func (e *entry) ending() bool { return e.state == prepareCommit || e.state == prepareAbort }

// successor returns the identity for the next transaction.
func (e *entry) successor() Producer {
	if e.open != nil && e.open.nextID >= 0 {
		return Producer{ID: e.open.nextID}
	}
	return e.producer
}

func (e *entry) partitions() []Partition {
	if e.open == nil {
		return nil
	}
	return e.open.partitions
}
