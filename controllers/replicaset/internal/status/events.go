package status

import (
	"fmt"
	"slices"

	"k8s.io/utils/ptr"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/tiering"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/tls"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/release"
)

// Events returns the events for the change from the stored status to next. Write them before the status: if the status
// is then not written, the next reconciliation derives the same events, whose keys prevent duplicates.
func Events(in Input, next *hwv1alpha1.ReplicaSetStatus) []report.Event {
	return slices.Concat(events(in, &in.RS.Status, next), operationEvents(in, next), stageEvents(in, next), probeEvents(in, next),
		tiering.Events(&in.RS.Status, next))
}

// events describes the differences between two statuses. in supplies the details.
func events(in Input, before, after *hwv1alpha1.ReplicaSetStatus) []report.Event {
	// Every change of a node advances the metadata position, so the previous position distinguishes repeated events.
	at := "first"
	if before.AsOf != nil {
		at = fmt.Sprintf("%d/%d", before.AsOf.Epoch, before.AsOf.Offset)
	}
	return slices.Concat(quorumEvents(before.Quorum, after.Quorum), voterEvents(before.Quorum, after.Quorum, at), nodeEvents(in, before, after, at),
		logDirEvents(before, after, in.Offline, at), installEvents(before, after, in.Metadata), transactionEvents(before.Transactions, after.Transactions, at),
		hostRangeEvents(before.ACLHostRanges, after.ACLHostRanges, at), queueEvents(before.Queues, after.Queues, at),
		exposureEvents(before, after))
}

// queueEvents reports a change of the feature level, except for the one that is part of creating a cluster.
func queueEvents(before, after *hwv1alpha1.QueuesStatus, at string) []report.Event {
	if before == nil || after == nil || before.Pending || before.Enabled == after.Enabled {
		return nil
	}
	message := "queues are disabled; share groups keep their positions"
	if after.Enabled {
		message = "queues are enabled, and releases without them cannot run this cluster"
	}
	return []report.Event{{Reason: hwv1alpha1.EventQueuesChanged, Key: at, Message: message}}
}

// transactionEvents reports a change of the feature level. The first level that the operator reads is not a change.
func transactionEvents(before, after *hwv1alpha1.TransactionsStatus, at string) []report.Event {
	if before == nil || after == nil || before.Version == after.Version {
		return nil
	}
	event := report.Event{
		Reason: hwv1alpha1.EventTransactionVersionChanged, Warning: after.Version < before.Version, Key: fmt.Sprintf("%d/%s", after.Version, at),
		Message: fmt.Sprintf("transaction.version changed from %d to %d", before.Version, after.Version),
	}
	switch {
	case before.Version == 0:
		event.Message += "; transactions are enabled, and releases without them can no longer run this cluster"
	case after.Version == 0 && after.Enabled:
		event.Message += "; releases without transactions can now join and would expose aborted records, so set spec.transactions.version to 2"
	}
	return []report.Event{event}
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

// voterEvents reports added and removed voters. The initial voter set is not a change.
func voterEvents(before, after *hwv1alpha1.QuorumStatus, at string) []report.Event {
	if before == nil || after == nil || len(before.Voters) == 0 {
		return nil
	}
	var all []report.Event
	for _, id := range after.Voters {
		if !slices.Contains(before.Voters, id) {
			all = append(all, report.Event{
				Reason: hwv1alpha1.EventVoterAdded, Key: fmt.Sprintf("%d/%s", id, at),
				Message: fmt.Sprintf("added voter %d to the metadata quorum; current voters: %s", id, findings.ListIDs(after.Voters)),
			})
		}
	}
	for _, id := range before.Voters {
		if !slices.Contains(after.Voters, id) {
			all = append(all, report.Event{
				Reason: hwv1alpha1.EventVoterRemoved, Key: fmt.Sprintf("%d/%s", id, at),
				Message: fmt.Sprintf("removed voter %d from the metadata quorum; current voters: %s", id, findings.ListIDs(after.Voters)),
			})
		}
	}
	return all
}

// nodeEvents reports nodes that were fenced or unfenced.
func nodeEvents(in Input, before, after *hwv1alpha1.ReplicaSetStatus, at string) []report.Event {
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
			why, planned := "it stopped or missed its heartbeats", was == hwv1alpha1.NodeShuttingDown || in.shutDown(node.ID)
			if node.LogDir == hwv1alpha1.LogDirOffline {
				why = "its data directory is offline"
			} else if planned {
				why = "it shut down"
			} else if node.Rack != "" {
				// A broker with a rack serves consumers as a follower. If it hangs, no other broker can redirect them.
				why += "; if its host hangs, consumers in rack " + node.Rack + " that read from it as a follower wait for their request timeout"
			}
			all = append(all, report.Event{
				Reason: hwv1alpha1.EventNodeFenced, Warning: !planned, Key: key,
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

// shutDown reports whether a fenced broker stopped on request.
func (in Input) shutDown(id int32) bool {
	broker, registered := in.State.Image.Broker(ident.NodeID(id))
	return registered && broker.InControlledShutdown
}

// operationEvents reports the start and end of rolling updates, broker removals and rebalances. Keys come from the
// stored object, so that a reconciliation that repeats this one emits the same events.
func operationEvents(in Input, after *hwv1alpha1.ReplicaSetStatus) (all []report.Event) {
	before := &in.RS.Status
	add := func(reason, key, format string, args ...any) {
		all = append(all, report.Event{Reason: reason, Key: fmt.Sprintf("%d/%s", in.RS.Generation, key), Message: fmt.Sprintf(format, args...)})
	}
	switch {
	case before.Rollout == nil && after.Rollout != nil:
		add(hwv1alpha1.EventRollStarted, "", "started a rolling update of nodes %s", findings.ListIDs(in.Outdated))
	case before.Rollout != nil && after.Rollout == nil && !in.Hibernating:
		add(hwv1alpha1.EventRollCompleted, "", "completed the rolling update after %s", in.Timestamp().Sub(before.Rollout.StartedAt.Time))
	}
	if was, is := before.FormatVersion(), after.FormatVersion(); was > 0 && is > was {
		add(hwv1alpha1.EventUpgradeFinalized, "", "finalized the upgrade to %s; the nodes can no longer be rolled back to an earlier release", release.Version(is))
	}
	for _, node := range before.Nodes {
		if _, stays := in.Node(node.ID); node.Removing && !stays && !in.ClusterID.IsZero() {
			add(hwv1alpha1.EventBrokerRemoved, node.Pod, "removed broker %d", node.ID)
		}
	}
	was, is := ptr.Deref(before.Rebalance, hwv1alpha1.RebalanceStatus{}), ptr.Deref(after.Rebalance, hwv1alpha1.RebalanceStatus{})
	// Overloads and automatic rebalances recur within a generation.
	if o := is.Overload; o != nil && (was.Overload == nil || was.Overload.Broker != o.Broker || was.Overload.Reason != o.Reason) {
		all = append(all, report.Event{Reason: hwv1alpha1.EventBrokerOverloaded, Warning: true, Key: in.RS.ResourceVersion, Message: overloadText(in.RS, o)})
	}
	switch {
	case was.StartedAt == nil && is.Relief != nil:
		add(hwv1alpha1.EventRebalanceStarted, in.RS.ResourceVersion, "started to relieve the busiest or fullest brokers")
	case was.StartedAt != nil && is.StartedAt == nil && was.Relief != nil && was.Relief.Generation == in.RS.Generation:
		add(hwv1alpha1.EventRebalanceCompleted, fmt.Sprint(was.StartedAt.Unix()), "completed the rebalance after %s", in.Timestamp().Sub(was.StartedAt.Time))
	case was.StartedAt == nil && is.StartedAt != nil:
		add(hwv1alpha1.EventRebalanceStarted, "", "started rebalancing across %d brokers", in.RS.Spec.Replicas)
	case was.Brokers == is.Brokers && was.LastRequest.Equal(is.LastRequest):
	case was.StartedAt != nil && is.StartedAt == nil:
		add(hwv1alpha1.EventRebalanceCompleted, "", "completed the rebalance after %s", in.Timestamp().Sub(was.StartedAt.Time))
	case !was.LastRequest.Equal(is.LastRequest):
		add(hwv1alpha1.EventRebalanceCompleted, "", "the requested rebalance found no replica to move")
	}
	return all
}

// stageEvents announces each step of a running cluster's migration.
func stageEvents(in Input, next *hwv1alpha1.ReplicaSetStatus) []report.Event {
	from, to := tls.StoredStage(in.RS.Status.TLS), tls.StoredStage(next.TLS)
	if from == to || in.RS.Status.Quorum == nil {
		return nil
	}
	return []report.Event{{
		Reason: hwv1alpha1.EventTLSStageChanged, Key: fmt.Sprint(in.RS.Generation, to),
		Message: fmt.Sprintf("new pods start in the TLS stage %s instead of %s", to, from),
	}}
}

// probeEvents reports each listener that has a new connectionProblem.
func probeEvents(in Input, next *hwv1alpha1.ReplicaSetStatus) (all []report.Event) {
	for _, s := range next.Listeners {
		known := func(was hwv1alpha1.ListenerStatus) bool { return was.Port == s.Port && was.ConnectionProblem != "" }
		if s.ConnectionProblem != "" && !slices.ContainsFunc(in.RS.Status.Listeners, known) {
			all = append(all, report.Event{
				Reason: hwv1alpha1.EventRouteUnreachable, Warning: true, Key: s.Name + "/" + in.RS.ResourceVersion,
				Message: fmt.Sprintf("listener %s: %s", s.Name, s.ConnectionProblem),
			})
		}
	}
	return all
}
