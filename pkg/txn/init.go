package txn

import (
	"time"
	"unique"

	"github.com/twmb/franz-go/pkg/kerr"
)

// InitRequest is an InitProducerId request with a transactional id.
type InitRequest struct {
	ID string
	// Owner is charged for the id from now on. From level TV1 on, every record of the id repeats it, so it should be short.
	Owner         string
	TimeoutMillis int32
	// Current is the identity of a client that recovers from an error (KIP-360), or NoProducer.
	Current Producer
}

// Init gives a client an identity that fences all earlier ones of its transactional id. If a transaction is open, it aborts
// that and responds with CONCURRENT_TRANSACTIONS, which clients retry.
func (s *Shard) Init(now Time, r InitRequest, reply Reply[Producer]) {
	s.now = now
	producer, err := s.initProducer(r)
	respondAsLeader(s, r.ID, reply, producer, err)
}

func (s *Shard) initProducer(r InitRequest) (Producer, *kerr.Error) {
	e := s.entries[r.ID]
	switch {
	case r.ID == "" || len(r.ID) > MaxIDBytes && e == nil: // Kafka's data directories can have longer ids.
		return NoProducer, kerr.InvalidRequest
	case r.TimeoutMillis <= 0 || time.Duration(r.TimeoutMillis)*time.Millisecond > s.settings.MaxTimeout:
		return NoProducer, kerr.InvalidTransactionTimeout
	case s.busy():
		return NoProducer, kerr.CoordinatorNotAvailable
	}
	switch err := s.admitID(r.ID, r.Owner); {
	case err != nil:
		return NoProducer, err
	case e == nil:
		return s.grant(r, NoProducer)
	case e.ending() || !s.journal.IsCommitted(e.sequence): // Retries during an outage must not use up epochs (KAFKA-9666).
		return NoProducer, kerr.ConcurrentTransactions
	case r.Current != NoProducer && r.Current != e.previous && e.admit(r.Current) != nil:
		// Kafka checks the epoch only after it has aborted an open transaction, which lets a zombie fence its successor.
		return NoProducer, kerr.ProducerFenced
	case e.state == ongoing:
		s.fence(r.ID, e, r.Current)
		return NoProducer, kerr.ConcurrentTransactions
	case r.Current != NoProducer && r.Current == e.previous && e.producer.Epoch != markerOnlyEpoch:
		return s.grant(r, e.producer)
	case e.producer.exhausted():
		return s.grant(r, NoProducer)
	}
	return s.grant(r, Producer{ID: e.producer.ID, Epoch: e.producer.Epoch + 1})
}

// grant resets an id to the state Empty with an identity, or with a new producer id if that is NoProducer.
func (s *Shard) grant(r InitRequest, producer Producer) (Producer, *kerr.Error) {
	next := &entry{producer: producer, previous: r.Current, owner: unique.Make(r.Owner), state: empty, timeoutMillis: r.TimeoutMillis, startMillis: -1}
	if producer == NoProducer {
		var err *kerr.Error
		if next.producer, err = s.newProducer(); err != nil {
			return NoProducer, err
		}
	}
	s.store(r.ID, next)
	return next.producer, nil
}

func (s *Shard) newProducer() (Producer, *kerr.Error) {
	id, available := s.cfg.NewProducerID()
	if !available {
		return NoProducer, kerr.CoordinatorLoadInProgress
	}
	return Producer{ID: id}, nil
}
