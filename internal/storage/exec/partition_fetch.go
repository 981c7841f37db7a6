package exec

import (
	"errors"
	"slices"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

// Fetch is a read of one partition, by a follower or a consumer.
type Fetch struct {
	replication.Fetch
	MaxBytes int
	// MinOne returns one whole batch even if it exceeds MaxBytes, as for the first partition of a fetch that has
	// data (KIP-74).
	MinOne bool
	// Reader is the fetch session that has the partition, if it stays delayed over several requests.
	Reader replication.Reader
}

// FetchResult answers a Fetch. The caller verifies and releases Records, which is empty unless Code is None and nothing
// diverges.
type FetchResult struct {
	replication.ReadResult
	Records log.Chunk
	// Through is where a follower's Records end, for its next Fetch.Sent. It is zero if there are none.
	Through replication.EpochEnd
	// LastStable is unknown if the high watermark is. Aborted has the transactions to skip in Records, if the fetch is
	// ReadCommitted.
	LastStable ident.Offset
	Aborted    []log.AbortedTransaction
	// LeaderLog is set for a follower, and describes the log at the time when Records were read.
	LeaderLog replication.LeaderLog
	// Remote is set if the records for a consumer are in the bucket only. Records is then empty.
	Remote bool
	// Seed is sent in place of records with OffsetMovedToTieredStorage.
	Seed []byte
}

// Fetch responds immediately. If the result is too small, the caller may Park the fetch, and repeat it with Again once
// Output.Wake has its token.
func (p *Partition) Fetch(now ident.Instant, f Fetch) FetchResult {
	p.step(now, f.Fetch)
	res := FetchResult{ReadResult: p.answer, LastStable: p.log.LastStableOffset(p.answer.HighWatermark)}
	if f.Replica >= 0 && p.core.Role() == replication.Leader {
		res.LeaderLog = p.describeLog(now, f.Offset)
	}
	var err error
	if res.Code == replication.OffsetMovedToTieredStorage {
		if res.Seed, err = p.tiers.seedFor(f); err != nil {
			return p.fetchFailed(now, f, res.LeaderLog, err)
		}
	}
	if res.Code != replication.None || res.Diverging != replication.NoEpochEnd || res.From >= res.Below || f.MaxBytes <= 0 && !f.MinOne {
		return res
	}
	res.Remote = res.From < p.log.StartOffset()
	if res.Remote {
		return res
	}
	if f.Replica < 0 {
		res.Records, res.Aborted, err = readForConsumer(p.log, f, res.From, res.Below)
	} else {
		res.Records, err = p.log.Read(res.From, f.MaxBytes, res.Below, f.MinOne)
		res.Through = p.through(res.Records)
	}
	if err != nil {
		return p.fetchFailed(now, f, res.LeaderLog, err)
	}
	return res
}

func (p *Partition) through(records log.Chunk) replication.EpochEnd {
	if records.Bytes == 0 {
		return replication.EpochEnd{}
	}
	epoch, _ := p.log.EpochAt(records.Next - 1)
	return replication.EpochEnd{Epoch: epoch, End: records.Next}
}

func (p *Partition) fetchFailed(now ident.Instant, f Fetch, leader replication.LeaderLog, err error) FetchResult {
	if !suspect(p.log, err) {
		p.health.fail(now, "read", err)
	}
	return FetchResult{LeaderLog: leader, LastStable: ident.UnknownOffset, ReadResult: replication.ReadResult{
		Token: f.Token, Code: replication.KafkaStorageError, From: f.Offset, Below: f.Offset,
		HighWatermark: ident.UnknownOffset, LogStart: ident.UnknownOffset, Diverging: replication.NoEpochEnd,
	}}
}

// describeLog omits what does not concern a follower that fetches from an offset.
func (p *Partition) describeLog(now ident.Instant, from ident.Offset) (l replication.LeaderLog) {
	if removed := p.log.TombstonesRemovedBelow(); removed > from {
		l.TombstonesRemovedBelow = removed
	}
	l.CompactionBasis, l.Uploaded = p.basisBeyond(from), p.core.Uploaded()
	l.UploadsLostBelow = p.core.UploadsLostBelow()
	if damage := p.log.Damage(); len(damage) > 0 {
		l.CorruptBelow = damage[len(damage)-1].To
	}
	l.ReportsCorruption = l.CorruptBelow > 0 || slices.Contains(p.core.Metadata().Lost, p.self)
	if p.log.Compacted() {
		l.Hold, _ = p.compactor.TombstoneHold(now)
	}
	return l
}

// basisBeyond returns the log's compaction basis if it ends above an offset.
func (p *Partition) basisBeyond(offset ident.Offset) replication.EpochEnd {
	if basis := p.log.CompactionBasis(); basis.End > offset {
		return replication.EpochEnd(basis)
	}
	return replication.EpochEnd{}
}

// Park delays a fetch until there are records beyond seen, its ReadResult.Below. If there already are, the next
// Output.Wake has its token.
func (p *Partition) Park(now ident.Instant, f Fetch, seen ident.Offset) {
	p.step(now, replication.DelayFetch{Fetch: f.Fetch, Seen: seen, Reader: f.Reader})
}

// Unpark forgets a delayed fetch, whose connection has closed or whose other partitions have enough records.
func (p *Partition) Unpark(now ident.Instant, token replication.Token) {
	p.step(now, replication.CancelFetch{Token: token})
}

// NextFetch returns a follower's next request to its leader. It stays the same until HandleFetchResponse or a change of
// the metadata, so the caller must remember that it is in flight.
func (p *Partition) NextFetch() (replication.FetchPosition, bool) {
	position, ok := p.core.NextFetch()
	if ok {
		position.CompactionBasis = p.basisBeyond(position.Offset)
	}
	return position, ok
}

// FetchResponse is the leader's answer to Asked.
type FetchResponse struct {
	Asked          replication.FetchPosition
	Code           replication.Code // NetworkException when there was none
	HighWatermark  ident.Offset
	LeaderLogStart ident.Offset
	Diverging      replication.EpochEnd // NoEpochEnd when the logs agree
	Records        []byte
	LeaderLog      replication.LeaderLog
}

// HandleFetchResponse appends, truncates, or backs off. The bytes are the caller's again after the call.
func (p *Partition) HandleFetchResponse(now ident.Instant, r FetchResponse) {
	ev := replication.FetchResponse{
		LeaderEpoch: r.Asked.LeaderEpoch, Offset: r.Asked.Offset, LastFetchedEpoch: r.Asked.LastFetchedEpoch,
		Code: r.Code, HighWatermark: r.HighWatermark, LeaderLogStart: r.LeaderLogStart, Diverging: r.Diverging,
		LeaderLog: r.LeaderLog, MissesTombstones: p.log.MissesTombstones(r.LeaderLog.TombstonesRemovedBelow),
		CompactedBelow: max(p.log.CleanOffset(), p.log.CompactionBasis().End), // an earlier release records no basis
	}
	p.fetched, p.batches = p.fetched[:0], p.batches[:0]
	if r.Code == replication.OffsetMovedToTieredStorage {
		ev.SeedOffset, r.Records = p.tiers.receiveSeed(r.Records), nil
	}
	for rest := r.Records; len(rest) > 0; {
		one, next, h, err := batch.Next(rest)
		if err != nil { // a tail that is not whole is how a bounded read ends; anything else the log refuses below
			if !errors.Is(err, batch.ErrTruncated) && len(p.fetched) == 0 {
				ev.Code = CorruptMessage
			}
			break
		}
		p.fetched = append(p.fetched, one)
		p.batches = append(p.batches, replication.Batch{Base: h.BaseOffset, End: h.NextOffset(), Epoch: h.LeaderEpoch})
		rest = next
	}
	ev.Batches = p.batches // the core keeps none of them
	p.response = r.Records
	p.step(now, ev)
	p.response = nil
	p.tiers.seed = nil
	clear(p.fetched)
}

// EpochEnd answers OffsetForLeaderEpoch.
func (p *Partition) EpochEnd(leaderEpoch, asked ident.Epoch) (replication.EpochEnd, replication.Code) {
	return p.core.EpochEnd(leaderEpoch, asked)
}
