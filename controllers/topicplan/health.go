package topicplan

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/internal/brokerlist"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// Observed is what is known of one existing partition.
type Observed struct {
	Topic     *metadata.Topic
	Index     int32
	Partition *metadata.Partition
	State     cluster.State
	Reports   Reports
	// Previous is the last known state, and may be empty. A broker's report stays in it until that broker reports otherwise.
	Previous *hwv1alpha1.PartitionStatus
	Now      metav1.Time

	// DefaultMinISR and BackedUp come from the ReplicaSet. Unavailable is the result of QuorumLost.
	DefaultMinISR         int32
	BackedUp, Unavailable bool
	// Reassigns is the result of Desired.Reassigns.
	Reassigns bool
	// Tenant keeps the cluster's details out of the messages.
	Tenant bool
	// Election is the advice for a partition without a leader that has a replica to elect.
	Election string

	// Restarting has the brokers that are being restarted on purpose, and Disruptions are those in the ReplicaSet's status.
	Restarting  []int32
	Disruptions []hwv1alpha1.Disruption
	// LeftAfter is the partition epoch after which replicas left whose reason is still awaited, or -1.
	LeftAfter int32
}

// Reports is what brokers report outside the metadata. cluster.FactBook implements it.
type Reports interface {
	// Shrink finds the leader's reason why a replica left.
	Shrink(partition ident.TopicPartition, replica ident.NodeID, after, until int32) (nodeapi.Fact, bool)
	// LogDirOffline reports a node that cannot use its data directory.
	LogDirOffline(image *metadata.Image, node ident.NodeID) (nodeapi.Fact, bool)
	// Damage returns the corrupt offsets of a replica.
	Damage(partition ident.TopicPartition, node ident.NodeID) (nodeapi.Fact, bool)
	// Compaction returns a broker's compaction problem with its replica.
	Compaction(partition ident.TopicPartition, node ident.NodeID) (nodeapi.CompactionProblem, bool)
	// RestoreCompaction keeps a problem from a status until its broker has responded.
	RestoreCompaction(node ident.NodeID, problem nodeapi.CompactionProblem)
	// Transaction returns the overdue transaction of a broker's replica.
	Transaction(partition ident.TopicPartition, node ident.NodeID) (nodeapi.OverdueTransaction, bool)
	// TransactionEnded reports whether the leader has confirmed the end of the transaction that begins at an offset.
	TransactionEnded(partition ident.TopicPartition, first ident.Offset) bool
	// Tiering returns a node's last tiering report.
	Tiering(node ident.NodeID) cluster.NodeTiering
	// Copied returns the progress of a replica that is being added.
	Copied(partition ident.TopicPartition, replica ident.NodeID) (percent int, known bool)
}

func (o Observed) key() ident.TopicPartition {
	return ident.TopicPartition{Topic: o.Topic.ID, Index: o.Index}
}

// Health sets the conditions that describe a partition, as opposed to a spec. replicas is the result of o.Replicas, to which the
// caller may have added which of them are flapping.
func Health(c *report.Conditions, o Observed, replicas []hwv1alpha1.ReplicaStatus) {
	setISRConditions(c, replicas, brokerlist.Of(o.Partition.ISR), MinISR(o.State.Image, o.Topic.Name, o.DefaultMinISR, o.Partition))
	setIntact(c, replicas, int32(o.Partition.Leader))
	setReassigning(c, o)
	setCompacted(c, o)
	setTransactionOverdue(c, o)
	setUploadsCurrent(c, o)
	setReady(c, o)
	if o.Unavailable {
		Doubt(c)
	}
}

// MinISR is min.insync.replicas as the leader uses it.
func MinISR(image *metadata.Image, topic string, byDefault int32, partition *metadata.Partition) int32 {
	defaults := topicconfig.Defaults{topicconfig.MinInsyncReplicas: strconv.Itoa(int(byDefault))}
	set := defaults.MinISR(topicconfig.In(image, topic))
	return int32(partition.EffectiveMinISR(set)) //nolint:gosec // at most the number of replicas
}

// setISRConditions sets InSync and MinISRSatisfied.
func setISRConditions(c *report.Conditions, replicas []hwv1alpha1.ReplicaStatus, isr []int32, minISR int32) {
	reason := ""
	var out []string
	for _, replica := range replicas {
		if InSync(replica.State) || replica.State == hwv1alpha1.ReplicaAdding {
			continue // As in Kafka, a replica that is being added is not missing.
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
		c.Set(hwv1alpha1.PartitionInSync, metav1.ConditionTrue, hwv1alpha1.ReasonAllInSync, fmt.Sprintf("replicas %s are in sync", brokerlist.Text(isr))+flapping)
	} else {
		c.Set(hwv1alpha1.PartitionInSync, metav1.ConditionFalse, reason, "replicas out of sync: "+strings.Join(out, ", ")+flapping)
	}
	if len(isr) < int(minISR) {
		c.Set(hwv1alpha1.PartitionMinISRSatisfied, metav1.ConditionFalse, hwv1alpha1.ReasonNotEnoughInSync, fmt.Sprintf(
			"the ISR has %s (%s) and minInSyncReplicas is %d: writes with acks=all are rejected",
			Counted(len(isr), "replica"), brokerlist.Text(isr), minISR))
		return
	}
	c.Set(hwv1alpha1.PartitionMinISRSatisfied, metav1.ConditionTrue, hwv1alpha1.ReasonEnoughInSync,
		fmt.Sprintf("the ISR has %s and minInSyncReplicas is %d", Counted(len(isr), "replica"), minISR))
}

// rank orders the reasons of replicas for the one that the condition shows.
func rank(reason string) int {
	return slices.Index([]string{
		hwv1alpha1.ReasonLogDirOffline, hwv1alpha1.ReasonReplicaDamaged, hwv1alpha1.ReasonLagTimeExceeded, hwv1alpha1.ReasonNodeFenced, hwv1alpha1.ReasonNodeShuttingDown, hwv1alpha1.ReasonOutOfSync,
	}, reason)
}

// flappingText describes the replicas that are flapping, as the end of a message.
func flappingText(replicas []hwv1alpha1.ReplicaStatus) (text string) {
	for i := range replicas {
		if f := replicas[i].Flapping; f != nil {
			text += fmt.Sprintf("; %d is flapping: it has left the ISR %d times since %s", replicas[i].ID, f.Exits, f.Since.UTC().Format(time.RFC3339))
		}
	}
	return text
}

// Counted returns a number with its noun, such as "1 record" or "2 records".
func Counted[T int | int64](n T, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

func setReady(c *report.Conditions, o Observed) {
	const condition = hwv1alpha1.PartitionReady
	leader := o.Partition.Leader
	active := func(id ident.NodeID) bool {
		broker, registered := o.State.Image.Broker(id)
		return registered && broker.Active()
	}
	switch {
	case leader < 0 && slices.ContainsFunc(o.Partition.Replicas, active):
		c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonNoLeader, Sentences("no leader: "+Awaited(o.Partition), o.Election))
	case leader < 0:
		c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonNoLeader, "no leader: "+Awaited(o.Partition))
	case cluster.AwaitsRestore(o.State.Image, o.key()):
		c.Set(condition, metav1.ConditionUnknown, hwv1alpha1.ReasonPending, fmt.Sprintf("broker %d is restoring the partition, and serves no clients yet", leader))
	default:
		message := fmt.Sprintf("broker %d is the leader", leader)
		if fact, offline := o.Reports.LogDirOffline(o.State.Image, leader); offline && fact.Reason == nodeapi.DiskFull {
			message += ", but rejects writes because its disk is full"
		}
		c.Set(condition, metav1.ConditionTrue, hwv1alpha1.ReasonLeaderElected, message)
	}
}

// Awaited describes which broker must return for a partition to get a leader.
func Awaited(partition *metadata.Partition) string {
	whole := slices.DeleteFunc(slices.Clone(partition.ELR), func(id ident.NodeID) bool { return IsDamaged(partition, id) })
	switch {
	case len(partition.ISR) > 0:
		return fmt.Sprintf("none of the last in-sync replicas (%s) is available", brokerlist.Text(partition.ISR))
	case len(whole) == 1:
		return fmt.Sprintf("ISR is empty; broker %s becomes leader without data loss when it returns", brokerlist.Text(whole))
	case len(whole) > 1:
		return fmt.Sprintf("ISR is empty; the first of brokers %s to return becomes leader without data loss", brokerlist.Text(whole))
	case len(partition.ELR) > 0:
		return fmt.Sprintf("ISR is empty and all eligible leader replicas (%s) have corrupt records; the first to return becomes leader and serves its intact records", brokerlist.Text(partition.ELR))
	case len(partition.LastKnownELR) > 0:
		return fmt.Sprintf("ISR and ELR are empty; the previous leader, broker %s, is elected when it returns, unless another replica has a longer log, and records may be lost", brokerlist.Text(partition.LastKnownELR))
	}
	return "ISR and ELR are empty and the previous leader is unknown: only an unclean election can elect a leader, and it permanently loses the acknowledged records that the new leader lacks"
}
