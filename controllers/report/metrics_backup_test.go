package report

import (
	"fmt"
	"slices"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

func TestOnlyReplicaSetsWithABackupOrAProblemAreExported(t *testing.T) {
	scheme := runtime.NewScheme()
	if err := hwv1alpha1.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	current := func(status metav1.ConditionStatus, reason string) []metav1.Condition {
		return []metav1.Condition{{Type: hwv1alpha1.ReplicaSetBackupCurrent, Status: status, Reason: reason}}
	}
	invalid := func(reason string) []metav1.Condition {
		return []metav1.Condition{{Type: hwv1alpha1.ReplicaSetRestorePointsValid, Status: metav1.ConditionFalse, Reason: reason}}
	}
	overload := &hwv1alpha1.OverloadStatus{PercentOfMean: 150, Reason: hwv1alpha1.ReasonNoMoveHelps}
	cache := fake.NewClientBuilder().WithScheme(scheme)
	for name, status := range map[string]hwv1alpha1.ReplicaSetStatus{
		"plain":   {},
		"routed":  {Listeners: []hwv1alpha1.ListenerStatus{{Name: "inside"}, {Name: "outside", ConnectionProblem: "refused"}}},
		"hot":     {Rebalance: &hwv1alpha1.RebalanceStatus{Overload: overload}},
		"unknown": {Rebalance: &hwv1alpha1.RebalanceStatus{Overload: overload, TrafficUnknown: "restarted"}},
		"overdue": {Conditions: invalid(hwv1alpha1.ReasonRestorePointsOverdue)},
		"damaged": {
			RestorePoints: &hwv1alpha1.RestorePointsStatus{Oldest: metav1.Unix(1, 0), Newest: metav1.Unix(9, 0), Damaged: 2},
			Conditions:    invalid(hwv1alpha1.ReasonRestorePointDamaged),
		},
		"current": {Backup: &hwv1alpha1.BackupStatus{RecoveryPoint: metav1.Unix(500, 0)}, Conditions: current(metav1.ConditionTrue, hwv1alpha1.ReasonUpToDate)},
		"never":   {Conditions: current(metav1.ConditionFalse, hwv1alpha1.ReasonAccessDenied)},
	} {
		cache.WithObjects(&hwv1alpha1.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: "n", Name: name}, Status: status})
	}
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(StatusCollector{Cache: cache.Build()})
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, family := range families {
		for _, metric := range family.GetMetric() {
			text := family.GetName()
			for _, label := range metric.GetLabel() {
				text += " " + label.GetValue()
			}
			got = append(got, fmt.Sprint(text, " ", metric.GetGauge().GetValue()))
		}
	}
	want := []string{
		"highwater_operator_backup_behind n AccessDenied never 1",
		"highwater_operator_backup_recovery_point_timestamp_seconds n current 500",
		"highwater_operator_broker_overload_ratio n NoMoveHelps hot 1.5",
		"highwater_operator_restore_point_newest_timestamp_seconds n damaged 9",
		"highwater_operator_restore_point_oldest_timestamp_seconds n damaged 1",
		"highwater_operator_restore_points_behind n RestorePointsOverdue overdue 1",
		"highwater_operator_restore_points_damaged n damaged 2",
		"highwater_operator_route_unreachable outside n routed 1",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
