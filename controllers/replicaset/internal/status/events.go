//go:build ignore

package replicaset

import (
	"fmt"
	"slices"

	"k8s.io/utils/ptr"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/pkg/nodefact"
)

// events are the differences between two statuses that people want to hear of.
// offline is what nodes tell of their directories, for the messages, metadata what they tell of their installs.
func events(before, after *hwv1alpha1.ReplicaSetStatus, offline map[int32]nodefact.Fact, metadata map[int32]cluster.NodeMetadata) []report.Event {
	// Positions move with every change of a node, so the one before tells one time from another.
	at := "first"
	if before.AsOf != nil {
		at = fmt.Sprintf("%d/%d", before.AsOf.Epoch, before.AsOf.Offset)
	}
	return slices.Concat(quorumEvents(before.Quorum, after.Quorum), voterEvents(before.Quorum, after.Quorum, at), nodeEvents(before, after, at), logDirEvents(before, after, offline, at),
		installEvents(before, after, metadata))
}

func quorumEvents(before, after *hwv1alpha1.QuorumStatus) []report.Event {
	if after == nil || before != nil && before.LeaderID == after.LeaderID {
		return nil
	}
	key := fmt.Sprintf("%d/%d", after.Epoch, after.LeaderID)
	if after.LeaderID < 0 {
		return []report.Event{{
			Reason: hwv1alpha1.EventQuorumLeaderLost, Warning: true, Key: key,
			Message: "the metadata quorum has no leader, so metadata cannot change; writes continue on partitions whose leader and ISR are available",
		}}
	}
	message := fmt.Sprintf("voter %d is the quorum leader in epoch %d", after.LeaderID, after.Epoch)
	if before != nil && before.LeaderID >= 0 {
		message += fmt.Sprintf(", replacing voter %d", before.LeaderID)
	}
	return []report.Event{{Reason: hwv1alpha1.EventQuorumLeaderChanged, Message: message, Key: key}}
}

// voterEvents tell of voters that came and went. The first voter set is no change.
func voterEvents(before, after *hwv1alpha1.QuorumStatus, at string) []report.Event {
	if before == nil || after == nil || len(before.Voters) == 0 {
		return nil
	}
	var all []report.Event
	for _, id := range after.Voters {
		if !slices.Contains(before.Voters, id) {
			all = append(all, report.Event{
				Reason: hwv1alpha1.EventVoterAdded, Key: fmt.Sprintf("%d/%s", id, at),
				Message: fmt.Sprintf("added voter %d to the metadata quorum; current voters: %s", id, listIDs(after.Voters)),
			})
		}
	}
	for _, id := range before.Voters {
		if !slices.Contains(after.Voters, id) {
			all = append(all, report.Event{
				Reason: hwv1alpha1.EventVoterRemoved, Key: fmt.Sprintf("%d/%s", id, at),
				Message: fmt.Sprintf("removed voter %d from the metadata quorum; current voters: %s", id, listIDs(after.Voters)),
			})
		}
	}
	return all
}

// nodeEvents tell of nodes that were fenced or unfenced.
func nodeEvents(before, after *hwv1alpha1.ReplicaSetStatus, at string) []report.Event {
	states := map[int32]hwv1alpha1.NodeState{}
	for _, node := range before.Nodes {
		states[node.ID] = node.State
	}
	var all []report.Event
	for _, node := range after.Nodes {
		was := states[node.ID]
		if was == node.State {
			continue
		}
		key := fmt.Sprintf("%d/%s", node.ID, at)
		switch {
		case node.State == hwv1alpha1.NodeFenced && (was == hwv1alpha1.NodeUnfenced || was == hwv1alpha1.NodeShuttingDown):
			why := "it stopped or missed its heartbeats"
			if node.LogDir == hwv1alpha1.LogDirOffline {
				why = "its data directory is offline"
			}
			all = append(all, report.Event{
				Reason: hwv1alpha1.EventNodeFenced, Warning: was == hwv1alpha1.NodeUnfenced, Key: key,
				Message: fmt.Sprintf("node %d (pod %s) is fenced: %s", node.ID, node.Pod, why),
			})
		case node.State == hwv1alpha1.NodeUnfenced:
			all = append(all, report.Event{
				Reason: hwv1alpha1.EventNodeUnfenced, Key: key,
				Message: fmt.Sprintf("node %d (pod %s) is unfenced", node.ID, node.Pod),
			})
		}
	}
	return all
}

// operationEvents reports the start and end of rolling updates, broker removals and rebalances. Keys come from the
// stored object, so that a reconciliation that repeats this one emits the same events.
func operationEvents(f facts, after *hwv1alpha1.ReplicaSetStatus) (all []report.Event) {
	before := &f.rs.Status
	add := func(reason, key, format string, args ...any) {
		all = append(all, report.Event{Reason: reason, Key: fmt.Sprintf("%d/%s", f.rs.Generation, key), Message: fmt.Sprintf(format, args...)})
	}
	switch {
	case before.Rollout == nil && after.Rollout != nil:
		add(hwv1alpha1.EventRollStarted, "", "started a rolling update of nodes %s", listIDs(f.outdated))
	case before.Rollout != nil && after.Rollout == nil && !f.ops.hibernating:
		add(hwv1alpha1.EventRollCompleted, "", "completed the rolling update after %s", f.now.Sub(before.Rollout.StartedAt.Time))
	}
	for _, node := range before.Nodes {
		if _, stays := f.node(node.ID); node.Removing && !stays && !f.clusterID.IsZero() {
			add(hwv1alpha1.EventBrokerRemoved, node.Pod, "removed broker %d", node.ID)
		}
	}
	was, is := ptr.Deref(before.Rebalance, hwv1alpha1.RebalanceStatus{}), ptr.Deref(after.Rebalance, hwv1alpha1.RebalanceStatus{})
	switch {
	case was.StartedAt == nil && is.StartedAt != nil:
		add(hwv1alpha1.EventRebalanceStarted, "", "started rebalancing across %d brokers", f.rs.Spec.Replicas)
	case was.Brokers == is.Brokers && was.LastRequest.Equal(is.LastRequest):
	case was.StartedAt != nil && is.StartedAt == nil:
		add(hwv1alpha1.EventRebalanceCompleted, "", "completed the rebalance after %s", f.now.Sub(was.StartedAt.Time))
	case !was.LastRequest.Equal(is.LastRequest):
		add(hwv1alpha1.EventRebalanceCompleted, "", "the requested rebalance found no replica to move")
	}
	return all
}
