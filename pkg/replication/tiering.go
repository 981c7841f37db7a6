package replication

import "github.com/highwater-io/highwater/pkg/ident"

// TieredLogView is a LogView whose older records may be only in a bucket. Its start offset and epochs cover both tiers.
//
// Replicas never read the bucket to follow a leader. A follower that lacks uploaded records skips them: the leader
// responds with OffsetMovedToTieredStorage, and the executor adds a seed, which holds the epochs and the producer state
// up to the offset at which to continue.
type TieredLogView interface {
	LogView
	// LocalStartOffset returns the first offset on this replica's disk. All records below it are committed.
	LocalStartOffset() ident.Offset
	// SeedOffset returns the highest offset, from LocalStartOffset up to the given one, at which a follower can continue.
	SeedOffset(upTo ident.Offset) ident.Offset
}

// Uploaded reports that the bucket has the records below End, so that replicas may evict them. 0 withdraws that.
type Uploaded struct{ End ident.Offset }

func (Uploaded) event() {}

// UploadsLost reports that the bucket has lost some records below an offset. 0 withdraws that.
type UploadsLost struct{ Below ident.Offset }

func (UploadsLost) event() {}

// Uploaded returns the offset below which the bucket is known to have this log's records. A follower knows what its
// leader last reported, and keeps that when it is elected. A restart forgets it. It is 0 while this replica may have the
// last copy of a record that the bucket has lost.
func (r *Replica) Uploaded() ident.Offset { return r.log.uploadedEnd() }

// UploadsLostBelow returns the last UploadsLost of this replica or its leader.
func (r *Replica) UploadsLostBelow() ident.Offset { return r.log.uploadsLostBelow }

// SeedOffset returns where a new follower of this replica would begin to copy.
func (r *Replica) SeedOffset() ident.Offset { return r.log.seedOffset() }

func (l *replicaLog) setUploaded(end ident.Offset) { l.uploaded = min(end, l.EndOffset()) }

// uploadedEnd returns the end of the records that replicas may evict.
//
// Invariant LastCopy: nothing is evicted while the local log may have a record that the bucket has lost. A loss below
// the local log does not stop evictions, which would fill the volume and save nothing.
func (l *replicaLog) uploadedEnd() ident.Offset {
	if l.uploadsLostBelow > 0 && l.uploadsLostBelow > l.localStart() {
		return 0
	}
	return min(l.uploaded, l.highWatermark)
}

func (l *replicaLog) localStart() ident.Offset {
	if l.tiered == nil {
		return l.StartOffset()
	}
	return l.tiered.LocalStartOffset()
}

func (l *replicaLog) seedOffset() ident.Offset {
	if l.tiered == nil {
		return l.StartOffset()
	}
	return l.tiered.SeedOffset(l.uploadedEnd())
}

// needsSeed reports whether a follower needs records that this log has evicted, or is empty and can skip uploaded ones.
func (l *replicaLog) needsSeed(f Fetch) bool {
	empty := f.Offset == f.LogStart
	return f.Offset < l.localStart() || empty && l.uploaded > f.Offset && l.seedOffset() > f.Offset
}

// skipToSeed restarts the log at the leader's seed. The leader found no divergence, so the bucket has all that the
// follower drops.
func (f *follower) skipToSeed(now ident.Instant, ev *FetchResponse, out *Effects) {
	if ev.SeedOffset <= f.log.EndOffset() { // the response had no room for the seed
		f.backOff(now, out)
		return
	}
	f.beginTruncation(Truncation{To: ev.SeedOffset, Full: true}, out)
	out.Seed = true
}
