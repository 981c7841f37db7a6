package txn

import (
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Request identifies the sender of a request within a transaction.
type Request struct {
	ID       string
	Producer Producer
	// Version is the protocol that the request's version selects. Clients of both protocols share a cluster at level TV2.
	Version Version
}

// AddPartitions adds partitions to the producer's transaction, and begins one if none is open. It serves
// AddPartitionsToTxn and AddOffsetsToTxn. The arguments must stay valid until it responds.
func (s *Shard) AddPartitions(now Time, r Request, partitions []Partition, reply Reply[struct{}]) {
	s.now = now
	if !s.delay(delayedAddition{request: r, partitions: partitions, reply: reply}) {
		respondAsLeader(s, r.ID, reply, struct{}{}, s.addPartitions(r, partitions))
	}
}

func (s *Shard) addPartitions(r Request, partitions []Partition) *kerr.Error {
	e, added, err := s.missing(r, partitions)
	switch {
	case err != nil || e.state == ongoing && len(added) == 0:
		return err
	case e.producer.Epoch == markerOnlyEpoch:
		return kerr.ProducerFenced
	case !s.journal.IsCommitted(e.sequence) && s.journal.Backlogged():
		return kerr.ConcurrentTransactions // Each record repeats all partitions, so one id could fill the backlog.
	}
	for i := range added {
		added[i].Topic = strings.Clone(added[i].Topic)
	}
	next := *e
	next.state, next.version, next.previous = ongoing, r.Version, NoProducer
	next.open = &transaction{partitions: sorted(slices.Concat(e.partitions(), added)), nextID: -1}
	if e.state == ongoing {
		next.open.deadline = e.open.deadline
	} else {
		next.startMillis, next.open.deadline = s.now.WallMillis, s.now.Monotonic.Add(e.timeout())
	}
	value := s.stamp(&next)
	if len(next.partitions()) > MaxPartitions || len(value) > MaxRecordBytes {
		s.cfg.Observe(TooManyPartitions, r.ID)
		return kerr.PolicyViolation
	}
	if s.busy() || !s.transactionFits(r.ID, e, &next) {
		return kerr.CoordinatorNotAvailable // Retriable, because transactions free their memory when they end.
	}
	s.storeEncoded(r.ID, &next, value)
	s.nextTimeout = min(s.nextTimeout, next.open.deadline)
	return nil
}

// Verify responds with those of the partitions that are not in the producer's open transaction. A leader must reject
// their records, because no marker would follow them (KIP-890).
func (s *Shard) Verify(now Time, r Request, partitions []Partition, reply Reply[[]Partition]) {
	s.now = now
	_, missing, err := s.missing(r, partitions)
	if err != nil || len(missing) > 0 {
		respondAsLeader(s, r.ID, reply, missing, err)
		return
	}
	// This precedes each transaction's first batch in a partition, so it does not pay for a write. The producer's own request to add
	// the partition has waited for one, which leaves only the delayed batch of an earlier transaction exposed to a deposed shard.
	respond(s, r.ID, reply, missing, nil)
}

// missing returns the entry of a producer that may write, and the partitions that its transaction lacks.
func (s *Shard) missing(r Request, partitions []Partition) (*entry, []Partition, *kerr.Error) {
	e, err := s.find(r.ID)
	if err == nil {
		err = e.admit(r.Producer)
	}
	if err != nil {
		return nil, nil, err
	}
	return e, slices.DeleteFunc(sorted(slices.Clone(partitions)), func(p Partition) bool {
		_, found := slices.BinarySearchFunc(e.partitions(), p, Partition.Compare)
		return found
	}), nil
}

// sorted sorts a list in place and removes repetitions.
func sorted(partitions []Partition) []Partition {
	slices.SortFunc(partitions, Partition.Compare)
	return slices.Compact(partitions)
}

func (e *entry) timeout() time.Duration { return time.Duration(e.timeoutMillis) * time.Millisecond }
