package tenancy

import (
	"encoding/json"
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/pkg/kafka/tenantlimit"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// Limits returns what the nodes enforce for each tenant's prefix. That includes suspended grants, whose Users keep their access.
func Limits(set *resolved.ReplicaSet) map[string]tenantlimit.Limits {
	all := map[string]tenantlimit.Limits{}
	for _, tenant := range Tenants(set) {
		limits := tenantlimit.Limits{Backup: set.Spec.TieredStorage.BackupInterval() > 0, Principals: Principals(set, tenant.Namespace)}
		if topics := tenant.Topics; topics != nil {
			limits.Partitions, limits.PartitionBytes = new(topics.MaxPartitions), topics.MaxRetentionSize.Bytes()
			if topics.MaxReplicationFactor != nil {
				limits.ReplicationFactor = *topics.MaxReplicationFactor
			}
		}
		if limits.Principals != nil {
			limits.Spec, _ = json.Marshal(disclosedSpec(set, tenant)) // It was decoded from JSON.
		}
		all[tenant.Prefix] = limits
	}
	return all
}

// disclosedSpec returns the part of a spec with which a tenant's plugin judges its objects as the operator does. It
// names no other tenant, no super user, no identity provider and no bucket.
func disclosedSpec(set *resolved.ReplicaSet, tenant hwv1alpha1.Tenant) hwv1alpha1.ReplicaSetSpec {
	spec := hwv1alpha1.ReplicaSetSpec{
		Tenants: &[]hwv1alpha1.Tenant{tenant}, Defaults: set.Spec.Defaults,
		ClientAccess: hwv1alpha1.ClientAccessOpen, Authorization: &hwv1alpha1.AuthorizationSpec{Mode: set.EffectiveAuthorization().Mode},
	}
	if set.Spec.TieredStorage != nil {
		spec.TieredStorage = &hwv1alpha1.TieredStorageSpec{}
		if set.Spec.TieredStorage.BackupInterval() > 0 {
			spec.TieredStorage.Backup = &hwv1alpha1.BackupSpec{}
		}
	}
	segment, _ := topicconfig.Lookup(topicconfig.SegmentBytes)
	if value, declared := set.Spec.DeclaredConfig()[segment.Synonym]; declared {
		spec.Config = &map[string]hwv1alpha1.ConfigValue{segment.Synonym: value}
	}
	var listeners []hwv1alpha1.Listener
	for _, prefix := range slices.Compact(slices.Sorted(slices.Values(oidcPrefixes(set)))) {
		listeners = append(listeners, hwv1alpha1.Listener{OIDC: &hwv1alpha1.OIDCProvider{Principal: &hwv1alpha1.OIDCPrincipal{Prefix: prefix}}})
	}
	for _, prefix := range GroupPrefixes(set) {
		listeners = append(listeners, hwv1alpha1.Listener{OIDC: &hwv1alpha1.OIDCProvider{Groups: &hwv1alpha1.OIDCGroups{Prefix: prefix}}})
	}
	if listeners != nil {
		spec.Listeners = &listeners
	}
	return spec
}
