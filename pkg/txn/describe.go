package txn

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/kafka/journal"
)

// Description is the state of a transactional id.
type Description struct {
	ID            string
	Producer      Producer
	State         kmsg.TransactionState
	TimeoutMillis int32
	// StartMillis is when the latest transaction began, or -1 in the state Empty.
	StartMillis int64
	// Partitions are those of the open transaction, in order. They must not be modified.
	Partitions []Partition
}

func (e *entry) describe(id string) Description {
	return Description{ID: id, Producer: e.producer, State: e.state, TimeoutMillis: e.timeoutMillis, StartMillis: e.startMillis, Partitions: e.partitions()}
}

// Describe serves DescribeTransactions for one id.
func (s *Shard) Describe(now Time, id string, reply Reply[Description]) {
	s.now = now
	switch e := s.entries[id]; {
	case id == "":
		respond(s, id, reply, Description{}, kerr.InvalidRequest)
	case e == nil:
		respond(s, id, reply, Description{}, kerr.TransactionalIDNotFound)
	default:
		respond(s, id, reply, e.describe(id), nil)
	}
}

// List calls visit with the ids in no particular order, until it returns false. visit must be fast and must not call the
// shard. The caller may use what it has seen once reply reports no error, which means that all of it is committed.
func (s *Shard) List(now Time, visit func(Description) bool, reply Reply[struct{}]) {
	s.now = now
	for id, e := range s.entries {
		if !visit(e.describe(id)) {
			break
		}
	}
	journal.Respond(&s.journal, now.Monotonic, s.latest, reply, &struct{}{}, nil)
}
