package group

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/group/internal/record"
	"github.com/highwater-io/highwater/pkg/ident"
)

// ownership is what a member reports about the partitions that it consumes.
type ownership struct {
	// reported is false if the member left the list out because it has not changed.
	reported   bool
	partitions partitions
}

// mayInclude reports whether the member may still consume any of the partitions.
func (o ownership) mayInclude(set partitions) bool {
	return len(set) > 0 && (!o.reported || o.partitions.overlaps(set))
}

// reconcile moves a member one step towards its target assignment. It first revokes what the target no longer contains.
// Only then does it advance to the assignment's epoch, where it receives each partition once the previous owner has
// released it.
func (c *consumerGroup) reconcile(g *group, m *consumerMember, owned ownership) {
	if c.reconciled(m) || m.current.State == record.Unrevoked && owned.mayInclude(m.current.Revoking) {
		return
	}
	kept, lost := partitions(m.current.Assigned).split(m.target.has)
	next := record.CurrentAssignmentValue{Epoch: c.assignmentEpoch, PreviousEpoch: m.current.Epoch, Assigned: kept}
	if owned.mayInclude(lost) {
		next.State, next.Revoking, next.Epoch = record.Unrevoked, lost, m.current.Epoch
		if m.current.State == record.Unrevoked {
			// The partitions of the first revocation pass on now, and a commit in the current epoch may name any
			// partition. Kafka 4.4 keeps the epoch, so a delayed commit can overwrite the next owner's offsets.
			next.Epoch++
		}
	} else {
		var blocked partitions
		next.Assigned, blocked = m.target.split(func(p ident.TopicPartition) bool { return c.obtainable(m, p) })
		if len(blocked) > 0 {
			next.State = record.Unreleased
		}
	}
	if next.Epoch == m.current.Epoch {
		if next.State == m.current.State && slices.Equal(next.Assigned, m.current.Assigned) {
			return
		}
		next.PreviousEpoch = m.current.PreviousEpoch // the member may not have received its current epoch yet
	}
	c.setCurrent(g, m, next)
}

// obtainable reports whether no other member holds a partition.
func (c *consumerGroup) obtainable(m *consumerMember, p ident.TopicPartition) bool {
	owner := c.owners[p]
	return owner == nil || owner == m
}

// heldSince returns the epoch since which the member has held a partition, or 0 if it does not hold it. Where a record
// has no such epochs, the member's current one is the earliest that is certain.
func (m *consumerMember) heldSince(p ident.TopicPartition) int32 {
	list, since := m.current.Assigned, m.current.AssignedSince
	if !partitions(list).has(p) {
		list, since = m.current.Revoking, m.current.RevokingSince
	}
	i, found := slices.BinarySearchFunc(list, p, ident.TopicPartition.Compare)
	switch {
	case !found:
		return 0
	case since == nil:
		return m.current.Epoch
	}
	return since[i]
}

// datePartitions returns heldSince for each partition of the member's next assignment, which has the given epoch.
func (m *consumerMember) datePartitions(list partitions, epoch int32) []int32 {
	if len(list) == 0 {
		return nil
	}
	since := make([]int32, len(list))
	for i, p := range list {
		since[i] = m.heldSince(p)
		if since[i] <= 0 {
			since[i] = max(epoch, 0)
		}
	}
	return since
}

// setCurrent replaces a member's current assignment, and times a revocation.
func (c *consumerGroup) setCurrent(g *group, m *consumerMember, next record.CurrentAssignmentValue) {
	c.disown(m)
	next.Assigned, next.Revoking = slices.Clone(next.Assigned), slices.Clone(next.Revoking) // without spare capacity
	next.AssignedSince = m.datePartitions(next.Assigned, next.Epoch)
	next.RevokingSince = m.datePartitions(next.Revoking, next.Epoch)
	m.current, m.step = next, ident.Never
	c.own(m)
	m.storeCurrent(g)
	if next.State == record.Unrevoked && next.Epoch != staticLeaveEpoch {
		m.awaitStep(g)
	}
}
