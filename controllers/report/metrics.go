package report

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
	overloadDesc = prometheus.NewDesc("highwater_operator_broker_overload_ratio",
		"The load or the stored bytes of a ReplicaSet's overloaded broker, relative to the mean, with the reason of Balanced. "+
			"It is absent without a measured overload. Every operator pod exports the same value.",
		[]string{"namespace", "replicaset", "reason"}, nil)
	unreachableDesc = prometheus.NewDesc("highwater_operator_route_unreachable",
		"1 while a ReplicaSet's listener has a connectionProblem, and absent otherwise. Every operator pod exports the same value.",
		[]string{"namespace", "replicaset", "listener"}, nil)
	recoveryPointDesc = prometheus.NewDesc("highwater_operator_backup_recovery_point_timestamp_seconds",
		"A ReplicaSet's status.backup.recoveryPoint, as Unix time. It is absent until the first backup is complete. Every operator pod exports the same value.",
		[]string{"namespace", "replicaset"}, nil)
	behindDesc = prometheus.NewDesc("highwater_operator_backup_behind",
		"1 while a ReplicaSet has BackupCurrent=False, with the condition's reason, and absent otherwise. Every operator pod exports the same value.",
		[]string{"namespace", "replicaset", "reason"}, nil)
	oldestPointDesc = prometheus.NewDesc("highwater_operator_restore_point_oldest_timestamp_seconds",
		"A ReplicaSet's status.restorePoints.oldest, as Unix time."+pointsHelp, []string{"namespace", "replicaset"}, nil)
	newestPointDesc = prometheus.NewDesc("highwater_operator_restore_point_newest_timestamp_seconds",
		"A ReplicaSet's status.restorePoints.newest, as Unix time."+pointsHelp, []string{"namespace", "replicaset"}, nil)
	damagedPointsDesc = prometheus.NewDesc("highwater_operator_restore_points_damaged",
		"The number of a ReplicaSet's restore points with missing or corrupt objects."+pointsHelp, []string{"namespace", "replicaset"}, nil)
	pointsBehindDesc = prometheus.NewDesc("highwater_operator_restore_points_behind",
		"1 while a ReplicaSet has RestorePointsValid=False for another reason than RestorePointDamaged, and absent otherwise. "+
			"Every operator pod exports the same value.",
		[]string{"namespace", "replicaset", "reason"}, nil)
)

const pointsHelp = " It is absent without restore points. Every operator pod exports the same value."

// StatusMetrics describes those of a Collector.
func StatusMetrics() []*prometheus.Desc {
	return []*prometheus.Desc{
		stalledDesc, overloadDesc, unreachableDesc, recoveryPointDesc, behindDesc, oldestPointDesc, newestPointDesc, damagedPointsDesc, pointsBehindDesc,
	}
}

// StatusCollector reads the ReplicaSets' statuses.
type StatusCollector struct {
	// Cache is the manager's.
	Cache client.Reader
}

// Describe implements prometheus.Collector.
func (StatusCollector) Describe(out chan<- *prometheus.Desc) {
	for _, desc := range StatusMetrics() {
		out <- desc
	}
}

// Collect implements prometheus.Collector. It exports nothing until the cache has synced.
func (c StatusCollector) Collect(out chan<- prometheus.Metric) {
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
		if r := rs.Status.Rebalance; r != nil && r.Overload != nil && r.TrafficUnknown == "" && !rs.Spec.Hibernate {
			out <- prometheus.MustNewConstMetric(overloadDesc, prometheus.GaugeValue, float64(r.Overload.PercentOfMean)/100, rs.Namespace, rs.Name, r.Overload.Reason)
		}
		for _, l := range rs.Status.Listeners {
			if l.ConnectionProblem != "" {
				out <- prometheus.MustNewConstMetric(unreachableDesc, prometheus.GaugeValue, 1, rs.Namespace, rs.Name, l.Name)
			}
		}
		if backup := rs.Status.Backup; backup != nil {
			out <- prometheus.MustNewConstMetric(recoveryPointDesc, prometheus.GaugeValue, float64(backup.RecoveryPoint.Unix()), rs.Namespace, rs.Name)
		}
		if current := meta.FindStatusCondition(rs.Status.Conditions, hwv1alpha1.ReplicaSetBackupCurrent); current != nil && current.Status == metav1.ConditionFalse {
			out <- prometheus.MustNewConstMetric(behindDesc, prometheus.GaugeValue, 1, rs.Namespace, rs.Name, current.Reason)
		}
		collectRestorePoints(out, rs)
	}
}

func collectRestorePoints(out chan<- prometheus.Metric, rs *hwv1alpha1.ReplicaSet) {
	if points := rs.Status.RestorePoints; points != nil {
		for desc, value := range map[*prometheus.Desc]int64{
			oldestPointDesc: points.Oldest.Unix(), newestPointDesc: points.Newest.Unix(), damagedPointsDesc: int64(points.Damaged),
		} {
			out <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, float64(value), rs.Namespace, rs.Name)
		}
	}
	valid := meta.FindStatusCondition(rs.Status.Conditions, hwv1alpha1.ReplicaSetRestorePointsValid)
	if valid != nil && valid.Status == metav1.ConditionFalse && valid.Reason != hwv1alpha1.ReasonRestorePointDamaged {
		out <- prometheus.MustNewConstMetric(pointsBehindDesc, prometheus.GaugeValue, 1, rs.Namespace, rs.Name, valid.Reason)
	}
}
