//go:build ignore

package replicaset

import (
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
)

// maxRackLength is the schema's limit. The API server would reject the whole status for a longer rack.
const maxRackLength = 255

// status is a pure function of the facts and of the status before, of which it keeps what is not known now: after a
// start of the operator nothing of the cluster is told before its metadata has been read.
func status(f facts) hwv1alpha1.ReplicaSetStatus {
	before := &f.rs.Status
	next := hwv1alpha1.ReplicaSetStatus{
		ObservedGeneration: f.rs.Generation,
		Selector:           specs.DataNodesSelector(f.rs),
		Listeners:          listenerStatuses(f),
		TLS:                tlsStatus(f),
		Nodes:              nodeStatuses(f),
		Quorum:             quorumStatus(f),
		Partitions:         before.Partitions,
		AsOf:               before.AsOf,
		Disruptions:        f.ops.disruptions,
		Rollout:            f.ops.rollout,
		Rebalance:          f.ops.rebalance,
	}
	if !f.clusterID.IsZero() {
		next.ClusterID = f.clusterID.String()
	}
	for _, node := range f.nodes {
		if node.Role.HoldsData() && f.found.pods[node.ID] != nil {
			next.Replicas++
		}
	}
	if f.state.Image != nil {
		counts := count(f.state.Image, f.managed, specs.MinInSyncReplicas(f.rs))
		next.Partitions = &counts
	}
	previous := before.Conditions
	if !f.hibernated() {
		previous = afterHibernation(previous)
	}
	conditions := report.NewConditions(hwv1alpha1.KindReplicaSet, f.rs.Generation, previous, f.now)
	setQuorumAvailable(conditions, f, next.Nodes)
	setReplicasAvailable(conditions, f, next.Nodes)
	setPartitionsInSync(conditions, f, next.Partitions)
	next.Progress = setProgressing(conditions, f, next.Nodes)
	setSnapshotInstalling(conditions, f, next.Nodes)
	setBalanced(conditions, f)
	setSecured(conditions, f)
	setCertificatesValid(conditions, f)
	setReady(conditions, f)
	if f.hibernated() {
		setHibernated(conditions)
		next.Progress = hwv1alpha1.ReasonHibernated
	}
	conditions.SummarizeReplicaSet()
	next.Conditions = conditions.Done()
	return next
}

func nodeStatuses(f facts) []hwv1alpha1.NodeStatus {
	before := map[int32]hwv1alpha1.NodeStatus{}
	for _, node := range f.rs.Status.Nodes {
		before[node.ID] = node
	}
	var all []hwv1alpha1.NodeStatus
	for _, node := range f.nodes {
		s := hwv1alpha1.NodeStatus{
			ID: node.ID, Pod: specs.PodName(f.rs, node.ID), Role: node.Role, PodReady: isReady(f.found.pods[node.ID]),
			DirectoryID: before[node.ID].DirectoryID, Formatted: before[node.ID].Formatted,
		}
		if c, has := f.found.claims[node.ID]; has {
			s.DirectoryID, s.Formatted = c.DirectoryID.String(), c.Formatted
		}
		if node.Role.HoldsData() {
			s.State = nodeState(f.state, node.ID, before[node.ID].State)
			s.Rack, s.Removing = before[node.ID].Rack, slices.Contains(f.ops.removing, node.ID)
			if rack := rackOf(f.state.Image, node.ID); f.state.Image != nil && len(rack) <= maxRackLength {
				s.Rack = rack
			}
			setRunningDefaults(&s, f, before[node.ID])
		}
		setLogDir(&s, f, before[node.ID])
		setMetadata(&s, f.metadata[node.ID], before[node.ID])
		all = append(all, s)
	}
	return all
}

func nodeState(state cluster.State, id int32, before hwv1alpha1.NodeState) hwv1alpha1.NodeState {
	if state.Image == nil {
		return before
	}
	broker, found := state.Image.Broker(ident.NodeID(id))
	switch {
	case !found:
		return hwv1alpha1.NodeUnregistered
	case broker.Fenced:
		return hwv1alpha1.NodeFenced
	case broker.InControlledShutdown:
		return hwv1alpha1.NodeShuttingDown
	default:
		return hwv1alpha1.NodeUnfenced
	}
}

func quorumStatus(f facts) *hwv1alpha1.QuorumStatus {
	if f.state.Reach != cluster.Following && (f.state.Reach != cluster.NoLeader || f.rs.Status.Quorum == nil) {
		return f.rs.Status.Quorum
	}
	quorum := &hwv1alpha1.QuorumStatus{LeaderID: int32(f.state.Leader), Epoch: int32(f.state.Epoch)}
	if f.state.Reach == cluster.NoLeader {
		quorum.LeaderID = int32(ident.NoNode)
	}
	if before := f.rs.Status.Quorum; before != nil {
		quorum.Epoch = max(quorum.Epoch, before.Epoch)
	}
	voters := knownVoters(f.rs, f.state)
	for _, node := range f.nodes {
		switch {
		case !node.Role.Votes():
		case len(voters) > 0 && !slices.Contains(voters, node.ID):
			quorum.Observers = append(quorum.Observers, node.ID)
		case len(voters) == 0:
			quorum.Voters = append(quorum.Voters, node.ID)
		}
	}
	quorum.Voters = append(quorum.Voters, voters...)
	return quorum
}

func setQuorumAvailable(c *report.Conditions, f facts, nodes []hwv1alpha1.NodeStatus) {
	const condition = hwv1alpha1.ReplicaSetQuorumAvailable
	disks := offlineText(nodes, false)
	if disks != "" {
		disks = "; " + disks
	}
	switch f.state.Reach {
	case cluster.Following:
		var notReady []string
		for _, node := range f.nodes {
			if node.Role.Votes() && !isReady(f.found.pods[node.ID]) {
				notReady = append(notReady, specs.PodName(f.rs, node.ID))
			}
		}
		if len(notReady) > 0 {
			c.Set(condition, metav1.ConditionTrue, hwv1alpha1.ReasonVotersUnavailable,
				fmt.Sprintf("voter %d is the quorum leader; voter pods not ready: %s", f.state.Leader, strings.Join(notReady, ", "))+disks)
			return
		}
		c.Set(condition, metav1.ConditionTrue, hwv1alpha1.ReasonLeaderElected, fmt.Sprintf("voter %d is the quorum leader", f.state.Leader))
	case cluster.NoLeader:
		if f.rs.Status.Quorum == nil {
			c.Set(condition, metav1.ConditionUnknown, hwv1alpha1.ReasonStarting, "the voters have not elected a first leader yet")
			return
		}
		c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonNoLeader,
			"the quorum has no leader: metadata cannot change until a majority of the voters are running and connected"+disks)
	case cluster.Disconnected:
		tried := strings.Join(f.state.Tried, ", ")
		if f.rs.Status.Quorum == nil {
			c.Set(condition, metav1.ConditionUnknown, hwv1alpha1.ReasonStarting, "no voter has responded yet; tried "+tried)
			return
		}
		c.Set(condition, metav1.ConditionUnknown, hwv1alpha1.ReasonObserverDisconnected, "the operator cannot reach any voter; tried "+tried)
	case cluster.Starting:
		if !c.Keep(condition) {
			c.Set(condition, metav1.ConditionUnknown, hwv1alpha1.ReasonStarting, "the operator has not contacted a voter yet")
		}
	}
}

func setReplicasAvailable(c *report.Conditions, f facts, nodes []hwv1alpha1.NodeStatus) {
	const condition = hwv1alpha1.ReplicaSetReplicasAvailable
	if f.state.Image == nil {
		if !c.Keep(condition) {
			c.Set(condition, metav1.ConditionUnknown, hwv1alpha1.ReasonStarting, "the metadata has not been read yet")
		}
		return
	}
	var unregistered, down []string
	total := 0
	for _, node := range nodes {
		if !node.Role.HoldsData() || node.Removing && node.State != hwv1alpha1.NodeUnfenced {
			continue
		}
		total++
		switch node.State {
		case hwv1alpha1.NodeUnfenced:
		case hwv1alpha1.NodeUnregistered, "":
			if node.LogDir != hwv1alpha1.LogDirOffline {
				unregistered = append(unregistered, node.Pod)
			}
		default:
			if node.LogDir != hwv1alpha1.LogDirOffline {
				why := string(node.State)
				if node.SnapshotInstall != nil {
					why += ", installing a metadata snapshot"
				}
				down = append(down, fmt.Sprintf("%s (%s)", node.Pod, why))
			}
		}
	}
	offline := offlineText(nodes, true)
	switch {
	case offline != "":
		if down = append(down, unregistered...); len(down) > 0 {
			offline += "; other unavailable brokers: " + strings.Join(down, ", ")
		}
		c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonLogDirOffline, offline)
	case len(down) > 0:
		c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonNodesFenced, "unavailable brokers: "+strings.Join(append(down, unregistered...), ", "))
	case len(unregistered) > 0:
		c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonNodesUnregistered, "brokers not registered yet: "+strings.Join(unregistered, ", "))
	default:
		c.Set(condition, metav1.ConditionTrue, hwv1alpha1.ReasonAllUnfenced, fmt.Sprintf("all %d brokers are available", total))
	}
}

func setPartitionsInSync(c *report.Conditions, f facts, counts *hwv1alpha1.PartitionCounts) {
	const condition = hwv1alpha1.ReplicaSetPartitionsInSync
	if f.state.Image == nil || counts == nil {
		if !c.Keep(condition) {
			c.Set(condition, metav1.ConditionUnknown, hwv1alpha1.ReasonStarting, "the metadata has not been read yet")
		}
		return
	}
	text := fmt.Sprintf("partitions: %d in total, %d with replicas out of sync, %d below minInSyncReplicas, %d without a leader",
		counts.Total, counts.UnderReplicated, counts.UnderMinISR, counts.Offline)
	if counts.Damaged > 0 {
		text += fmt.Sprintf(", %d with a corrupt replica", counts.Damaged)
	}
	switch {
	case counts.Offline > 0:
		c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonOffline, text)
	case counts.UnderMinISR > 0:
		c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonUnderMinISR, text)
	case counts.UnderReplicated > 0:
		c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonUnderReplicated, text)
	default:
		c.Set(condition, metav1.ConditionTrue, hwv1alpha1.ReasonAllInSync, fmt.Sprintf("all replicas of %d partitions are in sync", counts.Total))
	}
}

// setReady sums up; it is set last.
func setReady(c *report.Conditions, f facts) {
	const condition = hwv1alpha1.ReplicaSetReady
	quorum, replicas := c.Get(hwv1alpha1.ReplicaSetQuorumAvailable), c.Get(hwv1alpha1.ReplicaSetReplicasAvailable)
	reason, message, has := f.problems.first()
	rejected := f.problems.rejectionText(write.blocksService)
	switch {
	case rejected != "" && (!has || reason == hwv1alpha1.ReasonStarting):
		c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonResourceRejected, rejected)
	case has:
		c.Set(condition, metav1.ConditionFalse, reason, message)
	case quorum.Reason == hwv1alpha1.ReasonStarting || replicas.Reason == hwv1alpha1.ReasonStarting:
		c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonStarting, quorum.Message+"; "+replicas.Message)
	case quorum.Status == metav1.ConditionFalse:
		c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonQuorumUnavailable, quorum.Message)
	case quorum.Status == metav1.ConditionUnknown:
		c.Set(condition, metav1.ConditionUnknown, hwv1alpha1.ReasonMetadataUnavailable, quorum.Message)
	case replicas.Status != metav1.ConditionTrue:
		c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonReplicasUnavailable, replicas.Message)
	default:
		c.Set(condition, metav1.ConditionTrue, hwv1alpha1.ReasonAllServing, "the metadata quorum and all brokers are available")
	}
}

func dataNodes(nodes []specs.Node) int {
	n := 0
	for _, node := range nodes {
		if node.Role.HoldsData() {
			n++
		}
	}
	return n
}

func listIDs(ids []int32) string {
	var texts []string
	for _, id := range slices.Sorted(slices.Values(ids)) {
		texts = append(texts, fmt.Sprint(id))
	}
	return strings.Join(texts, ", ")
}
