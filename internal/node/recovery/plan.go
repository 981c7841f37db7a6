package recovery

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// The new quorum starts this far beyond every survivor. The lost voters may have gone further than any survivor, and a
// reader such as the operator may have followed them.
const (
	EpochGap  = 1 << 20
	offsetGap = marks.RecoveryGap
)

// Survivor is a node that still has its volume.
type Survivor struct {
	// Address is host:port of its HTTP listener.
	Address string
	Position
}

// Plan is how a new quorum starts.
type Plan struct {
	Survivors []Survivor
	// Source is the survivor with the most recent log.
	Source Survivor
	// Snapshot is the id of the new quorum's first snapshot.
	Snapshot metadata.SnapshotID

	cluster ident.UUID
}

// NewPlan plans a quorum whose only voter is node self, or returns why that is not safe.
func NewPlan(cluster ident.UUID, self ident.NodeID, survivors []Survivor) (Plan, error) {
	plan := Plan{Survivors: survivors, cluster: cluster}
	var epoch ident.Epoch
	var end ident.Offset
	for i, s := range survivors {
		if err := s.check(cluster, self, survivors[:i]); err != nil {
			return Plan{}, err
		}
		if s.LogEnd.Compare(plan.Source.LogEnd) > 0 {
			plan.Source = s
		}
		epoch, end = max(epoch, s.Epoch, s.LogEnd.Epoch), max(end, s.LogEnd.Offset)
	}
	for _, s := range survivors {
		if s.electable(survivors) {
			return Plan{}, fmt.Errorf("node %d can still be elected, because a majority of its voters have their volumes; restore the connections between them instead", s.ID)
		}
	}
	switch {
	case end == 0:
		return Plan{}, errors.New("none of the listed nodes has any metadata; list a node that does")
	case epoch > math.MaxInt32-2*EpochGap || end > math.MaxInt64-2*offsetGap:
		return Plan{}, fmt.Errorf("epoch %d and offset %d leave no room for a new quorum; copy the topics to a new cluster", epoch, end)
	}
	plan.Snapshot = metadata.SnapshotID{EndOffset: end + offsetGap, Epoch: epoch + EpochGap}
	return plan, nil
}

func (s Survivor) check(cluster ident.UUID, self ident.NodeID, earlier []Survivor) error {
	twin := slices.IndexFunc(earlier, func(other Survivor) bool { return other.ID == s.ID })
	switch {
	case s.ClusterID != cluster:
		return fmt.Errorf("%s belongs to cluster %s, not %s; correct its address", s.Address, s.ClusterID, cluster)
	case s.ID < 0 || s.Epoch < 0 || s.LogEnd.Epoch < 0 || s.LogEnd.Offset < 0:
		return fmt.Errorf("%s reports a negative id, epoch or offset; correct its address", s.Address)
	case s.ID == self:
		return fmt.Errorf("%s is another process with this node's id %d; stop it", s.Address, self)
	case twin >= 0:
		return fmt.Errorf("%s and %s are both node %d; correct their addresses", earlier[twin].Address, s.Address, s.ID)
	case s.Leader != ident.NoNode:
		return fmt.Errorf("%s reports that node %d leads the quorum in epoch %d; a working quorum needs no recovery, so join it instead", s.Address, s.Leader, s.Epoch)
	}
	return nil
}

// electable reports whether the survivors would elect s, which would then lead a second quorum.
func (s Survivor) electable(survivors []Survivor) bool {
	votes := 0
	for _, voter := range survivors {
		if slices.Contains(s.Voters, voter.Replica) && s.LogEnd.Compare(voter.LogEnd) >= 0 {
			votes++
		}
	}
	return slices.Contains(s.Voters, s.Replica) && votes > len(s.Voters)/2
}

// SameLogs reports whether both plans saw the same logs on the same nodes.
func (p Plan) SameLogs(other Plan) bool {
	return slices.EqualFunc(p.Survivors, other.Survivors, func(a, b Survivor) bool { return a.Replica == b.Replica && a.LogEnd == b.LogEnd })
}
