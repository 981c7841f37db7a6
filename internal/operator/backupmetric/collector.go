// Package backupmetric exports the state of each ReplicaSet's backup, which no single node knows.
package backupmetric

import (
	"context"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// The metrics of a Collector.
var (
	RecoveryPoint = prometheus.NewDesc("highwater_operator_backup_recovery_point_timestamp_seconds",
		"A ReplicaSet's status.backup.recoveryPoint, as Unix time. It is absent until the first backup is complete. Every operator pod exports the same value.",
		[]string{"namespace", "replicaset"}, nil)
	Behind = prometheus.NewDesc("highwater_operator_backup_behind",
		"1 while a ReplicaSet has BackupCurrent=False, with the condition's reason, and absent otherwise. Every operator pod exports the same value.",
		[]string{"namespace", "replicaset", "reason"}, nil)
)

// Collector reads the ReplicaSets' statuses.
type Collector struct {
	// Cache is the manager's.
	Cache client.Reader
}

// Describe implements prometheus.Collector.
func (Collector) Describe(out chan<- *prometheus.Desc) {
	out <- RecoveryPoint
	out <- Behind
}

// Collect implements prometheus.Collector. It exports nothing until the cache has synced.
func (c Collector) Collect(out chan<- prometheus.Metric) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	var all hwv1alpha1.ReplicaSetList
	if err := c.Cache.List(ctx, &all, client.UnsafeDisableDeepCopy); err != nil {
		log.Log.Info("failed to list the backups of ReplicaSets", "error", err.Error())
		return
	}
	for i := range all.Items {
		rs := &all.Items[i]
		if backup := rs.Status.Backup; backup != nil {
			out <- prometheus.MustNewConstMetric(RecoveryPoint, prometheus.GaugeValue, float64(backup.RecoveryPoint.Unix()), rs.Namespace, rs.Name)
		}
		if current := meta.FindStatusCondition(rs.Status.Conditions, hwv1alpha1.ReplicaSetBackupCurrent); current != nil && current.Status == metav1.ConditionFalse {
			out <- prometheus.MustNewConstMetric(Behind, prometheus.GaugeValue, 1, rs.Namespace, rs.Name, current.Reason)
		}
	}
}
