package clusterconfig

import (
	"k8s.io/utils/ptr"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/pkg/release"
)

// RequestedLevel returns the level that the field of one of release.Optional requests. It returns false if the spec
// leaves the feature as it is.
func RequestedLevel(rs *resolved.ReplicaSet, f release.Format) (level int16, requested bool) {
	switch f {
	case release.Transactions:
		return f.Level, rs.Spec.Transactions != nil && rs.Spec.Transactions.Version != nil
	case release.ACLHostRanges:
		return f.Level, rs.Spec.Authorization != nil && rs.Spec.Authorization.HostRanges
	case release.Queues:
		return levelIf(rs.Spec.Queues != nil && rs.Spec.Queues.Enabled, f), rs.Spec.Queues != nil
	}
	return 0, false
}

// ReportedLevel returns the level of one of release.Optional according to a status.
func ReportedLevel(status *hwv1alpha1.ReplicaSetStatus, f release.Format) int16 {
	switch f {
	case release.Transactions:
		return int16(ptr.Deref(status.Transactions, hwv1alpha1.TransactionsStatus{}).Version)
	case release.ACLHostRanges:
		return levelIf(status.ACLHostRanges, f)
	case release.Queues:
		return levelIf(status.Queues != nil && status.Queues.Enabled, f)
	}
	return 0
}

// ReportLevel is the inverse of ReportedLevel.
func ReportLevel(status *hwv1alpha1.ReplicaSetStatus, f release.Format, level int16) {
	switch f {
	case release.Transactions:
		status.Transactions = &hwv1alpha1.TransactionsStatus{Enabled: level > 0, Version: int32(level)}
	case release.ACLHostRanges:
		status.ACLHostRanges = level > 0
	case release.Queues:
		status.Queues = &hwv1alpha1.QueuesStatus{Enabled: level > 0}
	}
}

func levelIf(enabled bool, f release.Format) int16 {
	if enabled {
		return f.Level
	}
	return 0
}
