package partition

import (
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/internal/brokerlist"
	"github.com/highwater-io/highwater/controllers/topicplan"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// FlappingRule says when a replica that leaves the ISR and returns counts as flapping, and what is written meanwhile
// (docs/adr/0018). All of its state stands in the status, so an operator that takes over goes on where the last one was.
type FlappingRule struct {
	// Exits of one replica within Window begin an episode.
	Exits  int
	Window time.Duration
	// Pause is the least time between two writes of a status in which nothing but the ISR changes, during an episode.
	Pause time.Duration
	// Calm is how long the replica has to stay in or out of the ISR for the episode to end.
	Calm time.Duration
}

// DefaultFlapping is what the operator works by. A follower that falls behind for more than the default
// replicaLagTimeMax of 30 s, and catches up at once, changes the ISR every 15 s.
var DefaultFlapping = FlappingRule{Exits: 3, Window: 10 * time.Minute, Pause: 30 * time.Second, Calm: 10 * time.Minute}

// countExits carries each replica's exits on from the status before: those that were seen as a difference, or told by
// the leader when the replica was back before anybody looked. During an episode, in which most of them are not seen,
// the partition epochs tell how many changes there were.
func countExits(f facts, partition *metadata.Partition, next *hwv1alpha1.PartitionStatus) {
	before := &f.p.Status
	if before.TopicID == "" || before.PartitionEpoch == nil || before.LeaderEpoch == nil {
		return
	}
	after := *before.PartitionEpoch
	for i := range next.Replicas {
		is := &next.Replicas[i]
		was := topicplan.ReplicaOf(before.Replicas, is.ID)
		if was == nil {
			continue
		}
		is.Exits, is.Flapping = slices.Clone(was.Exits), was.Flapping.DeepCopy()
		var exits []hwv1alpha1.ISRExit
		for _, fact := range f.told.Exits(f.key(), ident.NodeID(is.ID), after, partition.PartitionEpoch) {
			exits = append(exits, hwv1alpha1.ISRExit{Time: f.now, PartitionEpoch: fact.PartitionEpoch, Reason: fact.Reason})
		}
		if len(exits) == 0 && topicplan.InSync(was.State) && !topicplan.InSync(is.State) && !slices.Contains(f.restarting, is.ID) {
			exits = append(exits, hwv1alpha1.ISRExit{Time: f.now, PartitionEpoch: partition.PartitionEpoch, Reason: is.Reason})
		}
		switch {
		case is.Flapping == nil:
			f.flapping.add(is, exits, f.now)
		case partition.PartitionEpoch != after:
			n := int32(len(exits))
			if *before.LeaderEpoch == int32(partition.LeaderEpoch) && alone(before, next, is.ID) {
				n = max(n, exitsWithin(partition.PartitionEpoch-after, topicplan.InSync(was.State), topicplan.InSync(is.State)))
			}
			is.Flapping.Exits += n
			if n > 0 || topicplan.InSync(was.State) != topicplan.InSync(is.State) { // The restart of another broker must not prolong the episode.
				is.Flapping.LastChange = f.now
			}
			if len(exits) > 0 && exits[len(exits)-1].Reason != "" {
				is.Flapping.Reason = exits[len(exits)-1].Reason
			}
		case f.now.Sub(is.Flapping.LastChange.Time) >= f.flapping.Calm:
			is.Flapping = nil
		}
		noteReason(is, f.observed(partition).LastExit(is.ID).PartitionEpoch)
	}
}

// add notes exits, and begins an episode when they are enough.
func (rule FlappingRule) add(is *hwv1alpha1.ReplicaStatus, exits []hwv1alpha1.ISRExit, now metav1.Time) {
	if len(exits) == 0 {
		return // what is too old by now is of no harm
	}
	all := slices.DeleteFunc(append(is.Exits, exits...), func(e hwv1alpha1.ISRExit) bool { return now.Sub(e.Time.Time) > rule.Window })
	is.Exits = all
	if len(all) < rule.Exits {
		return
	}
	is.Exits = nil
	is.Flapping = &hwv1alpha1.ReplicaFlapping{Since: all[0].Time, PartitionEpoch: all[0].PartitionEpoch, Exits: int32(len(all)), LastChange: now}
	for _, exit := range all {
		if exit.Reason != "" {
			is.Flapping.Reason = exit.Reason
		}
	}
}

// noteReason is for a reason that came after the exit. exitEpoch is the partition epoch of that exit, or 0 if it is unknown.
func noteReason(is *hwv1alpha1.ReplicaStatus, exitEpoch int32) {
	if topicplan.InSync(is.State) || is.Reason == "" {
		return
	}
	if n := len(is.Exits); n > 0 {
		// A node that has lost its directory may be fenced before it reports the cause.
		last := &is.Exits[n-1]
		provisional := last.Reason == "" || last.Reason == hwv1alpha1.ReasonNodeFenced && is.Reason == hwv1alpha1.ReasonLogDirOffline
		if provisional && last.PartitionEpoch >= exitEpoch { // A planned restart has no entry, so the last one may be older.
			last.Reason = is.Reason
		}
	}
	// The replica's reason is the most recent one, but NodeShuttingDown would hide why it flaps.
	if is.Flapping != nil && (is.Flapping.Reason == "" || is.Reason != hwv1alpha1.ReasonNodeShuttingDown) {
		is.Flapping.Reason = is.Reason
	}
}

// alone says that no other replica flaps, or stands otherwise than before: each change was one of this replica.
func alone(before, next *hwv1alpha1.PartitionStatus, id int32) bool {
	for _, is := range next.Replicas {
		was := topicplan.ReplicaOf(before.Replicas, is.ID)
		if is.ID != id && (was == nil || was.Flapping != nil || topicplan.InSync(was.State) != topicplan.InSync(is.State)) {
			return false
		}
	}
	return len(before.Replicas) == len(next.Replicas)
}

// exitsWithin is how often a replica left in so many changes, of which all but one at most took it out of the ISR or into it.
func exitsWithin(changes int32, wasIn, isIn bool) int32 {
	switch {
	case wasIn == isIn:
		return changes / 2
	case wasIn:
		return (changes + 1) / 2
	}
	return (changes - 1) / 2
}

// hold says for how long a status may stay unwritten that differs from the one before in nothing but the ISR, while a
// replica of it flaps. A change of the leader or of whether writes are accepted is never held.
func (rule FlappingRule) hold(before, next *hwv1alpha1.PartitionStatus, now time.Time) time.Duration {
	var last time.Time
	for i := range before.Replicas {
		was := &before.Replicas[i]
		is := topicplan.ReplicaOf(next.Replicas, was.ID)
		if is == nil || (was.Flapping == nil) != (is.Flapping == nil) {
			return 0
		}
		if was.Flapping != nil && was.Flapping.LastChange.After(last) {
			last = was.Flapping.LastChange.Time
		}
	}
	if last.IsZero() || !equality.Semantic.DeepEqual(withoutISR(before, before), withoutISR(next, before)) {
		return 0
	}
	return max(0, rule.Pause-now.Sub(last))
}

// withoutISR is what of a status is written at once. Who is eligible to lead follows from the ISR: it grows by what makes
// the ISR too small, which is written at once as a whole.
func withoutISR(s, before *hwv1alpha1.PartitionStatus) *hwv1alpha1.PartitionStatus {
	rest := s.DeepCopy()
	rest.ISR, rest.ELR, rest.PartitionEpoch, rest.AsOf = nil, nil, nil, nil
	for i := range rest.Replicas {
		r := &rest.Replicas[i]
		if was := topicplan.ReplicaOf(before.Replicas, r.ID); was != nil && was.Flapping != nil {
			urgent := hwv1alpha1.ReplicaStatus{ID: r.ID, Damage: r.Damage}
			// This cause is known only until the node reopens its directory. After a pause, the exit would appear as NodeFenced.
			if r.Reason == hwv1alpha1.ReasonLogDirOffline {
				urgent.Reason = r.Reason
			}
			*r = urgent
		}
	}
	if c := meta.FindStatusCondition(rest.Conditions, hwv1alpha1.PartitionReassigning); c != nil {
		c.Reason, c.Message = "", "" // which of those that are being added are in sync, or fenced
	}
	if c := meta.FindStatusCondition(rest.Conditions, hwv1alpha1.PartitionMinISRSatisfied); c != nil {
		c.Message = "" // It quotes the ISR.
	}
	meta.RemoveStatusCondition(&rest.Conditions, hwv1alpha1.PartitionInSync)
	return rest
}

// settles says when the next episode ends if nothing changes any more, 0 for when there is none.
func (rule FlappingRule) settles(replicas []hwv1alpha1.ReplicaStatus, now time.Time) (wait time.Duration) {
	for _, r := range replicas {
		if r.Flapping != nil {
			wait = earliest(wait, max(time.Second, rule.Calm-now.Sub(r.Flapping.LastChange.Time)))
		}
	}
	return wait
}

// flappingEvents tell of episodes that begin and end. Their names come from the first exit, which stood in the status
// before the last one that made it an episode: an operator that dies between the event and the status repeats nothing.
func flappingEvents(before, after *hwv1alpha1.PartitionStatus, add eventAdder) {
	for i := range after.Replicas {
		is := &after.Replicas[i]
		was := topicplan.ReplicaOf(before.Replicas, is.ID)
		switch {
		case was == nil:
		case is.Flapping != nil && was.Flapping == nil:
			reason := is.Flapping.Reason
			if reason == "" {
				reason = hwv1alpha1.ReasonOutOfSync
			}
			add(hwv1alpha1.EventISRFlapping, true, flappingKey(is.ID, is.Flapping),
				"replica %d has left the ISR %d times in %s, most recently due to %s; until it stabilizes, its ISR changes emit no events and update the status every 30s",
				is.ID, is.Flapping.Exits, is.Flapping.LastChange.Sub(is.Flapping.Since.Time), reason)
		case is.Flapping == nil && was.Flapping != nil:
			stands := "in sync"
			if !topicplan.InSync(is.State) {
				stands = "out of sync" + why(*is)
			}
			add(hwv1alpha1.EventISRSettled, false, flappingKey(is.ID, was.Flapping),
				"ISR is [%s]: since %s, replica %d has been %s, after leaving it %d times in %s",
				brokerlist.Text(after.ISR), was.Flapping.LastChange.UTC().Format(time.RFC3339), is.ID, stands, was.Flapping.Exits, was.Flapping.LastChange.Sub(was.Flapping.Since.Time))
		}
	}
}

func flappingKey(id int32, f *hwv1alpha1.ReplicaFlapping) string {
	return fmt.Sprintf("%d/%d", f.PartitionEpoch, id)
}

// withoutFlapping leaves out the replicas whose exits and returns have no events of their own.
func withoutFlapping(ids []int32, replicas []hwv1alpha1.ReplicaStatus) []int32 {
	return slices.DeleteFunc(ids, func(id int32) bool {
		r := topicplan.ReplicaOf(replicas, id)
		return r != nil && r.Flapping != nil
	})
}
