// Package statusmetric exports what only the status of a ReplicaSet has: whether it needs an action from a user, and its backup.
package statusmetric

import (
	"context"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

var (
	stalledDesc = prometheus.NewDesc("highwater_operator_replicaset_stalled",
		"1 while a ReplicaSet has Stalled=True, and absent otherwise. The reason, such as InvalidSpec, is the one that starts the condition's message. "+
			"Every operator pod exports the same value.",
		[]string{"namespace", "replicaset", "reason"}, nil)
	recoveryPointDesc = prometheus.NewDesc("highwater_operator_backup_recovery_point_timestamp_seconds",
		"A ReplicaSet's status.backup.recoveryPoint, as Unix time. It is absent until the first backup is complete. Every operator pod exports the same value.",
		[]string{"namespace", "replicaset"}, nil)
	behindDesc = prometheus.NewDesc("highwater_operator_backup_behind",
		"1 while a ReplicaSet has BackupCurrent=False, with the condition's reason, and absent otherwise. Every operator pod exports the same value.",
		[]string{"namespace", "replicaset", "reason"}, nil)
)

// Metrics describes those of a Collector.
func Metrics() []*prometheus.Desc {
	return []*prometheus.Desc{stalledDesc, recoveryPointDesc, behindDesc}
}

// Collector reads the ReplicaSets' statuses.
type Collector struct {
	// Cache is the manager's.
	Cache client.Reader
}

// Describe implements prometheus.Collector.
func (Collector) Describe(out chan<- *prometheus.Desc) {
	for _, desc := range Metrics() {
		out <- desc
	}
}

// Collect implements prometheus.Collector. It exports nothing until the cache has synced.
func (c Collector) Collect(out chan<- prometheus.Metric) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	var all hwv1alpha1.ReplicaSetList
	if err := c.Cache.List(ctx, &all, client.UnsafeDisableDeepCopy); err != nil {
		log.Log.Info("failed to list the ReplicaSets for their metrics", "error", err.Error())
		return
	}
	for i := range all.Items {
		rs := &all.Items[i]
		if stalled := meta.FindStatusCondition(rs.Status.Conditions, hwv1alpha1.ConditionStalled); stalled != nil && stalled.Status == metav1.ConditionTrue {
			reason, _, _ := strings.Cut(stalled.Message, ":")
			out <- prometheus.MustNewConstMetric(stalledDesc, prometheus.GaugeValue, 1, rs.Namespace, rs.Name, reason)
		}
		if backup := rs.Status.Backup; backup != nil {
			out <- prometheus.MustNewConstMetric(recoveryPointDesc, prometheus.GaugeValue, float64(backup.RecoveryPoint.Unix()), rs.Namespace, rs.Name)
		}
		if current := meta.FindStatusCondition(rs.Status.Conditions, hwv1alpha1.ReplicaSetBackupCurrent); current != nil && current.Status == metav1.ConditionFalse {
			out <- prometheus.MustNewConstMetric(behindDesc, prometheus.GaugeValue, 1, rs.Namespace, rs.Name, current.Reason)
		}
	}
}
