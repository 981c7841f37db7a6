package forecast

import (
	"context"
	"fmt"

	"k8s.io/utils/ptr"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/quorum/controller"
	"github.com/highwater-io/highwater/pkg/share"
)

// RollbackPrevented is the reason of the warning for a change after which earlier releases cannot run the cluster.
const RollbackPrevented = "RollbackPrevented"

var (
	_ cluster.Features        = (*kafka)(nil)
	_ cluster.FeatureDisabler = (*kafka)(nil)
)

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
	if name != share.Feature || !k.defaultQueues {
		k.rec.upgrade(name, int32(before), int32(level))
	}
	return nil
}

func (k *kafka) DisableFeature(ctx context.Context, name string) error {
	before := k.controller.image.Feature(name)
	if err := k.Requester.DisableFeature(ctx, name); err != nil {
		return err
	}
	k.rec.disable(name, before)
	return nil
}

func (r *recorder) disable(name string, from int16) {
	r.step(UpdateFeatures, name, fmt.Sprintf("from %d to 0", from))
}

func (r *recorder) upgrade(name string, from, to int32) {
	r.step(UpdateFeatures, name, fmt.Sprintf("from %d to %d", from, to))
	r.assume("the voters and all new pods run a release that supports %s %d", name, to)
	if from == 0 {
		r.warnOfRollback(name)
	}
}

func (r *recorder) warnOfRollback(name string) {
	message := name + " cannot be lowered again, so the nodes cannot return to a release without it"
	switch name {
	case share.Feature:
		message = "the nodes cannot return to a release without " + name + " until you set spec.queues.enabled to false"
	case metadata.FeatureACL:
		message = "the nodes cannot return to a release without " + name + " until you delete the ACLs for ranges and lower it"
	}
	r.plan.Warnings = append(r.plan.Warnings, Notice{
		Object: hwv1alpha1.KindReplicaSet + "/" + r.plan.ReplicaSet, Reason: RollbackPrevented,
		Message: message,
	})
}

// upgradeWithoutMetadata plans the feature levels from the status, once the reconcilers have come to rest without
// the metadata. It reports whether it has changed a level. If something else delays that, the plan only warns.
func (s *simulation) upgradeWithoutMetadata() bool {
	return s.kafka.controller == nil && (s.upgradeTransactions() || s.enableHostRanges() || s.switchQueues())
}

func (s *simulation) upgradeTransactions() bool {
	rs := s.replicaSet()
	from := ptr.Deref(rs.Status.Transactions, hwv1alpha1.TransactionsStatus{}).Version
	to := ptr.Deref(ptr.Deref(rs.Spec.Transactions, hwv1alpha1.TransactionsSpec{}).Version, 0)
	if to <= from {
		return false
	}
	if rs.Status.Transactions == nil {
		s.rec.assume("%s is 0, because the status does not have it", metadata.FeatureTransaction)
	}
	raised := rs.DeepCopy()
	raised.Status.Transactions = &hwv1alpha1.TransactionsStatus{Enabled: true, Version: to}
	return s.raise(metadata.FeatureTransaction, from, to, raised)
}

func (s *simulation) enableHostRanges() bool {
	raised := s.replicaSet().DeepCopy()
	if !wantsHostRanges(raised) || raised.Status.ACLHostRanges {
		return false
	}
	raised.Status.ACLHostRanges = true
	return s.raise(metadata.FeatureACL, 0, 1, raised)
}

func wantsHostRanges(rs *hwv1alpha1.ReplicaSet) bool {
	return rs.Spec.Authorization != nil && rs.Spec.Authorization.HostRanges
}

func (s *simulation) switchQueues() bool {
	rs := s.replicaSet()
	if rs.Spec.Queues == nil || rs.Spec.Queues.Enabled == hasQueues(rs) {
		return false
	}
	changed := rs.DeepCopy()
	changed.Status.Queues = &hwv1alpha1.QueuesStatus{Enabled: rs.Spec.Queues.Enabled}
	if rs.Spec.Queues.Enabled {
		return s.raise(share.Feature, 0, int32(share.Level), changed)
	}
	if !s.lacksOnlyMetadata() {
		return false
	}
	s.rec.disable(share.Feature, share.Level)
	s.api.write(rs, changed)
	return true
}

func hasQueues(rs *hwv1alpha1.ReplicaSet) bool {
	return rs.Status.Queues != nil && rs.Status.Queues.Enabled
}

// lacksOnlyMetadata reports whether nothing but the missing metadata delays a change of a level.
func (s *simulation) lacksOnlyMetadata() bool {
	blocker, _ := replicaSetBlocker(s.replicaSet())
	return blocker.Reason == hwv1alpha1.ReasonSpecNotApplied && !s.lostQuorum()
}

// raise stores the status with the new level, unless something other than the missing metadata delays the upgrade.
func (s *simulation) raise(name string, from, to int32, raised *hwv1alpha1.ReplicaSet) bool {
	if !s.lacksOnlyMetadata() {
		if from == 0 {
			s.rec.warnOfRollback(name)
		}
		return false
	}
	s.rec.upgrade(name, from, to)
	s.api.write(s.replicaSet(), raised)
	return true
}
