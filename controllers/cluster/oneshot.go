package cluster

import (
	"context"
	"slices"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// DescribeQuorum is Admin.Quorum for a caller without a Connection. leader is the address of the quorum leader.
func DescribeQuorum(ctx context.Context, dialer *wire.Dialer, leader string) (QuorumState, error) {
	conn, err := dialer.Dial(ctx, leader)
	if err != nil {
		return QuorumState{}, err
	}
	defer conn.Close()

	return controllerAdmin{conn.Request}.Quorum(ctx)
}

// PartitionBytes is Maintenance.PartitionBytes for a caller without a Connection.
func PartitionBytes(ctx context.Context, dialer *wire.Dialer, image *metadata.Image) (map[PartitionRef]int64, error) {
	return partitionBytes(ctx, dialer, slices.Collect(image.Brokers()))
}
