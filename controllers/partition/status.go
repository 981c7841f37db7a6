package partition

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// unavailableAfter is how long the quorum may be away before Partitions say so: an election takes a second or two and
// is nothing that thousands of objects should tell of.
const unavailableAfter = 15 * time.Second

const unavailableText = "the metadata quorum has no leader or is unreachable (see the ReplicaSet)"

// facts are all that a Partition's status is made from.
type facts struct {
	p       *hwv1alpha1.Partition
	family  family
	verdict verdict
	// refused is what the controller said to the last request, nil when it said nothing.
	refused error
	// unasked says that nobody knows what the controller would say now: it could not be asked, or did not answer.
	unasked bool
	// asked says that this pass asked for the partition and the controller took it.
	asked bool
	// foreign says that this pass asked for the topic and it was there already.
	foreign bool
	state   cluster.State
	// set is the ReplicaSet, or nil.
	set *resolved.ReplicaSet
	// clusterID is that of the ReplicaSet, empty when there is none.
	clusterID string
	// nodes is the node status of the ReplicaSet.
	nodes []hwv1alpha1.NodeStatus
	// restarting lists the brokers that are being restarted on purpose. Their exits from the ISR are not flapping.
	restarting []int32
	// disruptions are those in the ReplicaSet's status.
	disruptions []hwv1alpha1.Disruption
	// told is what nodes tell beside the metadata.
	told nodeFacts
	// flapping is when a replica counts as flapping.
	flapping FlappingRule
	// leftAfter is the partition epoch after which replicas left whose reason is still awaited, -1 for none.
	leftAfter     int32
	defaultMinISR int32
	defaultFlush  hwv1alpha1.FlushPolicy
	unavailable   bool
	// backedUp means that the ReplicaSet has a backup.
	backedUp bool
	// awaitsRecreation is the message of a Partition whose cluster has been replaced, until its Topic deletes it.
	awaitsRecreation string
	now              metav1.Time
	// owner is the Topic that has claimed the Kafka topic, or nil.
	owner *hwv1alpha1.Topic
	// denied is the verdict of admit.
	denied verdict
	// clusterSettled is report.Settled of the ReplicaSet.
	clusterSettled bool
}

// nodeFacts is cluster.FactBook.
type nodeFacts interface {
	// Shrink finds the leader's reason why a replica left.
	Shrink(partition ident.TopicPartition, replica ident.NodeID, after, until int32) (nodeapi.Fact, bool)
	// Exits finds all facts that tell of a replica that left.
	Exits(partition ident.TopicPartition, replica ident.NodeID, after, until int32) []nodeapi.Fact
	// LogDirOffline tells of a node that can't use its data directory.
	LogDirOffline(image *metadata.Image, node ident.NodeID) (nodeapi.Fact, bool)
	// Damage tells what of a replica is damaged.
	Damage(partition ident.TopicPartition, node ident.NodeID) (nodeapi.Fact, bool)
	// Compaction returns a broker's compaction problem with its replica.
	Compaction(partition ident.TopicPartition, node ident.NodeID) (nodeapi.CompactionProblem, bool)
	// RestoreCompaction keeps a problem from a status until its broker has responded.
	RestoreCompaction(node ident.NodeID, problem nodeapi.CompactionProblem)
	// Transaction returns the overdue transaction of a broker's replica.
	Transaction(partition ident.TopicPartition, node ident.NodeID) (nodeapi.OverdueTransaction, bool)
	// TransactionEnded reports whether the leader has confirmed the end of the transaction that begins at an offset.
	TransactionEnded(partition ident.TopicPartition, first ident.Offset) bool
	// Mirrored returns why a mirrored partition is not caught up.
	Mirrored(partition cluster.PartitionRef) (nodeapi.MirrorProblem, bool)
	// Tiering returns a node's last tiering report.
	Tiering(node ident.NodeID) cluster.NodeTiering
	// LeaderSlow tells of a node whose disk is too slow to lead.
	LeaderSlow(node ident.NodeID) (nodeapi.Fact, bool)
	// Copied tells how much a replica has that is being added.
	Copied(partition ident.TopicPartition, replica ident.NodeID) (percent int, known bool)
	// Deleted tells whether a node's copy is gone from its disk.
	Deleted(partition ident.TopicPartition, node ident.NodeID, lastEpoch int32, asOf ident.Offset) bool
	// LeaderlessReplica returns a broker's view of a replica that has no leader, or nil.
	LeaderlessReplica(partition ident.TopicPartition, partitionEpoch int32, broker *metadata.Broker) *nodeapi.Replica
}

// status is a pure function of the facts and of the status before, of which it keeps what is not known now.
func status(f facts) hwv1alpha1.PartitionStatus {
	before := &f.p.Status
	next := *before.DeepCopy()
	next.ObservedGeneration = f.p.Generation
	next.Topic = f.family.topic
	if intends(f.p) {
		next.Origin = hwv1alpha1.OriginCreated
	}
	conditions := report.NewConditions(hwv1alpha1.KindPartition, f.p.Generation, before.Conditions, f.now)
	if f.verdict.reason == hwv1alpha1.ReasonReplicaSetNotFound || f.otherCluster() {
		// A position in the log of a cluster that is gone. One of the same name that comes later counts from 0, and
		// would else seem to be older than what is told here.
		next.AsOf = nil
	}
	if f.clusterID != "" {
		next.ClusterID = f.clusterID
	}
	partition := f.committed()
	switch {
	case partition != nil:
		mirror(f, partition, &next)
		setISRConditions(conditions, next.Replicas, next.ISR, *next.MinInSyncReplicas)
		setIntact(conditions, next.Replicas, *next.Leader)
		setReassigning(conditions, f, partition)
	case f.state.Image != nil && before.TopicID == "":
		next.Origin = ""
		if f.verdict.accepted() && !f.foreign && standalone(f.p) {
			next.Origin = hwv1alpha1.OriginCreated // the intent; see intends
		}
		setAll(conditions, f)
	case f.family.vanished(f.p, f.state.Image):
		next.Leader, next.Assignment, next.ISR, next.Replicas = nil, nil, nil, nil
		next.ELR, next.LastKnownLeader, next.Candidates, next.Config = nil, nil, nil, nil
		next.Adding, next.Removing, next.PendingDeletion = nil, nil, nil
		setAll(conditions, f)
	default:
		setAll(conditions, f)
	}
	if f.p.Spec.Index == 0 && standalone(f.p) {
		next.ManagedConfigKeys = ManagedKeys(next.ManagedConfigKeys, next.Origin, before.TopicID == "" || before.ObservedGeneration != f.p.Generation)
	}
	if f.unavailable {
		doubtISR(conditions)
	}
	next.DeletionPolicy = hwv1alpha1.DeletionRetain
	if f.retainReason(&next) == "" {
		next.DeletionPolicy = hwv1alpha1.DeletionDelete
	}
	setCompacted(conditions, f, partition)
	setTransactionOverdue(conditions, f, partition)
	setCaughtUp(conditions, f, partition)
	setUploadsCurrent(conditions, f, partition)
	setAccepted(conditions, f, partition, &next)
	setReady(conditions, f, partition)
	report.StallDelay(conditions, nil)
	conditions.SummarizeAccepted(f.clusterSettled)
	next.Conditions = conditions.Done()
	return next
}

// otherCluster says that the status speaks of another cluster than the ReplicaSet now has: that was deleted and made
// again while nobody looked.
func (f facts) otherCluster() bool {
	told := f.p.Status.ClusterID
	return f.clusterID != "" && told != "" && told != f.clusterID
}

// committed is the partition that p speaks for, nil when there is none, it is not known, or p does not speak for it.
func (f facts) committed() *metadata.Partition {
	if f.state.Image == nil || f.family.vanished(f.p, f.state.Image) {
		return nil
	}
	if _, outbid := f.family.outbid[f.p.UID]; outbid || f.family.displaced(f.p) {
		return nil
	}
	return f.family.partition(f.p.Spec.Index)
}

// key is the committed partition, as nodes name it in what they tell.
func (f facts) key() ident.TopicPartition {
	return ident.TopicPartition{Topic: f.family.made.ID, Index: f.p.Spec.Index}
}

// mirror copies what is committed.
func mirror(f facts, partition *metadata.Partition, next *hwv1alpha1.PartitionStatus) {
	before := &f.p.Status
	leader, leaderEpoch := int32(partition.Leader), int32(partition.LeaderEpoch)
	next.Leader, next.LeaderEpoch, next.PartitionEpoch = &leader, &leaderEpoch, &partition.PartitionEpoch
	next.Assignment, next.ISR, next.ELR = toInts(partition.Replicas), toInts(partition.ISR), toInts(partition.ELR)
	next.LastKnownLeader = nil
	if len(partition.LastKnownELR) == 1 {
		last := int32(partition.LastKnownELR[0])
		next.LastKnownLeader = &last
	}
	next.Candidates = candidates(f, partition)
	next.Adding, next.Removing = toInts(partition.Adding), toInts(partition.Removing)
	next.PendingDeletion = pendingDeletions(f, partition)
	minISR := effectiveMinISR(f.state.Image, f.family.topic, f.defaultMinISR, partition)
	next.MinInSyncReplicas = &minISR
	next.Flush = runningFlush(f, partition)
	if before.TopicID == "" {
		next.TopicID = f.family.made.ID.String()
		next.Origin = origin(f)
	}
	reportConfig(f, next)
	next.OwnedPartitions = owned(f, next)
	next.Replicas = nil
	for _, id := range partition.Replicas {
		next.Replicas = append(next.Replicas, replicaStatus(f, partition, id))
	}
	countExits(f, partition, next)
}

// origin says who made a partition that is seen for the first time. It was made for p only when the intent was on
// record and the controller did not refuse it since. In doubt it was adopted: an adopted topic is never deleted.
func origin(f facts) hwv1alpha1.Origin {
	switch {
	case f.p.IsView():
		// An earlier release takes it for a standalone Partition, which must then reset and delete nothing.
		return hwv1alpha1.OriginAdopted
	case f.family.owns(f.p):
		return f.family.owner.Status.Origin
	case f.foreign:
		return hwv1alpha1.OriginAdopted
	case f.asked:
		return hwv1alpha1.OriginCreated
	}
	if intends(f.p) && !refusedLast(f.p) {
		return hwv1alpha1.OriginCreated
	}
	return hwv1alpha1.OriginAdopted
}

// refusedLast says that the controller had refused the last request when the status was written.
func refusedLast(p *hwv1alpha1.Partition) bool {
	c := meta.FindStatusCondition(p.Status.Conditions, hwv1alpha1.PartitionAccepted)
	return c != nil && c.Reason == hwv1alpha1.ReasonRefused
}

// refusedThis says the same of a request for what the spec says still.
func refusedThis(p *hwv1alpha1.Partition) bool {
	c := meta.FindStatusCondition(p.Status.Conditions, hwv1alpha1.PartitionAccepted)
	return refusedLast(p) && c.ObservedGeneration == p.Generation
}

// owned says of how many partitions the topic consists while each of them has, or had until it was deleted, a
// Partition that made it. It is kept when a sibling goes, so that the last one knows.
func owned(f facts, next *hwv1alpha1.PartitionStatus) *int32 {
	if !standalone(f.p) {
		return nil
	}
	n := f.family.count()
	if before := f.p.Status.OwnedPartitions; f.family.members.confirm(next.TopicID) || f.family.claims[0] == nil && before != nil && *before == n {
		return &n
	}
	whole := true
	for index := range n {
		claim := f.family.claims[index]
		switch {
		case claim == nil:
			whole = false
		case claim.UID == f.p.UID:
			if next.Origin != hwv1alpha1.OriginCreated {
				return nil
			}
		case claim.Status.TopicID != "" && claim.Status.Origin != hwv1alpha1.OriginCreated:
			return nil
		case claim.Status.TopicID == "":
			// origin will report Created for a sibling with the intent. Only index 0 can learn that the topic is another client's.
			whole = whole && index > 0 && intends(claim) && !refusedLast(claim)
		}
	}
	if before := f.p.Status.OwnedPartitions; whole || before != nil && *before == n {
		return &n
	}
	return nil
}

// setISRConditions derives InSync and MinISRSatisfied from what is mirrored.
func setISRConditions(c *report.Conditions, replicas []hwv1alpha1.ReplicaStatus, isr []int32, minISR int32) {
	reason := ""
	var out []string
	for _, replica := range replicas {
		if inSync(replica.State) || replica.State == hwv1alpha1.ReplicaAdding {
			continue // who is being added is not missed before it has come, as Kafka counts
		}
		why := replica.Reason
		if why == "" {
			why = hwv1alpha1.ReasonOutOfSync
		}
		out = append(out, fmt.Sprintf("broker %d (%s)", replica.ID, why))
		if reason == "" || rank(why) < rank(reason) {
			reason = why
		}
	}
	flapping := flappingText(replicas)
	if reason == "" {
		c.Set(hwv1alpha1.PartitionInSync, metav1.ConditionTrue, hwv1alpha1.ReasonAllInSync, fmt.Sprintf("replicas %s are in sync", list(isr))+flapping)
	} else {
		c.Set(hwv1alpha1.PartitionInSync, metav1.ConditionFalse, reason, "replicas out of sync: "+strings.Join(out, ", ")+flapping)
	}
	if len(isr) < int(minISR) {
		c.Set(hwv1alpha1.PartitionMinISRSatisfied, metav1.ConditionFalse, hwv1alpha1.ReasonNotEnoughInSync, fmt.Sprintf(
			"the ISR has %s (%s) and minInSyncReplicas is %d: writes with acks=all are rejected",
			counted(len(isr), "replica"), list(isr), minISR))
		return
	}
	c.Set(hwv1alpha1.PartitionMinISRSatisfied, metav1.ConditionTrue, hwv1alpha1.ReasonEnoughInSync,
		fmt.Sprintf("the ISR has %s and minInSyncReplicas is %d", counted(len(isr), "replica"), minISR))
}

// doubtISR withdraws the conditions that describe the ISR. Without a quorum, a failed replica stays in the ISR and blocks
// writes with acks=all, so the last known ISR says nothing about them.
func doubtISR(c *report.Conditions) {
	for _, condition := range []string{hwv1alpha1.PartitionInSync, hwv1alpha1.PartitionMinISRSatisfied} {
		if c.Get(condition).Status != metav1.ConditionUnknown {
			c.Set(condition, metav1.ConditionUnknown, hwv1alpha1.ReasonMetadataUnavailable, unavailableText)
		}
	}
}

// rank orders the reasons of replicas for the one that the condition shows.
func rank(reason string) int {
	return slices.Index([]string{
		hwv1alpha1.ReasonLogDirOffline, hwv1alpha1.ReasonReplicaDamaged, hwv1alpha1.ReasonLagTimeExceeded, hwv1alpha1.ReasonNodeFenced, hwv1alpha1.ReasonNodeShuttingDown, hwv1alpha1.ReasonOutOfSync,
	}, reason)
}

// setAll is for a partition that can't be mirrored: what was known stays, and what was not is said to be unknown.
func setAll(c *report.Conditions, f facts) {
	reason, message := hwv1alpha1.ReasonPending, "the partition does not exist yet"
	switch {
	case !f.verdict.accepted():
		reason, message = hwv1alpha1.ReasonNotAccepted, "the Partition is not accepted"
	case f.awaitsRecreation != "":
		message = f.awaitsRecreation
	case f.state.Image == nil:
		reason, message = hwv1alpha1.ReasonMetadataUnavailable, "the metadata has not been read yet"
	}
	for _, condition := range []string{hwv1alpha1.PartitionInSync, hwv1alpha1.PartitionMinISRSatisfied, hwv1alpha1.PartitionIntact, hwv1alpha1.PartitionReassigning} {
		// A spec that was never compared with metadata may ask for a move.
		outdated := condition == hwv1alpha1.PartitionReassigning && f.p.Status.ObservedGeneration != f.p.Generation
		if reason == hwv1alpha1.ReasonMetadataUnavailable && !outdated && c.Keep(condition) {
			continue
		}
		c.Set(condition, metav1.ConditionUnknown, reason, message)
	}
}

func setAccepted(c *report.Conditions, f facts, partition *metadata.Partition, next *hwv1alpha1.PartitionStatus) {
	const condition = hwv1alpha1.PartitionAccepted
	var text, held string
	if f.refused != nil {
		text = f.refused.Error()
	}
	configures := partition != nil && f.p.Spec.Index == 0 && standalone(f.p)
	if configures {
		held = f.family.heldText(next, f.state.Image)
		if f.awaitsConfirmation(next) {
			held = Sentences(held, UnconfirmedText("hwp", f.p.Namespace, f.p.Name, next.TopicID))
		}
	}
	switch {
	case !f.verdict.accepted():
		c.Set(condition, metav1.ConditionFalse, f.verdict.reason, f.verdict.message)
	case f.state.Image == nil:
		// An edited spec is not in force yet. Refused stays, because origin depends on it.
		if edited := f.p.Status.ObservedGeneration != f.p.Generation; edited && !refusedLast(f.p) || !c.Keep(condition) {
			c.Set(condition, metav1.ConditionUnknown, hwv1alpha1.ReasonMetadataUnavailable, f.state.UnreadText())
		}
	case f.refused != nil:
		c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonRefused, strings.TrimSuffix(text+". "+held, ". "))
	case partition == nil:
		c.Set(condition, metav1.ConditionUnknown, hwv1alpha1.ReasonPending, "the partition is being created")
	case f.unasked && refusedThis(f.p) && c.Keep(condition):
		// It is not known to be otherwise.
	case configures && f.family.configChange(next, f.state.Image) != nil:
		c.Set(condition, metav1.ConditionUnknown, hwv1alpha1.ReasonPending, "the topic config change is not committed yet")
	case held != "":
		c.Set(condition, metav1.ConditionTrue, hwv1alpha1.ReasonOmissionHeld, held)
	default:
		c.Set(condition, metav1.ConditionTrue, hwv1alpha1.ReasonAccepted, "")
	}
}

// awaited says whom a partition without a leader waits for: somebody at night must know which node to bring back.
func awaited(partition *metadata.Partition) string {
	whole := slices.DeleteFunc(slices.Clone(partition.ELR), func(id ident.NodeID) bool { return isDamaged(partition, id) })
	switch {
	case len(partition.ISR) > 0:
		return fmt.Sprintf("none of the last in-sync replicas (%s) is available", list(partition.ISR))
	case len(whole) == 1:
		return fmt.Sprintf("ISR is empty; broker %s becomes leader without data loss when it returns", list(whole))
	case len(whole) > 1:
		return fmt.Sprintf("ISR is empty; the first of brokers %s to return becomes leader without data loss", list(whole))
	case len(partition.ELR) > 0:
		return fmt.Sprintf("ISR is empty and all eligible leader replicas (%s) have corrupt records; the first to return becomes leader and serves its intact records", list(partition.ELR))
	case len(partition.LastKnownELR) > 0:
		return fmt.Sprintf("ISR and ELR are empty; the previous leader, broker %s, is elected when it returns, unless another replica has a longer log, and records may be lost", list(partition.LastKnownELR))
	}
	return "ISR and ELR are empty and the previous leader is unknown: only an unclean election can elect a leader, and it permanently loses the acknowledged records that the new leader lacks"
}

// setReady is set last: it sums up.
func setReady(c *report.Conditions, f facts, partition *metadata.Partition) {
	const condition = hwv1alpha1.PartitionReady
	accepted := c.Get(hwv1alpha1.PartitionAccepted)
	switch {
	case accepted.Status == metav1.ConditionFalse:
		c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonNotAccepted, accepted.Message)
	case f.awaitsRecreation != "":
		c.Set(condition, metav1.ConditionUnknown, hwv1alpha1.ReasonPending, f.awaitsRecreation)
	case f.unavailable:
		c.Set(condition, metav1.ConditionUnknown, hwv1alpha1.ReasonMetadataUnavailable, unavailableText+"; this status shows the last known state")
	case f.state.Image == nil:
		if !c.Keep(condition) {
			c.Set(condition, metav1.ConditionUnknown, hwv1alpha1.ReasonMetadataUnavailable, accepted.Message)
		}
	case partition == nil:
		c.Set(condition, metav1.ConditionUnknown, hwv1alpha1.ReasonPending, accepted.Message)
	case partition.Leader < 0:
		c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonNoLeader, "no leader: "+awaited(partition)+electionRemedy(f, partition))
	case cluster.AwaitsRestore(f.state.Image, f.key()):
		c.Set(condition, metav1.ConditionUnknown, hwv1alpha1.ReasonPending, fmt.Sprintf("broker %d is restoring the partition, and serves no clients yet", partition.Leader))
	default:
		message := fmt.Sprintf("broker %d is the leader", partition.Leader)
		if fact, offline := f.told.LogDirOffline(f.state.Image, partition.Leader); offline && fact.Reason == nodeapi.DiskFull {
			message += ", but rejects writes because its disk is full"
		}
		c.Set(condition, metav1.ConditionTrue, hwv1alpha1.ReasonLeaderElected, message)
	}
}
