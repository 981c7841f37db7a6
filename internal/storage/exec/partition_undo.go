package exec

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

// Stop ends a replica whose directory is kept: it completes everything that waits. The caller then closes the log.
func (p *Partition) Stop(now ident.Instant) {
	p.health.close(now)
}

// EndTransactionsBefore lets a leader end the open transactions that began before a leader epoch. Their coordinators
// completed them while the topic was deleted. It must precede every other append, which could continue one of them.
func (p *Partition) EndTransactionsBefore(now ident.Instant, nowMs int64, first ident.Epoch, committed func(producerID int64) bool) {
	producers := p.log.Producers()
	if p.core.Role() != replication.Leader || producers.OpenTransactions() == 0 {
		return
	}
	below, epochs := p.log.EndOffset(), p.Epochs()
	if i := slices.IndexFunc(epochs, func(e epoch.Entry) bool { return e.Epoch >= first }); i >= 0 {
		// The oldest entry moves with the log start, which can pass the first offset of a later transaction. Once it
		// has batches, the markers have been written.
		if i == 0 && epochs[i].Start < below {
			return
		}
		below = epochs[i].Start
	}
	if oldest, _ := producers.FirstOpenOffset(); oldest >= below {
		return
	}
	earlier := map[int64]bool{}
	for _, state := range producers.States() {
		earlier[state.ID] = state.TransactionStart < below
	}
	for _, marker := range producers.AbortMarkers() {
		if earlier[marker.ProducerID] {
			marker.Commit = committed(marker.ProducerID)
			p.ProduceMarker(now, nowMs, replication.Produce{Acks: 1}, marker)
		}
	}
}
