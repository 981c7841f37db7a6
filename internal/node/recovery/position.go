package recovery

import (
	"cmp"
	"errors"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/quorum/raft"
)

// The routes on which every node serves its metadata log.
const (
	PositionPath = "/quorum/position"
	SnapshotPath = "/quorum/snapshot"
	// SnapshotHeader is the response header that holds the snapshot's file name, and so its id.
	SnapshotHeader = "Highwater-Snapshot"
)

// ErrLeaderAlive is the reason why a node serves no snapshot while its quorum works.
var ErrLeaderAlive = errors.New("the metadata quorum has a leader; snapshots are served only to recover a lost quorum")

// Replica identifies a copy of the metadata log.
type Replica struct {
	ID          ident.NodeID `json:"nodeId"`
	DirectoryID ident.UUID   `json:"directoryId"`
}

// LogEnd is the end of a metadata log, including records that are not known to be committed.
type LogEnd struct {
	// Epoch is that of the last record, and 0 for an empty log.
	Epoch  ident.Epoch  `json:"epoch"`
	Offset ident.Offset `json:"offset"`
}

// Compare orders logs as a Raft election does.
func (e LogEnd) Compare(other LogEnd) int {
	return cmp.Or(cmp.Compare(e.Epoch, other.Epoch), cmp.Compare(e.Offset, other.Offset))
}

// Position is a node's view of the metadata quorum.
type Position struct {
	ClusterID ident.UUID `json:"clusterId"`
	Replica
	// Epoch is the highest quorum epoch that the node has seen.
	Epoch ident.Epoch `json:"epoch"`
	// Leader is ident.NoNode unless the node leads, or its leader responded within the fetch timeout.
	Leader ident.NodeID `json:"leaderId"`
	LogEnd LogEnd       `json:"logEnd"`
	// Voters is the latest voter set in the node's log.
	Voters []Replica `json:"voters"`
}

// PositionOf reads the position of a quorum member.
func PositionOf(cluster ident.UUID, self raft.ReplicaKey, core *raft.Node, logEnd ident.Offset) Position {
	p := Position{
		ClusterID: cluster, Replica: Replica(self), Epoch: core.Epoch(), Leader: core.LiveLeader(),
		LogEnd: LogEnd{Epoch: core.LastEpoch(), Offset: logEnd},
	}
	for _, v := range core.Voters() {
		p.Voters = append(p.Voters, Replica(v.Key))
	}
	return p
}
