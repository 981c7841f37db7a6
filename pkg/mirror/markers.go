package mirror

import (
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// markerWatch tracks whether the source still has the markers of the transactions that are open in the copy. If the copy
// continued past a lost marker, the producer's next one would decide the outcome.
type markerWatch struct {
	// lost is set once the source has ended one of them without a marker.
	lost bool
	// Each mark is a log end, and a time after which all later batches were fetched. No open transaction starts before
	// fetched.end. next replaces it once that holds for next.end too.
	fetched, next mark
}

// appended takes the log end before a fetch that was sent at sentMs, and the log after it.
func (w *markerWatch) appended(sentMs int64, before ident.Offset, after LogState) {
	latest := mark{before, sentMs}
	switch {
	case after.OpenTransactions == 0 || after.FirstOpen >= before:
		w.fetched, w.next = latest, latest
	case after.FirstOpen >= w.next.end:
		w.fetched, w.next = w.next, latest
	}
}

// mayHaveExpired reports whether compaction has had the time to remove one of the markers. A marker stays for
// delete.retention.ms after the source last served its transaction's batches as they were written.
func (w *markerWatch) mayHaveExpired(now Time, source mirrorlink.Compaction) bool {
	return now.WallMillis-w.fetched.atMs > source.DeleteRetentionMs
}

// mayAppend reports whether batches can follow the log although a tombstone or a marker before them may be gone. If not,
// the Copier has stopped. compacted means that compaction has removed records among them.
func (c *Copier) mayAppend(now Time, local LogState, batches []byte, compacted bool) bool {
	if c.markers.lost = c.markers.lost && local.OpenTransactions > 0; c.markers.lost {
		c.stopWithoutMarker(now, local)
		return false
	}
	if compacted && local.End > local.Start && c.mayMissTombstones(now, local) {
		if local.OpenTransactions > 0 && c.markers.mayHaveExpired(now, c.sourceCompaction(local)) {
			c.stop(now, nodeapi.MirrorOvertaken, "the source may have compacted the marker of the transaction at offset %d "+
				"before it was copied; spec.resync copies the partition again", local.FirstOpen)
			return false
		}
		if !c.mayCross(now, mirrorlink.MissedTombstones) {
			return false
		}
	}
	return !skipsMarker(c.log, batches) || c.mayCross(now, mirrorlink.MissedMarker)
}

func (c *Copier) stopWithoutMarker(now Time, local LogState) {
	c.markers.lost = true
	c.gaps |= mirrorlink.StoppedAtMarker &^ c.link.Gaps
	c.stop(now, nodeapi.MirrorOvertaken, "the source has no marker for the transaction at offset %d, although it is not "+
		"open there; spec.resync copies the partition again", local.FirstOpen)
}

// skipsMarker reports whether a producer begins a transaction while one of another epoch is open. The source's own log
// lacks that marker, as after an unclean election, so copying it again would not help.
func skipsMarker(log Log, batches []byte) bool {
	var open map[int64]int16
	for h := range headers(batches) {
		if !h.IsTransactional() {
			continue
		}
		if open == nil {
			open = map[int64]int16{}
			for _, m := range log.AbortMarkers() {
				open[m.ProducerID] = m.ProducerEpoch
			}
		}
		switch epoch, isOpen := open[h.ProducerID]; {
		case h.IsControl():
			delete(open, h.ProducerID)
		case isOpen && epoch != h.ProducerEpoch:
			return true
		default:
			open[h.ProducerID] = h.ProducerEpoch
		}
	}
	return false
}
