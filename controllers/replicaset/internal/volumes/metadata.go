package volumes

import (
	"context"

	"k8s.io/apimachinery/pkg/api/equality"

	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/specs"
)

// applyMetadata keeps the nodes' PVCs in line with spec.storage.metadata.
func applyMetadata(ctx context.Context, api *kube.API, snap observed.Snapshot) error {
	for _, message := range specs.SkippedClaimMetadata(snap.RS) {
		api.Notes.Skip("%s", message)
	}
	for _, node := range snap.Nodes {
		c, has := snap.Claims[node.ID]
		if !has || !c.DeletionTimestamp.IsZero() {
			continue
		}
		changed := c.DeepCopy()
		specs.SetClaimMetadata(snap.RS, &changed.ObjectMeta)
		specs.PreventPruning(&changed.ObjectMeta) // The spec may set the same annotations, which Bind would then extend.
		if equality.Semantic.DeepEqual(c.ObjectMeta, changed.ObjectMeta) {
			continue
		}
		if _, err := patchClaim(ctx, api, findings.Annotate, &c, changed); err != nil {
			return err
		}
		snap.Claims[node.ID] = c
	}
	return nil
}
