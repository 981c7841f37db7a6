package partition

import (
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/internal/brokerlist"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/topicplan"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// events are the differences between two statuses that people want to hear of, apart from replicas that left the ISR,
// which may wait for their reason: see shrinkEvent. partition is what is committed, nil when that is not known.
func events(before, after *hwv1alpha1.PartitionStatus, partition *metadata.Partition, f *facts) []report.Event {
	if partition == nil {
		return nil
	}
	var all []report.Event
	add := func(reason string, warning bool, key, format string, args ...any) {
		all = append(all, report.Event{Reason: reason, Warning: warning, Key: after.TopicID + "/" + key, Message: fmt.Sprintf(format, args...)})
	}
	epoch := fmt.Sprint(*after.PartitionEpoch)
	if before.TopicID == "" {
		switch {
		case !standalone(f.p): // Its owner reports creation and adoption once.
		case after.Origin == hwv1alpha1.OriginCreated:
			add(hwv1alpha1.EventPartitionCreated, false, "", "created the partition on brokers %s", brokerlist.Text(after.Assignment))
		default:
			add(hwv1alpha1.EventPartitionAdopted, false, "", "adopted the existing partition on brokers %s", brokerlist.Text(after.Assignment))
		}
	} else {
		moveStartEvents(before, after, partition, f.now.Time, add)
		stayed := brokerlist.Without(before.ISR, undoneShrinkEvents(before, after, f, add))
		if joined := withoutFlapping(brokerlist.Without(after.ISR, stayed), after.Replicas); len(joined) > 0 {
			add(hwv1alpha1.EventISRExpanded, false, epoch, "ISR is [%s]: %s joined", brokerlist.Text(after.ISR), brokerlist.Named(joined))
		}
		undoneViolationEvents(before, after, f, add)
		slowLeaderEvent(before, after, f, add)
		leading := partition
		if cluster.AwaitsRestore(f.state.Image, f.key()) { // Its recovery state does not come from an election.
			leading = new(*partition)
			leading.RecoveryState = metadata.Recovered
		}
		leaderEvents(before, after, leading, f.state.LossyElection(f.key()), add)
		moveEndEvents(before, after, partition, f.now.Time, add)
		deletionEvents(before, after, f.registered, add)
	}
	flappingEvents(before, after, add)
	damageEvents(before, after, f.refilled, add)
	compactionEvent(before, after, f.p.ResourceVersion, add)
	uploadsEvent(before, after, f.p.ResourceVersion, add)
	transactionEvents(before, after, f.p.ResourceVersion, add)
	switch was, is := underMinISR(before), underMinISR(after); {
	case is && !was:
		add(hwv1alpha1.EventUnderMinISR, true, epoch, "ISR is [%s] and minInSyncReplicas is %d: writes with acks=all are rejected", brokerlist.Text(after.ISR), *after.MinInSyncReplicas)
	case was && !is:
		minISRRestoredEvent(after, add)
	}
	return all
}

func minISRRestoredEvent(after *hwv1alpha1.PartitionStatus, add eventAdder) {
	add(hwv1alpha1.EventMinISRRestored, false, fmt.Sprint(*after.PartitionEpoch),
		"ISR is [%s] and minInSyncReplicas is %d: writes with acks=all are accepted again", brokerlist.Text(after.ISR), *after.MinInSyncReplicas)
}

// underMinISR uses the last known ISR, because MinISRSatisfied is Unknown while the quorum is unavailable.
func underMinISR(s *hwv1alpha1.PartitionStatus) bool {
	return s.Leader != nil && s.MinInSyncReplicas != nil && len(s.ISR) < int(*s.MinInSyncReplicas)
}

// eventAdder takes the reason, whether it is a warning, the key, and the message as a format.
type eventAdder = func(reason string, warning bool, key, format string, args ...any)

// lossyElection returns the last election by which records may have been lost since the status before. A leader says
// within milliseconds that it goes on, so the mark in the metadata may be gone when somebody looks, and so may that
// leader; the operator has seen it pass, unless it was away.
func lossyElection(before, after *hwv1alpha1.PartitionStatus, partition *metadata.Partition, seen metadata.Election) (metadata.Election, bool) {
	switch newer := before.LeaderEpoch == nil || int32(seen.LeaderEpoch) > *before.LeaderEpoch; {
	case seen.Kind.Lossy() && newer && int32(seen.LeaderEpoch) <= *after.LeaderEpoch:
		return seen, true
	case partition.RecoveryState != metadata.Recovering || partition.Leader < 0 || sameLeader(before, after):
		return metadata.Election{}, false
	}
	marked := metadata.Election{Leader: partition.Leader, LeaderEpoch: partition.LeaderEpoch, Kind: metadata.ElectedUnclean}
	if before.LastKnownLeader != nil && *before.LastKnownLeader == *after.Leader {
		marked.Kind = metadata.ElectedLastKnown
	}
	return marked, true
}

func sameLeader(before, after *hwv1alpha1.PartitionStatus) bool {
	return before.LeaderEpoch != nil && *before.LeaderEpoch == *after.LeaderEpoch && leaderOf(before) == leaderOf(after)
}

func leaderOf(s *hwv1alpha1.PartitionStatus) int32 {
	if s.Leader == nil {
		return int32(ident.NoNode)
	}
	return *s.Leader
}

func leaderEvents(before, after *hwv1alpha1.PartitionStatus, partition *metadata.Partition, seen metadata.Election, add eventAdder) {
	was, is := leaderOf(before), leaderOf(after)
	if e, lossy := lossyElection(before, after, partition, seen); lossy {
		epoch := fmt.Sprint(e.LeaderEpoch)
		if e.Kind == metadata.ElectedLastKnown {
			add(hwv1alpha1.EventUncleanLeaderElected, true, epoch, "LastKnownLeader: elected the previous leader, broker %d, because the ISR and ELR are empty: records may be lost", e.Leader)
		} else {
			add(hwv1alpha1.EventUncleanLeaderElected, true, epoch, "elected broker %d, which was not in sync: records may be lost", e.Leader)
		}
		if int32(e.Leader) == is {
			return
		}
	}
	epoch := fmt.Sprint(*after.LeaderEpoch)
	switch {
	case sameLeader(before, after):
	case is == was && len(brokerlist.Without(before.Assignment, after.Assignment)) > 0: // the epoch rose to fence who left
	case is < 0 && was >= 0:
		add(hwv1alpha1.EventLeaderLost, true, epoch, "broker %d is no longer the leader: %s", was, topicplan.Awaited(partition))
	case is >= 0:
		add(hwv1alpha1.EventLeaderElected, false, epoch, "broker %d is the leader in epoch %d", is, *after.LeaderEpoch)
	}
}

// slowLeaderEvent tells that leadership moved since the disk of who had it is slow: it says so, and it serves on.
func slowLeaderEvent(before, after *hwv1alpha1.PartitionStatus, f *facts, add eventAdder) {
	if before.Leader == nil || *before.Leader < 0 || *after.Leader < 0 || *after.Leader == *before.Leader || !slices.Contains(after.Assignment, *before.Leader) {
		return
	}
	was := ident.NodeID(*before.Leader)
	broker, registered := f.state.Image.Broker(was)
	fact, slow := f.told.LeaderSlow(was)
	if !slow || !registered || !broker.Active() {
		return
	}
	millis := func(n int64) time.Duration { return time.Duration(n) * time.Millisecond }
	add(hwv1alpha1.EventLeaderTooSlow, true, fmt.Sprint(*after.LeaderEpoch), "leadership moved from broker %d to broker %d: appends averaged %s, compared with %s on its followers, for %s",
		was, *after.Leader, millis(fact.OwnAppendMillis), millis(fact.FollowersAppendMillis), millis(fact.DurationMillis))
}

// shrinkEvent tells of replicas that left the ISR, and why.
func shrinkEvent(topicID string, s shrink, replicas []hwv1alpha1.ReplicaStatus) report.Event {
	var texts []string
	for _, id := range s.left {
		text := fmt.Sprintf("broker %d left", id)
		if replica := topicplan.ReplicaOf(replicas, id); replica != nil {
			text += why(*replica)
		}
		texts = append(texts, text)
	}
	return report.Event{
		Reason: hwv1alpha1.EventISRShrunk, Warning: true, Key: fmt.Sprintf("%s/%d", topicID, s.until),
		Message: fmt.Sprintf("ISR is [%s]: %s", brokerlist.Text(s.isr), strings.Join(texts, "; ")),
	}
}

func why(r hwv1alpha1.ReplicaStatus) string {
	switch {
	case r.Reason == "":
		return ", " + hwv1alpha1.ReasonOutOfSync
	case r.LagMillis != nil && r.LagOffsets != nil:
		lag := time.Duration(*r.LagMillis) * time.Millisecond
		return fmt.Sprintf(", %s: %s and %s behind", r.Reason, lag, topicplan.Counted(*r.LagOffsets, "record"))
	case r.LagOffsets != nil:
		return fmt.Sprintf(", %s: %s behind", r.Reason, topicplan.Counted(*r.LagOffsets, "record"))
	default:
		return ", " + r.Reason
	}
}

func conditionStatus(s *hwv1alpha1.PartitionStatus, conditionType string) metav1.ConditionStatus {
	for _, condition := range s.Conditions {
		if condition.Type == conditionType {
			return condition.Status
		}
	}
	return metav1.ConditionUnknown
}
