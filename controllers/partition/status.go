package partition

import (
	"fmt"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/internal/brokerlist"
	"github.com/highwater-io/highwater/controllers/internal/ownership"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/controllers/topicplan"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const notAcceptedText = "the Partition is not accepted"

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
	topicplan.Reports
	// Exits finds all facts that tell of a replica that left.
	Exits(partition ident.TopicPartition, replica ident.NodeID, after, until int32) []nodeapi.Fact
	// Mirrored returns why a mirrored partition is not caught up.
	Mirrored(partition cluster.PartitionRef) (nodeapi.MirrorProblem, bool)
	// LeaderSlow tells of a node whose disk is too slow to lead.
	LeaderSlow(node ident.NodeID) (nodeapi.Fact, bool)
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
	if ownership.Intends(f.p) {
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
		observed := f.observed(partition)
		observed.Reassigns = f.family.desired(f.p, f.state.Image).Reassigns(f.state.Image, f.p.Spec.Index)
		topicplan.Health(conditions, observed, next.Replicas)
		if observed.Reassigns && !partition.Reassigning() && !f.verdict.accepted() {
			conditions.Set(hwv1alpha1.PartitionReassigning, metav1.ConditionUnknown, hwv1alpha1.ReasonNotAccepted, notAcceptedText)
		}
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
		next.ManagedConfigKeys = topicplan.ManagedKeys(next.ManagedConfigKeys, next.Origin, before.TopicID == "" || before.ObservedGeneration != f.p.Generation)
	}
	next.DeletionPolicy = hwv1alpha1.DeletionRetain
	if f.retainReason(&next) == "" && !f.retainedByFirst() {
		next.DeletionPolicy = hwv1alpha1.DeletionDelete
	}
	setCaughtUp(conditions, f, partition)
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

// observed returns what is known of p's committed partition.
func (f facts) observed(partition *metadata.Partition) topicplan.Observed {
	o := topicplan.Observed{
		Topic: f.family.made, Index: f.p.Spec.Index, Partition: partition, State: f.state, Reports: f.told, Previous: &f.p.Status, Now: f.now,
		DefaultMinISR: f.defaultMinISR, BackedUp: f.backedUp, Unavailable: f.unavailable, Tenant: tenancy.IsTenant(f.p),
		Restarting: f.restarting, Disruptions: f.disruptions, LeftAfter: f.leftAfter,
	}
	if partition.Leader < 0 {
		o.Election = fmt.Sprintf("To elect one of status.candidates now and lose the records that it lacks, run: kubectl highwater elect %s -n %s", f.p.Name, f.p.Namespace)
	}
	return o
}

// mirror copies what is committed.
func mirror(f facts, partition *metadata.Partition, next *hwv1alpha1.PartitionStatus) {
	before := &f.p.Status
	leader, leaderEpoch := int32(partition.Leader), int32(partition.LeaderEpoch)
	next.Leader, next.LeaderEpoch, next.PartitionEpoch = &leader, &leaderEpoch, &partition.PartitionEpoch
	next.Assignment, next.ISR, next.ELR = brokerlist.Of(partition.Replicas), brokerlist.Of(partition.ISR), brokerlist.Of(partition.ELR)
	next.LastKnownLeader = nil
	if len(partition.LastKnownELR) == 1 {
		last := int32(partition.LastKnownELR[0])
		next.LastKnownLeader = &last
	}
	next.Candidates = candidates(f, partition)
	next.Adding, next.Removing = brokerlist.Of(partition.Adding), brokerlist.Of(partition.Removing)
	next.PendingDeletion = pendingDeletions(f, partition)
	minISR := topicplan.MinISR(f.state.Image, f.family.topic, f.defaultMinISR, partition)
	next.MinInSyncReplicas = &minISR
	next.Flush = runningFlush(f, partition)
	if before.TopicID == "" {
		next.TopicID = f.family.made.ID.String()
		next.Origin = origin(f)
	}
	reportConfig(f, next)
	next.OwnedPartitions = owned(f, next)
	next.Replicas = f.observed(partition).Replicas()
	countExits(f, partition, next)
}

// origin says who made a partition that is seen for the first time. It was made for p only when the intent was on
// record and the controller did not refuse it since. In doubt it was adopted: deleting an adopted topic takes a confirmation.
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
	if ownership.Intends(f.p) && !refusedLast(f.p) {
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

// owned returns the topic's partition count if each partition has, or had until it was deleted, a Partition that created it.
// Only index 0 checks that. It hands the result to the others when it is deleted. A confirmation does not count here,
// because the result would outlast its withdrawal.
func owned(f facts, next *hwv1alpha1.PartitionStatus) *int32 {
	if !standalone(f.p) {
		return nil
	}
	if f.p.Spec.Index > 0 {
		return f.p.Status.OwnedPartitions
	}
	n := f.family.count()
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
			whole = whole && index > 0 && ownership.Intends(claim) && !refusedLast(claim)
		}
	}
	if before := f.p.Status.OwnedPartitions; whole || before != nil && *before == n {
		return &n
	}
	return nil
}

// setAll is for a partition that can't be mirrored: what was known stays, and what was not is said to be unknown.
func setAll(c *report.Conditions, f facts) {
	reason, message := hwv1alpha1.ReasonPending, "the partition does not exist yet"
	switch {
	case !f.verdict.accepted():
		reason, message = hwv1alpha1.ReasonNotAccepted, notAcceptedText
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
	for _, condition := range []string{hwv1alpha1.PartitionCompacted, hwv1alpha1.PartitionTransactionOverdue, hwv1alpha1.PartitionUploadsCurrent} {
		c.Omit(condition)
		if f.state.Image == nil && f.verdict.reason != hwv1alpha1.ReasonReplicaSetNotFound {
			c.Keep(condition)
		}
	}
	if f.unavailable {
		topicplan.Doubt(c)
	}
}

func setAccepted(c *report.Conditions, f facts, partition *metadata.Partition, next *hwv1alpha1.PartitionStatus) {
	const condition = hwv1alpha1.PartitionAccepted
	var config topicplan.ConfigState
	if partition != nil && f.p.Spec.Index == 0 && standalone(f.p) {
		config = f.configured(next).ConfigState(f.state.Image)
		if f.awaitsConfirmation(next) {
			config.Held = topicplan.Sentences(config.Held, topicplan.UnconfirmedText("hwp", f.p.Namespace, f.p.Name, next.TopicID))
		}
	}
	if partition != nil && f.p.Spec.Index > 0 && standalone(f.p) {
		_, held := f.family.wantedFactor(f.p, f.state.Image)
		config.Held = omission.Message(held)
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
		c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonRefused, topicplan.Sentences(f.refused.Error(), config.Held))
	case partition == nil:
		c.Set(condition, metav1.ConditionUnknown, hwv1alpha1.ReasonPending, "the partition is being created")
	case f.unasked && refusedThis(f.p) && c.Keep(condition):
		// It is not known to be otherwise.
	case config.Pending:
		c.Set(condition, metav1.ConditionUnknown, hwv1alpha1.ReasonPending, "the topic config change is not committed yet")
	case config.Held != "":
		c.Set(condition, metav1.ConditionTrue, hwv1alpha1.ReasonOmissionHeld, config.Held)
	default:
		c.Set(condition, metav1.ConditionTrue, hwv1alpha1.ReasonAccepted, "")
	}
}

// setReady is set last. Of an accepted partition that exists, it leaves the result of topicplan.Health.
func setReady(c *report.Conditions, f facts, partition *metadata.Partition) {
	const condition = hwv1alpha1.PartitionReady
	accepted := c.Get(hwv1alpha1.PartitionAccepted)
	switch {
	case accepted.Status == metav1.ConditionFalse:
		c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonNotAccepted, accepted.Message)
	case f.awaitsRecreation != "":
		c.Set(condition, metav1.ConditionUnknown, hwv1alpha1.ReasonPending, f.awaitsRecreation)
	case f.unavailable:
	case f.state.Image == nil:
		if !c.Keep(condition) {
			c.Set(condition, metav1.ConditionUnknown, hwv1alpha1.ReasonMetadataUnavailable, accepted.Message)
		}
	case partition == nil:
		c.Set(condition, metav1.ConditionUnknown, hwv1alpha1.ReasonPending, accepted.Message)
	}
}
