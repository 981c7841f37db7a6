package forecast

import (
	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/kafka/brokerconfig"
	"github.com/highwater-io/highwater/internal/operator/clusterconfig"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// compareBrokerConfigs adds the losses of a change of the cluster-wide broker configs. Without the metadata (old is nil), it
// compares the specs, and reports the losses of topics as those of their defaults.
func (l *losses) compareBrokerConfigs(s *simulation, old *metadata.Image) {
	before, after := s.current, s.replicaSet()
	if before.Status.Quorum == nil || !clusterconfig.Valid(&after.Spec) {
		return // The cluster has never run, or nothing changes.
	}
	var oldSet, newSet topicconfig.Set
	if old != nil {
		oldSet, newSet = topicconfig.In(old, ""), topicconfig.In(s.kafka.controller.image, "")
	} else {
		oldSet, newSet = specified(before), specified(after)
	}
	was, is := topicState{config: effectiveConfig(before, oldSet)}, topicState{config: effectiveConfig(after, newSet)}
	if old == nil {
		const subject = "topics that use the cluster's defaults "
		age, size := is.limit(is.config.RetentionMs), is.limit(is.config.RetentionBytes)
		l.add(age < was.limit(was.config.RetentionMs), RecordsDeleted, subject+"lose the records that are older than %s", period(age))
		l.add(size < was.limit(was.config.RetentionBytes), RecordsDeleted, subject+"lose the oldest records of each partition that exceeds %d bytes", size)
		l.add(is.config.Compact && !was.config.Compact, RecordsDeleted, subject+"lose all records but the latest of each key")
		l.add(is.config.UncleanLeaderElection && !was.config.UncleanLeaderElection, DurabilityLowered, subject+"allow unclean elections, which lose acknowledged records")
	}
	reported := specs.Flush(before) == hwv1alpha1.FlushAlways && specs.Flush(after) != hwv1alpha1.FlushAlways // by compareDurability
	l.add(was.config.FlushMessages == 1 && is.config.FlushMessages != 1 && !reported, DurabilityLowered, "by default, replicas acknowledge records before fsync")
	from, to := brokerconfig.Groups{Cluster: oldSet.Cluster}.Timing().OffsetRetention, brokerconfig.Groups{Cluster: newSet.Cluster}.Timing().OffsetRetention
	l.add(to < from, RecordsDeleted, "groups lose the committed offsets that are unused for %s", period(to.Milliseconds()))
}

func specified(rs *hwv1alpha1.ReplicaSet) topicconfig.Set {
	resolved, _ := clusterconfig.Resolve(&rs.Spec) // Of an invalid spec, the valid entries are the best estimate.
	return topicconfig.Set{Cluster: func(name string) (string, bool) { value, set := resolved.Cluster[name]; return value, set }}
}
