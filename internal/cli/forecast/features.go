package forecast

import (
	"context"
	"fmt"

	"k8s.io/utils/ptr"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/quorum/controller"
)

// RollbackPrevented is the reason of the warning for a change after which earlier releases cannot run the cluster.
const RollbackPrevented = "RollbackPrevented"

var _ cluster.Features = (*kafka)(nil)

// SupportedFeatures assumes that a node supports the same as this build. The controller still checks the registrations of
// the brokers that the plan does not restart.
func (k *kafka) SupportedFeatures(context.Context, string) ([]metadata.SupportedFeature, error) {
	return controller.SupportedFeatures(), nil
}

func (k *kafka) UpgradeFeature(ctx context.Context, name string, level int16) error {
	before := k.controller.image.Feature(name)
	if err := k.Requester.UpgradeFeature(ctx, name, level); err != nil {
		return err
	}
	k.rec.upgrade(name, int32(before), int32(level))
	return nil
}

func (r *recorder) upgrade(name string, from, to int32) {
	r.step(UpdateFeatures, name, fmt.Sprintf("from %d to %d", from, to))
	r.assume("the voters and all new pods run a release that supports %s %d", name, to)
	if from == 0 {
		r.warnOfRollback(name)
	}
}

func (r *recorder) warnOfRollback(name string) {
	r.plan.Warnings = append(r.plan.Warnings, Notice{
		Object: hwv1alpha1.KindReplicaSet + "/" + r.plan.ReplicaSet, Reason: RollbackPrevented,
		Message: fmt.Sprintf("%s cannot be lowered again, so the nodes cannot return to a release without it", name),
	})
}

// upgradeWithoutMetadata plans spec.transactions.version from the status, once the reconcilers have come to rest without
// the metadata. It reports whether it has raised the level. If something else delays that, the plan only warns.
func (s *simulation) upgradeWithoutMetadata() bool {
	rs := s.replicaSet()
	from := ptr.Deref(rs.Status.Transactions, hwv1alpha1.TransactionsStatus{}).Version
	to := ptr.Deref(ptr.Deref(rs.Spec.Transactions, hwv1alpha1.TransactionsSpec{}).Version, 0)
	if s.kafka.controller != nil || to <= from {
		return false
	}
	if rs.Status.Transactions == nil {
		s.rec.assume("%s is 0, because the status does not have it", metadata.FeatureTransaction)
	}
	if blocker, _ := replicaSetBlocker(rs); blocker.Reason != hwv1alpha1.ReasonSpecNotApplied || s.lostQuorum() {
		if from == 0 {
			s.rec.warnOfRollback(metadata.FeatureTransaction)
		}
		return false
	}
	s.rec.upgrade(metadata.FeatureTransaction, from, to)
	raised := rs.DeepCopy()
	raised.Status.Transactions = &hwv1alpha1.TransactionsStatus{Enabled: true, Version: to}
	s.api.write(rs, raised)
	return true
}
