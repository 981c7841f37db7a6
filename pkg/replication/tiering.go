package replication

import "github.com/highwater-io/highwater/pkg/ident"

// TieredLogView is a LogView whose older records may be in a bucket only. Its start offset and its epochs cover both tiers.
//
// Replicas never read the bucket to follow a leader. A follower that lacks uploaded records skips them: the leader responds with
// OffsetMovedToTieredStorage, and the executor adds the epochs and the producer state up to the offset at which to continue.
type TieredLogView interface {
	LogView
	// LocalStartOffset is the first offset on this replica's disk. All records below it are committed.
	LocalStartOffset() ident.Offset
	// SeedOffset is the highest offset, from LocalStartOffset up to the given one, at which a follower can continue.
	SeedOffset(upTo ident.Offset) ident.Offset
}

// Uploaded reports that the bucket has the records of this log below End, so that replicas may drop them. 0 withdraws that.
type Uploaded struct{ End ident.Offset }

func (Uploaded) event() {}

// UploadsLost reports that the bucket has lost some records below an offset. 0 withdraws that.
type UploadsLost struct{ Below ident.Offset }

func (UploadsLost) event() {}

// UploadsLostBelow returns the last UploadsLost of this replica or its leader.
func (r *Replica) UploadsLostBelow() ident.Offset { return r.uploadsLostBelow }

// Uploaded returns the offset below which the bucket is known to have this log's records. A follower knows what its
// leader last reported, and keeps that when it is elected. A restart forgets it.
//
// It is 0 while this replica may have the last copy of a lost record. A loss below the local log does not stop
// evictions, which would fill the volume and save nothing.
func (r *Replica) Uploaded() ident.Offset {
	if r.uploadsLostBelow > 0 && r.uploadsLostBelow > r.localStart() {
		return 0
	}
	return min(r.uploaded, r.hw)
}

// SeedOffset returns where a new follower of this replica would begin to copy.
func (r *Replica) SeedOffset() ident.Offset {
	if r.tiers == nil {
		return r.log.StartOffset()
	}
	return r.tiers.SeedOffset(r.Uploaded())
}

func (r *Replica) localStart() ident.Offset {
	if r.tiers == nil {
		return r.log.StartOffset()
	}
	return r.tiers.LocalStartOffset()
}

// needsSeed is true for a follower that needs records which this replica has dropped, and for an empty one that can skip some.
func (r *Replica) needsSeed(f Fetch) bool {
	return f.Replica >= 0 && (f.Offset < r.localStart() || f.Offset == f.LogStart && r.uploaded > f.Offset && r.SeedOffset() > f.Offset)
}

// seed restarts the log at the leader's offset. The leader has found no divergence, so all that it drops is in the bucket.
func (r *Replica) seed(now ident.Instant, ev FetchResponse, out *Effects) {
	if ev.SeedOffset <= r.log.EndOffset() { // The response had no room for the seed.
		r.backOff(now, out)
		return
	}
	r.beginTruncation(Truncation{To: ev.SeedOffset, Full: true}, out)
	out.Seed = true
}
