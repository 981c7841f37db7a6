package exec

import (
	"errors"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

// offer is what a produce appends if the core accepts it: a client's records, unless write is set.
type offer struct {
	records batch.Validated
	write   func(leaderEpoch ident.Epoch) (log.AppendInfo, error)
}

// These reject an append without failing the partition.
var (
	errDiskFull       = errors.New("the broker's disk is full; expand its volume, or delete records")
	errAwaitingRepair = errors.New("the producer's last batches may be among corrupt records; retry after their repair")
)

func (p *Partition) admits(records []byte) bool { return p.admit == nil || p.admit(len(records)) }

func (p *Partition) appendOffer() (log.AppendInfo, error) {
	switch o, epoch := &p.offer, p.core.LeaderEpoch(); {
	case o.write != nil:
		return o.write(epoch)
	case p.mirror.ReadOnly():
		return log.AppendInfo{}, errReadOnly
	case !p.admits(o.records.Bytes()):
		return log.AppendInfo{}, errDiskFull
	case p.repairer.mayRestoreProducers() && o.records.Header().HasProducer():
		return log.AppendInfo{}, errAwaitingRepair
	default:
		return p.log.AppendValidated(o.records, epoch)
	}
}

// append writes the records of the produce that the core has just accepted.
func (p *Partition) append(token replication.Token) replication.Event {
	if p.health.failure != nil {
		return replication.AppendFailed{Token: token, Code: replication.KafkaStorageError}
	}
	info, err := p.appendOffer()
	if err == nil {
		if info.LogAppendTime >= 0 {
			p.stamps[token] = info.LogAppendTime
		}
		return replication.AppendDone{Token: token, Base: info.First, End: info.End()}
	}
	code := appendCode(err)
	if code == replication.KafkaStorageError && !errors.Is(err, errDiskFull) && !errors.Is(err, errAwaitingRepair) {
		p.health.check("append", err)
	}
	p.appendErr = err.Error()
	return replication.AppendFailed{Token: token, Code: code}
}

// appendCode is Kafka's code for a refused append; KafkaStorageError for everything that is not about the records.
func appendCode(err error) replication.Code {
	switch {
	case errors.Is(err, log.ErrOutOfOrderSequence):
		return OutOfOrderSequenceNumber
	case errors.Is(err, log.ErrProducerFenced), errors.Is(err, batch.ErrStaleMarker):
		return InvalidProducerEpoch
	case errors.Is(err, log.ErrTransactionOpen):
		return InvalidTxnState
	case errors.Is(err, batch.ErrCoordinatorFenced):
		return TransactionCoordinatorFenced
	case errors.Is(err, errReadOnly):
		return PolicyViolation
	case errors.Is(err, log.ErrTooLarge):
		return RecordListTooLarge
	case errors.Is(err, batch.ErrCorrupt), errors.Is(err, batch.ErrTruncated), errors.Is(err, log.ErrNotContiguous):
		return CorruptMessage
	}
	return replication.KafkaStorageError
}

// appendFetched writes the first n batches of the response that is being used.
func (p *Partition) appendFetched(n int) replication.Event {
	if p.health.failure != nil {
		return replication.FetchedRejected{}
	}
	batches := p.leading(n)
	if !p.admits(batches) {
		return replication.FetchedRejected{DiskFull: true}
	}
	leader := p.core.LeaderLog()
	err := p.log.FollowCompaction(leader.TombstonesRemovedBelow, log.CompactionBasis(leader.CompactionBasis))
	if err == nil {
		_, err = p.log.AppendAsFollower(batches)
	}
	switch {
	case err == nil:
		return replication.FetchedAppended{}
	case errors.Is(err, log.ErrNotContiguous), errors.Is(err, log.ErrTooLarge),
		errors.Is(err, batch.ErrCorrupt), errors.Is(err, batch.ErrTruncated):
		p.outputs.Refused = err // what came over the network is at fault, not the disk
		return replication.FetchedRejected{}
	}
	p.health.check("append", err)
	return replication.FetchedRejected{}
}

// leading is the bytes of the first n fetched batches.
func (p *Partition) leading(n int) []byte {
	size := 0
	for _, b := range p.fetched[:n] {
		size += len(b)
	}
	return p.response[:size]
}
