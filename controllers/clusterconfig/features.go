package clusterconfig

import (
	"k8s.io/utils/ptr"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/release"
)

// RequestedLevel returns the level that the field of one of release.Optional requests. It returns false if the spec
// leaves the feature as it is.
func RequestedLevel(spec *hwv1alpha1.ReplicaSetSpec, f release.Format) (level int16, requested bool) {
	switch f {
	case release.Transactions:
		return f.Level, spec.Transactions != nil && spec.Transactions.Version != nil
	case release.ACLHostRanges:
		return f.Level, spec.Authorization != nil && spec.Authorization.HostRanges
	case release.Queues:
		return levelIf(spec.Queues != nil && spec.Queues.Enabled, f), spec.Queues != nil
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
