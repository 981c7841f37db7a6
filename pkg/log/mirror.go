package log

import (
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// AppendAsMirror is AppendAsFollower for a leader that copies another cluster's log. The batches keep their offsets and
// timestamps, and get the leader's epoch in place. They must have passed batch.ValidateStored.
func (l *Log) AppendAsMirror(batches []byte, epoch ident.Epoch) (AppendInfo, error) {
	for rest := batches; len(rest) > 0; {
		one, after, _, err := batch.Next(rest)
		if err != nil {
			return AppendInfo{}, err
		}
		batch.SetLeaderEpoch(one, epoch)
		rest = after
	}
	if err := l.lowerEpoch(epoch); err != nil {
		return AppendInfo{}, err
	}
	return l.AppendAsFollower(batches)
}

// AbortMarkers returns a marker for each open transaction. They keep the producers' and coordinators' epochs, because a
// coordinator may use those again when its cluster has copied the markers back.
func (p *Producers) AbortMarkers() (markers []batch.Marker) {
	for _, s := range p.transactions.open {
		markers = append(markers, batch.Marker{ProducerID: s.id, ProducerEpoch: s.epoch, CoordinatorEpoch: max(s.coordinatorEpoch, 0)})
	}
	return markers
}

// FirstOpenOffset returns the first offset of the oldest transaction that has no marker.
func (p *Producers) FirstOpenOffset() (ident.Offset, bool) {
	return p.transactions.stableAtEnd(0), len(p.transactions.open) > 0
}

// HasOpenTransaction reports whether a producer has records without a marker.
func (p *Producers) HasOpenTransaction(producerID int64) bool {
	s := p.byID[producerID]
	return s != nil && s.txnFirst >= 0
}
