package clusterconfig

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/utils/ptr"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/kafka/clientzone"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// Defaults returns spec.defaults with the unset fields taken from the valid entries of spec.config.
func Defaults(rs *resolved.ReplicaSet) hwv1alpha1.Defaults {
	d, c := ptr.Deref(rs.Spec.Defaults, hwv1alpha1.Defaults{}), config(rs.Spec.DeclaredConfig())
	d.MinInSyncReplicas = cmp.Or(d.MinInSyncReplicas, c.count(topicconfig.MinInsyncReplicas))
	d.Partitions = cmp.Or(d.Partitions, c.count(brokerconfig.NumPartitions))
	d.ReplicationFactor = cmp.Or(d.ReplicationFactor, c.count(brokerconfig.DefaultReplicationFactor))
	d.ReplicaLagTimeMax = cmp.Or(d.ReplicaLagTimeMax, c.duration(brokerconfig.ReplicaLagTimeMax))
	d.AutoCreateTopics = d.AutoCreateTopics || topicconfig.IsTrue(string(c[brokerconfig.AutoCreateTopics]))
	return d
}

// Transactions does the same for spec.transactions.
func Transactions(rs *resolved.ReplicaSet) hwv1alpha1.TransactionsSpec {
	t, c := ptr.Deref(rs.Spec.Transactions, hwv1alpha1.TransactionsSpec{}), config(rs.Spec.DeclaredConfig())
	t.MaxTimeout = cmp.Or(t.MaxTimeout, c.duration(brokerconfig.TransactionMaxTimeout))
	t.IDExpiration = cmp.Or(t.IDExpiration, c.duration(brokerconfig.TransactionalIDExpiration))
	return t
}

// clientZones returns the value of brokerconfig.ClientZones, which does not depend on the order of the ranges.
func clientZones(rs *resolved.ReplicaSet) string {
	if rs.Spec.Rack == nil {
		return ""
	}
	var entries []string
	for _, z := range ptr.Deref(rs.Spec.Rack.ClientZones, nil) {
		entries = append(entries, clientzone.Entry(z.CIDR, z.Zone))
	}
	slices.Sort(entries)
	return strings.Join(entries, ",")
}

type config map[string]hwv1alpha1.ConfigValue

// count returns nil for a config that is unset or invalid.
func (c config) count(name string) *int32 {
	value, set := c[name]
	if !set {
		return nil
	}
	n, err := strconv.ParseInt(strings.TrimSpace(string(value)), 10, 32)
	if class, _ := brokerconfig.Classify(name, string(value)); err != nil || class != brokerconfig.Honoured {
		return nil
	}
	return new(int32(n))
}

func (c config) duration(name string) *hwv1alpha1.Duration {
	ms := c.count(name)
	if ms == nil {
		return nil
	}
	return new(hwv1alpha1.Duration((time.Duration(*ms) * time.Millisecond).String()))
}
