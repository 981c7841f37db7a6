package forecast

import (
	"context"
	"fmt"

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
	k.rec.step(UpdateFeatures, name, fmt.Sprintf("from %d to %d", before, level))
	k.rec.assume("the voters and all new pods run a release that supports %s %d", name, level)
	if before == 0 {
		k.rec.plan.Warnings = append(k.rec.plan.Warnings, Notice{
			Object: hwv1alpha1.KindReplicaSet + "/" + k.rec.plan.ReplicaSet, Reason: RollbackPrevented,
			Message: fmt.Sprintf("%s cannot be lowered again, so the nodes cannot return to a release without it", name),
		})
	}
	return nil
}
