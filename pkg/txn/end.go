package txn

import "github.com/twmb/franz-go/pkg/kerr"

// End commits or aborts the producer's transaction. It responds as soon as the decision is committed, with the identity
// for the next transaction. The markers follow.
func (s *Shard) End(now Time, r Request, commit bool, reply Reply[Producer]) {
	s.now = now
	producer, err := s.end(r, commit)
	respondAsLeader(s, r.ID, reply, producer, err)
}

func (s *Shard) end(r Request, commit bool) (Producer, *kerr.Error) {
	e, err := s.find(r.ID)
	if err != nil {
		return NoProducer, err
	}
	same := commit && e.state == completeCommit || !commit && e.state == completeAbort
	if r.Producer == e.previous && e.previous != NoProducer && e.state != empty {
		// Flink repeats the commit of a TV2 transaction with the old protocol. Kafka reports that producer as fenced.
		switch {
		case same && (r.Version == TV2 || commit):
			return s.repeatEnd(r.ID, e)
		case r.Version == TV2:
			return NoProducer, kerr.InvalidTxnState
		}
	}
	if err := e.admit(r.Producer); err != nil {
		return NoProducer, err
	}
	switch {
	case r.Version == TV2 && e.producer.Epoch == markerOnlyEpoch:
		return NoProducer, kerr.ProducerFenced
	case e.state == ongoing, r.Version == TV2 && !commit: // A TV2 client cannot know whether a failed Produce began a transaction.
		return s.decide(r, e, commit)
	case r.Version != TV2 && same:
		return e.producer, nil
	}
	return NoProducer, kerr.InvalidTxnState
}

// decide records a client's decision.
func (s *Shard) decide(r Request, e *entry, commit bool) (Producer, *kerr.Error) {
	if s.busy() {
		return NoProducer, kerr.CoordinatorNotAvailable
	}
	next := s.prepared(e, commit, r.Version)
	if r.Version == TV2 {
		next.previous = e.producer
		next.producer.Epoch++
		if e.producer.exhausted() {
			successor, err := s.newProducer()
			if err != nil {
				return NoProducer, err
			}
			next.open.nextID = successor.ID
		}
	}
	s.startMarkers(r.ID, next)
	return next.successor(), nil
}

// repeatEnd responds to a client that has not learned the outcome of its TV2 transaction.
func (s *Shard) repeatEnd(id string, e *entry) (Producer, *kerr.Error) {
	if e.producer.Epoch != markerOnlyEpoch {
		return e.producer, nil
	}
	// A timeout has used the last epoch. It took no new producer id, because it cannot wait for one.
	successor, err := s.newProducer()
	if err == nil {
		next := *e
		next.producer = successor
		s.store(id, &next)
	}
	return successor, err
}

// fence aborts an open transaction under a higher epoch, so that its producer cannot add to it. At level TV2, survivor may
// learn the new identity, unless it is NoProducer.
func (s *Shard) fence(id string, e *entry, survivor Producer) {
	next := s.prepared(e, false, TV0)
	if e.producer.Epoch < markerOnlyEpoch { // Some Kafka versions let a transaction begin in that epoch.
		next.producer.Epoch++
		// The survivor continues in the markers' epoch. Only TV2 markers cannot end its next transaction if they are repeated.
		if s.settings.Level >= TV2 {
			next.version, next.previous = TV2, survivor
		}
	}
	s.startMarkers(id, next)
}

// prepared returns a copy of an entry in a Prepare state.
func (s *Shard) prepared(e *entry, commit bool, version Version) *entry {
	next := *e
	next.state, next.version, next.previous = prepareAbort, version, NoProducer
	next.open = &transaction{partitions: e.partitions(), nextID: -1}
	if commit {
		next.state = prepareCommit
	}
	if e.state != ongoing {
		next.startMillis = s.now.WallMillis
	}
	return &next
}
