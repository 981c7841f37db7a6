package mirror

import (
	"iter"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// strictWindow is how many offsets at the end of a log a strict comparison reads. The last batch alone proves too little
// after a failover, because its producer may have retried it in the other cluster and got the same offset.
const strictWindow = 10_000

// headers yields the headers of the whole batches at the start of a buffer.
func headers(batches []byte) iter.Seq[batch.Header] {
	return func(yield func(batch.Header) bool) {
		for rest := batches; len(rest) > 0; {
			_, after, h, err := batch.Next(rest)
			if err != nil || !yield(h) {
				return
			}
			rest = after
		}
	}
}

// compareBatches compares 2 batches that share an offset. Compaction on either side changes a checksum, and can leave too
// little to decide. It never changes the offsets or the producer.
func compareBatches(a, b batch.Header) (same, different bool) {
	// The last condition is for a transaction that compaction has settled.
	intact := func(h batch.Header) bool {
		_, rewritten := h.DeleteHorizon()
		return !rewritten && h.NumRecords == h.LastOffsetDelta+1 && a.IsTransactional() == b.IsTransactional()
	}
	switch {
	case isFiller(a) || isFiller(b):
		return false, false
	case a.BaseOffset != b.BaseOffset || a.LastOffsetDelta != b.LastOffsetDelta || a.IsControl() != b.IsControl():
		return false, true
	case a.CRC == b.CRC:
		return true, false
	case a.ProducerID != b.ProducerID || a.ProducerEpoch != b.ProducerEpoch || a.BaseSequence != b.BaseSequence:
		return false, true
	case intact(a) && intact(b) && a.Compression() == b.Compression(): // Even with the same producer: every cluster starts its ids at 0.
		return false, true
	case a.HasProducer() && a.BaseSequence >= 0:
		return true, false
	}
	return a.MaxTimestamp == b.MaxTimestamp, false
}

// overlap is the result of comparing a piece of each log.
type overlap struct {
	// agreed is the end of the last batch that both have before any that differs, or 0.
	agreed    ident.Offset
	different bool
	// next is the offset up to which both pieces reach.
	next ident.Offset
}

func compareChunks(local, source []byte) (o overlap) {
	nextLocal, stop := iter.Pull(headers(local))
	defer stop()
	ours, more := nextLocal()
	for theirs := range headers(source) {
		for ; more && ours.NextOffset() <= theirs.BaseOffset; ours, more = nextLocal() {
			o.next = ours.NextOffset()
		}
		if !more {
			return o
		}
		if o.next = theirs.NextOffset(); o.next <= ours.BaseOffset {
			continue
		}
		same, different := compareBatches(ours, theirs)
		if o.different = different; different {
			return o
		} else if same {
			o.agreed = o.next
		}
	}
	return o
}

// search finds the offset up to which 2 logs agree. It first reads the end of their common range. If nothing there agrees, it
// bisects the rest, where a batch that both have is taken to prove the ones before it.
type search struct {
	// strict demands proof. Otherwise records that the source has removed by compaction are taken to agree.
	strict bool
	// from and to bound the offsets that both logs have.
	from, to ident.Offset
	// agreed is at least from. No agreement is sought at or above limit.
	agreed, limit ident.Offset
	bisecting     bool
	// probe is the offset to compare next.
	probe ident.Offset
}

func newSearch(from, to ident.Offset, strict bool) search {
	s := search{strict: strict, from: from, to: to, agreed: from, limit: to, probe: max(from, to-1)}
	if strict {
		s.probe = max(from, to-strictWindow)
	}
	s.limit = s.probe
	return s
}

// advance takes the comparison at probe, and reports whether agreed is final.
func (s *search) advance(o overlap) (done bool) {
	s.agreed = max(s.agreed, min(o.agreed, s.to))
	switch {
	case s.bisecting && o.agreed == 0:
		s.limit = s.probe
	case s.bisecting && o.different:
		return true
	case s.bisecting:
	case !o.different && o.next < s.to && o.next > s.probe:
		s.probe = o.next
		return false
	case !o.different && !s.strict:
		s.agreed = s.to
		return true
	}
	s.bisecting, s.probe = true, s.agreed+(s.limit-s.agreed)/2
	return s.agreed >= s.limit
}
