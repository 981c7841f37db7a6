package log

import (
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// Placeholder returns an empty batch that makes a log end after an offset whose record is lost. Retention treats it like
// a record without a timestamp, so the log start does not pass the lost records before they could have expired.
func Placeholder(offset ident.Offset, leaderEpoch ident.Epoch) []byte {
	h := batch.Header{BaseOffset: offset, LeaderEpoch: leaderEpoch, MaxTimestamp: -1, ProducerID: -1, ProducerEpoch: -1, BaseSequence: -1}
	return h.Emptied(nil)
}

// isPlaceholder is false for a batch that compaction has emptied, which keeps its timestamp and producer.
func isPlaceholder(h batch.Header) bool {
	return h.NumRecords == 0 && h.MaxTimestamp < 0 && h.ProducerID < 0
}
