package replication

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
)

// Cluster provides the broker registrations in the committed metadata. BrokersChanged announces a change.
type Cluster interface {
	Broker(id ident.NodeID) (Broker, bool)
}

// Broker is the registration of a broker.
type Broker struct {
	Epoch        int64
	Fenced       bool
	ShuttingDown bool
	Rack         string // empty if unknown
}

// unknownBrokerEpoch matches no registration. The controller does not check it in a proposal.
const unknownBrokerEpoch = -1

// partitionState is the latest state of the partition that the controller is known to have committed. It comes from the
// metadata log, or from the response to an ISR expansion. The controller may already have committed a later one.
type partitionState struct{ MetadataChanged }

// unknownPartition returns the state before the first metadata record.
func unknownPartition() partitionState {
	return partitionState{MetadataChanged{Leader: ident.NoNode, LeaderEpoch: ident.UnknownEpoch, PartitionEpoch: -1}}
}

func (s *partitionState) assigned(id ident.NodeID) bool { return slices.Contains(s.Replicas, id) }

func (s *partitionState) inISR(id ident.NodeID) bool { return slices.Contains(s.ISR, id) }

func (s *partitionState) inELR(id ident.NodeID) bool { return slices.Contains(s.ELR, id) }

// markedLost reports whether the controller knows that a replica has corrupt records.
func (s *partitionState) markedLost(id ident.NodeID) bool { return slices.Contains(s.Lost, id) }

// effectiveMinISR clamps min ISR to [1, replication factor]. A larger value would reject every acks=all write.
func (s *partitionState) effectiveMinISR() int { return max(1, min(s.MinISR, len(s.Replicas))) }

func (s *partitionState) underMinISR() bool { return len(s.ISR) < s.effectiveMinISR() }

// shrinksTo reports whether isr lacks a member of the committed ISR.
func (s *partitionState) shrinksTo(isr []ident.NodeID) bool { return !containsAll(isr, s.ISR) }

// applyResponse adopts the state from a successful AlterPartition, ahead of the metadata log.
func (s *partitionState) applyResponse(ev AlterPartitionDone) {
	s.ISR = slices.Clone(ev.NowISR)
	s.PartitionEpoch = ev.NowPartitionEpoch
	s.Recovering = ev.NowRecovering
}

func containsAll(set, ids []ident.NodeID) bool {
	return !slices.ContainsFunc(ids, func(id ident.NodeID) bool { return !slices.Contains(set, id) })
}
