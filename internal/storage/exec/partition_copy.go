package exec

import (
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

// CopyRequest requests the batches from an offset on, for a replica whose own are corrupt.
type CopyRequest struct {
	Source ident.NodeID // or replication.Bucket
	From   ident.Offset
	// LeaderEpoch is that in which the source must lead, or ident.UnknownEpoch if any role will do.
	LeaderEpoch ident.Epoch
}

// CopyResponse has batches, or LacksBelow, or an error code. The receiver decides whether the batches are its own.
type CopyResponse struct {
	Code replication.Code
	log.Copy
	// LacksBelow is the offset at which the source's intact records resume, or replication.NoMoreOffsets.
	LacksBelow ident.Offset
}

// CopySource locates the batches of a CopyResponse.
type CopySource struct {
	// Records are to be read, verified and released by the caller.
	Records log.Chunk
	// Remote is set if only the bucket has the offset. A leader reads it for its followers.
	Remote bool
}

// Copy serves another replica's repair. It reads up to the log end, in any role, and changes nothing.
func (p *Partition) Copy(now ident.Instant, request CopyRequest, maxBytes int) (CopyResponse, CopySource) {
	from, leads := request.From, p.core.Role() == replication.Leader
	switch {
	case !p.health.usable():
		return CopyResponse{Code: replication.KafkaStorageError}, CopySource{}
	case request.LeaderEpoch != ident.UnknownEpoch && (!leads || request.LeaderEpoch != p.core.LeaderEpoch()):
		return CopyResponse{Code: replication.NotLeaderOrFollower}, CopySource{}
	case from < p.StartOffset() && leads:
		return CopyResponse{LacksBelow: p.StartOffset()}, CopySource{}
	case from < p.log.StartOffset():
		return CopyResponse{LacksBelow: p.log.StartOffset()}, CopySource{Remote: leads}
	case from >= p.log.EndOffset():
		return CopyResponse{LacksBelow: replication.NoMoreOffsets}, CopySource{}
	}
	for _, d := range p.log.Damage() {
		if d.From <= from && from < d.To {
			return CopyResponse{LacksBelow: d.To}, CopySource{}
		}
	}
	records, err := p.log.Read(from, maxBytes, p.log.EndOffset(), true)
	if err != nil {
		if !suspect(p.log, err) {
			p.health.fail(now, "read", err)
		}
		return CopyResponse{Code: replication.KafkaStorageError}, CopySource{}
	}
	described := log.Copy{HighWatermark: p.core.HighWatermark(), Compaction: new(p.log.CompactionState())}
	return CopyResponse{Copy: described}, CopySource{Records: records}
}
