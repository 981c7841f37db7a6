package loss

import (
	"math"
	"slices"
	"strconv"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/clusterconfig"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/topicconfig"
	"github.com/highwater-io/highwater/pkg/topicconfig/suspension"
)

// NodeDefaults returns the topic defaults that the nodes of rs have in their configuration.
func NodeDefaults(rs *resolved.ReplicaSet) topicconfig.Defaults {
	defaults := topicconfig.Defaults{topicconfig.MinInsyncReplicas: strconv.Itoa(int(specs.MinInSyncReplicas(rs)))}
	if specs.Flush(rs) == hwv1alpha1.FlushAlways {
		defaults[topicconfig.FlushMessages] = "1"
	}
	return defaults
}

// Effective completes a topic's configs with the defaults of rs.
func Effective(rs *resolved.ReplicaSet, set topicconfig.Set) topicconfig.Values {
	values, _ := suspension.Values(NodeDefaults(rs), set) // Brokers also ignore an invalid value.
	return values
}

// Specified returns the cluster-wide broker configs in the spec of rs. Of an invalid spec, it has the valid entries.
func Specified(rs *resolved.ReplicaSet) topicconfig.Get {
	resolved, _ := clusterconfig.Resolve(rs)
	return topicconfig.From(resolved.Cluster)
}

// limit returns a retention limit if it is in force, or else math.MaxInt64.
func limit(config topicconfig.Values, value int64) int64 {
	if !config.Delete || value < 0 {
		return math.MaxInt64
	}
	return value
}

// Topic compares the effective configs of a topic. subject names it in the messages.
func Topic(subject string, was, is topicconfig.Values) (l List) {
	deletes := func(applies bool, config, format string, args ...any) {
		l.addConfig(applies, RecordsDeleted, config, "%s loses "+format, append([]any{subject}, args...)...)
	}
	age, size, compacts := limit(is, is.RetentionMs), limit(is, is.RetentionBytes), was.Compact && is.Compact
	deletes(age < limit(was, was.RetentionMs), topicconfig.RetentionMs, "the records that are older than %s", Period(age))
	deletes(is.Compact && !was.Compact, topicconfig.CleanupPolicy, "all records but the latest of each key")
	deletes(compacts && is.MinCompactionLagMs < was.MinCompactionLagMs, topicconfig.MinCompactionLagMs,
		"the superseded records that are older than %s", Period(is.MinCompactionLagMs))
	deletes(compacts && is.DeleteRetentionMs < was.DeleteRetentionMs, topicconfig.DeleteRetentionMs,
		"the tombstones that are older than %s", Period(is.DeleteRetentionMs))
	deletes(was.LogAppendTime && !is.LogAppendTime && age < math.MaxInt64, topicconfig.MessageTimestampType,
		"new records early if their producers give them old timestamps")
	deletes(size < limit(was, was.RetentionBytes), topicconfig.RetentionBytes, "the oldest records of each partition that exceeds %d bytes", size)
	deletes(was.RemoteStorage && !is.RemoteStorage, topicconfig.RemoteStorageEnable, "the records that only the bucket has")

	lowers := func(applies bool, config, format string, args ...any) {
		l.addConfig(applies, DurabilityLowered, config, format, append([]any{subject}, args...)...)
	}
	lowers(is.MinInsyncReplicas < was.MinInsyncReplicas, topicconfig.MinInsyncReplicas,
		"the min ISR of %s falls from %d to %d", was.MinInsyncReplicas, is.MinInsyncReplicas)
	if is.FlushMessages != 1 {
		lowers(was.FlushMessages == 1, topicconfig.FlushMessages, "the replicas of %s acknowledge records before fsync")
		lowers(was.FlushMessages > 1 && is.FlushMessages > was.FlushMessages, topicconfig.FlushMessages,
			"the replicas of %s no longer fsync after %d records", was.FlushMessages)
		lowers(was.FlushMessages > 1 && is.FlushMs > was.FlushMs, topicconfig.FlushMs, "the replicas of %s no longer fsync within %s", Period(was.FlushMs))
	}
	lowers(is.UncleanLeaderElection && !was.UncleanLeaderElection, topicconfig.UncleanLeaderElectionEnable,
		"%s allows unclean elections, which lose acknowledged records")
	return l
}

// overrides are the configs of topics on which a default can have another effect than on a topic without any.
var overrides = []map[string]string{
	nil,
	{topicconfig.CleanupPolicy: "delete"},
	{topicconfig.CleanupPolicy: "compact"},
	{topicconfig.RetentionMs: "604800000"},
}

// TopicDefaults compares the cluster-wide broker configs by their effect on any topic that rs can have.
func TopicDefaults(rs *resolved.ReplicaSet, was, is topicconfig.Get) (l List) {
	for _, own := range overrides {
		from := Effective(rs, topicconfig.Set{Topic: topicconfig.From(own), Cluster: was})
		to := Effective(rs, topicconfig.Set{Topic: topicconfig.From(own), Cluster: is})
		for _, found := range Topic("a topic that uses the cluster's defaults", from, to) {
			if !slices.ContainsFunc(l, func(known Loss) bool { return known.Config == found.Config }) {
				l = append(l, found)
			}
		}
	}
	return l
}

// Expirations compares the cluster-wide broker configs that expire deleted topics and the state of clients.
func Expirations(was, is topicconfig.Get) (l List) {
	from, to := brokerconfig.Groups{Cluster: was}.Timing().OffsetRetention, brokerconfig.Groups{Cluster: is}.Timing().OffsetRetention
	l.add(to < from, RecordsDeleted, "groups lose the committed offsets that are unused for %s", Period(to.Milliseconds()))
	idle := brokerconfig.ClusterNumber(is, brokerconfig.ProducerIDExpiration)
	l.add(idle < brokerconfig.ClusterNumber(was, brokerconfig.ProducerIDExpiration), RecordsDeleted,
		"partitions forget the producers that are idle for %s", Period(idle))
	grace := brokerconfig.ClusterNumber(is, brokerconfig.DeletionGrace)
	l.add(grace < brokerconfig.ClusterNumber(was, brokerconfig.DeletionGrace), RecordsDeleted,
		"topics that were deleted more than %s ago can no longer be restored from the brokers", Period(grace))
	return l
}
