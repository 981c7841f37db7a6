package omission

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/utils/ptr"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/clusterconfig"
	"github.com/highwater-io/highwater/controllers/loss"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

type (
	spec       = hwv1alpha1.ReplicaSetSpec
	replicaSet = *resolved.ReplicaSet
)

const (
	disabled      = "{enabled: false}"
	flushMessages = "log.flush.interval.messages"
)

// replicaSetFields is the table of a ReplicaSet. To guard a field, add a row here, and its path to docs/held-fields.md.
var replicaSetFields = slices.Concat(table[replicaSet]{
	{
		name: "defaults.minInSyncReplicas", key: "minInSyncReplicas", byDefault: valueOf(specs.MinInSyncReplicas),
		losses: func(before, after replicaSet) loss.List {
			was, is := specs.MinInSyncReplicas(before), specs.MinInSyncReplicas(after)
			return loss.If(is < was, loss.DurabilityLowered, "the default min ISR falls from %d to %d", was, is)
		},
	}, {
		name: "defaults.replicationFactor", key: "replicationFactor", byDefault: valueOf(specs.ReplicationFactor),
		losses: func(before, after replicaSet) loss.List {
			was, is := min(specs.ReplicationFactor(before), after.Spec.Replicas), specs.ReplicationFactor(after)
			return loss.If(is < was, loss.DurabilityLowered, "the default replication factor falls from %d to %d", was, is)
		},
	}, {
		name: "defaults.flush", key: "flush", byDefault: valueOf(specs.Flush),
		losses: func(before, after replicaSet) loss.List {
			const early = "by default, replicas acknowledge records before fsync"
			was, is := specs.Flush(before), specs.Flush(after)
			if was == hwv1alpha1.FlushAlways {
				return loss.If(is != was, loss.DurabilityLowered, early)
			}
			return loss.If(is != was && is == hwv1alpha1.FlushPageCache, loss.DurabilityLowered, early+" even if one host has every copy")
		},
	}, {
		name: "transactions.idExpiration", key: "idExpiration", confirm: period(brokerconfig.DefaultTransactionalIDExpiration),
		losses: func(before, after replicaSet) loss.List {
			is := idExpiration(after)
			return loss.If(is < idExpiration(before), loss.RecordsDeleted, "transactional ids expire after %s", period(is))
		},
	}, {
		name: "config[]", key: "config", byDefault: configDefault,
		losses: func(before, after replicaSet) loss.List {
			return configLosses(after, loss.Specified(before), loss.Specified(after))
		},
	}, {
		name: "quorum.voters",
		losses: func(before, after replicaSet) loss.List {
			was, is, voters := before.Spec.Quorum.Voters, after.Spec.Quorum.Voters, "voters"
			if is == 1 {
				voters = "voter"
			}
			return loss.If(is < was, loss.DurabilityLowered, "the metadata quorum shrinks from %d to %d %s", was, is, voters)
		},
	}, {
		name: "rack", key: "rack", confirm: disabled,
		losses: when(func(rs replicaSet) bool { return rs.Spec.Rack == nil }, loss.DurabilityLowered, "new replicas are no longer spread over racks"),
	}, {
		name: "storage.retention",
		losses: when(func(rs replicaSet) bool { return ptr.Deref(rs.Spec.Storage.Retention, "") == hwv1alpha1.VolumesDelete },
			loss.DurabilityLowered, "deleting the ReplicaSet will delete its volumes"),
	}, {
		in: "tieredStorage", name: "backup", key: "backup", confirm: disabled,
		losses: when(func(rs replicaSet) bool { return backupInterval(rs) == 0 }, loss.DurabilityLowered, "the cluster is no longer backed up"),
	}, {
		in: "tieredStorage.backup", name: "interval", byDefault: periodOf(backupInterval),
		losses: func(before, after replicaSet) loss.List {
			was, is := backupInterval(before), backupInterval(after)
			return loss.If(was > 0 && is > was, loss.DurabilityLowered, "the backup interval rises from %s to %s", period(was), period(is))
		},
	}, {
		in: "tieredStorage.backup", name: "keep", byDefault: periodOf(backupKeep),
		losses: func(before, after replicaSet) loss.List {
			was, is := backupKeep(before), backupKeep(after)
			if is == 0 {
				return loss.If(was > 0 && backupInterval(after) > 0, loss.DurabilityLowered, "no new restore point is created; the existing ones stay until they expire")
			}
			return loss.If(is < was, loss.DurabilityLowered, "new restore points are kept for %s instead of %s", period(is), period(was))
		},
	}, {
		in: "tieredStorage", name: "deletionDelay", key: "deletionDelay", confirm: period(hwv1alpha1.DefaultDeletionDelay),
		losses: func(before, after replicaSet) loss.List {
			from, to := before.Spec.TieredStorage, after.Spec.TieredStorage
			if from == nil || to == nil {
				return nil
			}
			was, is := durationOr(from.DeletionDelay, hwv1alpha1.DefaultDeletionDelay), durationOr(to.DeletionDelay, hwv1alpha1.DefaultDeletionDelay)
			return loss.If(is < was, loss.DurabilityLowered, "a deleted topic stays in the bucket for %s instead of %s", period(is), period(was))
		},
	},
	{name: "hibernate", losses: when(func(rs replicaSet) bool { return rs.Spec.Hibernate }, loss.AccessCut, "hibernation disconnects all clients")},
	{name: "queues.enabled", losses: loss.Queues},
	{name: "tls.clientsCA.revokeAt", losses: loss.Revocation},

	// The defaults of the rows after this one depend on it.
	{name: "clientAccess", key: "clientAccess", confirm: string(hwv1alpha1.ClientAccessAuthenticated), effect: allCuts},
	{name: "authorization", key: "authorization", confirm: "{mode: Disabled}", losses: loss.Authorization},
	{name: "networkPolicy", key: "networkPolicy", confirm: disabled, losses: loss.NetworkPolicy},
	{name: "listeners", key: "listeners", byDefault: valueOf(defaultListeners), losses: loss.Listeners},
	{in: "listeners[]", name: "authentication", confirm: "[None] with clientAccess: Open", with: []string{"oidc", "clientCA"}},
	{in: "listeners[]", name: "networkPolicyPeers", confirm: "[{namespaceSelector: {}}, {ipBlock: {cidr: 0.0.0.0/0}}]"},
	{in: "listeners[]", name: "service.loadBalancerSourceRanges", confirm: "[0.0.0.0/0]"},
	// The class of a Service is immutable, and no value selects the default one.
	{in: "listeners[]", name: "service.loadBalancerClass", confirm: "type: Internal, and then LoadBalancer again,"},
}, annotationFields())

// annotationFields has the annotations that keep a load balancer private. The brokers share a row, because there can be
// hundreds.
func annotationFields() (fields table[replicaSet]) {
	for _, key := range loss.RestrictingAnnotations {
		for _, services := range []string{"service", "bootstrap", "brokers[*]"} {
			fields = append(fields, field[replicaSet]{
				in: "listeners[]", name: services + ".annotations[" + key + "]", confirm: fmt.Sprintf("%q", loss.PublicValue(key)),
			})
		}
	}
	return fields
}

// Losses compares 2 versions of a ReplicaSet, field by field. It leaves out spec.config, whose effect depends on the
// committed configs.
func Losses(before, after *resolved.ReplicaSet) loss.List {
	isConfig := func(f field[replicaSet]) bool { return f.key == "config" }
	return slices.DeleteFunc(slices.Clone(replicaSetFields), isConfig).losses(before, after)
}

// when returns the losses of a field that causes one as soon as a condition becomes true.
func when(condition func(replicaSet) bool, reason, message string) func(before, after replicaSet) loss.List {
	return func(before, after replicaSet) loss.List {
		return loss.If(condition(after) && !condition(before), reason, "%s", message)
	}
}

func valueOf[T any](get func(replicaSet) T) func(replicaSet, string) any {
	return func(rs replicaSet, _ string) any { return get(rs) }
}

func periodOf(get func(replicaSet) time.Duration) func(replicaSet, string) any {
	return func(rs replicaSet, _ string) any { return period(get(rs)) }
}

// allCuts is the effect of closing a cluster that an upgrade has left open. It is the only hold that protects clients by
// admitting them.
func allCuts(losses loss.List) string {
	var cuts []string
	for _, l := range losses {
		if l.Reason == loss.AccessCut {
			cuts = append(cuts, l.Message)
		}
	}
	return strings.Join(cuts, ", and that ")
}

func configLosses(rs replicaSet, was, is topicconfig.Get) loss.List {
	return slices.Concat(loss.TopicDefaults(rs, was, is), loss.Expirations(was, is))
}

func configDefault(rs replicaSet, name string) any {
	if name == flushMessages {
		return fmt.Sprintf("spec.defaults.flush: %s", specs.Flush(rs))
	}
	if key, isTopicDefault := brokerconfig.TopicKey(name); isTopicDefault {
		return key.Default
	}
	return brokerconfig.ClusterNumber(topicconfig.From(nil), name)
}

func backupInterval(rs replicaSet) time.Duration { return rs.Spec.TieredStorage.BackupInterval() }

func backupKeep(rs replicaSet) time.Duration { return rs.Spec.TieredStorage.BackupKeep() }

func idExpiration(rs replicaSet) time.Duration {
	return durationOr(clusterconfig.Transactions(rs).IDExpiration, brokerconfig.DefaultTransactionalIDExpiration)
}

func durationOr(specified *hwv1alpha1.Duration, byDefault time.Duration) time.Duration {
	if specified == nil {
		return byDefault
	}
	parsed, _ := specified.Parse() // The schema admits only valid durations.
	return parsed
}

func period(d time.Duration) string { return loss.Period(d.Milliseconds()) }
