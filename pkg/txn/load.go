package txn

import (
	"cmp"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/kafka/journal"
)

// Load applies the next record batches of the partition. After an error the shard must be closed. A record that cannot be
// decoded is an error: skipping it could restore the state before a commit, and the timeout would then abort that commit.
func (s *Shard) Load(batches []byte) error {
	var first error
	err := journal.Loader{Record: func(_ batch.Header, r batch.Record) {
		if err := s.loadRecord(r); err != nil && first == nil {
			first = fmt.Errorf("record at offset %d: %w", r.Offset, err)
		}
	}}.Read(batches)
	return cmp.Or(first, err)
}

func (s *Shard) loadRecord(r batch.Record) error {
	var key kmsg.TxnMetadataKey
	switch err := key.ReadFrom(r.Key); {
	case key.Version != 0: // Kafka reserves other types of records, and skips them too.
		return nil
	case err != nil:
		return fmt.Errorf("key: %w", err)
	case r.Value == nil:
		s.set(key.TransactionalID, nil)
		return nil
	}
	e, err := decodeValue(r.Value)
	if err != nil {
		return fmt.Errorf("transactional id %q: %w", key.TransactionalID, err)
	}
	s.set(key.TransactionalID, e)
	return nil
}

// Activate ends loading. It queues the markers of all transactions that were ending, because it is unknown which
// partitions have them.
func (s *Shard) Activate(now Time, settings Settings) {
	s.now, s.settings = now, settings
	s.shrink()
	for _, e := range s.ongoing {
		// The previous coordinator's clock may have been ahead, so at most 1 timeout remains (KAFKA-8803).
		elapsedMillis := min(max(now.passedMillis()-e.startMillis, 0), int64(e.timeoutMillis))
		e.open.deadline = now.Monotonic.Add(e.timeout() - time.Duration(elapsedMillis)*time.Millisecond)
		s.nextTimeout = min(s.nextTimeout, e.open.deadline)
	}
	for _, id := range matching(s.entries, (*entry).ending) {
		if e := s.entries[id]; len(e.partitions()) > 0 {
			s.queueMarker(id, e)
		} else {
			s.complete(id, e) // Kafka stores a Prepare state for the abort of an empty transaction.
		}
	}
	s.expiryCheck = now.Monotonic.Add(time.Second) // Frequent failovers must not postpone it for ever.
}
