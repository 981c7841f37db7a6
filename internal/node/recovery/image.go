package recovery

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// Brokers and clients learn producer ids and partition epochs from responses, so they can know values that are in no
// surviving log. The new quorum skips this many.
const (
	producerIDGap     = 1_000_000_000
	partitionEpochGap = 10_000
)

// Image returns the new quorum's first image, given the metadata of the plan's source.
//
// It fences the brokers that did not survive, so that they leave every ISR first. Otherwise a survivor that is slow to
// find the new leader could be fenced before them, and lose its claim to the only copy of a partition.
func (p Plan) Image(source *metadata.Image) (*metadata.Image, error) {
	// The lost records may include the first allocation from the cluster's range.
	next := max(source.NextProducerID(), ident.FirstProducerID(p.cluster.String()))
	if next > math.MaxInt64-2*producerIDGap {
		return nil, errors.New("the producer ids are exhausted")
	}
	delta := metadata.NewDelta(metadata.Empty())
	for record := range source.Records() {
		switch r := record.(type) {
		case *metadata.RegisterBrokerRecord:
			r.Fenced = r.Fenced || !p.survived(r.BrokerID, r.LogDirs)
		case *metadata.PartitionRecord:
			if max(int32(r.LeaderEpoch), r.PartitionEpoch) > math.MaxInt32-2*partitionEpochGap {
				return nil, fmt.Errorf("the epochs of partition %d of topic %s are exhausted", r.PartitionID, r.TopicID)
			}
			r.LeaderEpoch += partitionEpochGap
			r.PartitionEpoch += partitionEpochGap
		}
		if err := delta.Replay(record); err != nil {
			return nil, err
		}
	}
	if err := delta.Replay(&metadata.ProducerIDsRecord{BrokerID: ident.NoNode, BrokerEpoch: -1, NextProducerID: next + producerIDGap}); err != nil {
		return nil, err
	}
	return delta.Image(p.Snapshot.EndOffset-1, p.Snapshot.Epoch), nil
}

func (p Plan) survived(broker ident.NodeID, directories []ident.UUID) bool {
	return slices.ContainsFunc(p.Survivors, func(s Survivor) bool { return s.ID == broker && slices.Contains(directories, s.DirectoryID) })
}
