package specs

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/yaml"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/clusterconfig"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const configFile = nodeapi.SettingsFile

// nodeConfig lists the sections of node.yaml that the operator writes. It omits those that the spec does not have.
type nodeConfig struct {
	ClusterID    ident.UUID                    `json:"clusterId"`
	Voters       []nodeapi.VoterSetting        `json:"voters"`
	Defaults     nodeDefaults                  `json:"defaults"`
	Snapshots    *nodeSnapshots                `json:"snapshots,omitempty"`
	Reassignment *nodeapi.ReassignmentSettings `json:"reassignment,omitempty"`
	Transactions nodeTransactions              `json:"transactions,omitzero"`
}

type (
	nodeDefaults     nodeapi.DefaultSettings[string, hwv1alpha1.FlushPolicy, hwv1alpha1.SlowLeaderDetection]
	nodeSnapshots    nodeapi.SnapshotSettings[hwv1alpha1.Duration]
	nodeTransactions nodeapi.TransactionSettings[hwv1alpha1.Duration]
)

// KeepSettings replaces the defaults and transaction limits in wanted with those in existing, unless that is unreadable.
func KeepSettings(wanted, existing *corev1.ConfigMap) {
	var next, stored nodeConfig
	if yaml.Unmarshal([]byte(wanted.Data[configFile]), &next) != nil || yaml.Unmarshal([]byte(existing.Data[configFile]), &stored) != nil || stored.ClusterID.IsZero() {
		return
	}
	next.Defaults, next.Transactions = stored.Defaults, stored.Transactions
	if text, err := yaml.Marshal(next); err == nil {
		wanted.Data[configFile] = string(text)
	}
}

// ConfigMap builds the file that all nodes share. voters are the identities of the nodes that vote, in the order of
// their ids.
func ConfigMap(rs *resolved.ReplicaSet, clusterID ident.UUID, voters []Identity) (*corev1.ConfigMap, error) {
	content := nodeConfig{
		ClusterID: clusterID,
		// The min ISR and the replication factor are always written, because a node's own defaults can be lower.
		Defaults: nodeDefaults{
			ReplicaLagTimeMax: ReplicaLagTimeMax(rs), MinInSyncReplicas: MinInSyncReplicas(rs),
			ReplicationFactor: int16(ReplicationFactor(rs)),
		},
	}
	if flush := Flush(rs); flush != hwv1alpha1.FlushAuto { // Earlier releases reject Auto.
		content.Defaults.Flush = flush
	}
	if d := rs.Spec.Defaults; d != nil && d.SlowLeaderDetection != nil && *d.SlowLeaderDetection != hwv1alpha1.SlowLeaderDetectionEnabled {
		content.Defaults.SlowLeaderDetection = *d.SlowLeaderDetection
	}
	content.Defaults.setTopicCreation(rs)
	content.Snapshots = snapshots(rs.Spec.Quorum.Snapshots)
	if r := rs.Spec.Reassignment; r != nil && r.MaxBytesPerSecond != nil {
		content.Reassignment = &nodeapi.ReassignmentSettings{MaxBytesPerSecond: r.MaxBytesPerSecond.Value()}
	}
	t := clusterconfig.Transactions(rs)
	content.Transactions = nodeTransactions{nodeDuration(ptr.Deref(t.MaxTimeout, "")), nodeDuration(ptr.Deref(t.IDExpiration, ""))}
	for _, v := range voters {
		content.Voters = append(content.Voters, nodeapi.VoterSetting{
			ID: ident.NodeID(v.NodeID), DirectoryID: v.DirectoryID,
			Host: Host(rs, v.NodeID), Port: int(PortController), Joins: !v.First,
		})
	}
	text, err := yaml.Marshal(content)
	if err != nil {
		return nil, fmt.Errorf("write %s of ReplicaSet %s/%s: %w", configFile, rs.Namespace, rs.Name, err)
	}
	return &corev1.ConfigMap{
		ObjectMeta: ChildMeta(rs, ConfigMapName(rs)),
		Data:       map[string]string{configFile: string(text)},
	}, nil
}

// ReplicationFactor is that of topics that clients create without specifying one.
func ReplicationFactor(rs *resolved.ReplicaSet) int32 {
	return ptr.Deref(clusterconfig.Defaults(rs).ReplicationFactor, min(3, rs.Spec.Replicas))
}

func (n *nodeDefaults) setTopicCreation(rs *resolved.ReplicaSet) {
	d := clusterconfig.Defaults(rs)
	n.AutoCreateTopics = d.AutoCreateTopics
	if d.Partitions != nil {
		n.Partitions = *d.Partitions
	}
}

func snapshots(s *hwv1alpha1.SnapshotsSpec) *nodeSnapshots {
	if s == nil {
		return nil
	}
	n := &nodeSnapshots{}
	if s.MaxNewRecordBytes != nil {
		n.MaxNewBytes = s.MaxNewRecordBytes.Value()
	}
	if s.MaxInterval != nil {
		n.MaxInterval = nodeDuration(*s.MaxInterval)
	}
	if r := s.Retention; r != nil {
		if r.Size != nil {
			n.RetentionBytes = r.Size.Value()
		}
		if r.Age != nil {
			n.RetentionAge = nodeDuration(*r.Age)
		}
	}
	return n
}

// ReplicaLagTimeMax is the effective default of the set.
func ReplicaLagTimeMax(rs *resolved.ReplicaSet) string {
	return string(ptr.Deref(clusterconfig.Defaults(rs).ReplicaLagTimeMax, "30s"))
}

// MinInSyncReplicas is the effective default of the set.
func MinInSyncReplicas(rs *resolved.ReplicaSet) int32 {
	return ptr.Deref(clusterconfig.Defaults(rs).MinInSyncReplicas, nodeapi.DefaultMinInSyncReplicas)
}

// Flush is the effective default of the set.
func Flush(rs *resolved.ReplicaSet) hwv1alpha1.FlushPolicy {
	if d := rs.Spec.Defaults; d != nil && d.Flush != nil {
		return *d.Flush
	}
	return hwv1alpha1.FlushAuto
}
