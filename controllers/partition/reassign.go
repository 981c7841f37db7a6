package partition

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/placement"
)

// wantedFactor is how many replicas p is to have, 0 when nobody says. It is inherited only from an index 0 that is accepted
// and names a factor: an assignment speaks of its own partition, and must not have the copies of others deleted.
func (f family) wantedFactor(p *hwv1alpha1.Partition, image *metadata.Image) int {
	own, authority := p.WantedReplicationFactor(), f.claims[0]
	if own != 0 || p.IsView() || authority == nil || authority.Spec.ReplicationFactor == nil ||
		!f.judge(authority, image).accepted() {
		return int(own)
	}
	return int(*authority.Spec.ReplicationFactor)
}

// wantsMove says whether an existing partition neither has the replicas that p asks for nor is on its way there.
func (f family) wantsMove(p *hwv1alpha1.Partition, image *metadata.Image) bool {
	partition := f.partition(p.Spec.Index)
	if partition == nil {
		return false
	}
	now := partition.Target()
	if wanted := p.Spec.Assignment; len(wanted) > 0 {
		return !slices.Equal(toInts(now), wanted)
	}
	factor := f.wantedFactor(p, image)
	return factor != 0 && (factor != len(now) || partition.Reassigning() && len(registeredOf(image, now)) < len(now))
}

// registeredOf leaves out the nodes that are not registered: the controller takes no assignment that names one, and a
// move that waits for one never ends.
func registeredOf(image *metadata.Image, nodes []ident.NodeID) []ident.NodeID {
	return slices.DeleteFunc(slices.Clone(nodes), func(id ident.NodeID) bool {
		_, registered := image.Broker(id)
		return !registered
	})
}

// planMove says which replicas an existing partition is to have, nil when it wants no move. mayHold says which nodes
// replicas are given to where the spec leaves the choice; tooFew, that there are fewer than it wants.
func (f family) planMove(p *hwv1alpha1.Partition, image *metadata.Image, mayHold func(ident.NodeID) bool) (replicas []int32, tooFew error) {
	switch {
	case !f.wantsMove(p, image):
		return nil, nil
	case len(p.Spec.Assignment) > 0:
		return p.Spec.Assignment, nil
	}
	partition, factor := f.partition(p.Spec.Index), f.wantedFactor(p, image)
	from := registeredOf(image, partition.Target())
	switch original := registeredOf(image, without(partition.Replicas, partition.Adding)); {
	case len(original) == factor: // the move is taken back
		from = original
	case len(from) < factor: // who was to leave has a copy already
		from = registeredOf(image, partition.Replicas)
	}
	brokers := slices.DeleteFunc(placement.Brokers(image), func(b placement.Broker) bool { return !mayHold(b.ID) })
	chosen := toInts(f.placerFor(p.Spec.Index, factor, brokers, image).Change(stateOf(partition, from), factor))
	// A replica on a broker that is being removed does not count towards an increase, which would otherwise reach only the
	// partitions that still have one.
	raised := factor > len(partition.Target()) && factor > len(partition.Replicas)-len(partition.Adding)
	if len(chosen) != factor || raised && factor > len(brokers) {
		return nil, &cluster.RefusedError{Code: kerr.InvalidReplicationFactor, Message: fmt.Sprintf(
			"replication factor %d exceeds the %d available brokers: lower it or increase the ReplicaSet's replicas", factor, len(brokers))}
	}
	return chosen, nil
}

// pendingDeletions says whose copies are not known to be gone: of those that had a replica by the status before, or were
// pending there, and have none now.
func pendingDeletions(f facts, partition *metadata.Partition) []hwv1alpha1.DeletionStatus {
	before := &f.p.Status
	if before.TopicID == "" || before.PartitionEpoch == nil {
		return nil
	}
	offset, epoch := f.state.Image.Position()
	all := slices.Clone(before.PendingDeletion)
	for _, id := range before.Assignment {
		if !slices.ContainsFunc(all, func(d hwv1alpha1.DeletionStatus) bool { return d.ID == id }) {
			all = append(all, hwv1alpha1.DeletionStatus{
				ID: id, PartitionEpoch: *before.PartitionEpoch, AsOf: hwv1alpha1.MetadataPosition{Epoch: int32(epoch), Offset: int64(offset)},
			})
		}
	}
	return slices.DeleteFunc(all, func(d hwv1alpha1.DeletionStatus) bool {
		id := ident.NodeID(d.ID)
		return slices.Contains(partition.Replicas, id) || !f.registered(d.ID) || f.told.Deleted(f.key(), id, d.PartitionEpoch, ident.Offset(d.AsOf.Offset))
	})
}

// setReassigning derives Reassigning from what is committed and from how it was before.
func setReassigning(c *report.Conditions, f facts, partition *metadata.Partition) {
	const condition = hwv1alpha1.PartitionReassigning
	if partition.Reassigning() {
		text := "adding " + addingText(f, partition)
		if len(partition.Removing) > 0 {
			text += ", removing " + list(partition.Removing)
		}
		if verifier := partition.Verifier(); verifier != ident.NoNode {
			text = fmt.Sprintf("removing %s once broker %d has verified its records", list(partition.Removing), verifier)
		}
		if held := heldUp(f, partition); held != "" {
			c.Set(condition, metav1.ConditionTrue, hwv1alpha1.ReasonBlocked, text+"; blocked: "+held)
			return
		}
		c.Set(condition, metav1.ConditionTrue, hwv1alpha1.ReasonMoving, text)
		return
	}
	if f.family.wantsMove(f.p, f.state.Image) { // False would tell whoever waits for this generation that it is done
		if !f.verdict.accepted() {
			c.Set(condition, metav1.ConditionUnknown, hwv1alpha1.ReasonNotAccepted, "the Partition is not accepted")
		} else {
			c.Set(condition, metav1.ConditionUnknown, hwv1alpha1.ReasonPending, "the requested reassignment has not started; for errors, see the Accepted condition of this object or its Topic")
		}
		return
	}
	switch ended(&f.p.Status, partition) {
	case moveDone:
		c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonReassigned, "reassigned to "+list(partition.Replicas))
	case moveCancelled:
		c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonCancelled, "the last reassignment was cancelled: the replicas are on "+list(partition.Replicas))
	case noMove:
		if before := meta.FindStatusCondition(f.p.Status.Conditions, condition); before == nil || before.Status != metav1.ConditionFalse || !c.Keep(condition) {
			c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonNotReassigning, "no reassignment is in progress")
		}
	}
}

// addingText names the replicas that come, and how far they are.
func addingText(f facts, partition *metadata.Partition) string {
	var texts []string
	for _, id := range partition.Adding {
		text := fmt.Sprint(int32(id))
		switch percent, known := f.told.Copied(f.key(), id); {
		case slices.Contains(partition.ISR, id):
			text += " (in sync)"
		case known:
			text += fmt.Sprintf(" (%d%% copied)", percent-percent%10)
		}
		texts = append(texts, text)
	}
	return strings.Join(texts, ", ")
}

// heldUp says why a reassignment can't end as things are, empty when it can.
func heldUp(f facts, partition *metadata.Partition) string {
	var why []string
	if partition.Leader < 0 {
		why = append(why, "the partition has no leader to replicate from")
	}
	for _, id := range partition.Target() {
		if slices.Contains(partition.ISR, id) {
			continue
		}
		broker, registered := f.state.Image.Broker(id)
		_, offline := f.told.LogDirOffline(f.state.Image, id)
		var text string
		switch {
		case !registered:
			text = "is not registered"
		case offline:
			text = "cannot use its data directory"
		case broker.Fenced:
			text = "is fenced"
		case broker.InControlledShutdown:
			text = "is shutting down"
		default:
			continue
		}
		why = append(why, fmt.Sprintf("broker %d %s", id, text))
	}
	return strings.Join(why, "; ")
}

// movedFrom is the replicas before the move that a status tells of, movedTo those after it; both are its assignment when
// nothing moves.
func movedFrom(s *hwv1alpha1.PartitionStatus) []int32 { return without(s.Assignment, s.Adding) }
func movedTo(s *hwv1alpha1.PartitionStatus) []int32   { return without(s.Assignment, s.Removing) }

// How a reassignment ended between two states.
type moveEnd int

const (
	noMove moveEnd = iota
	moveDone
	moveCancelled
)

// ended compares what the status tells with what is committed. A move that began and ended in between, and one that took
// one record, are done too.
func ended(before *hwv1alpha1.PartitionStatus, partition *metadata.Partition) moveEnd {
	now := toInts(partition.Replicas)
	moving := len(before.Adding)+len(before.Removing) > 0
	switch {
	case before.TopicID == "" || partition.Reassigning():
		return noMove
	case moving && sameNodes(now, movedFrom(before)) && !sameNodes(now, movedTo(before)):
		return moveCancelled
	case moving || len(before.Assignment) > 0 && !sameNodes(now, before.Assignment):
		return moveDone
	}
	return noMove
}

// overtaken says that the move that the status tells of was carried out and another one is under way.
func overtaken(before *hwv1alpha1.PartitionStatus, partition *metadata.Partition) bool {
	came := movedTo(before)
	return partition.Reassigning() && !sameNodes(came, movedFrom(before)) && sameNodes(came, toInts(without(partition.Replicas, partition.Adding)))
}

func sameNodes(a, b []int32) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}

// moveStartEvents tell that a reassignment began, also when nothing was seen of it but its end, after the end of the one
// in whose place it came. What tells it from others is the state that the object told before: an operator that dies
// between event and status is followed by one that sees a later state, perhaps the end, from the same one on.
func moveStartEvents(before, after *hwv1alpha1.PartitionStatus, partition *metadata.Partition, now time.Time, add eventAdder) {
	key := moveKey(before)
	from := movedFrom(before)
	if overtaken(before, partition) {
		completedEvent(before, movedTo(before), now, add)
	}
	switch {
	case partition.Reassigning() && (!slices.Equal(before.Adding, after.Adding) || !slices.Equal(before.Removing, after.Removing)):
		add(hwv1alpha1.EventReassignmentStarted, false, key, "adding %s, removing %s", list(after.Adding), list(after.Removing))
	case ended(before, partition) == moveDone && len(before.Adding)+len(before.Removing) == 0:
		add(hwv1alpha1.EventReassignmentStarted, false, key, "adding %s, removing %s", list(without(after.Assignment, from)), list(without(from, after.Assignment)))
	}
}

// moveEndEvents tell that a reassignment ended.
func moveEndEvents(before, after *hwv1alpha1.PartitionStatus, partition *metadata.Partition, now time.Time, add eventAdder) {
	switch ended(before, partition) {
	case moveDone:
		completedEvent(before, after.Assignment, now, add)
	case moveCancelled:
		add(hwv1alpha1.EventReassignmentCancelled, false, moveKey(before), "cancelled %s: the replicas are on brokers %s", took(before, now), list(after.Assignment))
	case noMove:
	}
}

func completedEvent(before *hwv1alpha1.PartitionStatus, to []int32, now time.Time, add eventAdder) {
	add(hwv1alpha1.EventReassignmentCompleted, false, moveKey(before), "reassigned from brokers %s to %s %s", list(movedFrom(before)), list(to), took(before, now))
}

// took is how long the move took that the status tells of.
func took(before *hwv1alpha1.PartitionStatus, now time.Time) string {
	if c := meta.FindStatusCondition(before.Conditions, hwv1alpha1.PartitionReassigning); c != nil && c.Status == metav1.ConditionTrue {
		return "after " + max(0, now.Sub(c.LastTransitionTime.Time)).Round(time.Second).String()
	}
	return "immediately"
}

func moveKey(before *hwv1alpha1.PartitionStatus) string {
	if before.PartitionEpoch == nil {
		return ""
	}
	return fmt.Sprint("after ", *before.PartitionEpoch)
}

// deletionEvents tell whose copies are gone: those that had a replica, or a copy that was to be deleted, and are waited
// for no longer, though their nodes are there.
func deletionEvents(before, after *hwv1alpha1.PartitionStatus, registered func(int32) bool, add eventAdder) {
	had := map[int32]int32{}
	for _, id := range before.Assignment {
		had[id] = *before.PartitionEpoch
	}
	for _, d := range before.PendingDeletion {
		had[d.ID] = d.PartitionEpoch
	}
	for id, epoch := range had {
		pending := slices.ContainsFunc(after.PendingDeletion, func(d hwv1alpha1.DeletionStatus) bool { return d.ID == id })
		if !pending && !slices.Contains(after.Assignment, id) && registered(id) {
			add(hwv1alpha1.EventReplicaRemoved, false, fmt.Sprintf("%d/%d", epoch, id), "deleted the replica data on broker %d", id)
		}
	}
}
