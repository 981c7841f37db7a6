package partitionstate

import (
	"slices"
)

// Health is the most severe problem of a partition.
type Health string

// Values of Health.
const (
	Offline         Health = "Offline"
	UnderMinISR     Health = "UnderMinISR"
	Corrupt         Health = "Corrupt"
	UnderReplicated Health = "UnderReplicated"
	Healthy         Health = "Healthy"
	// WritesFailing replaces Healthy if the brokers show a fault that the metadata does not. State.Health never returns it.
	WritesFailing Health = "WritesFailing"
)

// Rank orders values from the most severe to Healthy.
func (h Health) Rank() int {
	return slices.Index([]Health{Offline, UnderMinISR, Corrupt, UnderReplicated, WritesFailing, Healthy}, h)
}

// Health classifies the partition.
func (s *State) Health() Health {
	switch {
	case s.Leader < 0:
		return Offline
	case len(s.ISR) < int(s.MinISR):
		return UnderMinISR
	case len(s.Corrupt) > 0:
		return Corrupt
	case len(s.OutOfSync()) > 0:
		return UnderReplicated
	default:
		return Healthy
	}
}
