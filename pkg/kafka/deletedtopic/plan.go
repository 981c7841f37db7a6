package deletedtopic

import (
	"fmt"
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// maxNamed limits the partitions that a message lists.
const maxNamed = 50

// Plan is what the brokers' reports allow an undo to restore.
type Plan struct {
	Partitions []Source
	// Incomplete has the partitions without an Intact or Corrupt replica that was in sync, as far as brokers have reported.
	Incomplete []int32
	// Needed have not reported, and may have a better replica of an incomplete partition.
	Needed []ident.NodeID
	// Pending are unfenced and have not reported. Their replicas would have to catch up after the undo.
	Pending []ident.NodeID
	// Undecided has the producers with an open transaction whose outcome is not recorded.
	Undecided []int64
	// Bytes counts all replicas.
	Bytes int64
}

// Source is where the records of one partition come from.
type Source struct {
	// Replicas are those of the deleted partition whose brokers are still registered.
	Replicas []ident.NodeID
	// ISR begins with the leader. It is empty if no broker has a replica.
	ISR []ident.NodeID
	// Corrupt is set if the members of the ISR have yet to repair each other.
	Corrupt bool
}

// Offered returns the plan for an undo. Only the unfenced brokers that have offered their replicas count as reported.
func (t Topic) Offered(image *metadata.Image) Plan {
	return t.plan(image, func(b *metadata.Broker, h Holding) bool { return b.Active() && h.OfferedIn == b.Epoch })
}

// Held returns what an undo could restore according to the brokers' last reports.
func (t Topic) Held(image *metadata.Image) Plan {
	return t.plan(image, func(*metadata.Broker, Holding) bool { return true })
}

// Empty reports whether no broker has a replica.
func (p Plan) Empty() bool {
	return !slices.ContainsFunc(p.Partitions, func(s Source) bool { return len(s.ISR) > 0 })
}

func (t Topic) plan(image *metadata.Image, counts func(*metadata.Broker, Holding) bool) (plan Plan) {
	holdings, silent := map[ident.NodeID]Holding{}, map[ident.NodeID]bool{}
	for _, id := range t.Brokers {
		b, registered := image.Broker(id)
		switch h, reported := t.Holding(image, id); {
		case !registered:
		case reported && counts(b, h):
			holdings[id] = h
			plan.Bytes += h.Bytes
		default:
			silent[id] = true
			if b.Active() {
				plan.Pending = append(plan.Pending, id)
			}
		}
	}
	position, leaders := map[ident.NodeID]int{}, map[ident.NodeID]bool{}
	for index, p := range t.Assignment(image) {
		source, states := Source{}, map[ident.NodeID]byte{}
		for _, id := range p.Replicas {
			h, reported := holdings[id]
			if position[id] < len(h.Replicas) {
				states[id] = h.Replicas[position[id]]
			}
			if position[id]++; reported || silent[id] {
				source.Replicas = append(source.Replicas, id)
			}
		}
		inSync := func(state byte) []ident.NodeID {
			return slices.DeleteFunc(slices.Clone(p.InSync), func(id ident.NodeID) bool { return states[id] != state })
		}
		source.ISR = inSync(Intact)
		if corrupt := inSync(Corrupt); len(source.ISR) == 0 && len(corrupt) > 0 {
			source.ISR, source.Corrupt = corrupt, true
		}
		if len(source.ISR) == 0 {
			var needed []ident.NodeID
			source.ISR, needed = bestRemaining(p, states, silent)
			plan.Incomplete = append(plan.Incomplete, int32(index))
			plan.Needed = append(plan.Needed, needed...)
		}
		if len(source.ISR) > 0 {
			leaders[source.ISR[0]] = true
		}
		plan.Partitions = append(plan.Partitions, source)
	}
	for id := range leaders {
		for _, producerID := range holdings[id].Open {
			if _, known := outcome(image, t.ID, t.Offset, producerID); !known {
				plan.Undecided = append(plan.Undecided, producerID)
			}
		}
	}
	slices.Sort(plan.Needed)
	slices.Sort(plan.Undecided)
	plan.Needed, plan.Undecided = slices.Compact(plan.Needed), slices.Compact(plan.Undecided)
	return plan
}

// bestRemaining chooses the leader of an incomplete partition, and returns the silent brokers that could be better.
// Replicas that were in sync precede the others.
func bestRemaining(p Partition, states map[ident.NodeID]byte, silent map[ident.NodeID]bool) (isr, needed []ident.NodeID) {
	for _, candidates := range [][]ident.NodeID{p.InSync, p.Replicas} {
		for _, id := range candidates {
			if silent[id] {
				needed = append(needed, id)
			} else if isr == nil && (states[id] == Intact || states[id] == Corrupt || states[id] == Suspect) {
				isr = []ident.NodeID{id}
			}
		}
		if isr != nil {
			break
		}
	}
	return isr, needed
}

// Losses names what an undo with this plan may lack.
func (p Plan) Losses() (losses []string) {
	var empty, partial []int32
	for _, index := range p.Incomplete {
		if len(p.Partitions[index].ISR) == 0 {
			empty = append(empty, index)
		} else {
			partial = append(partial, index)
		}
	}
	if len(empty) > 0 {
		losses = append(losses, "the records of "+List("partition", empty)+" that only the deleted replicas had")
	}
	if len(partial) > 0 {
		losses = append(losses, "any records of "+List("partition", partial)+" that only the lost in-sync replicas had")
	}
	if len(p.Undecided) > 0 {
		losses = append(losses, "the transactions that were open at the deletion and have no recorded outcome (now aborted)")
	}
	return losses
}

// List formats ids as in "partitions 0, 3".
func List[T ident.NodeID | int32](noun string, ids []T) string {
	if len(ids) != 1 {
		noun += "s"
	}
	text := noun + " " + formatIDs(ids[:min(len(ids), maxNamed)], ", ")
	if len(ids) > maxNamed {
		text += fmt.Sprintf(" and %d more", len(ids)-maxNamed)
	}
	return text
}
