package loss

import (
	"time"

	"k8s.io/utils/ptr"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/clusterconfig"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
)

// ReplicaSet compares two specs, except for the broker configs, which TopicDefaults and Expirations compare.
func ReplicaSet(before, after *resolved.ReplicaSet) (l List) {
	l.compareDefaults(before, after)
	l.compareLayout(&before.Spec, &after.Spec)
	l.compareBackup(before.Spec.TieredStorage, after.Spec.TieredStorage)
	l.compareAccess(before, after)
	return l
}

func (l *List) compareDefaults(before, after *resolved.ReplicaSet) {
	was, is := specs.MinInSyncReplicas(before), specs.MinInSyncReplicas(after)
	l.add(is < was, DurabilityLowered, "the default min ISR falls from %d to %d", was, is)
	was, is = min(specs.ReplicationFactor(before), after.Spec.Replicas), specs.ReplicationFactor(after)
	l.add(is < was, DurabilityLowered, "the default replication factor falls from %d to %d", was, is)
	switch from, to := specs.Flush(before), specs.Flush(after); {
	case from == to:
	case from == hwv1alpha1.FlushAlways:
		l.add(true, DurabilityLowered, "by default, replicas acknowledge records before fsync")
	case to == hwv1alpha1.FlushPageCache:
		l.add(true, DurabilityLowered, "by default, replicas acknowledge records before fsync even if one host has every copy")
	}
	idle := idExpiration(after)
	l.add(idle < idExpiration(before), RecordsDeleted, "transactional ids expire after %s", Period(idle.Milliseconds()))
}

func idExpiration(rs *resolved.ReplicaSet) time.Duration {
	return durationOr(clusterconfig.Transactions(&rs.Spec).IDExpiration, brokerconfig.DefaultTransactionalIDExpiration)
}

func durationOr(specified *hwv1alpha1.Duration, byDefault time.Duration) time.Duration {
	if specified == nil {
		return byDefault
	}
	parsed, _ := specified.Parse() // The schema admits only valid durations.
	return parsed
}

func (l *List) compareLayout(was, is *hwv1alpha1.ReplicaSetSpec) {
	voters := "voters"
	if is.Quorum.Voters == 1 {
		voters = "voter"
	}
	l.add(is.Quorum.Voters < was.Quorum.Voters, DurabilityLowered, "the metadata quorum shrinks from %d to %d %s", was.Quorum.Voters, is.Quorum.Voters, voters)
	l.add(was.Rack != nil && is.Rack == nil, DurabilityLowered, "new replicas are no longer spread over racks")
	deletes := func(s *hwv1alpha1.ReplicaSetSpec) bool {
		return ptr.Deref(s.Storage.Retention, "") == hwv1alpha1.VolumesDelete
	}
	l.add(deletes(is) && !deletes(was), DurabilityLowered, "deleting the ReplicaSet will delete its volumes")
}

func (l *List) compareBackup(was, is *hwv1alpha1.TieredStorageSpec) {
	period := func(d time.Duration) string { return Period(d.Milliseconds()) }
	from, to := was.BackupInterval(), is.BackupInterval()
	l.add(from > 0 && to == 0, DurabilityLowered, "the cluster is no longer backed up")
	l.add(from > 0 && to > from, DurabilityLowered, "the backup interval rises from %s to %s", period(from), period(to))
	from, to = was.BackupKeep(), is.BackupKeep()
	l.add(from > 0 && to == 0 && is.BackupInterval() > 0, DurabilityLowered, "no new restore point is created; the existing ones stay until they expire")
	l.add(to > 0 && to < from, DurabilityLowered, "new restore points are kept for %s instead of %s", period(to), period(from))
	if was != nil && is != nil {
		from, to = durationOr(was.DeletionDelay, hwv1alpha1.DefaultDeletionDelay), durationOr(is.DeletionDelay, hwv1alpha1.DefaultDeletionDelay)
		l.add(to < from, DurabilityLowered, "a deleted topic stays in the bucket for %s instead of %s", period(to), period(from))
	}
}
