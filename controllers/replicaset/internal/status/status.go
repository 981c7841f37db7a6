package status

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/brokerconfigs"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/features"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/listeners"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/tiering"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/tls"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/volumes"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/voters"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
)

// Input is everything that the status and its events depend on: the Snapshot and the results of the steps. The result of
// a step that did not run is zero, except for Operations.
type Input struct {
	observed.Snapshot
	Notes     findings.Log
	Addresses listeners.Addresses
	Routes    listeners.RouteProblems
	Probes    listeners.ProbeProblems
	// HeldRoutes is that of access.Plan.
	HeldRoutes []int32
	TLS        tls.State
	Tiering    tiering.Result
	Growth     volumes.Growth
	Voters     voters.Step
	Releases   features.Releases
	// Guarded is nil if the settings were not compared.
	Guarded *hwv1alpha1.GuardedStatus
	// Tenants is the next status.tenants, if the cluster ID is known.
	Tenants []hwv1alpha1.TenantStatus
	// Hibernating is true while spec.hibernate is in force.
	Hibernating bool
	// Outdated lists the nodes whose pods do not match the spec.
	Outdated []int32
	// Imbalance describes an uneven placement, and is empty for an even one.
	Imbalance  string
	Operations Operations
}

// Operations is the state that restarts, scale-downs and rebalances keep in the status. If they did not run, the caller
// must pass StoredOperations, or they lose their progress.
type Operations struct {
	Disruptions []hwv1alpha1.Disruption
	Rollout     *hwv1alpha1.RolloutStatus
	Rebalance   *hwv1alpha1.RebalanceStatus
	// Removing lists the brokers that a scale-down has started to empty.
	Removing []int32
}

// StoredOperations returns a copy of the Operations in the stored status.
func StoredOperations(snap observed.Snapshot) Operations {
	stored := snap.RS.Status.DeepCopy()
	return Operations{Disruptions: stored.Disruptions, Rollout: stored.Rollout, Rebalance: stored.Rebalance, Removing: snap.Removing()}
}

// Compute returns the next status. It is pure, and computing it again from its own result changes nothing. A value that
// is not known now, such as before a restarted operator has read the metadata, keeps its stored value.
func Compute(in Input) hwv1alpha1.ReplicaSetStatus {
	before := &in.RS.Status
	next := hwv1alpha1.ReplicaSetStatus{
		ObservedGeneration: in.RS.Generation,
		ClientAccess:       in.RS.Spec.ClientAccess,
		Selector:           specs.DataNodesSelector(in.RS),
		Listeners:          listeners.Statuses(in.Snapshot, in.Addresses),
		TLS:                in.TLS.Status(in.RS.Status.TLS),
		Nodes:              nodesOf(in),
		Quorum:             quorumStatus(in),
		Partitions:         before.Partitions,
		Format:             features.Format(in.Snapshot, in.Releases),
		Transactions:       in.Transactions(),
		Queues:             new(in.Queues()),
		ACLHostRanges:      in.ACLHostRanges(),
		Config:             brokerconfigs.Status(in.Snapshot),
		Guarded:            cmp.Or(in.Guarded, before.Guarded),
		Tenants:            before.Tenants,
		Bucket:             in.Tiering.Bucket,
		Backup:             in.Tiering.Backup,
		Restore:            in.Tiering.Restore,
		RestorePoints:      in.Tiering.Points,
		AsOf:               before.AsOf,
		Disruptions:        in.Operations.Disruptions,
		Rollout:            in.Operations.Rollout,
		Rebalance:          in.Operations.Rebalance,
		Volumes:            volumes.Status(in.Snapshot),
	}
	next.Version = setVersions(next.Nodes, in)
	listeners.MarkHeld(in.RS, next.Listeners, in.HeldRoutes)
	in.Routes.AddTo(in.Snapshot, next.Listeners)
	in.Probes.AddTo(next.Listeners)
	if !in.ClusterID.IsZero() {
		next.ClusterID, next.Tenants = in.ClusterID.String(), in.Tenants
	}
	for _, node := range in.Nodes {
		if node.Role.HoldsData() && in.Pods[node.ID] != nil {
			next.Replicas++
		}
	}
	if in.State.Image != nil {
		counts := count(in.State.Image, in.Managed, specs.MinInSyncReplicas(in.RS))
		next.Partitions = &counts
	}
	previous := before.Conditions
	if !in.hibernated() {
		previous = afterHibernation(previous)
	}
	conditions := report.NewConditions(hwv1alpha1.KindReplicaSet, in.RS.Generation, previous, in.Timestamp())
	setQuorumAvailable(conditions, in, next.Nodes)
	setReplicasAvailable(conditions, in, next.Nodes, next.Listeners)
	setPartitionsInSync(conditions, in, next.Partitions)
	next.Progress = setProgressing(conditions, in, next.Nodes)
	setSnapshotInstalling(conditions, in, next.Nodes)
	setBalanced(conditions, in)
	setSecured(conditions, in)
	setCertificatesValid(conditions, in)
	in.Tiering.SetConditions(conditions, in.hibernated())
	setReady(conditions, in)
	if in.hibernated() {
		setHibernated(conditions)
		next.Progress = hwv1alpha1.ReasonHibernated
	}
	tolerate(conditions, in, next.Partitions)
	conditions.SummarizeReplicaSet()
	next.Conditions = conditions.Done()
	return next
}

func nodesOf(in Input) []hwv1alpha1.NodeStatus {
	nodes := observed.NodeStatuses(in.Snapshot)
	for i, node := range nodes {
		nodes[i].Removing = node.Role.HoldsData() && slices.Contains(in.Operations.Removing, node.ID)
	}
	return nodes
}

func quorumStatus(in Input) *hwv1alpha1.QuorumStatus {
	if in.State.Reach != cluster.Following && (in.State.Reach != cluster.NoLeader || in.RS.Status.Quorum == nil) {
		return in.RS.Status.Quorum
	}
	quorum := &hwv1alpha1.QuorumStatus{LeaderID: int32(in.State.Leader), Epoch: int32(in.State.Epoch)}
	if in.State.Reach == cluster.NoLeader {
		quorum.LeaderID = int32(ident.NoNode)
	}
	if before := in.RS.Status.Quorum; before != nil {
		quorum.Epoch = max(quorum.Epoch, before.Epoch)
	}
	voters := observed.KnownVoters(in.RS, in.State)
	for _, node := range in.Nodes {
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

func setQuorumAvailable(c *report.Conditions, in Input, nodes []hwv1alpha1.NodeStatus) {
	const condition = hwv1alpha1.ReplicaSetQuorumAvailable
	disks := offlineText(nodes, false)
	if disks != "" {
		disks = "; " + disks
	}
	switch in.State.Reach {
	case cluster.Following:
		var notReady []string
		for _, node := range in.Nodes {
			if node.Role.Votes() && !observed.IsReady(in.Pods[node.ID]) {
				notReady = append(notReady, specs.PodName(in.RS, node.ID))
			}
		}
		if len(notReady) > 0 {
			c.Set(condition, metav1.ConditionTrue, hwv1alpha1.ReasonVotersUnavailable,
				fmt.Sprintf("voter %d is the quorum leader; voter pods not ready: %s", in.State.Leader, strings.Join(notReady, ", "))+disks)
			return
		}
		c.Set(condition, metav1.ConditionTrue, hwv1alpha1.ReasonLeaderElected, fmt.Sprintf("voter %d is the quorum leader", in.State.Leader))
	case cluster.NoLeader:
		if in.RS.Status.Quorum == nil {
			c.Set(condition, metav1.ConditionUnknown, hwv1alpha1.ReasonStarting, "the voters have not elected a first leader yet")
			return
		}
		c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonNoLeader,
			"the quorum has no leader: metadata cannot change until a majority of the voters are running and connected"+disks)
	case cluster.Disconnected:
		tried := strings.Join(in.State.Tried, ", ")
		if in.RS.Status.Quorum == nil {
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

func setReplicasAvailable(c *report.Conditions, in Input, nodes []hwv1alpha1.NodeStatus, served []hwv1alpha1.ListenerStatus) {
	const condition = hwv1alpha1.ReplicaSetReplicasAvailable
	if in.State.Image == nil {
		if !c.Keep(condition) {
			c.Set(condition, metav1.ConditionUnknown, hwv1alpha1.ReasonStarting, "the metadata has not been read yet")
		}
		return
	}
	var unregistered, down, gated []string
	total := 0
	for _, node := range nodes {
		if !node.Role.HoldsData() || node.Removing && node.State != hwv1alpha1.NodeUnfenced {
			continue
		}
		total++
		switch node.State {
		case hwv1alpha1.NodeUnfenced:
			if gate := observed.UnmetGate(in.Pods[node.ID]); gate != "" {
				gated = append(gated, fmt.Sprintf("%s (%s)", node.Pod, gate))
			}
		case hwv1alpha1.NodeUnregistered, "":
			if node.LogDir != hwv1alpha1.LogDirOffline {
				unregistered = append(unregistered, node.Pod)
			}
		default:
			if node.LogDir != hwv1alpha1.LogDirOffline {
				why := string(node.State)
				if work := observed.StartupWork(node); work != "" {
					why += ", " + work
				}
				down = append(down, fmt.Sprintf("%s (%s)", node.Pod, why))
			}
		}
	}
	offline := offlineText(nodes, true)
	unreachable := listeners.UnreachableLeaders(in.Snapshot, served)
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
	case len(gated) > 0:
		c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonReadinessGateUnmet, "brokers waiting for a readiness gate: "+strings.Join(gated, ", "))
	case len(unreachable) > 0:
		c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonLeadersUnreachable,
			"some clients cannot reach every leader: "+strings.Join(unreachable, "; "))
	default:
		c.Set(condition, metav1.ConditionTrue, hwv1alpha1.ReasonAllUnfenced, fmt.Sprintf("all %d brokers are available", total))
	}
}

func setPartitionsInSync(c *report.Conditions, in Input, counts *hwv1alpha1.PartitionCounts) {
	const condition = hwv1alpha1.ReplicaSetPartitionsInSync
	if in.State.Image == nil || counts == nil {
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

// setReady summarizes the other conditions, so it must follow them.
func setReady(c *report.Conditions, in Input) {
	const condition = hwv1alpha1.ReplicaSetReady
	quorum, replicas := c.Get(hwv1alpha1.ReplicaSetQuorumAvailable), c.Get(hwv1alpha1.ReplicaSetReplicasAvailable)
	reason, message, has := in.Notes.FirstProblem()
	rejected := in.Notes.RejectionText(findings.Write.BlocksService)
	bucketReason, bucketMessage := in.Tiering.NotReady()
	switch {
	case rejected != "" && (!has || reason == hwv1alpha1.ReasonStarting):
		c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonResourceRejected, rejected)
	case has:
		c.Set(condition, metav1.ConditionFalse, reason, message)
	case bucketReason == hwv1alpha1.ReasonForeignBucket:
		c.Set(condition, metav1.ConditionFalse, bucketReason, bucketMessage)
	case quorum.Reason == hwv1alpha1.ReasonStarting || replicas.Reason == hwv1alpha1.ReasonStarting:
		c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonStarting, quorum.Message+"; "+replicas.Message)
	case quorum.Status == metav1.ConditionFalse:
		c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonQuorumUnavailable, quorum.Message)
	case quorum.Status == metav1.ConditionUnknown:
		c.Set(condition, metav1.ConditionUnknown, hwv1alpha1.ReasonMetadataUnavailable, quorum.Message)
	case replicas.Status != metav1.ConditionTrue:
		c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonReplicasUnavailable, replicas.Message)
	case bucketReason != "":
		c.Set(condition, metav1.ConditionFalse, bucketReason, bucketMessage)
	default:
		c.Set(condition, metav1.ConditionTrue, hwv1alpha1.ReasonAllServing, "the metadata quorum and all brokers are available")
	}
}

func setBalanced(c *report.Conditions, in Input) {
	const condition = hwv1alpha1.ReplicaSetBalanced
	load := ptr.Deref(in.Operations.Rebalance, hwv1alpha1.RebalanceStatus{})
	overloaded := load.Overload != nil && load.TrafficUnknown == ""
	unmovable := overloaded && load.Overload.Reason == hwv1alpha1.ReasonNoMoveHelps
	switch {
	case in.State.Image == nil:
		if !c.Keep(condition) {
			c.Set(condition, metav1.ConditionUnknown, hwv1alpha1.ReasonStarting, "the metadata has not been read yet")
		}
	case unmovable && in.Imbalance == "": // False promises that a rebalance is worthwhile.
		c.Set(condition, metav1.ConditionTrue, hwv1alpha1.ReasonNoMoveHelps, overloadText(in.RS, load.Overload))
	case overloaded && !unmovable:
		message := overloadText(in.RS, load.Overload)
		if in.Imbalance != "" {
			message += "; also, " + in.Imbalance
		}
		c.Set(condition, metav1.ConditionFalse, overloadReason(load.Overload), message)
	case in.Imbalance == "" && load.TrafficUnknown != "":
		c.Set(condition, metav1.ConditionUnknown, hwv1alpha1.ReasonTrafficUnknown, load.TrafficUnknown)
	case in.Imbalance == "":
		c.Set(condition, metav1.ConditionTrue, hwv1alpha1.ReasonBalanced, "replicas and preferred leaders are spread evenly")
	default:
		c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonImbalanced, in.Imbalance+"; to rebalance, set spec.rebalance.requestedAt to the current time")
	}
}
