package forecast

import (
	"context"
	"fmt"
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/clusterconfig"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/quorum/controller"
	"github.com/highwater-io/highwater/pkg/release"
)

// RollbackPrevented is the reason of the warning for a change that cannot be reverted.
const RollbackPrevented = "RollbackPrevented"

// SupportedFeatures assumes that a node supports the same as this build. The controller still checks the registrations of
// the brokers that the plan does not restart.
func (k *kafka) SupportedFeatures(context.Context, string) ([]metadata.SupportedFeature, error) {
	return controller.SupportedFeatures(), nil
}

func (k *kafka) UpgradeFeature(ctx context.Context, name string, level int16) error {
	before := k.controller.Image().Feature(name)
	if err := k.Requester.UpgradeFeature(ctx, name, level); err != nil {
		return err
	}
	if !slices.Contains(k.initialFeatures, name) {
		k.rec.changeFeature(name, before, level)
	}
	return nil
}

func (k *kafka) DisableFeature(ctx context.Context, name string) error {
	before := k.controller.Image().Feature(name)
	if err := k.Requester.DisableFeature(ctx, name); err != nil {
		return err
	}
	k.rec.changeFeature(name, before, 0)
	return nil
}

// initialFeatures returns the features that the operator raises as part of creating a cluster, which is not a step.
func initialFeatures(rs *resolved.ReplicaSet) (names []string) {
	if rs.Spec.Queues == nil {
		names = append(names, release.Queues.Feature)
	}
	if f := rs.Status.Format; rs.Status.Quorum == nil || f != nil && f.Version == 0 {
		names = append(names, metadata.FeatureFormat)
	}
	return names
}

func (r *recorder) changeFeature(name string, from, to int16) {
	if name == metadata.FeatureFormat {
		from = max(from, int16(release.Unversioned))
		r.assume("the voters and all new pods run release %s", release.Version(to))
		r.plan.Warnings = append(r.plan.Warnings, Notice{
			Object: hwv1alpha1.KindReplicaSet + "/" + r.plan.ReplicaSet, Reason: RollbackPrevented,
			Message: fmt.Sprintf("this finalizes the upgrade, so the nodes cannot return to release %s", release.Version(to-1)),
		})
	}
	r.step(UpdateFeatures, name, fmt.Sprintf("from %d to %d", from, to))
}

// assumeRelease describes what the operator does about the release of a new image.
func (s *simulation) assumeRelease() {
	before, rs := release.Version(s.current.Status.FormatVersion()), s.inForce()
	if rs.Spec.Image == s.current.Spec.Image || before == 0 {
		return
	}
	s.rec.assume("the new image has release %s or later; the operator checks that before it restarts a pod", before.Oldest())
	if rs.Status.Format != nil && rs.Status.Format.FinalizesAt != nil {
		s.rec.assume("the new image has release %s, so the operator later finalizes the upgrade, unless spec.formatVersion is %d; "+
			"an image of %[3]s is a rollback, and cancels that", release.Current, release.Previous, release.Previous)
	}
}

// upgradeWithoutMetadata plans a change of a feature level from the status, once the reconcilers have come to rest
// without the metadata. It reports whether it has changed one.
func (s *simulation) upgradeWithoutMetadata() bool {
	rs := s.replicaSet()
	if blocker, _ := replicaSetBlocker(s.inForce()); s.kafka.controller != nil || blocker.Reason != hwv1alpha1.ReasonSpecNotApplied || s.lostQuorum() {
		return false
	}
	changed := rs.DeepCopy()
	for _, f := range release.Optional() {
		from := clusterconfig.ReportedLevel(&rs.Status, f)
		if to, requested := clusterconfig.RequestedLevel(s.inForce(), f); requested && to != from {
			clusterconfig.ReportLevel(&changed.Status, f, to)
			s.rec.changeFeature(f.Feature, from, to)
			s.api.write(rs, changed)
			return true
		}
	}
	requested := release.Version(rs.Spec.FormatVersion)
	if requested < release.Previous || requested > release.Current || rs.Status.FormatVersion() >= rs.Spec.FormatVersion {
		return false
	}
	changed.Status.Format = &hwv1alpha1.FormatStatus{Version: rs.Spec.FormatVersion}
	s.rec.changeFeature(metadata.FeatureFormat, int16(rs.Status.FormatVersion()), int16(requested))
	s.api.write(rs, changed)
	return true
}
