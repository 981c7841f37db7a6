package tenancy

import (
	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/kafka/tenantlimit"
)

// Limits returns what the nodes enforce for each tenant's prefix. That includes suspended grants, whose Users keep their access.
func Limits(set *hwv1alpha1.ReplicaSet) map[string]tenantlimit.Limits {
	all := map[string]tenantlimit.Limits{}
	for _, tenant := range Tenants(set) {
		limits := tenantlimit.Limits{Backup: set.Spec.TieredStorage.BackupInterval() > 0, Principals: Principals(set, tenant.Namespace)}
		if topics := tenant.Topics; topics != nil {
			limits.Partitions, limits.PartitionBytes = new(topics.MaxPartitions), topics.MaxRetentionSize.Bytes()
			if topics.MaxReplicationFactor != nil {
				limits.ReplicationFactor = *topics.MaxReplicationFactor
			}
		}
		all[tenant.Prefix] = limits
	}
	return all
}
